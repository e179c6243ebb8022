// Package k8s injects faults into Kubernetes pods. It needs only the API server: no pod has to be
// reachable from here, and no pod gets a token.
//
// A [ReferenceCluster] is a StatefulSet that we create. Each pod acts as a machine in
// which the store is started, killed and restarted, so a node keeps its address and its disk, as in
// package docker.
//
// An [Attached] cluster is a third-party StatefulSet. A helper pod on each of its machines enters
// the pods' network namespaces and signals their processes. The helper undoes its faults when it
// is deleted or loses its connection to the harness.
//
// Both have a client pod, in which package remote runs the test. Network and disk faults come from
// package inject, as on Docker. Here a "node" is a member of the store, and a "machine" is what
// Kubernetes calls a node. Clusters are safe for concurrent use between Start and Stop.
package k8s
