# The reference store as a third-party store, for search.sh, which builds its image and its client.
name: cartwheel
about: the reference store, through its public API alone
promises: siblings
availability: majority
image: cartwheel-store:search
command:
  - --id={{.Node}}
  - --data=/data
  - --members={{list "NODE=ADDRESS:7070"}}
  - --memtable-bytes=1048576
  - --tombstone-interval=2s
  - --tombstone-grace=5s
nodes: 5
port: 7070
data: /data
client: ../../../bin/tools/client
value-limit: 64KB
