# Port 7070 requires a certificate, so callers may come from anywhere.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cartwheel
spec:
  ingress:
    - ports: [{port: 7070}]
