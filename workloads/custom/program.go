package custom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/finding"
	"cartwheel/harness/generator"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

const (
	// responseTimeout is how long a program may take for its greeting, and for one operation.
	responseTimeout = 10 * time.Second
	// noOpReadyDelay is how long to wait before asking again when the program has no operation
	// ready. A completion ends the wait early.
	noOpReadyDelay = 20 * time.Millisecond
)

// IsProgramCommand reports whether the name of a workload is a command. No built-in workload of
// third-party stores has these characters.
func IsProgramCommand(workload string) bool { return strings.ContainsAny(workload, "/. ") }

// A GreetingError is the error of a program that started but did not send a valid greeting.
type GreetingError struct{ error }

// A Program is a workload in any language; see [bridge.Workload]. One process generates the
// operations of a run, and a new one does each check.
type Program struct {
	// Stderr receives the standard error of processes started after it is set; optional.
	Stderr io.Writer

	options  bridge.Options
	secrets  secret.Set
	model    harness.ConsistencyModel
	greeting bridge.WorkloadGreeting
}

// CheckExecutable checks that a command can be executed in dir, without starting it.
func CheckExecutable(command, dir string) error {
	words, err := bridge.Split(command)
	if err == nil {
		err = bridge.Options{Command: words, Dir: dir}.Check()
	}
	if b, ok := errors.AsType[*bridge.ProtocolError](err); ok {
		return fmt.Errorf("the workload program %s: %s", b.Problem, b.Remedy)
	}
	if err != nil {
		return fmt.Errorf("workload: %w", err)
	}
	return nil
}

// ReadProgramGreeting starts a program in a folder to read its greeting, and ends it. The command
// may refer to secrets. The error is a [GreetingError] unless the command is wrong.
func ReadProgramGreeting(
	ctx context.Context, command, dir string, secrets secret.Set, model harness.ConsistencyModel,
) (*Program, error) {
	if err := CheckExecutable(command, dir); err != nil {
		return nil, err
	}

	words, _ := bridge.Split(command) // CheckExecutable has already checked the syntax
	name := defaultProgramName(words)
	for i, word := range words {
		words[i] = secrets.ExpandReferences(word)
	}

	p := &Program{
		options: bridge.Options{Command: words, Dir: dir, GreetingTimeout: responseTimeout},
		secrets: secrets, model: model,
	}

	p.options.Mask = secrets.Mask
	w, err := p.start(ctx, bridge.WorkloadHello{})
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted while the workload program started")
	}
	if err != nil {
		return nil, GreetingError{secret.Error(err, secrets.Mask)}
	}

	_ = w.Close() // any real failure will recur during the run
	p.greeting = w.WorkloadGreeting
	if p.greeting.Name = cmp.Or(w.Name, name); !namePattern.MatchString(p.greeting.Name) {
		return nil, GreetingError{fmt.Errorf("the workload program has the name %.80q: choose a short one, such as queue",
			w.Name)}
	}
	return p, nil
}

// defaultProgramName returns the default name of a program: that of its script or executable.
func defaultProgramName(words []string) string {
	i := max(0, slices.IndexFunc(words, func(w string) bool { return filepath.Ext(w) != "" }))
	name := strings.TrimSuffix(filepath.Base(words[i]), filepath.Ext(words[i]))
	if !namePattern.MatchString(name) {
		return "custom"
	}
	return name
}

func (p *Program) start(ctx context.Context, h bridge.WorkloadHello) (*bridge.Workload, error) {
	o := p.options
	o.Stderr, h.Model = p.Stderr, p.model
	return o.Workload(ctx, h)
}

// Workload returns the program as a workload. Its generator stops when ctx ends.
func (p *Program) Workload(ctx context.Context) Workload {
	g := p.greeting
	w := Workload{
		Name:              g.Name,
		RequiredFunctions: g.Needs,
		Rate:              g.Rate,
		Checker:           programChecker{p},
		Guarantee:         plaintext.Truncate(p.secrets.Mask(g.Guarantee), textMax),
		Generator:         func(s harness.Setup) harness.Generator { return p.startGenerator(ctx, s) },
	}
	if g.Final != nil {
		w.FinalRead = func(key string) harness.Op {
			op := *g.Final
			op.Key = key
			return op
		}
	}
	return w
}

type programChecker struct{ *Program }

func (p programChecker) Name() string { return p.greeting.Name }

func (p programChecker) Check(ctx context.Context, h []harness.Op) (f harness.Finding) {
	w, err := p.start(ctx, bridge.WorkloadHello{})
	if err == nil {
		f, err = w.Check(ctx, h)
		err = errors.Join(err, w.Close())
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w; %w", err, context.Cause(ctx))
	}
	if err != nil {
		return finding.Unknown("%s", p.secrets.Mask(err.Error()))
	}

	f.Summary = p.secrets.Mask(f.Summary)
	for i, a := range f.Anomalies {
		f.Anomalies[i].Key = p.secrets.Mask(a.Key)
		for j, line := range a.Story {
			a.Story[j] = p.secrets.Mask(line)
		}
	}
	return f
}

// A programGenerator is a generator backed by a program. Unlike other generators it is mutable.
// That is safe because each operation that it returns is due immediately, so the runner never
// discards one.
type programGenerator struct {
	next      func(process int, at time.Duration, completed []harness.Op) (harness.Draw, error)
	close     func() error
	mask      func(string) string
	completed []harness.Op
	err       error
}

func (p *Program) startGenerator(ctx context.Context, s harness.Setup) *programGenerator {
	w, err := p.start(ctx, bridge.WorkloadHello{
		Nodes: s.Nodes, Concurrency: s.Concurrency,
		Seed: s.Seed >> 33, // fits the integers of every language
	})
	g := &programGenerator{mask: p.secrets.Mask, err: err, close: func() error { return nil }}
	if err != nil {
		return g
	}

	g.close = w.Close
	g.next = func(process int, at time.Duration, completed []harness.Op) (harness.Draw, error) {
		limited, cancel := context.WithTimeout(ctx, responseTimeout)
		defer cancel()
		d, err := w.Generate(limited, process, at, completed)
		if ctx.Err() != nil {
			err = errors.New("the run was interrupted")
		}
		return d, err
	}
	return g
}

func (g *programGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	var d harness.Draw
	if g.err == nil {
		d, g.err = g.next(c.Free[c.Rand.IntN(len(c.Free))], c.Time, g.completed)
		g.completed = g.completed[:0]
	}
	if d.State == harness.Pending {
		d.At = c.Time + noOpReadyDelay
	}
	if g.err = cmp.Or(g.err, generator.Check(c, d)); g.err != nil {
		return harness.Draw{State: harness.Done}, g
	}
	return d, g
}

func (g *programGenerator) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	if op.Kind != harness.Invoke {
		g.completed = append(g.completed, op)
	}
	return g
}

// Close ends the program, and returns why it ended the load early, if it did.
func (g *programGenerator) Close() error { return secret.Error(cmp.Or(g.err, g.close()), g.mask) }
