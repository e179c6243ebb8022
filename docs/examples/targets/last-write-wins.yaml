# A store in which any node takes writes alone, and the highest timestamp wins.
name: lww-store
image: my-store:latest
command: [serve, "--id={{.Node}}", '--peers={{peers "ADDRESS:7000"}}', --dir=/data]
port: 8001
data: /data
client: ../client.py

promises: lww
availability: live # every running node must serve, even if it is isolated
settle: 60s        # long enough for the nodes to exchange their writes
