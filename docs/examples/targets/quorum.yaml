# A leaderless store with N=3 and strict quorums of R=W=2, like Cassandra at QUORUM.
name: quorum-store
image: my-store:latest
command: [serve, "--id={{.Node}}", '--peers={{peers "ADDRESS:7000"}}', --dir=/data]
port: 8001
data: /data
nodes: 5
least: 3               # the smallest cluster that works
client: ../client.py   # add get-local and owners to its list CAN

promises: quorum
availability: away=1   # every key still has a quorum while one node is away
replication: {n: 3, w: 2, converges: true} # needs get-local in the client
notice: 5s             # the timeout of the failure detector
settle: 60s            # long enough for hinted handoff and anti-entropy
known:
  - fault: clock
    reason: timestamps order the writes, so the store requires synchronized clocks
