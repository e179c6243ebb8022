// Package kube talks to the Kubernetes of the current context. It refuses one that looks like
// production, brings images there, and marks what a run creates so that [Client.Clean] finds it.
//
// Objects travel as JSON: any type with the right fields will do, or a map. The generated clientset
// of client-go is left out on purpose, because it takes minutes to compile.
//
// A [Client] is safe for concurrent use.
package kube
