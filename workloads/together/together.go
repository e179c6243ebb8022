package together

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/generator"
)

// Separator stands between the names of the workloads.
const Separator = "+"

// ErrApart means that workloads cannot share a run.
var ErrApart = errors.New("cannot run together")

// Workload runs all parts at the same time. Each has its own keys and its own checkers. Nodes get
// the settings of all parts. For the reference store, their required events are dropped.
func Workload(parts ...harness.Workload) (harness.Workload, error) {
	store, err := settings(parts)
	if err != nil {
		return harness.Workload{}, err
	}
	names, docs := make([]string, len(parts)), make([]string, len(parts))
	for i, p := range parts {
		if slices.Contains(names, p.Name) {
			return harness.Workload{}, fmt.Errorf("%s %w with itself", p.Name, ErrApart)
		}
		names[i], docs[i] = p.Name, p.Doc
	}
	w := harness.Workload{
		Name: strings.Join(names, Separator), Doc: strings.Join(docs, ". At the same time: "),
		Store: store, Checkers: checkers(parts, store.TombstoneInterval > 0),
		Generator: func(s harness.Setup) harness.Generator {
			return each(parts, func(p harness.Workload) harness.Generator { return p.Generator(s) })
		},
		Invoke: func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			i := slices.IndexFunc(parts, func(p harness.Workload) bool {
				return markerOf(p).owns(op.KeyOrPrefix())
			})
			// Keys of the harness's own belong to no part.
			return parts[max(i, 0)].Invoke(ctx, c, op)
		},
	}
	if slices.ContainsFunc(parts, thirdParty) {
		return forThirdParty(w, parts)
	}
	if !slices.ContainsFunc(parts, func(p harness.Workload) bool { return p.Replay == nil }) {
		w.Replay = func(s harness.Setup, steps []harness.Step) harness.Generator {
			return each(parts, func(p harness.Workload) harness.Generator {
				var own []harness.Step
				for _, step := range steps {
					if markerOf(p).owns(step.Key) {
						step.Key = markerOf(p).remove(step.Key)
						own = append(own, step)
					}
				}
				return p.Replay(s, own)
			})
		}
	}
	return w, nil
}

func each(parts []harness.Workload, f func(harness.Workload) harness.Generator) harness.Generator {
	all := make([]harness.Generator, len(parts))
	for i, p := range parts {
		all[i] = part{f(p), markerOf(p)}
	}
	return generator.Mix(all...)
}

// A part is the generator of one workload. It sees only its own operations, without their marker.
type part struct {
	harness.Generator
	mark marker
}

func (g part) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	d, next := g.Generator.Next(c)
	if d.State == harness.Ready {
		d.Op = renamed(d.Op, g.mark.add)
	}
	return d, part{next, g.mark}
}

func (g part) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if !g.mark.owns(op.KeyOrPrefix()) {
		return g
	}
	return part{g.Generator.Update(c, renamed(op, g.mark.remove)), g.mark}
}

// nodeCheckers check the state of nodes, not operations, so a run needs each only once.
var nodeCheckers = []string{"audits", "progress"}

// serviceCheckers check how a third-party store serves all operations together.
var serviceCheckers = []string{"liveness", "availability"}

func checkers(parts []harness.Workload, collects bool) (all []harness.Checker) {
	var last []harness.Checker
	for i, p := range parts {
		if collects && p.IfCollected != nil {
			p.Checkers = p.IfCollected
		}
		var own []harness.Checker
		for _, c := range p.Checkers {
			b, needs := c.(harness.Briefed)
			switch {
			case slices.Contains(nodeCheckers, c.Name()) && i == 0:
				all = append(all, c)
			case slices.Contains(nodeCheckers, c.Name()):
			case thirdParty(p) && slices.Contains(serviceCheckers, c.Name()):
				if i == 0 {
					last = append(last, c)
				}
			case needs:
				own = append(own, briefed{c, b, p})
			default:
				own = append(own, c)
			}
		}
		all = append(all, checker.AllAmong(p.Name, markerOf(p).owns, own...)...)
	}
	return append(all, last...)
}

// A briefed checker gets a plan with the name and quorums of its own workload.
type briefed struct {
	harness.Checker
	needs harness.Briefed
	of    harness.Workload
}

func (b briefed) Brief(p harness.Plan) harness.Checker {
	p.Workload, p.Read, p.Write = b.of.Name, b.of.Read, b.of.Write
	return b.needs.Brief(p)
}
