package register

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

// Replay repeats the steps of an earlier run. Each put uses the token of its thread's last
// successful operation on the key. As in [Generator], a key is not written after a put of unknown
// outcome.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, writerState{})
}

// weakReplay is [Replay] for [Weak]: writers use only the contexts of their own puts.
func weakReplay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, writerState{putContextsOnly: true})
}

// writerState is what the writers know. It is immutable: maps are copied before they change.
type writerState struct {
	tokens          map[threadKey][]byte
	abandoned       map[string]bool // keys with a put of unknown outcome
	putContextsOnly bool            // do not use contexts of gets
}

// A threadKey is a key and the thread that uses it.
type threadKey struct {
	thread int
	key    string
}

// Fill skips puts to a key with a put of unknown outcome.
func (w writerState) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Put {
		op.Value, op.Context = fmt.Sprintf("v%d", s.Put), w.tokens[threadKey{thread, s.Key}]
	}
	return op, !op.IsWrite() || !w.abandoned[s.Key]
}

// Saw remembers tokens, and puts of unknown outcome.
func (w writerState) Saw(thread int, op harness.Op) generator.Memory {
	switch {
	case op.Kind == harness.OK && (op.IsWrite() || !w.putContextsOnly):
		w.tokens = workloads.WithMapEntry(w.tokens, threadKey{thread, op.Key}, op.Token)
	case op.Kind == harness.Info && op.IsWrite():
		w.abandoned = workloads.WithMapEntry(w.abandoned, op.Key, true)
	}
	return w
}
