package register

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/internal/workload"
)

// Replay repeats the steps of an earlier run. Each put uses the token of its thread's last
// successful operation on the key. As in [Generator], a key is not written after a put of unknown
// outcome.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{})
}

// weakReplay is [Replay] for [Weak]: writers use only the contexts of their own puts.
func weakReplay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{putsOnly: true})
}

// memory is what the writers know. It is immutable: maps are copied before they change.
type memory struct {
	tokens   map[place][]byte
	left     map[string]bool // keys with a put of unknown outcome
	putsOnly bool            // do not use contexts of gets
}

// A place is a key and the thread that uses it.
type place struct {
	thread int
	key    string
}

// Fill skips puts to a key with a put of unknown outcome.
func (m memory) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Put {
		op.Value, op.Context = fmt.Sprintf("v%d", s.Put), m.tokens[place{thread, s.Key}]
	}
	return op, !op.IsWrite() || !m.left[s.Key]
}

// Saw remembers tokens, and puts of unknown outcome.
func (m memory) Saw(thread int, op harness.Op) generator.Memory {
	switch {
	case op.Kind == harness.OK && (op.IsWrite() || !m.putsOnly):
		m.tokens = workload.With(m.tokens, place{thread, op.Key}, op.Token)
	case op.Kind == harness.Info && op.IsWrite():
		m.left = workload.With(m.left, op.Key, true)
	}
	return m
}
