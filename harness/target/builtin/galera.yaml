name: galera
about: MariaDB Galera Cluster, whose nodes all take writes and certify them in one order
promises: snapshot-isolation
availability: majority,away=1 # the primary component goes on ("Weighted Quorum" in its manual)
tried: MariaDB 10.11.19 with Galera 4, both from Debian 12's packages
packages: [mariadb-server, galera-4, rsync, iproute2, procps, lsof]
command:
  - sh
  - -ec
  - |
    chmod 644 /etc/node.cnf # MariaDB ignores a file that everybody may write
    if [ ! -d /data/mysql ]; then
      install -d -o mysql /data/mysql
      mariadb-install-db --defaults-file=/etc/node.cnf --wsrep-on=OFF --skip-test-db \
        --auth-root-authentication-method=normal >/dev/null
      {{if eq .Number 1}}start="--wsrep-new-cluster --init-file=/etc/init.sql"{{end}}
    else # after a crash only InnoDB knows the last transaction, as in galera_recovery
      position=$(mariadbd --defaults-file=/etc/node.cnf --wsrep-recover 2>&1 |
        sed -n 's/.*WSREP: Recovered position: *//p')
      start=${position:+--wsrep-start-position=$position}
    fi
    exec mariadbd --defaults-file=/etc/node.cnf $start
files:
  /etc/node.cnf: |
    [mariadbd]
    user = mysql
    datadir = /data/mysql
    socket = /tmp/mysql.sock
    skip-name-resolve
    binlog_format = ROW
    innodb_autoinc_lock_mode = 2
    innodb_buffer_pool_size = 32M
    innodb_log_file_size = 16M
    innodb_flush_log_at_trx_commit = {{.Settings.flush}}
    innodb_snapshot_isolation = {{.Settings.snapshot}}
    wsrep_on = ON
    wsrep_provider = /usr/lib/galera/libgalera_smm.so
    wsrep_provider_options = "gcache.size=16M; pc.wait_prim_timeout=PT5M"
    wsrep_cluster_address = gcomm://{{list "ADDRESS"}}
    wsrep_node_name = {{.Node}}
    wsrep_node_address = {{.Address}}
    wsrep_sync_wait = {{.Settings.sync_wait}}
  /etc/init.sql: |
    CREATE DATABASE IF NOT EXISTS cartwheel;
    GRANT ALL ON *.* TO root@'%' IDENTIFIED BY '';
least: 2
port: 3306
data: /data
protocol: mysql
notice: 8s # evs.suspect_timeout is 5 s, and a new view takes a moment
crashes:
  exits: # a node aborts if its state transfer is cut off, or if it finds no primary component
    - Will never receive state
    - failed to open gcomm backend connection
    - (SST|IST) .*failed|State transfer .*failed
events:
  primary component: "New COMPONENT: primary = yes"
  lost quorum: "New COMPONENT: primary = no"
  incremental transfer: IST received
  snapshot received: SST received
settings:
  isolation: [repeatable-read, serializable, read-committed]
  snapshot: ["off", "on"]
  sync_wait: ["0", "1"]
  flush: ["1", "0", "2"]
  user: [root, ...]
  password: ["", ...]
  database: [cartwheel, ...]
meanings:
  isolation: the isolation level of transactions; operations on one key are single statements
  snapshot: innodb_snapshot_isolation, which aborts a write to a row that changed after the snapshot
  sync_wait: wsrep_sync_wait; with 1 a read first waits for all earlier commits of other nodes
  flush: innodb_flush_log_at_trx_commit; with 0 or 2 a commit does not wait for the disk
  user: the user that clients log in as; it must be allowed to create the table "cartwheel"
  password: the password of that user
  database: the database that holds the table; it must exist
weaker:
  isolation=read-committed: read-committed
published:
  - id: repeatable-read
    what: the isolation level repeatable read does not give a transaction one consistent snapshot, even when no fault is injected
    by: Kyle Kingsbury, 2026
    source: https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2
    test: --workload txn-list-append --nemesis none --rate 200
    anomaly: G-single
    defect: true
    passes: --set snapshot=on
  - id: stale-read
    what: a transaction can miss the writes of an earlier transaction that has already committed
    by: Kyle Kingsbury, 2026
    source: https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2
    test: --workload register --promises linearizable --nemesis none --rate 600
    anomaly: not-linearizable
    passes: --set sync_wait=1
