name: tarantool
about: Tarantool with asynchronous replication between nodes that all take writes
promises: eventual
availability: live # replication is asynchronous
tried: version 2.6.0 from Debian 12's package, which does not exist for arm64
packages: [tarantool]
command: [tarantool, /etc/node.lua]
files:
  /etc/node.lua: |
    box.cfg{
      listen = '0.0.0.0:3301', work_dir = '/data', memtx_memory = 64 * 1024 * 1024,
      wal_mode = '{{.Settings.wal}}',
      replication = { {{list "'guest@ADDRESS:3301'"}} },
      checkpoint_interval = 10, checkpoint_count = 1e4, -- keeps all logs for replicas
      replication_timeout = 1, replication_connect_timeout = 10,
      replication_connect_quorum = 1 + math.floor({{.Others}} / 2),
    }
    box.once('cartwheel', function()
      box.schema.user.grant('guest', 'read,write,execute,create,replication', 'universe')
      local function space(name, field, type, parts)
        local s = box.schema.space.create(name, { format = { {'key', 'string'}, {field, type} } })
        s:create_index('primary', { parts = parts })
      end
      space('values', 'value', 'string', {'key'})
      space('counts', 'count', 'integer', {'key'})
      space('elements', 'element', 'string', {'key', 'element'})
    end)
port: 3301
data: /data
protocol: tarantool
notice: 4s # a replica disconnects after 4 times replication_timeout (Tarantool's manual)
known:
  - fault: '{{if eq .Settings.wal "write"}}power{{end}}'
    reason: writes are acknowledged before they are synced
settings:
  wal: [fsync, write]
attached:
  wal: write
meanings:
  wal: with "write", Tarantool's default wal_mode, a power loss loses acknowledged writes
events:
  snapshot: saving snapshot
  subscription: subscribed replica
published:
  - id: divergence
    what: if clients write the same key through several nodes at once, the nodes can keep different values permanently
    by: Tarantool's documentation
    source: https://www.tarantool.io/en/doc/latest/concepts/replication/repl_architecture/
    test: --workload register --nemesis none --settle 10s
    anomaly: divergent
  - what: if two nodes each insert the same key, replication between those nodes stops
    by: a user of Tarantool, 2019
    source: https://github.com/tarantool/tarantool/issues/4503
