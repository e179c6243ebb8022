// Package workloads builds workloads from their descriptions.
//
// A workload for third-party stores is a [Definition]: a generator and its checks. Package
// workloads/kv lists them. A workload for the reference store is a row of [Presets] that overrides
// a base workload. Package harness/reference lists those.
package workloads
