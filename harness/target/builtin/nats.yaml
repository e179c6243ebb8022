name: nats
about: key-value buckets of NATS JetStream, on the Raft consensus algorithm
promises: linearizable
availability: majority,away=1 # a quorum of the three replicas ("JetStream Clustering" in its docs)
tried: version 2.9.10 from Debian 12's package, and versions 2.12 and 2.15 built from NATS's Go module
packages: [nats-server]
module: github.com/nats-io/nats-server/v2 # for versions that Debian lacks
program: nats-server
command:
  - nats-server
  - --name={{.Node}}
  - --port=4222
  - --cluster_name=cartwheel
  - --cluster=nats://0.0.0.0:6222
  - --routes={{list "nats://ADDRESS:6222"}}
  - --jetstream
  - --store_dir=/data
  - --config=/etc/node.conf
files:
  /etc/node.conf: |
    max_payload: 1MB # the default; some versions refuse an empty file
    {{if eq .Settings.sync "always"}}jetstream { sync_interval: always }{{end}}
once: # sends the request of "nats kv add" in the text protocol
  - - bash
    - -c
    - |
      bucket='{"name":"KV_cartwheel","subjects":["$KV.cartwheel.>"],
        "num_replicas":{{if gt .Others 1}}3{{else}}1{{end}},"max_msgs_per_subject":1,
        "retention":"limits","discard":"new","storage":"file",
        "allow_direct":true,"allow_rollup_hdrs":true,"deny_delete":true}'
      exec 3<>/dev/tcp/{{.Address}}/4222
      printf '%s\r\n' 'CONNECT {}' 'SUB answer 1' \
        "PUB \$JS.API.STREAM.CREATE.KV_cartwheel answer ${#bucket}" "$bucket" >&3
      while read -r -t 10 line <&3; do
        case $line in
        *'"error"'* | -ERR*) echo "$line" >&2; exit 1 ;;
        *'"config"'*) exit 0 ;;
        esac
      done
      echo "no answer" >&2
      exit 1
prepare:
  - nats kv add cartwheel --replicas 3
port: 4222
data: /data
damage:
  files: ["*/streams/*.blk"] # the blocks of messages
protocol: nats
value-limit: 1MB # max_payload is 1 MiB, with headers
vary:
  nodes: [3, 5]
notice: 10s # elections begin after 4 to 9 s, and a leader steps down after 10 s (server/raft.go)
events:
  election: JetStream cluster new (metadata|stream) leader
  lost quorum: has NO quorum, stalled
  stream reset: Resetting stream cluster state
settings:
  reads: [leader, direct]
  sync: [default, always]
meanings:
  reads: any replica answers "direct" gets, as NATS's own clients send them; "leader" asks only the leader
  sync: by default writes are synced every two minutes; "always" needs version 2.10
weaker:
  reads=direct: eventual
published:
  - id: cas
    what: before version 2.9.21, concurrent compare-and-set writes to one key can all succeed, although only one should
    by: NATS's developers, 2023
    source: https://github.com/nats-io/nats-server/issues/4320
    test: --workload cas-register --nemesis none --rate 600
    anomaly: not-linearizable
    defect: true
    fixed: 2.9.21
  - id: direct
    what: NATS's usual reads ("direct gets") are answered by any replica, and so may miss acknowledged writes
    by: NATS's developers, 2025
    source: https://github.com/nats-io/nats.docs/pull/815
    test: --set reads=direct --nemesis none --rate 600
    anomaly: not-linearizable
    passes: --set reads=leader
  - id: power
    what: writes are acknowledged before they are synced to disk, so they are lost if all nodes lose power
    by: Kyle Kingsbury, 2025
    source: https://github.com/nats-io/nats-server/issues/7564
    version: 2.12.1
    test: --workload set --nemesis power=all --rate 50
    anomaly: not-linearizable
    passes: --set sync=always
  - id: bit-flip
    what: if one bit in a data file of one node is flipped, the cluster can lose an acknowledged write
    by: Kyle Kingsbury, 2025
    source: https://github.com/nats-io/nats-server/issues/7549
    version: 2.12.1
    test: --workload set --nemesis kill,disk --rate 15 --time 60s
    # A follower repairs its blocks from the leader. So the damaged node is made the leader: it
    # restarts together with a node that is behind.
    schedule: |
      [
        {"id": "f1", "kind": "kill", "name": "n2", "nodes": ["n2"], "start": "5s", "stop": "32s"},
        {"id": "f2", "kind": "kill", "name": "n1", "nodes": ["n1"], "signal": "TERM", "start": "20s", "stop": "32s"},
        {"id": "f3", "kind": "kill", "name": "n3", "nodes": ["n3"], "start": "22s", "stop": "55s"},
        {"id": "f4", "kind": "disk", "name": "rotten", "nodes": ["n1"], "start": "24s", "stop": "28s",
         "disk": {"rotten": 0.1, "stays": true}}
      ]
    anomaly: not-linearizable
    defect: true
  - id: old-leader
    what: a leader that is cut off by a partition still answers reads, with old values, after the other nodes have elected a new leader
    by: NATS's developers, 2026
    source: https://github.com/nats-io/nats-server/pull/7748
    version: 2.12.1
    test: --workload register --nemesis partition=coordinator --time 60s
    anomaly: not-linearizable
    defect: true
