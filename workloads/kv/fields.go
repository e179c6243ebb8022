package kv

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/field"
	"cartwheel/workloads"
)

var fieldsWorkload = workloads.Definition{
	Name:     field.Workload,
	DataName: "fields of rows",
	Doc:      "single fields of rows are written and removed without a read; the others must stay",
	For:      fieldsParts,
}

const (
	rowStem              = "row"
	opsBetweenNewRows    = 12 // operations between two new rows
	recentRows           = 30 // most reads are of these
	finalFieldWriteOneIn = 3  // one in so many writes of a field is its last
	emptyFieldReadOneIn  = 10 // of the reads
	bareRowOneIn         = 4  // of the rows; this is even, so that they are among those that are not read
	listRowsOneIn        = 30
)

func fieldsParts(t harness.Terms) (p workloads.Parts, err error) {
	needed := []string{harness.Get, harness.Put, harness.GetFields, harness.PutFields}
	if err := workloads.RequireFunctions(t, needed); err != nil {
		return p, err
	}
	if t.Contexts || t.Model.Base() == harness.SiblingsKept {
		return p, errors.New("is for stores without siblings, because a context covers a whole row")
	}

	t.Can = append(slices.Clip(t.Can), harness.Delete) // put-fields also removes
	if p, err = deleteParts(t); err != nil {
		return p, err
	}
	p.KeyIdleTime, p.RoundsGenerator = 0, nil

	// Where the latest version of a whole row wins, a write of one field may undo that of another.
	// With only one field that changes, the order of the rows is that of the field.
	g := fieldsGenerator{changing: field.MutableNames()[:1], pauseMax: shortPauseMax + t.TimeLimits.Notice}
	g.bareRows = field.UpdatesRewriteCreated(t)
	why := "Only one field of the row changed after it had been created, so keeping the latest " +
		"version of a whole row does not explain this, unless that version was incomplete."
	if t.MergesFields {
		g.changing = field.MutableNames()
		why = "The store claims that replicas merge rows field by field. If they keep the latest " +
			"version of a whole row by design, remove merges-fields from the target file."
	}

	for i, c := range p.Checks {
		p.Checks[i].Checker = withRowExplanation(c.Checker, why)
	}

	var operations harness.Generator = g
	if t.Listings.Rows && t.Has(harness.Scan) {
		listings, err := property.ListingsChecker(t)
		if err != nil {
			return p, err
		}
		operations = newScanGenerator(g, field.Key(field.Created, rowStem), listRowsOneIn)
		p.Checkers = append(p.Checkers, listings)
	}

	p.Generator = func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, 2*keyPerWriteRate), s.Seed, operations)
	}
	return p, nil
}

// withRowExplanation adds to each anomaly of a checker what its key stands for, and why the store
// is blamed.
func withRowExplanation(c harness.Checker, why string) harness.Checker {
	return withAnomalyNote(c, func(a harness.Anomaly) string {
		name, row := field.SplitKey(a.Key)
		switch {
		case name == "":
			return ""
		case field.MayBeDropped(a.Key):
			return fmt.Sprintf("The key is field %s of %s, whose updates do not repeat that field. A "+
				"replica may make a row from an update alone, but all replicas must agree in the end.", name, row)
		}
		return fmt.Sprintf("The key is field %s of %s. %s", name, row, why)
	})
}

// A fieldsGenerator generates the fields workload. It changes a row only once its creation has been
// acknowledged, because that may replace the whole row. Reads repair, so no write waits for one,
// and every second row is left to hints and anti-entropy. It is immutable: slices are copied before
// they change.
type fieldsGenerator struct {
	changing []string      // the fields that are overwritten and removed
	pauseMax time.Duration // between two writes of a field
	bareRows bool          // some rows have the name [field.BareRowPrefix]

	waiting   []plannedOp // sorted by due time
	ops, rows int
}

type plannedOp struct {
	f, key        string
	due           time.Duration
	writerProcess int // of a read: the process whose write it follows
}

func (g fieldsGenerator) keyCount() int { return g.rows }

func (g fieldsGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{Process: c.Free[c.Rand.IntN(len(c.Free))]}
	switch {
	case g.ops%opsBetweenNewRows == 0:
		op.F = harness.Put
		stem := rowStem
		if g.bareRows && g.rows%bareRowOneIn == 1 {
			stem = field.BareRowPrefix
		}
		op.Key = field.Key(field.Created, listableKeyName(stem, g.rows))
		g.rows++
	case len(g.waiting) > 0 && g.waiting[0].due <= c.Time:
		next := g.waiting[0]
		g.waiting = g.waiting[1:]
		op.F = next.f
		op.Key = next.key
		if op.F == harness.Get && slices.Contains(c.Free, next.writerProcess) {
			op.Process = next.writerProcess
		}
	default:
		names := append([]string{field.Created}, g.changing...)
		if c.Rand.IntN(emptyFieldReadOneIn) == 0 {
			names = []string{field.NeverWritten}
		}
		even := drawMostlyRecentIndex(c, g.rows, recentRows) &^ 1
		op.F = harness.Get
		op.Key = field.Key(names[c.Rand.IntN(len(names))], listableKeyName(rowStem, even))
	}

	g.ops++
	if op.F == harness.Put {
		op.Value = "v" + strconv.Itoa(g.ops)
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g fieldsGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke || !op.IsWrite() {
		return g
	}

	name, row := field.SplitKey(op.Key)
	if op.Kind == harness.OK && isRowReadDuringLoad(row) && c.Rand.IntN(2) == 0 { // this tests sessions
		g.schedule(plannedOp{f: harness.Get, key: op.Key, writerProcess: op.Process})
	}

	switch {
	case field.MayBeDropped(op.Key) && op.Kind == harness.OK: // the update races with the creation
		g.schedule(plannedOp{f: harness.Put, key: field.Key(g.changing[0], row), due: c.Time})
	case name == field.Created && op.Kind == harness.OK:
		for _, name := range g.changing {
			g.planWrite(c, harness.Put, field.Key(name, row))
		}
	case name == field.Created, c.Rand.IntN(finalFieldWriteOneIn) == 0:
	case op.F == harness.Put && c.Rand.IntN(3) > 0:
		g.planWrite(c, harness.Delete, op.Key)
	default:
		g.planWrite(c, harness.Put, op.Key)
	}
	return g
}

// isRowReadDuringLoad reports whether a row has an even number. [listableKeyName] preserves that in
// the last digit.
func isRowReadDuringLoad(row string) bool { return endsInEvenDigit(row) }

// planWrite plans a write that either races with replication, or may fall on the other side of a
// fault's start or end.
func (g *fieldsGenerator) planWrite(c harness.GenContext, f, key string) {
	due := c.Time
	if c.Rand.IntN(2) == 0 {
		due += time.Duration(c.Rand.Int64N(int64(g.pauseMax)))
	}
	g.schedule(plannedOp{f: f, key: key, due: due})
}

func (g *fieldsGenerator) schedule(op plannedOp) {
	at := sort.Search(len(g.waiting), func(i int) bool { return g.waiting[i].due > op.due })
	g.waiting = slices.Insert(slices.Clip(g.waiting), at, op)
}
