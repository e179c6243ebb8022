# The reference store as a third-party store. With --cluster sim it needs nothing else. In containers it
# needs its image and its client, as in search.sh:
#   CGO_ENABLED=0 go build -o bin/tools/ ./harness/lab/bench/client
#   bin/cartwheel images --tag search [--mutant ID]
name: cartwheel
about: the reference store, through its public API alone
promises: '{{if ne .Settings.quorum "sloppy"}}quorum+{{end}}siblings'
availability: >-
  {{if eq .Settings.quorum "read-one"}}none{{else}}majority{{end}}
  {{- if eq .Settings.quorum "strict"}},away=1{{if ge .Zones 3}},away=zone{{end}}{{end}}
durable-replicas: '{{ne .Settings.copies "hidden"}}'
replication:
  n: '{{if ne .Settings.copies "hidden"}}3{{end}}'
  w: '{{if eq .Settings.copies "hidden"}}{{else if eq .Settings.quorum "read-one"}}3{{else}}2{{end}}'
  sloppy: '{{and (eq .Settings.quorum "sloppy") (ne .Settings.copies "hidden")}}'
  converges: '{{ne .Settings.copies "hidden"}}'
  zones: '{{if .Zones}}3{{end}}' # with --zones, as many as there are
listings:
  promises: '{{if ne .Settings.quorum "sloppy"}}quorum{{else}}eventual{{end}}'
  ordered: true
ttl-granularity: 100ms
image: cartwheel-store:${STORE_TAG:-search}
binary: ../../../bin/tools/client
program: client
entrypoint: [client, start, "{{.Node}}"]
command:
  - --data=/data
  - --advertise={{.Address}}:7070
  - '{{if .Joining}}--join={{peers "ADDRESS:7070"}}{{else}}--members={{list "NODE=ADDRESS:7070"}}{{end}}'
  - --partitions=32
  - --memtable-bytes=1048576
  - --tombstone-interval=2s
  - --tombstone-grace=5s
environment: {CARTWHEELD_ALLOW_UNAUTHENTICATED: "true"}
nodes: 5
least: 4 # a lost node is removed before its successor joins, and three replicas must remain
port: 7070
data: /data
client: ../../../bin/tools/client
direct: true
value-limit: 64KB
tombstones: 5s
settle: 2m # collecting the last tombstones takes several sweeps, and anti-entropy must follow
once:
  - [client, zones, '{{if .Zones}}{{list "NODE=ZONE"}}{{end}}']
quiescent: client quiescent
hooks:
  scrub:
    run: client scrub
    prints: checked the hash trees
membership:
  members: client members
  settled: client settled
  join: [client, join, "{{.First}}:7070", "{{.Zone}}"]
  leave: client leave
  remove: client remove {{.Node}}
events:
  peer down: peer went down
  repair: repaired differences
  layout change: layout changes.* planned
  cleanup: dropped records that other nodes own
  tombstone collection: collected tombstones
settings:
  quorum: [sloppy, strict, read-one]
  copies: [with-owners, without-owners, hidden]
meanings:
  copies: whether the client has get-local and owners, only get-local, or neither
  quorum: R = W = 2 with or without fallback nodes, or R = 1 and W = 3 without them
vary:
  quorum: [sloppy, strict]
