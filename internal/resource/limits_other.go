//go:build !linux

package resource

// MemoryLimit returns [Unlimited].
func MemoryLimit() int64 { return Unlimited }

// FreeDisk returns [Unlimited].
func FreeDisk(string) int64 { return Unlimited }
