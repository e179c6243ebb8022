# A store with a leader and a replicated log, like etcd.
name: raft-store
image: my-store:latest
command: [serve, "--id={{.Node}}", '--cluster={{list "NODE=ADDRESS:7000"}}', --dir=/data]
port: 8001
data: /data
client: ../client.py

promises: linearizable
availability: majority  # a node must serve as long as it reaches a majority
notice: 2s              # the longest election timeout
leader: my-admin leader # prints the leader's name, for faults such as kill=leader
vary:
  nodes: [3, 5]         # a hunt tries both sizes
