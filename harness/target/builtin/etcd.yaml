name: etcd
about: a key-value store on the Raft consensus algorithm
promises: linearizable
availability: majority # "What is failure tolerance?" in etcd's FAQ
listings:
  promises: '{{if eq .Settings.reads "linearizable"}}linearizable{{else}}eventual{{end}}'
  ordered: true
# a lease lasts at least 2 s, and is revoked up to 0.5 s late (lessor.go)
ttl-granularity: '{{if eq .Settings.leases "on"}}2s{{else}}0s{{end}}'
tried: version 3.4.23 from Debian 12's package, and versions 3.5.2 and 3.5.21 built from etcd's Go module
packages: [etcd-server, etcd-client]
module: go.etcd.io/etcd/server/v3 # for versions that Debian lacks, from 3.5 on
command:
  - etcd
  - --name={{.Node}}
  - --data-dir=/data/etcd
  - --listen-peer-urls=http://{{.Address}}:2380
  - --initial-advertise-peer-urls=http://{{.Address}}:2380
  - --listen-client-urls=http://0.0.0.0:2379
  - --advertise-client-urls=http://{{.Address}}:2379
  - --initial-cluster={{list "NODE=http://ADDRESS:2380"}}
  - --initial-cluster-state={{if .Joining}}existing{{else}}new{{end}}
  - --snapshot-count=500 # by default 100,000, which no run reaches
  - --auto-compaction-retention=10s
port: 2379
data: /data
protocol: etcd
direct: true
value-limit: 1MB # a request may have 1.5 MiB (--max-request-bytes)
vary:
  nodes: [3, 5]
notice: 2s # an election begins after one to two times --election-timeout, 1 s by default
hooks:
  compact:
    run:
      - sh
      - -c
      - |
        revision=$(etcdctl endpoint status -w fields | sed -n 's/^"Revision" : //p')
        etcdctl compact --physical "$revision"
    prints: compacted revision \d+
  defrag:
    run: etcdctl defrag
    prints: Finished defragmenting
  snapshot:
    run: etcdctl snapshot save /tmp/cartwheel-snapshot.db
    prints: Snapshot saved
membership:
  members: etcdctl member list
  add: etcdctl member add {{.Node}} --peer-urls=http://{{.Address}}:2380
  remove:
    - sh
    - -c
    - etcdctl member remove "$(etcdctl member list | grep -F //{{.Address}}:2380 | cut -d, -f1)"
events:
  election: became leader at term
  snapshot: saved snapshot
  snapshot received: restored snapshot \[index # only by a member that is 5,000 entries behind
  compaction: finished scheduled compaction
settings:
  reads: [linearizable, serializable]
  leases: ["off", "on"]
meanings:
  leases: enables the workload ttl, for runs without faults; a new leader extends all leases
  reads: any member answers "serializable" reads from its own copy, which may be old
weaker:
  reads=serializable: eventual
published:
  - what: version 3.4.3 was strict serializable for keys; its locks do not ensure mutual exclusion
    by: Kyle Kingsbury, 2020
    source: https://jepsen.io/analyses/etcd-3.4.3
    test: --workload cas-register --nemesis partition,pause,kill
  - id: serializable
    what: a read with etcd's option "serializable" is answered from one node's own copy, and so may return an old value
    by: etcd's documentation
    source: https://etcd.io/docs/v3.5/learning/api_guarantees/
    test: --set reads=serializable --nemesis partition=isolate
    anomaly: not-linearizable
    passes: --set reads=linearizable
  - id: skipped-entry
    what: if a node is killed while it applies a write from its Raft log, the node skips that write after its restart
    by: etcd's developers, 2022
    source: https://github.com/etcd-io/etcd/issues/13766
    version: 3.5.2
    test: --workload unique --nemesis crash=function --fault-time 100ms --gap-time 300ms --time 18s --rate 150 --writes 90
    anomaly: not-linearizable
    defect: true
    fixed: 3.5.21
  - id: early-answer
    what: a single-node cluster acknowledges a write before saving the write in its log, so a crash can lose the write
    by: etcd's developers, 2022
    source: https://github.com/etcd-io/etcd/issues/14370
    version: 3.5.2
    test: --nodes 1 --workload unique --nemesis crash=call --fault-time 100ms --gap-time 300ms --time 10s --rate 150 --writes 90
    anomaly: not-linearizable
    defect: true
    fixed: 3.5.21
  - what: a member whose data directory is lost or outdated must be removed and added again; in our runs of 3.4.23, such a member exited at each start, and the others stayed linearizable
    by: etcd's documentation
    source: https://etcd.io/docs/v2.3/admin_guide/
    test: --nemesis disk=rollback+wipe
