// Package reference lists the workloads of the reference store.
package reference
