# Describes the store for "cartwheel test --target cartwheel.yaml".
# All fields: docs/TARGET-FILES.md in cartwheel's manual.
name: [[.Name]]
promises: eventual         # or quorum (R + W > N), linearizable, session, siblings, lww,
                           # or several, as in quorum+siblings
[[range .Client]][[.]]
[[end -]]
direct: true               # it may get a container's address in place of 127.0.0.1

[[if .Composed -]]
# Each run starts a private copy of this cluster.
[[- else -]]
# Each run builds the store again, and starts three nodes. Tell them of each other in command or in
# environment: "{{.Node}}" is a node's name, and '{{peers "ADDRESS:PORT"}}' lists the others.
[[- end]]
[[range .Fields]][[.]]
[[end]]
# notice: 5s               # how long nodes take to detect that another one is gone
# settle: 30s              # how long they may take to converge after the last fault

# Further claims, for the optional functions of the client:
# replication: {n: 3, w: 2, sloppy: false, converges: true}   # get-local, owners
# listings: {promises: eventual, ordered: true}               # scan
# ttl-granularity: 1s                                         # put-ttl
# merges-fields: true                                         # get-fields, put-fields
