package session

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

const (
	keysAtATime  = 2   // few, so that several sessions use the same key and come back to it
	opsPerKeyMax = 200 // operations on a key before a new one replaces it
	defaultRate  = 100 // operations per second, of all clients together
	putOneIn     = 3   // one in this many operations is a put
	// for "session-mixed": one in this many puts uses the context of another key
	wrongContextOneIn = 8

	// for "mended": length of the sweep, which reads every key after all faults are healed
	readSweepDuration = time.Second
)

// Generator lets every thread read and write a few keys. Each thread is a session.
func Generator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{sendsFloors: true})
}

// finalReadSweepGenerator is noFloorGenerator until shortly before the end. By then all faults are
// healed and no node believes another to be down. Then it reads every key once.
func finalReadSweepGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{sweepAt: s.Time - min(readSweepDuration, s.Time/4)})
}

// wrongContextGenerator is Generator with clients that sometimes put to one key with the context of
// another.
func wrongContextGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{sendsFloors: true, mixesContexts: true})
}

// noFloorGenerator is [Generator] with reads that carry no floor.
func noFloorGenerator(s harness.Setup) harness.Generator { return withRateLimit(s, generatorState{}) }

func withRateLimit(s harness.Setup, g generatorState) harness.Generator {
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
}

// A generatorState is the state of all sessions. It is immutable.
type generatorState struct {
	seen          sessionFloors
	ops           int // operations so far; decides which keys are in use
	putCount      int // puts so far
	sendsFloors   bool
	mixesContexts bool // one put in wrongContextOneIn uses the context of another key
	// time at which the sweep begins; nothing is written after it; 0: never
	sweepAt         time.Duration
	swept           int      // keys that the sweep has read
	failedSweepKeys []string // keys whose read in the sweep failed
}

// keyGeneration returns how often the keys were replaced before an operation.
func keyGeneration(op int) int { return op / (opsPerKeyMax * keysAtATime) }

// keyName returns the n-th key.
func keyName(n int) string { return fmt.Sprintf("s%d.%d", n%keysAtATime, n/keysAtATime) }

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{F: harness.Get, Process: c.Free[c.Rand.IntN(len(c.Free))]}
	if g.sweepAt > 0 && c.Time >= g.sweepAt {
		switch {
		case g.swept < (keyGeneration(g.ops)+1)*keysAtATime:
			op.Key = keyName(g.swept)
			g.swept++
		case len(g.failedSweepKeys) > 0:
			op.Key, g.failedSweepKeys = g.failedSweepKeys[0], g.failedSweepKeys[1:]
		default:
			// a read in flight may still fail, and must then be repeated
			return harness.Draw{State: harness.Pending, At: c.Time + 100*time.Millisecond}, g
		}
		return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
	}

	first, at := keyGeneration(g.ops)*keysAtATime, c.Rand.IntN(keysAtATime)
	op.Key = keyName(first + at)
	g.ops++
	floor := g.seen[sessionKey{op.Process, op.Key}]
	if c.Rand.IntN(putOneIn) == 0 {
		g.putCount++
		op.F, op.Value, op.Context = harness.Put, fmt.Sprintf("v%d", g.putCount), floor
		if other := g.seen[sessionKey{op.Process, keyName(first + (at+1)%keysAtATime)}]; g.mixesContexts &&
			other != nil && c.Rand.IntN(wrongContextOneIn) == 0 {
			op.Context = other
		}
	} else if g.sendsFloors {
		op.Context = floor
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g generatorState) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	if g.swept > 0 && op.Process >= 0 && op.F == harness.Get && op.Kind == harness.Fail {
		g.failedSweepKeys = append(slices.Clone(g.failedSweepKeys), op.Key)
	}
	g.seen = g.seen.withCompletion(op.Process, op)
	return g
}

// sessionFloors holds the context of the last answer, for each session and key. It is copied before
// it changes.
type sessionFloors map[sessionKey][]byte

// A sessionKey is a key and the session that uses it.
type sessionKey struct {
	session int
	key     string
}

// withCompletion returns the floors after a completion. The last answer always covers the earlier
// ones: a read shows at least its floor, and a put covers its own context.
func (f sessionFloors) withCompletion(session int, op harness.Op) sessionFloors {
	if op.Process < 0 || op.Kind != harness.OK {
		return f
	}
	return workloads.WithMapEntry(f, sessionKey{session, op.Key}, op.Token)
}

// Replay repeats the steps of an earlier run, each with what its thread has seen in the new run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, replayState{sendsFloors: true})
}

// noFloorReplay is [Replay] with reads that carry no floor.
func noFloorReplay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, replayState{})
}

// replayState is what the sessions know. It is immutable.
type replayState struct {
	seen        sessionFloors // by thread
	sendsFloors bool
}

func (r replayState) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("v%d", s.Put)
	}
	if s.F == harness.Put || r.sendsFloors {
		op.Context = r.seen[sessionKey{thread, s.Key}]
	}
	return op, true
}

// Saw forgets what a thread has seen after an unknown outcome, because a new session begins then.
func (r replayState) Saw(thread int, op harness.Op) generator.Memory {
	if op.Kind == harness.Info {
		r.seen = maps.Clone(r.seen)
		maps.DeleteFunc(r.seen, func(k sessionKey, _ []byte) bool { return k.session == thread })
		return r
	}
	r.seen = r.seen.withCompletion(thread, op)
	return r
}
