// Package kube is a client for the cluster of the current Kubernetes context. It refuses clusters
// that look like production, loads images, and labels a run's objects so that [Client.Clean] finds
// them.
//
// Objects travel as JSON: any type with the right fields will do, or a map. The generated clientset
// of client-go is left out on purpose, because it takes minutes to compile.
//
// A [Client] is safe for concurrent use.
package kube
