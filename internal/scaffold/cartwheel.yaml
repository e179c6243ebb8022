# Describes the store for "cartwheel test --target cartwheel.yaml".
# All fields: docs/TARGET-FILES.md in cartwheel's manual.
name: [[.Name]]
promises: eventual         # or quorum (R + W > N), linearizable, session, siblings, lww
client: ./client.py        # change its do() so that it calls the store
direct: true               # it may get a container's address in place of 127.0.0.1
[[if .Compose]]
# Each run starts a private copy of the cluster in [[.Compose]] and its override file.
compose: .
# port: 8001               # the port for clients, if the nodes have several
# data: /data              # the data directory, if they have no volume or several
[[else]]
# Each run builds the store again. Keep one of these:
[[if ne .Source "build"]]# [[end]]build: .                   # a directory with a Dockerfile
[[if ne .Source "module"]]# [[end]]module: .                  # a Go main package
[[if ne .Source "binary"]]# [[end]]binary: ./[[.Name]]        # an executable for Linux

# Change these three to suit the store.
command: [ [[if ne .Source "build"]][[.Name]], [[end]]--id, "{{.Node}}", --peers, '{{peers "ADDRESS:8001"}}' ]
port: 8001                 # for clients
data: /data                # power loss and disk faults act on this directory
[[end]]
# notice: 5s               # how long nodes take to detect that another one is gone
# settle: 30s              # how long they may take to converge after the last fault

# Further claims, for the optional functions in client.py:
# replication: {n: 3, w: 2, sloppy: false, converges: true}   # get-local, owners
# listings: {promises: eventual, ordered: true}               # scan
# ttl-granularity: 1s                                         # put-ttl
