// Package play plugs Kubernetes into package suite. For each run it brings the images, starts or
// attaches to the nodes, has a pod play the run, and removes everything again.
package play
