package kv

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/property"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/counter"
)

// A kind is a workload, with the ways in which clients can do it.
type kind struct {
	name, doc string
	things    string                  // plural of what the store promises
	merges    func() harness.Workload // the workload for stores with siblings
	// for other stores; the first one that the clients support is used
	ways []way
}

// A way is one way to do a workload without contexts.
type way struct {
	needs []string
	model model
	data  property.Type
}

func kinds() []kind {
	return []kind{
		{
			name: "register", doc: "every key is one value, which several clients write and read",
			things: "registers",
			ways:   []way{{[]string{harness.Get, harness.Put}, register, property.Register}},
		},
		{
			name:   "cas-register",
			doc:    "the same, and clients compare and set; only for linearizable stores",
			things: "registers with compare-and-set",
			ways: []way{{
				[]string{harness.Get, harness.Put, harness.CAS},
				casRegister,
				property.Register,
			}},
		},
		{
			name: "set", doc: "everybody adds; what was acknowledged must stay", things: "sets",
			merges: cart.Set,
			ways: []way{
				{[]string{harness.Get, harness.Add}, set, property.Set},
				{[]string{harness.Get, harness.Put}, keySet, property.Register},
			},
		},
		{
			name: "counter", doc: "everybody counts up; what was acknowledged must be counted",
			things: "counters", merges: counter.Workload,
			ways: []way{{[]string{harness.Get, harness.Add}, count, property.Counter}},
		},
		{
			name: "list-append", doc: "everybody appends; there is one order", things: "lists",
			ways: []way{{[]string{harness.Get, harness.Append}, list, property.List}},
		},
		{
			name: "cart", doc: "carts filled by read, merge and write; only for stores with siblings", things: "carts", merges: cart.Workload,
		},
	}
}

// Names lists the names of all workloads.
func Names() []string {
	var names []string
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

// Docs describes a workload in one sentence.
func Docs(name string) string {
	for _, k := range kinds() {
		if k.name == name {
			return k.doc
		}
	}
	return ""
}

// New returns a workload for a store. If the store's clients lack an operation, or the store
// promises too little, the error says so and lists the workloads that are possible.
func New(name string, t harness.Terms) (harness.Workload, error) {
	w, err := build(name, t)
	if err == nil {
		return w, nil
	}
	var fit []string
	for _, k := range kinds() {
		if _, err := build(k.name, t); err == nil {
			fit = append(fit, k.name)
		}
	}
	if len(fit) == 0 {
		return w, fmt.Errorf("%w; no workload fits", err)
	}
	return w, fmt.Errorf("%w; it can have %s", err, strings.Join(fit, ", "))
}

func build(name string, t harness.Terms) (harness.Workload, error) {
	i := slices.IndexFunc(kinds(), func(k kind) bool { return k.name == name })
	if i < 0 {
		return harness.Workload{}, fmt.Errorf("there is no workload %q for this store", name)
	}
	k, promise := kinds()[i], t.Promise
	if _, err := harness.ParsePromise(string(promise)); err != nil {
		return harness.Workload{}, err
	}
	var w harness.Workload
	var offered checks
	switch {
	case promise == harness.SiblingsKept && !t.Contexts:
		return w, fmt.Errorf(
			"siblings need clients whose answers carry contexts, and these have none")
	case promise == harness.SiblingsKept && k.merges != nil:
		w = k.merges()
		w.Read, w.Write, w.Events = harness.ReadOptions{}, harness.WriteOptions{}, nil
		offered = withSiblings(name, t.Abilities)
	case promise == harness.SiblingsKept && name == "register":
		w.Generator, offered = operations(register, promise), withSiblings(name, t.Abilities)
	case promise == harness.SiblingsKept:
		return w, fmt.Errorf("%s is for stores without siblings", name)
	case name == "cas-register" && promise != harness.Linearizable:
		return w, fmt.Errorf("cas-register is for stores that promise linearizable, not %s",
			promise)
	default:
		way, err := k.way(t)
		if err != nil {
			return w, err
		}
		w.Generator, offered = operations(way.model, promise), withoutSiblings(way.data, t)
	}
	selected, err := property.Select(promise, offered.properties)
	if err != nil {
		return harness.Workload{}, fmt.Errorf("%s %w", name, err)
	}
	w.Checkers = slices.Concat(selected, []harness.Checker{property.Liveness(), outcomes()},
		offered.measured)
	w.Unsettled = offered.unsettled
	w.Name, w.Doc, w.Terms = name, k.doc, t
	w.Terms.Says = promise.Says(k.things)
	w.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
		return harness.Perform(ctx, c, op, harness.ReadOptions{}, harness.WriteOptions{})
	}
	return w, nil
}

// way returns the first way that the store's clients support.
func (k kind) way(t harness.Terms) (way, error) {
	if len(k.ways) == 0 {
		return way{}, fmt.Errorf("%s needs a store that promises siblings", k.name)
	}
	var lacking []string
	for _, w := range k.ways {
		lacks := slices.DeleteFunc(
			slices.Clone(w.needs),
			func(f string) bool { return slices.Contains(t.Can, f) },
		)
		if len(lacks) == 0 {
			return w, nil
		}
		lacking = append(lacking, strings.Join(lacks, " and "))
	}
	return way{}, fmt.Errorf("%s needs clients that do %s", k.name, strings.Join(lacking, ", or "))
}
