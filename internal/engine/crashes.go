package engine

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"cartwheel/internal/cluster/monitor"
)

// DefaultKeepData is the default of [Test.KeepData].
const DefaultKeepData = "64MB"

// monitorOptions returns what a run of the test observes and keeps of a store.
func (t Test) monitorOptions(s Info) (*monitor.Options, error) {
	var p Problems
	t.Crashes.Check(func(_ string, err error) { p = append(p, err) })
	size, ok := parseSize(cmp.Or(t.KeepData, DefaultKeepData))
	p.Need(ok, "--keep-data %q: a size such as 500KB, 64MB or 2GB, or 0", t.KeepData)
	return &monitor.Options{Rules: s.Crashes.Plus(t.Crashes), KeepData: size}, p.Err()
}

// parseSize reads a number of bytes. Any but 0 needs a unit.
func parseSize(text string) (bytes int64, ok bool) {
	digits := strings.TrimRight(strings.ToUpper(text), "KMGIB ")
	unit, known := map[string]float64{
		"KB": 1e3, "MB": 1e6, "GB": 1e9, "KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30,
	}[strings.TrimSpace(strings.ToUpper(text)[len(digits):])]
	n, err := strconv.ParseFloat(digits, 64)
	return int64(n * unit), err == nil && n >= 0 && n*unit < math.MaxInt64/2 && (known || n == 0)
}
