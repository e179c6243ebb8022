package engine

import "testing"

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "64MB": 64e6, "1.5 gb": 15e8, "2KiB": 2048,
		"64": -1, "MB": -1, "-1MB": -1, "1TB": -1, "NaNMB": -1, "1e30GB": -1,
	} {
		if got, ok := ParseSize(text); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q: got %d, %t; want %d (negative: refused)", text, got, ok, want)
		}
	}
}
