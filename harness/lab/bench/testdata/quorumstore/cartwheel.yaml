name: quorumstore
about: a small store for measuring hunts
promises: quorum
binary: ./quorumstore
command:
  - /usr/local/bin/quorumstore
  - -members={{list "ADDRESS:8001"}}
  - -sync={{.Settings.sync}}
  - -start-cpu={{.Settings.start}}
port: 8001
data: /data
nodes: 3
client: ./client
value-limit: 64KiB
notice: 1s
settle: 10s
known:
  - fault: clock
    reason: the last write wins
  - fault: disk
    reason: a node exits if its disk fails, and skips damaged records
settings:
  sync: ["true", "false"]
  start: [0s, 5s]
