//go:build !linux

package child

// limitAddressSpace does nothing on this platform. Only GOMEMLIMIT and the search's own estimate
// bound memory.
func limitAddressSpace(int64) error { return nil }
