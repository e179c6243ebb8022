# A store with vector clocks, N=3 and strict quorums of R=W=2, like Voldemort.
name: vector-clock-store
image: my-store:latest
command: [serve, "--id={{.Node}}", '--peers={{peers "ADDRESS:7000"}}', --dir=/data]
port: 8001
data: /data
client: ../siblings_client.py

promises: quorum+siblings # with sloppy quorums, write: siblings
availability: away=1      # every key still has a quorum while one node is away
notice: 5s                # the timeout of the failure detector
settle: 60s               # long enough for hinted handoff and anti-entropy
