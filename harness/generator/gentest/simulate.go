package gentest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

// An Executor executes one operation, and returns its completion and its duration. It may keep
// state: it is called for one operation at a time, in the order of the history.
type Executor func(op harness.Op, r *rand.Rand) (harness.Op, time.Duration)

// Options configure [Simulate].
type Options struct {
	Seed    uint64        // determines all random numbers
	Threads int           // default 3
	Time    time.Duration // simulated time after which no operation begins; default an hour
	OpsMax  int           // maximum number of operations; default 10000
	Execute Executor      // default Perfect
}

func (o Options) withDefaults() Options {
	if o.Threads == 0 {
		o.Threads = 3
	}
	if o.Time == 0 {
		o.Time = time.Hour
	}
	if o.OpsMax == 0 {
		o.OpsMax = 10000
	}
	if o.Execute == nil {
		o.Execute = Perfect
	}
	return o
}

// Perfect completes every operation with OK after 10 ms.
func Perfect(op harness.Op, _ *rand.Rand) (harness.Op, time.Duration) {
	op.Kind = harness.OK
	return op, 10 * time.Millisecond
}

// Instant completes every operation with OK in no time.
func Instant(op harness.Op, _ *rand.Rand) (harness.Op, time.Duration) {
	op.Kind = harness.OK
	return op, 0
}

// Imperfect completes operations with OK, Fail or Info, each equally likely, after up to 20 ms.
func Imperfect(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	op.Kind = []harness.Kind{harness.OK, harness.Fail, harness.Info}[r.IntN(3)]
	if op.Kind != harness.OK {
		op.Error = "imperfect"
	}
	return op, time.Duration(r.Int64N(int64(20 * time.Millisecond)))
}

// Simulate returns the history of a simulated run. If the generator breaks its contract, it
// returns an error and the history until then.
func Simulate(g harness.Generator, o Options) ([]harness.Op, error) {
	o = o.withDefaults()
	s := &simulation{
		o:         o,
		gen:       g,
		draws:     rand.New(rand.NewPCG(o.Seed, 1)),
		exec:      rand.New(rand.NewPCG(o.Seed, 2)),
		processes: make([]int, o.Threads),
		busy:      make([]bool, o.Threads),
	}

	for t := range s.processes {
		s.processes[t] = t
	}
	err := s.run()
	return s.history, err
}

type simulation struct {
	o           Options
	gen         harness.Generator
	draws, exec *rand.Rand
	processes   []int // each thread's process
	busy        []bool
	now         time.Duration
	pending     []harness.Op // future completions with their times, earliest first
	history     []harness.Op
	ops         int
}

func (s *simulation) run() error {
	for s.now < s.o.Time && s.ops < s.o.OpsMax {
		c := s.genContext()
		if len(c.Free) == 0 {
			s.completeNext()
			continue
		}

		d, next := s.gen.Next(c)
		if err := generator.Check(c, d); err != nil {
			return err
		}

		switch {
		case d.State == harness.Done:
			s.completeAll()
			return nil
		case d.State == harness.Pending:
			s.gen = next
			if len(s.pending) == 0 && d.At <= s.now {
				return fmt.Errorf("gentest: pending at %v, but nothing is under way and no time is named", s.now)
			}
			s.advanceTime(d.At)
		case d.At > s.now:
			s.advanceTime(d.At)
		default:
			s.gen = next
			s.invoke(d.Op)
		}
	}

	s.completeAll()
	return nil
}

// advanceTime advances the time to until, or to the next completion if that is earlier.
func (s *simulation) advanceTime(until time.Duration) {
	if len(s.pending) > 0 && (until <= s.now || s.pending[0].Time <= until) {
		s.completeNext()
		return
	}
	s.now = until
}

func (s *simulation) genContext() harness.GenContext {
	c := harness.GenContext{Time: s.now, All: slices.Clone(s.processes), Rand: s.draws}
	for t, p := range s.processes {
		if !s.busy[t] {
			c.Free = append(c.Free, p)
		}
	}
	slices.Sort(c.Free)
	return c
}

func (s *simulation) invoke(op harness.Op) {
	s.ops++
	op.Kind, op.Phase = harness.Invoke, harness.Load
	op = s.record(op)
	s.busy[op.Process%len(s.processes)] = true
	s.gen = s.gen.Update(s.genContext(), op)
	done, took := s.o.Execute(op, s.exec)
	done.Time = s.now + took
	at, _ := slices.BinarySearchFunc(s.pending, done, func(a, b harness.Op) int {
		// completions at the same time stay in the order of their invocations
		if a.Time <= b.Time {
			return -1
		}
		return 1
	})
	s.pending = slices.Insert(s.pending, at, done)
}

func (s *simulation) completeNext() {
	op := s.pending[0]
	s.pending = s.pending[1:]
	s.now = max(s.now, op.Time)
	op = s.record(op)
	t := op.Process % len(s.processes)
	s.busy[t] = false
	if op.Kind == harness.Info {
		s.processes[t] += len(s.processes)
	}
	s.gen = s.gen.Update(s.genContext(), op)
}

func (s *simulation) completeAll() {
	for len(s.pending) > 0 {
		s.completeNext()
	}
}

func (s *simulation) record(op harness.Op) harness.Op {
	op.Index, op.Time = len(s.history), s.now
	s.history = append(s.history, op)
	return op
}

// Invocations returns the invocations in a history.
func Invocations(history []harness.Op) []harness.Op {
	var ops []harness.Op
	for _, op := range history {
		if op.Kind == harness.Invoke {
			ops = append(ops, op)
		}
	}
	return ops
}
