package kv

import (
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history/batch"
	"cartwheel/workloads"
)

var casRegisterWorkload = workloads.Definition{
	Name:     "cas-register",
	DataName: "registers with compare-and-set",
	Doc:      "registers with conditional writes, some of whose conditions cannot hold",
	For:      conditionalWriteParts,
}

const (
	unwrittenValuePrefix = "never" // the prefix of expected values that no client writes
	absentKeyPrefix      = "a"     // the prefix of keys that only get writes whose condition cannot hold
	rememberedKeysMax    = 1024    // keys whose last value the generator remembers
)

func conditionalWriteParts(t harness.Terms) (p workloads.Parts, err error) {
	function := harness.CAS
	atomic := t.AtomicConditions && t.Model.Base() != harness.SiblingsKept
	if (atomic || t.Model == harness.Linearizable) && t.Has(harness.PutIfAbsent) {
		function = harness.PutIfAbsent // nothing weaker can check the function without a cas
	}
	if err := workloads.RequireFunctions(t, []string{function}); err != nil {
		return p, err
	}

	if t.Model.Base() == harness.SiblingsKept {
		p, err = registerParts(t, kindRegister)
		// The checkers of siblings know only puts and deletes.
		phantoms := batch.Renamed("conditions", property.PhantomsChecker(property.Register, t.MayApplyTwice))
		p.Checks = append(p.Checks, property.WithProperties(phantoms, property.NoPhantoms))
	} else {
		p, err = partsWithoutSiblings(t, kindRegister, property.Register, harness.Put, function)
		if atomic || t.Model != harness.Linearizable {
			p.Checkers = append(p.Checkers, property.AtomicConditionsChecker(atomic))
		}
	}

	plain := p.Generator
	p.Generator = func(s harness.Setup) harness.Generator {
		return conditionalWriteGenerator{plain: plain(s), model: t.Model, abilities: t.Abilities, atomic: atomic}
	}

	if t.Model != harness.Linearizable && t.Has(harness.CAS) { // weaker models constrain no other condition
		p.Events = append(p.Events, harness.Event{
			Name:   "the store evaluated a cas whose condition cannot hold",
			PerKey: true,
			Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
				return op.Kind != harness.Invoke && op.Error == "" &&
					strings.HasPrefix(op.Element, unwrittenValuePrefix)
			}),
		})
	}
	return p, err
}

// A conditionalWriteGenerator adds conditions to the puts of another generator. It is immutable.
type conditionalWriteGenerator struct {
	plain          harness.Generator
	model          harness.ConsistencyModel
	abilities      harness.Abilities
	lastValueByKey map[string]string // the value that was last read or written, by key
	racingPut      *harness.Op       // a conditional write to send at once, so that it races with the last one

	atomic bool // the store claims atomic conditions, so some compare-and-sets get a rival too
}

func (g conditionalWriteGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if g.racingPut != nil {
		op := *g.racingPut
		op.Process, g.racingPut = c.Free[c.Rand.IntN(len(c.Free))], nil
		return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
	}

	draw, plain := g.plain.Next(c)
	g.plain = plain
	if draw.State != harness.Ready || draw.Op.F != harness.Put {
		return draw, g
	}

	draw.Op = g.withCondition(c, draw.Op)
	mayHold := draw.Op.F == harness.CAS && draw.Op.Element == g.lastValueByKey[draw.Op.Key]
	if mayHold && (draw.Op.Action == harness.PutIfAbsent || g.atomic && c.Rand.IntN(2) == 0) {
		g.racingPut = new(draw.Op)
		g.racingPut.Value += "b"
	}
	return draw, g
}

// withCondition returns a conditional write in place of a put, or the put itself.
func (g conditionalWriteGenerator) withCondition(c harness.GenContext, put harness.Op) harness.Op {
	op := harness.Op{Process: put.Process, F: harness.CAS, Key: put.Key, Value: put.Value}
	seen, compares := g.lastValueByKey[put.Key], g.abilities.Has(harness.CAS)
	switch choice := c.Rand.IntN(16); {
	case compares && choice == 0:
		op.Key, op.Element = absentKeyPrefix+op.Key, unwrittenValuePrefix+op.Value
	case compares && choice < 4:
		op.Element = unwrittenValuePrefix + op.Value
	case g.model.Base() == harness.SiblingsKept:
		return put // no model says which siblings a successful conditional write replaces
	case g.abilities.Has(harness.PutIfAbsent) && (seen == "" || choice == 4):
		op.Action = harness.PutIfAbsent
	case !compares || seen == "":
		return put
	case g.model == harness.Linearizable && choice < 9:
		// Other stores, such as Cassandra, need not order plain writes with conditional ones.
		return put
	default:
		op.Element = seen
	}
	return op
}

func (g conditionalWriteGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	g.plain = g.plain.Update(c, op)
	value := op.Value
	if op.F == harness.Get && len(op.Siblings) > 0 {
		value = op.Siblings[0].Value
	}
	if op.Process >= 0 && op.Kind == harness.OK && value != "" && value != g.lastValueByKey[op.Key] {
		if len(g.lastValueByKey) >= rememberedKeysMax {
			g.lastValueByKey = nil
		}
		g.lastValueByKey = workloads.WithMapEntry(g.lastValueByKey, op.Key, value)
	}
	return g
}
