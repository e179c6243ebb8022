// Package k8s injects faults into Kubernetes pods. It needs only the API server: no pod has to be
// reachable from here, and no pod gets a token.
//
// An [Own] cluster is a StatefulSet of ours. Each pod is a machine on which the store is started,
// ended and started again, so it keeps its address and its disk, as in package docker.
//
// An [Attached] cluster is a third-party StatefulSet. A helper pod on each of its machines
// enters the networks of its pods and signals their processes. The helper undoes all of that when
// it is deleted or loses us.
//
// Both have a pod for clients, in which package remote runs the test. Network and disk faults come
// from package inject, as on Docker. Here a "node" is one of the store, and a "machine" is what
// Kubernetes calls a node. Clusters are safe for concurrent use between Start and Stop.
package k8s
