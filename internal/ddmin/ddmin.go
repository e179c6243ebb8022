package ddmin

// An Input is a sequence of parts that shows a failure.
type Input struct {
	Len func() int
	// TryRemove removes the parts from from up to to, or some of them, if the failure remains. It
	// reports whether it did.
	TryRemove func(from, to int) bool
	// ShouldStop ends the search early. It may be nil.
	ShouldStop func() bool
}

// Minimize tries to remove chunks of size parts, and then of half as many, until no single part can
// be removed. It reports whether the input has become smaller.
func (in Input) Minimize(size int) (hasShrunk bool) {
	for size > 0 {
		hasRemoved := false
		for from := 0; from < in.Len(); {
			switch {
			case in.ShouldStop != nil && in.ShouldStop():
				return hasShrunk
			case in.TryRemove(from, min(from+size, in.Len())):
				hasRemoved, hasShrunk = true, true
			default:
				from += size
			}
		}

		if size > 1 || !hasRemoved {
			size = min(size/2, in.Len())
		}
	}
	return hasShrunk
}
