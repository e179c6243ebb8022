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

// ErrIncompatible means that workloads cannot share a run.
var ErrIncompatible = errors.New("cannot run together")

// Workload runs all parts at the same time. Each has its own keys and its own checkers. Nodes get
// the settings of all parts. For the reference store, their required events are dropped.
func Workload(parts ...harness.Workload) (harness.Workload, error) {
	store, err := mergeStoreOptions(parts)
	if err != nil {
		return harness.Workload{}, err
	}

	names, docs := make([]string, len(parts)), make([]string, len(parts))
	for i, p := range parts {
		if slices.Contains(names, p.Name) {
			return harness.Workload{}, fmt.Errorf("%s %w with itself", p.Name, ErrIncompatible)
		}
		names[i], docs[i] = p.Name, p.Doc
	}

	w := harness.Workload{
		Name:          strings.Join(names, Separator),
		Doc:           strings.Join(docs, ". At the same time: "),
		Store:         store,
		Checkers:      combineCheckers(parts, store.TombstoneInterval > 0),
		LastWriteWins: slices.ContainsFunc(parts, func(p harness.Workload) bool { return p.LastWriteWins }),
		Generator: func(s harness.Setup) harness.Generator {
			return combineGenerators(parts, func(p harness.Workload) harness.Generator { return p.Generator(s) })
		},
		Invoke: func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			i := slices.IndexFunc(parts, func(p harness.Workload) bool {
				return namespaceFor(p).owns(op.KeyOrPrefix())
			})
			// Keys of the harness's own belong to no part.
			return parts[max(i, 0)].Invoke(ctx, c, op)
		},
	}
	if slices.ContainsFunc(parts, isThirdParty) {
		return adaptForThirdParty(w, parts)
	}

	if !slices.ContainsFunc(parts, func(p harness.Workload) bool { return p.Replay == nil }) {
		w.Replay = func(s harness.Setup, steps []harness.Step) harness.Generator {
			return combineGenerators(parts, func(p harness.Workload) harness.Generator {
				var own []harness.Step
				for _, step := range steps {
					if namespaceFor(p).owns(step.Key) {
						step.Key = namespaceFor(p).unqualify(step.Key)
						own = append(own, step)
					}
				}
				return p.Replay(s, own)
			})
		}
	}
	return w, nil
}

func combineGenerators(parts []harness.Workload, f func(harness.Workload) harness.Generator) harness.Generator {
	all := make([]harness.Generator, len(parts))
	for i, p := range parts {
		all[i] = namespacedGenerator{f(p), namespaceFor(p)}
	}
	return generator.Mix(all...)
}

// A namespacedGenerator is the generator of one workload. It sees only its own operations, without
// their marker.
type namespacedGenerator struct {
	harness.Generator
	namespace keyNamespace
}

func (g namespacedGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	d, next := g.Generator.Next(c)
	if d.State == harness.Ready {
		d.Op = renameKeys(d.Op, g.namespace.qualify)
	}
	return d, namespacedGenerator{next, g.namespace}
}

func (g namespacedGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if !g.namespace.owns(op.KeyOrPrefix()) {
		return g
	}
	return namespacedGenerator{g.Generator.Update(c, renameKeys(op, g.namespace.unqualify)), g.namespace}
}

// nodeStateCheckers check the state of nodes, not operations, so a run needs each only once.
var nodeStateCheckers = []string{"audits", "progress"}

// serviceCheckers check how a third-party store serves all operations together.
var serviceCheckers = []string{"liveness", "availability"}

func combineCheckers(parts []harness.Workload, collects bool) (all []harness.Checker) {
	var last []harness.Checker
	for i, p := range parts {
		if collects && p.IfCollected != nil {
			p.Checkers = p.IfCollected
		}

		var own []harness.Checker
		for _, c := range p.Checkers {
			b, needs := c.(harness.PlanAware)
			switch {
			case slices.Contains(nodeStateCheckers, c.Name()) && i == 0:
				all = append(all, c)
			case slices.Contains(nodeStateCheckers, c.Name()):
			case isThirdParty(p) && slices.Contains(serviceCheckers, c.Name()):
				if i == 0 {
					last = append(last, c)
				}
			case needs:
				own = append(own, checkerWithOwnPlan{c, b, p})
			default:
				own = append(own, c)
			}
		}
		all = append(all, checker.ForWorkloadKeys(p.Name, namespaceFor(p).owns, own...)...)
	}
	return append(all, last...)
}

// A checkerWithOwnPlan gets a plan with the name and quorums of its own workload.
type checkerWithOwnPlan struct {
	harness.Checker
	needs    harness.PlanAware
	workload harness.Workload
}

func (c checkerWithOwnPlan) WithPlan(p harness.Plan) harness.Checker {
	p.Workload, p.Read, p.Write = c.workload.Name, c.workload.Read, c.workload.Write
	return c.needs.WithPlan(p)
}
