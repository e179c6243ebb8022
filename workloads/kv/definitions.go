package kv

import (
	"errors"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/property"
	"cartwheel/workloads"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/counter"
)

var registerWorkload = workloads.Definition{
	Name:     "register",
	DataName: "registers",
	Doc:      "every key is one value, which several clients write and read",
	For: func(t harness.Terms) (workloads.Parts, error) {
		p, err := registerParts(t, kindRegister)
		p.RoundsGenerator = roundsGeneratorWith(t)
		return p, err
	},
}

var uniqueWorkload = workloads.Definition{
	Name:     Unique,
	DataName: "keys that are written once",
	Doc:      "every write has a new key, so that each lost write shows",
	For: func(t harness.Terms) (workloads.Parts, error) {
		p, err := registerParts(t, kindUnique)
		p.WriteOnce = true
		return p, err
	},
}

// registerParts returns a workload of puts and gets.
func registerParts(t harness.Terms, k keyKind) (workloads.Parts, error) {
	if t.Model.Base() != harness.SiblingsKept {
		return partsWithoutSiblings(t, k, property.Register, harness.Put)
	}
	// Without --keys: only the clients of a group pass contexts, and blind puts pile up siblings.
	return partsWithSiblings(t, harness.Workload{
		Generator: groupGeneratorFor(k, t), Adjustable: supportedTrafficSettings(kindUnique),
	})
}

var setWorkload = workloads.Definition{
	Name:     "set",
	DataName: "sets",
	Doc:      "all clients add; no acknowledged add may be lost",
	For: func(t harness.Terms) (workloads.Parts, error) {
		if t.Model.Base() == harness.SiblingsKept {
			sets := workloads.MustFindPreset(cart.Presets(), "set")
			sets.Generator = cart.SmallSets
			return partsWithSiblings(t, sets, checker.Elements())
		}
		adds, puts := []string{harness.Get, harness.Add}, []string{harness.Get, harness.Put}
		if err := workloads.RequireFunctions(t, adds, puts); err != nil {
			return workloads.Parts{}, err
		}
		if workloads.RequireFunctions(t, adds) == nil {
			return partsWithoutSiblings(t, kindSet, property.Set)
		}
		return partsWithoutSiblings(t, kindKeyPerElementSet, property.Register)
	},
}

var counterWorkload = workloads.Definition{
	Name:     "counter",
	DataName: "counters",
	Doc:      "all clients increment; every acknowledged increment must be counted",
	For: func(t harness.Terms) (workloads.Parts, error) {
		if t.Model.Base() == harness.SiblingsKept {
			return partsWithSiblings(t, counter.Workload(), checker.Counter())
		}
		return partsWithoutSiblings(t, kindCounter, property.Counter, harness.Add)
	},
}

var listWorkload = workloads.Definition{
	Name:     "list-append",
	DataName: "lists",
	Doc:      "all clients append in one total order",
	For: func(t harness.Terms) (workloads.Parts, error) {
		if t.Model.Base() == harness.SiblingsKept {
			return workloads.Parts{}, errors.New("is for stores without siblings")
		}
		return partsWithoutSiblings(t, kindList, property.List, harness.Append)
	},
}

var cartWorkload = workloads.Definition{
	Name:     "cart",
	DataName: "carts",
	Doc:      "carts filled by read, merge and write; only for stores with siblings",
	For: func(t harness.Terms) (workloads.Parts, error) {
		if t.Model.Base() != harness.SiblingsKept {
			return workloads.Parts{}, errors.New("needs a store that keeps siblings")
		}

		carts := cart.Workload()
		if !t.Has(harness.Delete) || t.BlindDeletes { // such a delete may rightly remove a concurrent add
			carts.Generator = cart.WithoutDeletes
		}
		return partsWithSiblings(t, carts, checker.Elements())
	},
}
