# The claims about replicas, listings and expiry, and a store's own list of known failures.
name: shop
image: unused
port: 7
client: ./client.py
direct: true
promises: '{{if eq .Settings.w "2"}}quorum{{else}}eventual{{end}}'
replication: {n: 3, w: "{{.Settings.w}}", sloppy: '{{eq .Settings.w "1"}}', converges: true}
listings: {promises: linearizable, ordered: true}
ttl-granularity: 500ms
settings: {w: [2, 1]}
settle: 1s
timeout: 20s
known:
  - failure: '{{if eq .Settings.w "1"}}phantom without faults{{end}}'
    reason: the manual warns of w=1
  - fault: clock
    reason: the manual asks for synchronized clocks
