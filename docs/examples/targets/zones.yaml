# Six nodes in three datacenters. Every key has one replica in each datacenter.
name: zoned-store
image: my-store:latest
command: [serve, "--id={{.Node}}", "--zone={{.Zone}}", '--peers={{peers "ADDRESS:7000"}}']
port: 8001
data: /data
nodes: 6
zones: [a, b, c]        # n1 and n4 are in a, n2 and n5 in b, n3 and n6 in c
client: ../client.py

promises: quorum
availability: away=zone # the other zones must serve while one zone is away
notice: 5s              # the timeout of the failure detector
