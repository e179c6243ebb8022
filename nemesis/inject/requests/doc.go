// Package requests reads and answers what the harness sends to a server in a node's sidecar.
package requests
