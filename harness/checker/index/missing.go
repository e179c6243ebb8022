package index

// FirstMissing returns the earliest invoked write in all that the answer does not cover.
func (k *Key) FirstMissing(a *Answer, all Vector) *Write {
	first := int32(None)
	for c, n := range all {
		if pos := a.Covered.At(int32(c)); pos < n {
			if i := k.Chains[c][pos]; first == None || i < first {
				first = i
			}
		}
	}
	return &k.Writes[first]
}
