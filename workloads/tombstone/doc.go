// Package tombstone tests the collection of tombstones. Clients delete whole carts and fill them
// again, while the store collects tombstones. This package has only the suite; the workload is in
// package cart.
package tombstone
