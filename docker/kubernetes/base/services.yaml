# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: cartwheel-kv
spec:
  ports: [{name: grpc, port: 7070}]
---
# Gives each node a DNS name, even if it is not ready for clients: it still serves as a replica.
apiVersion: v1
kind: Service
metadata:
  name: cartwheel-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports: [{name: grpc, port: 7070}]
