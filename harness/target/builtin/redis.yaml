name: redis
about: Redis with one primary and its replicas; Sentinel promotes a replica if the primary fails
promises: eventual
availability: none # only a primary takes writes, and a failover may take long
tried: version 7.0.15 from Debian 12's package
packages: [redis-server, redis-sentinel]
command:
  - sh
  - -c
  - |
    redis-sentinel /etc/sentinel.conf &
    exec redis-server --port 6379 --bind 0.0.0.0 --protected-mode no --dir /data \
      --appendonly yes --appendfsync {{.Settings.appendfsync}} --save "" \
      --auto-aof-rewrite-min-size 32kb \
      --repl-diskless-sync-delay 0 {{if ne .Number 1}}--replicaof {{.First}} 6379{{end}}
files:
  /etc/sentinel.conf: |
    port 26379
    dir /tmp
    protected-mode no
    sentinel monitor m {{.First}} 6379 {{if gt .Others 0}}2{{else}}1{{end}}
    sentinel down-after-milliseconds m 1000
    sentinel failover-timeout m 3000
port: 6379
data: /data
damage: # an append-only file that ends in zeros needs redis-check-aof --fix
  manual-repair: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
pauses: main # Sentinel keeps running, as it would on a separate machine
ready:
  - sh
  - -c
  - |
    redis-cli -p 26379 sentinel ckquorum m | grep -q ^OK &&
    redis-cli info replication | grep -qE 'master_link_status:up|connected_slaves:{{.Others}}'
protocol: redis
direct: true
notice: "{{.Settings.notice}}"
events:
  failover: \+switch-master
  full resynchronization: Synchronization with replica .* succeeded
  partial resynchronization: Partial resynchronization request from .* accepted
  compaction: Background AOF rewrite finished successfully
known:
  - fault: '{{if ne .Settings.appendfsync "always"}}power{{end}}'
    reason: writes are acknowledged before they are synced (redis/appendfsync)
settings:
  appendfsync: [always, everysec, "no"]
  notice: [2s, ...]
  server: [redis, other]
attached:
  appendfsync: everysec
  notice: 31s
meanings:
  appendfsync: when the append-only file is synced; only "always" keeps all writes through a power loss
  notice: the failure detection time; it is one ping interval plus down-after-milliseconds, which cartwheel lowers from 30 s to 1 s
  server: what answers clients; a refusal such as READONLY proves that a write has failed only if it comes from Redis itself, and not from a proxy
published:
  - id: failover
    what: after a failover, the old primary still acknowledges writes for a while, and those writes are lost
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/283-call-me-maybe-redis
    test: --workload set --nemesis pause=coordinator --settle 15s
    anomaly: lost-element
  # This test uses one node, because Sentinel may promote a lagging replica, whatever the primary
  # has synced.
  - id: appendfsync
    what: unless Redis syncs every write to disk, acknowledged writes are lost when the power fails
    by: Redis's documentation
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
    test: --workload set --set appendfsync=no --nemesis power=all --nodes 1 --settle 10s
    anomaly: lost-element
    passes: --set appendfsync=always
