# The claims about zones and about rows with fields.
name: shop
image: unused
command: [shop, "{{.Zone}}", "{{.Zones}}", '{{list "NODE=ZONE"}}']
port: 7
nodes: 4
client: ./client.py
promises: quorum
zones: [a, b]
replication: {n: 3, w: 2, zones: 2, w-per-zone: 1}
local-quorum: true
availability: away=zone
merges-fields: true
settle: 1s
timeout: 20s
