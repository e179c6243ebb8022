# The base deployment with TLS. It needs the secret cartwheel-tls:
# see docs/store/OPERATIONS.md#kubernetes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../base]
patches:
  - path: statefulset.yaml
  - path: network-policy.yaml
