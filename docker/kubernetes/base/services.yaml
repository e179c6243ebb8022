# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: cartwheel-kv
spec:
  ports: [{name: grpc, port: 7070}]
---
# Gives each node a name. One that is not ready for clients still serves as a replica.
apiVersion: v1
kind: Service
metadata:
  name: cartwheel-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports: [{name: grpc, port: 7070}]
