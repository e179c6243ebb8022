name: weaviate
about: a vector database whose objects are replicated without a leader
# See "Consistency" and "Async Replication" at docs.weaviate.io.
promises: '{{if eq .Settings.level "one"}}eventual{{else}}quorum{{end}}'
replication:
  n: '{{if eq .Settings.local_reads "on"}}3{{end}}'
  w: >-
    {{if eq .Settings.local_reads "off"}}
    {{else if eq .Settings.level "one"}}1{{else if eq .Settings.level "all"}}3{{else}}2{{end}}
  converges: '{{.Settings.local_reads}}'
listings: # one replica chooses the objects of a search, at any level
  promises: '{{if eq .Settings.queries "on"}}eventual{{end}}'
  ordered: '{{.Settings.queries}}'
  rows: '{{if eq .Settings.queries "on"}}{{.Settings.fields}}{{end}}'
# a quorum of the three replicas, or at level one any of them
availability: '{{if eq .Settings.level "all"}}none{{else}}majority,away=1{{end}}'
tried: versions 1.35.2, 1.38.6 and 1.39.3, built from Weaviate's Go module
module: github.com/weaviate/weaviate/cmd/weaviate-server@v1.35.2
packages: [curl, jq]
command: [weaviate, --scheme=http, --host=0.0.0.0, --port=8080]
environment:
  CLUSTER_HOSTNAME: "{{.Node}}"
  # CLUSTER_ADVERTISE_ADDR would select memberlist's WAN timers, which take over 30 s to detect a
  # failure (usecases/cluster/state.go).
  CLUSTER_BIND_ADDR: "{{.Address}}"
  CLUSTER_GOSSIP_BIND_PORT: "7946"
  CLUSTER_DATA_BIND_PORT: "7947"
  CLUSTER_JOIN: '{{list "ADDRESS:7946"}}'
  RAFT_JOIN: '{{list "NODE"}}'
  RAFT_BOOTSTRAP_EXPECT: "{{.Nodes}}"
  RAFT_TIMEOUTS_MULTIPLIER: "1" # with the usual 5 a restart takes longer than the next fault waits
  PERSISTENCE_DATA_PATH: /data
  AUTHENTICATION_ANONYMOUS_ACCESS_ENABLED: "true"
  AUTOSCHEMA_ENABLED: "false"
  API_BASED_MODULES_DISABLED: "true"
  DEFAULT_VECTORIZER_MODULE: none
  REPLICA_MOVEMENT_ENABLED: "true"
  REPLICA_MOVEMENT_MINIMUM_ASYNC_WAIT: 15s # 60s by default; must outlast the writes in flight
  DISABLE_TELEMETRY: "true"
  DISK_USE_READONLY_PERCENTAGE: "100"
  # both are 30s by default, longer than a run waits for replicas to agree
  ASYNC_REPLICATION_FREQUENCY: 2s
  ASYNC_REPLICATION_PROPAGATION_DELAY: 2s
files:
  # Weaviate does not rebalance by itself. Usage: move SOURCES TARGETS. This moves the shard from a
  # source that has it to a target that lacks it, if there are both, and waits for all movements.
  /move: |
    set -eo pipefail
    api() { curl -sS --fail-with-body -m 10 "localhost:8080/v1/replication/$@"; }
    idle() { api replicate/list | jq -e 'all(.[]?; .status.state | IN("READY", "CANCELLED"))'; }
    while true; do
      until idle >/dev/null; do sleep 1; done
      move=$(api 'sharding-state?collection=Cartwheel' | jq --arg from "$1" --arg to "$2" '
        .shardingState.shards[0] | {collection: "Cartwheel", shard, type: "MOVE",
          sourceNode: first(.replicas[] | select(IN(($from / ",")[]))),
          targetNode: first(($to / "," - .replicas)[])}')
      [ "$move" ] || exit 0
      api replicate --json "$move"
    done
prepare:
  - &class |-
    curl -sf localhost:8080/v1/schema/Cartwheel ||
    curl -sSf localhost:8080/v1/schema -H 'Content-Type: application/json' -d '{
      "class": "Cartwheel", "vectorizer": "none", "vectorIndexConfig": {"skip": true},
      "properties": [{"name": "value", "dataType": ["text"]},
        {"name": "a", "dataType": ["text"]}, {"name": "b", "dataType": ["text"]},
        {"name": "c", "dataType": ["text"]}, {"name": "d", "dataType": ["text"]},
        {"name": "key", "dataType": ["text"], "tokenization": "field"}],
      "shardingConfig": {"desiredCount": 1},
      "replicationConfig": {"factor": 3, "asyncEnabled": true,
        "deletionStrategy": "TimeBasedResolution"}}'
ready: [curl, -sSf, "localhost:8080/v1/.well-known/ready"]
once:
  - [sh, -c, *class]
least: 3
port: 8080
data: /data
protocol: weaviate
direct: true
notice: 8s # a few probes 1 s apart, then 4 s of suspicion (DefaultLANConfig of memberlist)
membership: # a new node joins Raft by itself; a replica cannot be moved from a dead node
  members:
    - sh
    - -c
    - curl -sSf localhost:7947/nodes/statistics | jq -e '.raft.latestConfiguration[].id'
  join: [bash, /move, '{{peers "NODE"}}', "{{.Node}}"]
  leave:
    - sh
    - -c
    - |
      bash /move {{.Node}} {{peers "NODE"}} &&
        curl -sS --fail-with-body {{.First}}:7947/v1/cluster/remove --json '{"node": "{{.Node}}"}'
events:
  hash tree loaded: hashtree successfully initialized
  election: entering leader state
known:
  - fault: clock
    reason: the write with the later timestamp wins, so clocks must agree
  - fault: power
    reason: the log is not synced before a put is acknowledged (weaviate/power)
settings:
  level: [quorum, one, all]
  queries: ["on", "off"]
  local_reads: ["on", "off"]
  fields: ["on", "off"]
attached:
  queries: "off"
  local_reads: "off"
  fields: "off"
meanings:
  fields: enables the workload fields, which needs the properties a to d; repair keeps whole objects
  queries: enables scan, which needs the property "key", and owners, which needs REPLICA_MOVEMENT_ENABLED
  local_reads: enables the checks of each node's own copy; each node's CLUSTER_HOSTNAME must be cartwheel's name for that node, such as n1
  level: how many of an object's three replicas must answer a read or a write
published:
  - id: lost-write
    what: a replica lets an older put that arrives late overwrite a newer put, so a put that was acknowledged at QUORUM can be lost
    by: found with cartwheel
    source: https://github.com/weaviate/weaviate/blob/v1.35.2/adapters/repos/db/shard_write_put.go
    # Pauses only make late commits more frequent.
    test: --promises eventual --workload register --nemesis pause=stutter --rate 2000 --concurrency 3 --time 2m --settle 15s
    anomaly: lost-write
    defect: true
  - id: divergence
    what: if two puts of one object happen in the same millisecond, replicas can keep different values, and repair never notices the difference
    by: found with cartwheel
    source: https://github.com/weaviate/weaviate/blob/v1.35.2/usecases/replica/finder_stream.go
    test: --promises eventual --workload register --nemesis none --rate 600 --concurrency 5 --time 60s --settle 15s
    anomaly: divergent
    defect: true
  - id: quorum
    what: a node computes QUORUM from only the replicas that it believes to be alive, so an isolated node counts its own copy as a quorum
    by: found with cartwheel
    source: https://github.com/weaviate/weaviate/blob/v1.39.3/cluster/router/router.go
    version: 1.39.3
    test: --workload unique --nemesis partition=n1_n2-n3 --fault-time 25s --rate 50 --time 35s --settle 15s
    anomaly: stale-read
    passes: --fault-time 2s # too short for failure detection
    defect: true
  - id: not-found
    what: while a node is starting, it answers QUORUM reads of existing objects with "404 Not Found", without asking any replica
    by: found with cartwheel
    source: https://github.com/weaviate/weaviate/blob/v1.39.3/adapters/repos/db/crud.go
    version: 1.39.3
    test: --workload unique --nemesis kill=one --rate 100 --time 35s --settle 15s
    anomaly: stale-read
    passes: --nemesis pause=one
    defect: true
  - id: stuck-move
    what: after a network fault, moving a replica to a new node can get stuck, probably because the move waits for a write whose commit message was lost
    by: found with cartwheel
    source: https://github.com/weaviate/weaviate/blob/v1.39.3/adapters/repos/db/shard_changelog.go
    version: 1.39.3
    test: --promises eventual --set local_reads=off --workload unique --nemesis membership,packet --rate 100 --time 32s --startup 60s --settle 15s
    # The first join is the control. The second begins after connections have been reset.
    schedule: |
      [
        {"id": "f1", "kind": "membership", "name": "join", "spare": "n4", "start": "1s", "stop": "2s"},
        {"id": "f2", "kind": "packet", "name": "reset", "start": "3s", "stop": "15s",
         "shape": {"reset": 150000000},
         "links": [{"from": "n1", "to": "n2"}, {"from": "n2", "to": "n3"}, {"from": "n3", "to": "n1"}]},
        {"id": "f3", "kind": "membership", "name": "join", "spare": "n5", "start": "29s", "stop": "30s"}
      ]
    anomaly: stuck-membership-change
    defect: true
  - id: projection
    what: if a search asks for only some fields of an object and triggers a read repair, the repaired replica stores the object without its other fields
    by: Weaviate's developers, 2026
    source: https://github.com/weaviate/weaviate/pull/12355
    version: 1.38.6
    # The weaker claims keep weaviate/quorum out of the control.
    test: --promises eventual --set local_reads=off --workload scan --nemesis partition=isolate --fault-time 12s --rate 150 --time 35s --settle 40s
    anomaly: phantom # an object without its value
    fixed: 1.39.3
    defect: true
  - id: power
    what: a put is acknowledged after it is written to the log but before the log is synced, so puts are lost if all nodes lose power
    by: Weaviate's source code, version 1.35.2
    source: https://github.com/weaviate/weaviate/blob/v1.35.2/adapters/repos/db/lsmkv/commitlogger.go
    # Only the last puts before the fault are lost, so a low rate may lose none.
    test: --promises eventual --workload unique --nemesis power=all --rate 200 --time 8s --settle 15s
    anomaly: lost-write
    passes: --nemesis kill=all
  - what: read repair brought back objects that were deleted while a node was away
    by: Weaviate's developers, 2024
    source: https://github.com/weaviate/weaviate/issues/4945
  - what: if a replica gets a partial update of an object that it lacks, the replica keeps an incomplete copy, which no read repairs
    by: Weaviate's developers, 2024
    source: https://github.com/weaviate/weaviate/issues/5277
