package harness

import (
	"math/rand/v2"
	"time"
)

// A Generator decides which operation comes next. It is immutable: Next and Update return its
// successor, which holds all state. It is called by one goroutine.
type Generator interface {
	// Next offers the next operation for one of the free processes.
	Next(c GenContext) (Draw, Generator)
	// Update reports an invocation or a completion to the generator.
	Update(c GenContext, op Op) Generator
}

// A GenContext is what a generator may base its decision on.
type GenContext struct {
	Time time.Duration // since the load began
	// processes that have no operation under way, ascending; never empty in Next
	Free []int
	All  []int      // the current process of each thread: thread i runs All[i]
	Rand *rand.Rand // owned by the caller of Next
	Only []int      // threads that this generator may use, ascending; nil: all
	// in an episode: the index of the current round in [Setup.Rounds]
	Round int
	// IsProlonged asks for further requests of that round, because nodes are failing.
	IsProlonged bool
}

// Thread returns the thread that runs a process.
func (c GenContext) Thread(process int) int { return process % len(c.All) }

// A Draw is a generator's answer.
type Draw struct {
	State DrawState
	Op    Op            // Ready: Process is one of Free; Time is ignored
	At    time.Duration // Ready: do not begin before; Pending: ask again then, if set
}

// DrawState says what a Draw means.
type DrawState uint8

// States of a draw.
const (
	Done    DrawState = iota // the generator has no more operations
	Pending                  // none now: ask again after the next completion, or at Draw.At
	Ready                    // Op is the next operation
)
