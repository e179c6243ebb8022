# Five nodes of the store. docs/store/OPERATIONS.md#kubernetes says how to use and change this.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [statefulset.yaml, services.yaml, budget.yaml, network-policy.yaml]
labels:
  - pairs: {app.kubernetes.io/name: cartwheel}
    includeSelectors: true
