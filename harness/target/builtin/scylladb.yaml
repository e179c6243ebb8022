name: scylladb
about: ScyllaDB, a wide-column store after Cassandra, over CQL
promises: linearizable
# a quorum of the three replicas, or at level one any of them
availability: '{{if eq .Settings.level "all"}}none{{else}}majority,away=1{{end}}'
untried: true
tried: the client has run only against a fake server, and never against the official image scylladb/scylla:2025.3
merges-fields: "{{.Settings.fields}}" # each cell has its own timestamp
image: scylladb/scylla:2025.3
oldest-version: "6.0" # in earlier images, nodetool needs the JMX service that supervisord starts
# The image's supervisord would outlive a ScyllaDB that cannot run. So it gets no programs, neither
# the check for new versions, and ScyllaDB becomes the container's main process.
entrypoint: [bash, -c, '/docker-entrypoint.py "$@" && exec /opt/scylladb/supervisor/scylla-server.sh', scylla]
files:
  /etc/supervisord.conf: |
    [supervisord]
    logfile = /var/tmp/supervisord.log
    pidfile = /var/tmp/supervisord.pid
command:
  - --seeds={{.First}}
  - --listen-address={{.Address}}
  - --rpc-address=0.0.0.0
  - --broadcast-rpc-address={{.Address}}
  - --smp=1
  - --memory=1G
  - --overprovisioned=1
  - --commitlog-sync={{.Settings.commitlog}}
  - --reactor-backend=epoll # three nodes would exhaust fs.aio-max-nr (scylladb/scylladb#16806)
# With tablets this version has neither counters nor lightweight transactions. Versions before 6.0
# have no tablets, and reject the option.
prepare:
  - &tables |-
    keyspace="CREATE KEYSPACE IF NOT EXISTS cartwheel
      WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
    said=$(cqlsh --request-timeout 60 -e "$keyspace AND tablets = {'enabled': false};" 2>&1)
    case $said in
    *"Unknown property"*) cqlsh --request-timeout 60 -e "$keyspace;" ;;
    *) echo "$said" ;;
    esac
    cqlsh --request-timeout 60 -e "
      CREATE TABLE IF NOT EXISTS cartwheel.cells
        (k text PRIMARY KEY, v text, s set<text>, l list<text>, unused text,
         a text, b text, c text, d text);
      CREATE TABLE IF NOT EXISTS cartwheel.counts (k text PRIMARY KEY, n counter);"
ready: [bash, -c, ": </dev/tcp/127.0.0.1/9042"]
once:
  - [sh, -c, *tables]
least: 3
port: 9042
data: /var/lib/scylla
protocol: cql
startup: 10m
timeout: 6s # a read waits 5 s for replicas (read_request_timeout_in_ms)
notice: 22s # failure_detector_timeout_in_ms is 20 s (db/config.cc), plus the time between echoes
settle: "{{.Settings.settle}}"
# Hooks and membership have not been run yet. They follow the pages "Remove a Node from a ScyllaDB
# Cluster" and "Nodetool snapshot" of the manual (scylladb/scylladb, docs/operating-scylla), and the
# messages in the source of its nodetool.
hooks:
  flush:
    run: nodetool flush cartwheel
    changes: find /var/lib/scylla/data/cartwheel -name '*-Data.db'
  compact:
    run: [sh, -c, nodetool flush cartwheel && nodetool compact cartwheel]
    changes: [sh, -c, "nodetool compactionhistory | grep cartwheel; true"]
  repair:
    run: nodetool repair cartwheel
    prints: Repair session \d+ finished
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
      # Removal may copy from a stale replica. --in-hosts skips the dead node.
      up=$(nodetool status | grep '^UN ' | grep -vF ' {{.Address}} ' | tr -s ' ' | cut -d' ' -f2)
      nodetool repair --in-hosts "$(echo $up | tr ' ' ,)" cartwheel || exit
      line=$(nodetool status | grep -F ' {{.Address}} ')
      nodetool removenode "$(echo "$line" | grep -oE '[0-9a-f]{8}-[0-9a-f-]{27}')"
known:
  - fault: '{{if not (eq .Settings.level "serial" "local_serial")}}clock{{end}}'
    reason: the plain write with the later timestamp wins, so clocks must agree
  - fault: '{{if and (eq .Settings.commitlog "periodic") (not (eq .Settings.level "serial" "local_serial"))}}power{{end}}'
    reason: plain writes are acknowledged before they are synced
  - fault: '{{if and (eq .Settings.commitlog "periodic") (not (eq .Settings.level "serial" "local_serial"))}}kill{{end}}'
    reason: plain writes are acknowledged before they are in the commit log
settings:
  level: [serial, quorum, one, all, local_serial, local_quorum]
  updates: [native, rewrite]
  commitlog: [batch, periodic]
  settle: [2m, ...]
  fields: ["on", "off"]
attached:
  fields: "off"
  commitlog: periodic
meanings:
  fields: enables the workload fields, which needs the columns a to d
  level: the consistency level; with "serial" or "local_serial", every write is a lightweight transaction
  updates: with "native", sets, lists and counters are columns of those types; with "rewrite", each is one value that clients read and write back
  commitlog: in "periodic" mode, ScyllaDB's default, a kill or a power loss loses up to 10 s of plain writes
  settle: the deadline for replicas to converge after the last fault
weaker:
  level=all: eventual
  level=local_quorum: eventual
  level=one: eventual
  level=quorum: eventual
  level=quorum,updates=rewrite: lww
published:
  - what: in 4.2-rc3, lightweight transactions showed split-brain without any fault; 4.2 fixed it
    by: Kyle Kingsbury, 2020
    source: https://jepsen.io/analyses/scylla-4.2-rc3
    test: --workload list-append --nemesis none
  - what: before 4.2.1, a lightweight transaction that failed as unavailable could be applied
    by: Kyle Kingsbury, 2020
    source: https://github.com/scylladb/scylladb/issues/7258
