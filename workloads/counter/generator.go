package counter

import (
	"cmp"
	"fmt"
	"maps"

	"cartwheel/harness"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

const (
	countersAtATime = 3 // few, so that several clients use the same counter
	// operations on a counter before a new one replaces it. Counters are replaced because a
	// session's later increment restores its lost ones, which would hide the loss
	opsPerCounterMax = 150
	defaultRate      = 100 // operations per second, of all clients together
	decrementOneIn   = 4   // one in this many writes counts down
)

// Generator makes every thread alternate between reading a counter and changing it by one.
func Generator(s harness.Setup) harness.Generator { return bucketGenerator("")(s) }

// bucketGenerator returns a [Generator] for counters in a bucket. prefix is its name with a slash.
func bucketGenerator(prefix string) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, generatorState{prefix: prefix})
	}
}

// A generatorState is the state of all clients. It is immutable: maps are copied before they
// change.
type generatorState struct {
	prefix      string // of all keys
	sessions    sessionState
	lastReadKey map[int]string // by thread: the counter that it has read, and writes next
	ops         int            // operations so far; decides which counters are in use
	puts        int
}

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	process := c.Free[c.Rand.IntN(len(c.Free))]
	thread := c.Thread(process)
	slot := c.Rand.IntN(countersAtATime)
	step := harness.Step{F: harness.Get, Key: fmt.Sprintf("%scount%d.%d",
		g.prefix, slot, g.ops/(opsPerCounterMax*countersAtATime))}
	g.ops++

	if key, ok := g.lastReadKey[thread]; ok {
		g.puts++
		step = harness.Step{F: harness.Put, Key: key, Action: datatype.Increment, Element: "1", Put: g.puts}
		if c.Rand.IntN(decrementOneIn) == 0 {
			step.Action = datatype.Decrement
		}
		g.lastReadKey = maps.Clone(g.lastReadKey)
		delete(g.lastReadKey, thread)
	}

	op, _ := g.sessions.Fill(thread, step) // Fill accepts every step
	op.Process = process
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// Update remembers what the threads know. After a get a thread writes, even if the get failed.
func (g generatorState) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}
	thread := c.Thread(op.Process)
	g.sessions = g.sessions.withCompletion(thread, op)
	if op.F == harness.Get {
		g.lastReadKey = workloads.WithMapEntry(g.lastReadKey, thread, op.Key)
	}
	return g
}
