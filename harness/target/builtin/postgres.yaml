name: postgres
about: PostgreSQL on one node
promises: strict-serializable # holds for one node; the manual guarantees serializable
tried: version 15.20 from Debian 12's package
packages: [postgresql-15]
command:
  - sh
  - -ec
  - |
    {{if gt .Nodes 1}}echo "this target has one node: more would not replicate" >&2; exit 1{{end}}
    PATH=/usr/lib/postgresql/15/bin:$PATH
    as="setpriv --reuid postgres --regid postgres --init-groups"
    if [ ! -d /data/postgres ]; then
      install -d -o postgres -m 700 /data/new
      $as initdb --auth trust --no-locale --encoding UTF8 --data-checksums /data/new
      echo "host all all all trust" >>/data/new/pg_hba.conf
      mv /data/new /data/postgres
      sync /data/postgres/pg_hba.conf /data
    fi
    rm -f /data/postgres/postmaster.pid # a kill leaves it behind
    $as postgres -D /data/postgres -h '*' -k '' -c shared_buffers=32MB \
      -c max_connections=300 -c deadlock_timeout=50ms -c log_min_messages=log \
      -c checkpoint_timeout=30s -c min_wal_size=32MB -c max_wal_size=64MB \
      -c log_min_error_statement=log -c fsync={{.Settings.fsync}} &
    trap "kill -INT $!; wait" TERM # on SIGTERM the server would wait until all clients have left
    wait $!
nodes: 1
port: 5432
data: /data
protocol: postgres
value-limit: 1MB # far below its limit, but large enough to be stored out of line
startup: 2m # also for the recovery after a kill
events:
  checkpoint: "checkpoint complete: wrote"
  recovery: redo starts at
settings:
  fsync: ["on", "off"]
  isolation: [serializable, repeatable-read, read-committed]
  user: [postgres, ...]
  password: ["", ...]
  database: [postgres, ...]
  sslmode: [disable, prefer, require, verify-ca, verify-full]
attached:
  sslmode: prefer
meanings:
  fsync: with "off" the server never syncs its log, so a power loss can lose or corrupt data
  isolation: the isolation level of transactions; a standby refuses serializable, so choose repeatable-read there
  user: the role that clients log in as; it must be allowed to create the table "cartwheel"
  password: the password of that role
  database: the database that holds the table
  sslmode: whether clients use TLS, as in libpq; the settings tls and ca-file replace it
weaker:
  isolation=read-committed: read-committed
  isolation=repeatable-read: snapshot-isolation
published:
  - id: repeatable-read
    what: the level repeatable read gives only snapshot isolation, so two transactions can each change what the other has read (write skew)
    by: Kyle Kingsbury, 2020
    source: https://jepsen.io/analyses/postgresql-12.3
    test: --workload txn-list-append --set isolation=repeatable-read --promises serializable --nemesis none
    anomaly: G2-item
    passes: --set isolation=serializable
  - id: fsync
    what: with the setting fsync=off, committed writes are lost when the power fails
    by: PostgreSQL's documentation
    source: https://www.postgresql.org/docs/15/runtime-config-wal.html
    test: --workload set --set fsync=off --nemesis power --rate 50 --settle 10s
    # This power loss tears no writes. Torn writes can corrupt the log, so that the server does not
    # start again and cannot show what it has lost.
    schedule: |
      [{"id": "f1", "kind": "power", "name": "all", "nodes": ["n1"], "start": "5s", "stop": "7s"}]
    anomaly: lost-element
    passes: --set fsync=on
