package kv

import (
	"errors"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/workload"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/counter"
)

var registerWorkload = workload.Definition{
	Name: "register", Things: "registers",
	Doc: "every key is one value, which several clients write and read",
	For: func(t harness.Terms) (workload.Parts, error) { return registers(t, register) },
}

var uniqueWorkload = workload.Definition{
	Name: Unique, Things: "keys that are written once",
	Doc: "every write has a new key, so that each lost write shows",
	For: func(t harness.Terms) (workload.Parts, error) {
		p, err := registers(t, unique)
		p.WriteOnce = true
		return p, err
	},
}

// registers returns a workload of puts and gets.
func registers(t harness.Terms, m model) (workload.Parts, error) {
	if t.Promise.Base() != harness.SiblingsKept {
		return withoutSiblings(t, m, property.Register, harness.Put)
	}
	// Without --keys: only the clients of a group pass contexts, and blind puts pile up siblings.
	return withSiblings(t, harness.Workload{
		Generator: operations(m, t), Adjustable: adjustable(unique),
	})
}

var setWorkload = workload.Definition{
	Name: "set", Things: "sets", Doc: "all clients add; no acknowledged add may be lost",
	For: func(t harness.Terms) (workload.Parts, error) {
		if t.Promise.Base() == harness.SiblingsKept {
			sets := cart.Set()
			sets.Generator = cart.SmallSets
			return withSiblings(t, sets, checker.Elements())
		}
		adds, puts := []string{harness.Get, harness.Add}, []string{harness.Get, harness.Put}
		if err := workload.Needs(t, adds, puts); err != nil {
			return workload.Parts{}, err
		}
		if workload.Needs(t, adds) == nil {
			return withoutSiblings(t, set, property.Set)
		}
		return withoutSiblings(t, keySet, property.Register)
	},
}

var counterWorkload = workload.Definition{
	Name: "counter", Things: "counters",
	Doc: "all clients increment; every acknowledged increment must be counted",
	For: func(t harness.Terms) (workload.Parts, error) {
		if t.Promise.Base() == harness.SiblingsKept {
			return withSiblings(t, counter.Workload(), checker.Counter())
		}
		return withoutSiblings(t, count, property.Counter, harness.Add)
	},
}

var listWorkload = workload.Definition{
	Name: "list-append", Things: "lists", Doc: "all clients append in one total order",
	For: func(t harness.Terms) (workload.Parts, error) {
		if t.Promise.Base() == harness.SiblingsKept {
			return workload.Parts{}, errors.New("is for stores without siblings")
		}
		return withoutSiblings(t, list, property.List, harness.Append)
	},
}

var cartWorkload = workload.Definition{
	Name: "cart", Things: "carts",
	Doc: "carts filled by read, merge and write; only for stores with siblings",
	For: func(t harness.Terms) (workload.Parts, error) {
		if t.Promise.Base() != harness.SiblingsKept {
			return workload.Parts{}, errors.New("needs a store that keeps siblings")
		}
		return withSiblings(t, cart.Workload(), checker.Elements())
	},
}
