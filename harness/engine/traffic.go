package engine

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
)

// Limits of [harness.Traffic].
const (
	keysMax       = 10_000_000
	ValueBytesMax = 16 << 20 // bytes
)

// Traffic returns how the test adjusts its workload.
func (t Test) Traffic() (harness.Traffic, error) {
	var p Problems
	size, ok := ParseSize(cmp.Or(t.ValueSize, "0"))
	p.Require(ok && size <= ValueBytesMax,
		"--value-size %q: want a size such as 100B or 64KB, up to 16MiB", t.ValueSize)
	p.Require(0 <= t.Writes && t.Writes <= 100, "--writes %d: want a percentage from 1 to 100", t.Writes)
	p.Require(0 <= t.Keys && t.Keys <= keysMax, "--keys %d: want 1 to %d", t.Keys, keysMax)
	return harness.Traffic{
		Writes: t.Writes, Keys: t.Keys, ValueBytes: int(size), UnusualKeys: t.UnusualKeys,
	}, p.Err()
}

// checkTrafficFlags returns an error if the test has a flag that the workload would ignore.
func (t Test) checkTrafficFlags(w harness.Workload) error {
	var p Problems
	need := func(flag string, given bool) {
		p.Require(!given || slices.Contains(w.Adjustable, flag), "--%s: the workload %s of this store does not take it",
			flag, t.Workload)
	}
	need(harness.AdjustWrites, t.Writes != 0)
	need(harness.AdjustKeys, t.Keys != 0)
	need(harness.AdjustValueSize, t.ValueSize != "")
	p.Require(!t.UnusualKeys || w.Terms.Model != "", "--unusual-keys is for third-party stores")
	return p.Err()
}

// ParseSize reads a number of bytes. Any but 0 needs a unit.
func ParseSize(text string) (bytes int64, ok bool) {
	digits := strings.TrimRight(strings.ToUpper(text), "KMGIB ")
	unit, known := map[string]float64{
		"B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30,
	}[strings.TrimSpace(strings.ToUpper(text)[len(digits):])]
	n, err := strconv.ParseFloat(digits, 64)
	return int64(n * unit), err == nil && n >= 0 && n*unit < math.MaxInt64/2 && (known || n == 0)
}
