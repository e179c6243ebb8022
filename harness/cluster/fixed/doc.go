// Package fixed is a cluster of externally managed nodes at known addresses. The harness does not
// control them, so it cannot inject faults.
package fixed
