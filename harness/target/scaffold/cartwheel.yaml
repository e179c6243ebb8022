# Describes the store for the commands that you run in this directory.
# All fields: docs/reference/TARGET-FILES.md in cartwheel's manual.
name: [[.Name]]
[[.Model]]
repair: automatic          # How does a replica get the writes that it has missed? automatic (by the
                           # store itself), never, or the command that an operator runs on each node
[[range .Client]][[.]]
[[end -]]
direct: true               # the client may get a container's address in place of 127.0.0.1

[[if .Composed -]]
# Each run starts a private copy of this cluster.
[[- else -]]
# Each run builds the store again, and starts three nodes. To tell a node about the cluster, use
# templates in the fields command or environment: "{{.Node}}" is the node's name, and
# '{{peers "ADDRESS:7000"}}' lists the addresses of the other nodes, each with port 7000.
[[- end]]
[[range .Fields]][[.]]
[[end]]
# notice: 5s               # how long nodes take to detect that another one is gone
# settle: 30s              # how long they may take to converge after the last fault

# Further claims to check. Each needs the client functions that are named beside it.
# replication: {n: 3, w: 2, sloppy: false, converges: true}   # get-local, owners
# listings: {promises: eventual, ordered: true}               # scan
# ttl-granularity: 1s                                         # put-ttl
# merges-fields: true                                         # get-fields, put-fields
