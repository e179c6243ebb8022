name: cassandra
about: Apache Cassandra, a wide-column store after the Dynamo paper, over CQL
# Each of --zones is a datacenter with three replicas. Local levels say nothing of the others.
promises: >-
  {{$several := or (gt .Zones 1) (eq .Settings.datacenters "unknown")}}
  {{if and $several (eq .Settings.level "local_serial")}} lww
  {{else if eq .Settings.level "serial" "local_serial"}} linearizable
  {{else if eq .Settings.updates "rewrite"}} lww
  {{else if eq .Settings.level "one"}} eventual
  {{else if and $several (eq .Settings.level "local_quorum")}} eventual
  {{else}} quorum {{end}}
local-quorum: >-
  {{if and (eq .Settings.level "local_quorum") (eq .Settings.updates "native")}}
  {{or (gt .Zones 1) (eq .Settings.datacenters "unknown")}}{{end}}
replication: # hints do not count towards a level, and only an operator starts a full repair
  n: '{{if eq .Settings.local_reads "off"}}{{else if le .Zones 1}}3{{else if eq .Zones 2}}6{{end}}'
  zones: '{{if and (eq .Settings.local_reads "on") (eq .Zones 2)}}2{{end}}'
  w-per-zone: >-
    {{if and (eq .Settings.local_reads "on") .Zones (eq .Settings.level "each_quorum")}}2{{end}}
  w: >-
    {{if eq .Settings.local_reads "off"}}
    {{else if eq .Settings.level "one"}}1{{else if eq .Settings.level "all"}}3{{else}}2{{end}}
merges-fields: "{{.Settings.fields}}" # each cell has its own timestamp
listings: # in the order of tokens
  promises: >-
    {{$several := or (gt .Zones 1) (eq .Settings.datacenters "unknown")}}
    {{if eq .Settings.level "one"}} eventual
    {{else if and $several (eq .Settings.level "local_quorum" "local_serial")}} eventual
    {{else}} quorum {{end}}
  rows: "{{.Settings.fields}}"
# a quorum of the three replicas, or at level one any of them
availability: >-
  {{if eq .Settings.level "all"}} none
  {{else if and (gt .Zones 1) (eq .Settings.level "local_quorum" "local_serial")}} away=1,away=zone
  {{else}} majority,away=1 {{end}}
tried: versions 4.1.5, 4.0.14 and 4.0-beta4, built from source and started with the official image's start script; the official image cassandra:5.0 itself is untested
image: cassandra:5.0
command:
  - bash
  - -c
  - |
    if [ -e /tmp/begun ]; then
      # A node that reaches no peer at its start exits, unless it is a seed (Gossiper.doShadowRound).
      export CASSANDRA_SEEDS={{list "ADDRESS"}}
    {{- with .Previous}}
    else # a node refuses to join while another one does
      until (: </dev/tcp/{{.}}/9042) 2>/dev/null; do sleep 1; done
    {{- end}}
    fi
    {{- if .Joining}}
    # A seed does not bootstrap, so a new node becomes one only after it has served.
    (until (: </dev/tcp/127.0.0.1/9042) 2>/dev/null; do sleep 1; done; touch /tmp/begun) &
    {{- else}}
    touch /tmp/begun
    JVM_EXTRA_OPTS+=" -Dcassandra.auto_bootstrap=false" # a new cluster has no data to stream
    {{- end}}
    {{- if eq .Settings.commitlog "batch"}}
    # The image has no variable for this, and batch mode refuses a period.
    sed -i -e 's/^commitlog_sync:.*/commitlog_sync: batch/' -e '/^commitlog_sync_period/d' \
      "$CASSANDRA_CONF/cassandra.yaml"
    {{- end}}
    sed -i 's/^# phi_convict_threshold:.*/phi_convict_threshold: 5/' "$CASSANDRA_CONF/cassandra.yaml"
    exec docker-entrypoint.sh cassandra -f
environment:
  CASSANDRA_CLUSTER_NAME: cartwheel
  CASSANDRA_SEEDS: "{{.First}}"
  CASSANDRA_LISTEN_ADDRESS: "{{.Address}}"
  CASSANDRA_DC: "{{.Zone}}" # the entry point ignores empty variables
  CASSANDRA_ENDPOINT_SNITCH: "{{if .Zones}}GossipingPropertyFileSnitch{{end}}"
  MAX_HEAP_SIZE: 512M
  HEAP_NEWSIZE: 128M
  JVM_EXTRA_OPTS: >-
    -Dcassandra.ring_delay_ms=10000 -Dcassandra.gossip_settle_min_wait_ms=1000
    -Dcassandra.enable_nodelocal_queries=true
prepare:
  - &tables |-
    cqlsh --request-timeout 60 -e "
      CREATE KEYSPACE IF NOT EXISTS cartwheel
        WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3};
      CREATE TABLE IF NOT EXISTS cartwheel.cells
        (k text PRIMARY KEY, v text, s set<text>, l list<text>, unused text,
         a text, b text, c text, d text);
      CREATE TABLE IF NOT EXISTS cartwheel.counts (k text PRIMARY KEY, n counter);"
ready: [bash, -c, ": </dev/tcp/127.0.0.1/9042"]
once:
  - [sh, -c, *tables]
  - [cqlsh, -e, "ALTER TABLE cartwheel.cells WITH gc_grace_seconds = {{.Settings.gc_grace}}"]
quiescent:
  - sh
  - -c
  - | # a hint is made after a write's timeout of 2 s, and is in a file at most 10 s later
    for second in $(seq 14); do
      ! ls /var/lib/cassandra/hints 2>/dev/null | grep '[.]hints$' || exit
      sleep 1
    done
least: 3
port: 9042
data: /var/lib/cassandra
protocol: cql
direct: true
startup: 15m # nodes join one after the other, in up to 140 s each, and two datacenters have six
timeout: 6s # a read waits 5 s for replicas (read_request_timeout)
notice: "{{.Settings.notice}}" # 2.3 times phi heartbeats of a little over 1 s (FailureDetector.java)
settle: "{{.Settings.settle}}"
tombstones: "{{.Settings.gc_grace}}s"
# Hooks and membership follow the pages "Repair" and "Adding, replacing, moving and removing nodes"
# of the manual (apache/cassandra, doc/modules/cassandra/pages/managing).
hooks:
  flush:
    run: nodetool flush cartwheel
    changes: find /var/lib/cassandra/data/cartwheel -name '*-Data.db'
  compact:
    run: [sh, -c, nodetool flush cartwheel && nodetool compact cartwheel]
    changes: [sh, -c, "nodetool compactionhistory | grep cartwheel; true"]
  repair:
    run: nodetool repair --full cartwheel
    prints: Repair completed successfully
  snapshot:
    run: nodetool snapshot cartwheel
    prints: "Snapshot directory: "
membership: # a new node joins by itself
  members: [sh, -c, "nodetool status | grep -E '^[UD][NLM] '"]
  settled: [sh, -c, "all=$(nodetool status) && ! echo \"$all\" | grep -E '^[UD][JLM] '"]
  leave: nodetool decommission
  remove:
    - sh
    - -c
    - |
      # Removal copies from any one replica, which may be stale. --force skips the dead node.
      nodetool repair --full --force cartwheel || exit
      line=$(nodetool status | grep -F ' {{.Address}} ')
      nodetool removenode "$(echo "$line" | grep -oE '[0-9a-f]{8}-[0-9a-f-]{27}')"
events:
  peer down: is now DOWN
  hinted handoff: Finished hinted handoff
  streaming: Executing streaming plan
  repair: range\(s\) out of sync
known:
  - fault: '{{if not (eq .Settings.level "serial" "local_serial")}}clock{{end}}'
    reason: the write with the later timestamp wins, so clocks must agree (cassandra/clock)
  - fault: '{{if eq .Settings.commitlog "periodic"}}power{{end}}'
    reason: writes are acknowledged before they are synced (cassandra/commitlog)
vary:
  nodes: [3, 4] # a node can leave only if three remain
settings:
  level: [serial, quorum, one, all, local_serial, local_quorum, each_quorum]
  datacenters: [zones, unknown]
  updates: [native, rewrite]
  commitlog: [batch, periodic]
  gc_grace: ["864000", "5", ...]
  notice: [16s, ...]
  settle: [2m, ...]
  local_reads: ["on", "off"]
  fields: ["on", "off"]
attached:
  datacenters: unknown
  commitlog: periodic
  notice: 25s
  local_reads: "off"
  fields: "off"
meanings:
  datacenters: each zone in --zones is a datacenter and needs three nodes; with "unknown", levels such as local_quorum are checked against a weaker model
  fields: enables the workload fields, which needs the columns a to d
  local_reads: get-local reads at the level NODE_LOCAL, which needs -Dcassandra.enable_nodelocal_queries=true
  level: the consistency level; with "serial" or "local_serial", every write is a lightweight transaction
  updates: with "native", sets, lists and counters are columns of those types; with "rewrite", each is one value that clients read and write back
  commitlog: in "periodic" mode, Cassandra's default, a write is acknowledged up to 10 s before it is synced
  gc_grace: for how many seconds tombstones and hints are kept (gc_grace_seconds)
  notice: the failure detection time; it depends on phi_convict_threshold, which cartwheel lowers from 8 to 5
  settle: the deadline for replicas to converge after the last fault; hints are flushed and sent every 10 s
published:
  - id: rewrite
    what: if clients concurrently read a value, change it and write it back, they overwrite each other's acknowledged changes, even at QUORUM
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/294-call-me-maybe-cassandra
    version: 4.0-beta4
    test: --set level=quorum,updates=rewrite --promises eventual --workload set --nemesis none --time 15s --settle 20s
    anomaly: lost-element
    passes: --set updates=native
  - id: clock
    what: with clock skew, a new write can get an older timestamp than the stored value; Cassandra acknowledges that write but discards it
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/299-the-trouble-with-timestamps
    version: 4.0-beta4
    test: --set level=quorum --promises eventual --workload register --nemesis clock=bump --rate 40 --time 40s --settle 20s
    anomaly: lost-write
    passes: --nemesis none
  - id: gc-grace
    what: deleted data comes back if a node misses the delete, and stays down for longer than tombstones are kept (gc_grace_seconds)
    by: Cassandra's documentation
    source: https://cassandra.apache.org/doc/4.0/cassandra/operating/compaction/index.html
    version: 4.0-beta4
    test: --set level=quorum,gc_grace=5 --promises eventual --workload delete --nemesis kill=one --settle 40s
    anomaly: resurrected
    passes: --set gc_grace=864000
  - id: commitlog
    what: if the commit log is synced only periodically, as it is by default, acknowledged writes are lost when all nodes lose power
    by: Cassandra's documentation
    source: https://cassandra.apache.org/doc/4.0/cassandra/architecture/storage_engine.html
    version: 4.0-beta4
    test: --set level=quorum,commitlog=periodic --promises eventual --workload set --nemesis power=all --time 40s --settle 30s
    anomaly: lost-element
    passes: --set commitlog=batch
  - id: counter
    what: a counter update is acknowledged at QUORUM even if copying the update to the other replicas has timed out, so later reads can miss it
    by: found with cartwheel
    source: https://github.com/apache/cassandra/blob/cassandra-4.1.5/src/java/org/apache/cassandra/db/CounterMutationVerbHandler.java
    version: 4.1.5
    test: --set level=quorum --nodes 4 --workload counter --nemesis partition=n1-n2_n3-n4 --fault-time 12s --concurrency 32 --rate 60 --time 30s
    anomaly: stale-read
    passes: --workload set # only counters have a leader
    defect: true
  - what: before 3.0.24, 3.11.10 and 4.0, a serial read could miss a write that appeared later
    by: Cassandra's developers
    source: https://issues.apache.org/jira/browse/CASSANDRA-12126
  - what: a node that has lost its data must be started as a replacement (replace_address_first_boot); in our run of 4.0-beta4, a wiped node refused to start, and a node on an outdated copy served again without a repair
    by: Cassandra's documentation
    source: https://cassandra.apache.org/doc/4.0/cassandra/operating/topo_changes.html
    test: --set level=quorum --workload unique --nemesis disk=rollback+wipe
