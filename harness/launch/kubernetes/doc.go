// Package kubernetes runs jobs on Kubernetes. For each run it loads the images, starts or
// attaches to the nodes, executes the run in a pod, and cleans up.
package kubernetes
