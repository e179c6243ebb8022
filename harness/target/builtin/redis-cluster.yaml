name: redis-cluster
about: Redis Cluster, whose primaries share the keys and have a replica each
promises: eventual
availability: none # only a primary takes writes, and a failover may take long
tried: version 7.0.15 from Debian 12's package
# the same packages as the target redis, to share its image
packages: [redis-server, redis-sentinel]
nodes: 6
command: >-
  redis-server --port 6379 --bind 0.0.0.0 --protected-mode no --dir /data
  --appendonly yes --appendfsync always --save "" --repl-diskless-sync-delay 0
  --auto-aof-rewrite-min-size 32kb --cluster-enabled yes --cluster-node-timeout 2000
  --cluster-announce-hostname {{.Node}} --cluster-preferred-endpoint-type hostname
once: # the first half of the nodes become primaries
  - - sh
    - -c
    - |
      for a in {{list "ADDRESS" " "}}; do until redis-cli -h $a ping; do sleep 0.1; done; done
      redis-cli cluster info | grep cluster_state:ok ||
      redis-cli --cluster create {{list "ADDRESS:6379" " "}} --cluster-replicas 1 --cluster-yes
port: 6379
data: /data
damage: # an append-only file that ends in zeros needs redis-check-aof --fix
  manual-repair: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
protocol: redis-cluster
notice: "{{.Settings.notice}}"
events:
  failover: Failover election won
  full resynchronization: Synchronization with replica .* succeeded
  partial resynchronization: Partial resynchronization request from .* accepted
  compaction: Background AOF rewrite finished successfully
settings:
  notice: [3s, ...]
  server: [redis, other]
attached:
  notice: 23s
meanings:
  notice: the failure detection time; it is 1.5 times cluster-node-timeout, which cartwheel lowers from 15 s to 2 s
  server: what answers clients; a refusal such as READONLY proves that a write has failed only if it comes from Redis itself, and not from a proxy
published:
  - id: failover
    what: a primary that is cut off by a partition still acknowledges writes, which are lost when its replica takes over
    by: specification of Redis Cluster
    source: https://redis.io/topics/cluster-spec/
    test: --workload set --nemesis partition=n1_n2-n3-n4-n5-n6 --settle 10s
    anomaly: lost-element
