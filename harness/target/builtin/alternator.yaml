name: alternator
about: ScyllaDB with Alternator, its implementation of DynamoDB's API
promises: linearizable
availability: majority,away=1 # a quorum of the three replicas
untried: true
tried: the client has run only against a fake server, and never against the official image scylladb/scylla:2025.3
image: scylladb/scylla:2025.3
oldest-version: "4.6" # earlier images have no scylla-server.sh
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
  - --alternator-address=0.0.0.0
  - --alternator-port=8000
  - --alternator-write-isolation={{.Settings.isolation}}
prepare:
  - &tables |-
    curl -sS 127.0.0.1:8000 -H 'Content-Type: application/x-amz-json-1.0' \
      -H 'X-Amz-Target: DynamoDB_20120810.CreateTable' -d '{
      "TableName": "cartwheel", "BillingMode": "PAY_PER_REQUEST",
      "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
      "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}]}' |
    grep -e TableDescription -e ResourceInUseException
ready: [bash, -c, ": </dev/tcp/127.0.0.1/8000"]
once:
  - [sh, -c, *tables]
least: 3
port: 8000
data: /var/lib/scylla
protocol: alternator
startup: 10m
timeout: 11s # a request waits 10 s for replicas (alternator_timeout_in_ms)
notice: 22s # failure_detector_timeout_in_ms is 20 s (db/config.cc), plus the time between echoes
settle: "{{.Settings.settle}}"
known:
  - fault: '{{if ne .Settings.isolation "always"}}clock{{end}}'
    reason: the plain write with the later timestamp wins, so clocks must agree
  - fault: '{{if and (eq .Settings.commitlog "periodic") (ne .Settings.isolation "always")}}power{{end}}'
    reason: plain writes are acknowledged before they are synced
  - fault: '{{if and (eq .Settings.commitlog "periodic") (ne .Settings.isolation "always")}}kill{{end}}'
    reason: plain writes are acknowledged before they are in the commit log
settings:
  isolation: [always, only_rmw_uses_lwt, unsafe_rmw]
  reads: [consistent, eventual]
  commitlog: [batch, periodic]
  settle: [2m, ...]
attached:
  commitlog: periodic
meanings:
  isolation: which writes are lightweight transactions; this setting does not reconfigure nodes that are already running
  reads: a "consistent" read asks a quorum of replicas; any other read asks one replica
  commitlog: in "periodic" mode, ScyllaDB's default, a kill or a power loss loses up to 10 s of plain writes
  settle: the deadline for replicas to converge after the last fault
weaker:
  isolation=only_rmw_uses_lwt: eventual
  isolation=unsafe_rmw: lww
  reads=eventual: eventual
published:
  - what: with isolation=unsafe_rmw, an update reads and writes in two steps, and another write can come between the steps
    by: ScyllaDB's documentation
    source: https://github.com/scylladb/scylladb/blob/master/docs/alternator/new-apis.md
    test: --set isolation=unsafe_rmw --workload counter --nemesis none
  - what: isolation=only_rmw_uses_lwt is not safe if the same item gets both plain and conditional writes
    by: ScyllaDB's documentation
    source: https://github.com/scylladb/scylladb/blob/master/docs/alternator/new-apis.md
    test: --set isolation=only_rmw_uses_lwt --workload cas-register --nemesis none
