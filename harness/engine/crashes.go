package engine

import (
	"cmp"

	"cartwheel/harness/runner/monitor"
)

// DefaultKeepData is the default of [Test.KeepData].
const DefaultKeepData = "64MB"

// monitorOptions returns what a run of the test observes and keeps of a store.
func (t Test) monitorOptions(s StoreInfo) (*monitor.Options, error) {
	var p Problems
	t.Crashes.Check(func(_ string, err error) { p = append(p, err) })
	size, ok := ParseSize(cmp.Or(t.KeepData, DefaultKeepData))
	p.Require(ok, "--keep-data %q: a size such as 500KB, 64MB or 2GB, or 0", t.KeepData)
	return &monitor.Options{Rules: s.CrashRules.Plus(t.Crashes), KeepData: size}, p.Err()
}
