package session

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/internal/workload"
)

const (
	keysAtATime = 2   // few, so that several sessions use the same key and come back to it
	opsMax      = 200 // operations on a key before a new one replaces it
	defaultRate = 100 // operations per second, of all clients together
	putOneInto  = 3   // one in this many operations is a put
	// for [Mixed]: one in this many puts uses the context of another key
	mixOneIn = 8

	// for [Mended]: length of the sweep, which reads every key after all faults are healed
	sweepTime = time.Second
)

// Generator lets every thread read and write a few keys. Each thread is a session.
func Generator(s harness.Setup) harness.Generator { return staggered(s, genState{floors: true}) }

// sweepingGenerator is weakGenerator until shortly before the end. By then all faults are healed
// and no node believes another to be down. Then it reads every key once.
func sweepingGenerator(s harness.Setup) harness.Generator {
	return staggered(s, genState{sweep: s.Time - min(sweepTime, s.Time/4)})
}

// mixedGenerator is Generator with clients that sometimes put to one key with the context of
// another.
func mixedGenerator(s harness.Setup) harness.Generator {
	return staggered(s, genState{floors: true, mixes: true})
}

// weakGenerator is [Generator] with reads that carry no floor.
func weakGenerator(s harness.Setup) harness.Generator { return staggered(s, genState{}) }

func staggered(s harness.Setup, g genState) harness.Generator {
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
}

// A genState is the state of all sessions. It is immutable.
type genState struct {
	seen   floors
	ops    int // operations so far; decides which keys are in use
	values int // puts so far
	floors bool
	mixes  bool // one put in mixOneIn uses the context of another key
	// time at which the sweep begins; nothing is written after it; 0: never
	sweep  time.Duration
	swept  int      // keys that the sweep has read
	missed []string // keys whose read in the sweep failed
}

// generation returns how often the keys were replaced before an operation.
func generation(op int) int { return op / (opsMax * keysAtATime) }

// key returns the n-th key.
func key(n int) string { return fmt.Sprintf("s%d.%d", n%keysAtATime, n/keysAtATime) }

func (g genState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{F: harness.Get, Process: c.Free[c.Rand.IntN(len(c.Free))]}
	if g.sweep > 0 && c.Time >= g.sweep {
		switch {
		case g.swept < (generation(g.ops)+1)*keysAtATime:
			op.Key = key(g.swept)
			g.swept++
		case len(g.missed) > 0:
			op.Key, g.missed = g.missed[0], g.missed[1:]
		default:
			// a read in flight may still fail, and must then be repeated
			return harness.Draw{State: harness.Pending, At: c.Time + 100*time.Millisecond}, g
		}
		return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
	}
	first, at := generation(g.ops)*keysAtATime, c.Rand.IntN(keysAtATime)
	op.Key = key(first + at)
	g.ops++
	floor := g.seen[place{op.Process, op.Key}]
	if c.Rand.IntN(putOneInto) == 0 {
		g.values++
		op.F, op.Value, op.Context = harness.Put, fmt.Sprintf("v%d", g.values), floor
		if other := g.seen[place{op.Process, key(first + (at+1)%keysAtATime)}]; g.mixes &&
			other != nil && c.Rand.IntN(mixOneIn) == 0 {
			op.Context = other
		}
	} else if g.floors {
		op.Context = floor
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g genState) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	if g.swept > 0 && op.Process >= 0 && op.F == harness.Get && op.Kind == harness.Fail {
		g.missed = append(slices.Clone(g.missed), op.Key)
	}
	g.seen = g.seen.after(op.Process, op)
	return g
}

// floors holds the context of the last answer, for each session and key. It is copied before it
// changes.
type floors map[place][]byte

// A place is a key and the session that uses it.
type place struct {
	session int
	key     string
}

// after returns the floors after a completion. The last answer always covers the earlier ones: a
// read shows at least its floor, and a put covers its own context.
func (f floors) after(session int, op harness.Op) floors {
	if op.Process < 0 || op.Kind != harness.OK {
		return f
	}
	return workload.With(f, place{session, op.Key}, op.Token)
}

// Replay repeats the steps of an earlier run, each with what its thread has seen in the new run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{floors: true})
}

// weakReplay is [Replay] with reads that carry no floor.
func weakReplay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{})
}

// memory is what the sessions know. It is immutable.
type memory struct {
	seen   floors // by thread
	floors bool
}

func (m memory) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("v%d", s.Put)
	}
	if s.F == harness.Put || m.floors {
		op.Context = m.seen[place{thread, s.Key}]
	}
	return op, true
}

// Saw forgets what a thread has seen after an unknown outcome, because a new session begins then.
func (m memory) Saw(thread int, op harness.Op) generator.Memory {
	if op.Kind == harness.Info {
		m.seen = maps.Clone(m.seen)
		maps.DeleteFunc(m.seen, func(p place, _ []byte) bool { return p.session == thread })
		return m
	}
	m.seen = m.seen.after(thread, op)
	return m
}
