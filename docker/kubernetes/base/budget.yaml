# A key has three owners and a quorum is two, so a drain may evict only one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cartwheel
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: cartwheel}
