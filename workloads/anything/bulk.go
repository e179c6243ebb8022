package anything

import (
	"cmp"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

// BulkName is the name of [Bulk].
const BulkName = "bulk"

const (
	keysPerBurst  = 150
	burstInterval = 4 * time.Second // about the length of a fault
	burstsMax     = 5
	bulkReadRate  = 20 // the default, in reads per second
)

// Bulk returns a workload that loads new keys in bursts, and writes no key twice. So a node that is
// away misses much data at once, and no later write repairs a key. Half of the keys are never read.
func Bulk() harness.Workload {
	w := harness.Workload{
		Name:        BulkName,
		Doc:         "bursts of new keys that are written once, and of which half are never read",
		Read:        harness.ReadOptions{R: 2},
		Write:       harness.WriteOptions{W: 2},
		Store:       harness.StoreOptions{Partitions: 4},
		Generator:   bulkGenerator,
		Replay:      Replay,
		Checkers:    sloppyCheckers(false),
		IfCollected: sloppyCheckers(true),
	}
	w.Invoke = w.Perform
	return w
}

func bulkGenerator(s harness.Setup) harness.Generator {
	reads := generator.Func(func(c harness.GenContext, process int) harness.Op {
		keys := keysPerBurst * min(max(1, int(c.Time/burstInterval)), burstsMax)
		return harness.Op{Process: process, F: harness.Get, Key: bulkKey(2 * c.Rand.IntN(keys/2))}
	})
	return generator.Mix(burstGenerator{}, generator.Stagger(cmp.Or(s.Rate, bulkReadRate), s.Seed, reads))
}

func bulkKey(i int) string { return fmt.Sprint("bulk-", i) }

// A burstGenerator writes the keys of each burst as fast as the store takes them.
type burstGenerator struct{ puts int }

func (g burstGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	burst := 1 + g.puts/keysPerBurst
	switch due := time.Duration(burst) * burstInterval; {
	case burst > burstsMax:
		return harness.Draw{State: harness.Done}, g
	case c.Time < due:
		return harness.Draw{State: harness.Pending, At: due}, g
	}

	put := harness.Step{F: harness.Put, Key: bulkKey(g.puts), Action: noContext, Put: g.puts + 1}
	op, _ := recentContexts{}.Fill(0, put)
	op.Process = oneOf(c.Rand, c.Free...)
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, burstGenerator{g.puts + 1}
}

func (g burstGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return g }
