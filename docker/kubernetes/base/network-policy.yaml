# The nodes authenticate nobody, so only pods of their own namespace may call them. No pod reaches
# the metrics and profiles. The kubelet's probes are exempt from policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cartwheel
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: cartwheel}
  ingress:
    - from: [{podSelector: {}}]
      ports: [{port: 7070}]
