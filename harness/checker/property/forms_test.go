package property_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict"
	"cartwheel/internal/testmark"
)

// An answerForm rewrites the answers of a fakeStore in a way that the client protocol allows. By
// default a store with siblings tells everything, and one without tells only values.
type answerForm func(s *fakeStore, op harness.Op, r *harness.Reading)

func onlyForWrites(form answerForm) answerForm {
	return func(s *fakeStore, op harness.Op, r *harness.Reading) {
		if op.Changes() {
			form(s, op, r)
		}
	}
}

func withoutNames(_ *fakeStore, _ harness.Op, r *harness.Reading) {
	r.Write = ""
	for i := range r.Siblings {
		r.Siblings[i].Write = ""
	}
}

// ownToken answers with a token that covers only the write and its context.
func ownToken(s *fakeStore, op harness.Op, r *harness.Reading) {
	r.Siblings, r.Token = nil, fmt.Appendf(slices.Clone(op.Context), "%d ", s.writes)
}

var forms = []struct {
	name string
	answerForm
}{
	{"bare-writes", onlyForWrites(func(_ *fakeStore, _ harness.Op, r *harness.Reading) {
		*r = harness.Reading{}
	})},
	{"token-of-the-write", onlyForWrites(ownToken)},
	{"token-of-all-siblings", onlyForWrites(func(_ *fakeStore, _ harness.Op, r *harness.Reading) {
		r.Siblings = nil
	})},
	{"siblings-without-token", onlyForWrites(func(_ *fakeStore, _ harness.Op, r *harness.Reading) {
		r.Token = nil
	})},
	{"own-value", onlyForWrites(func(s *fakeStore, op harness.Op, r *harness.Reading) {
		ownToken(s, op, r)
		r.Token = append(r.Token, "own "...)
		r.Siblings = []harness.Sibling{
			{Value: op.Value, Tombstone: op.F == harness.Delete, Write: fmt.Sprint(s.writes)},
		}
	})},
	{"no-names", withoutNames},
	{"no-names-and-tokens-alone", func(s *fakeStore, op harness.Op, r *harness.Reading) {
		withoutNames(s, op, r)
		onlyForWrites(ownToken)(s, op, r)
	}},
	{"no-tombstones", func(_ *fakeStore, _ harness.Op, r *harness.Reading) {
		r.Siblings = index.Live(r.Siblings)
	}},
	{"new-token-each-time", func(s *fakeStore, _ harness.Op, r *harness.Reading) {
		r.Token = fmt.Appendf(r.Token, "nonce%d ", s.requests)
	}},
	{"any-order", func(s *fakeStore, _ harness.Op, r *harness.Reading) {
		if s.requests%2 == 0 {
			slices.Reverse(r.Siblings)
		}
	}},
}

// Without -all-cases, it runs one cell in 37.
func TestFormOfAnswersChangesNoCellOfTheMatrix(t *testing.T) {
	testmark.Slow(t)
	cells := 0
	for _, row := range matrixRows() {
		model := harness.ConsistencyModel(row[1])
		columns := []defect{none, dropsWrites, staleReads, forgetsDeletes}
		switch {
		case model == harness.SiblingsKept:
			columns = append(columns, dropsSiblings, fallsBehind, resurrects, buriesWrites)
		case model != harness.QuorumSiblings && model != harness.Quorum && model != harness.Linearizable:
			continue
		}

		for _, d := range columns {
			mark := map[string]string{"register": "X", "set": "X", "cart": "X"}[row[0]]
			if d != dropsSiblings {
				mark = row[2+slices.Index(defects, d)]
			}
			if row[0] == "cart" && model == harness.SiblingsKept && d == forgetsDeletes {
				continue // later puts replace the value, so only a tombstone can prove the loss
			}

			for _, form := range forms {
				// The other forms leave out what a store without siblings never tells.
				applies := model.Base() == harness.SiblingsKept || form.name == "own-value"
				if cells++; !applies || marks[mark] == "" || !isSampled(0, cells, 37) {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/%s/%s", row[0], model, d, form.name), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) {
						store, terms := storeFor(row[0], model)
						store.defect, store.form = d, form.answerForm
						checkCell(t, runCell(t, store.directProtocol(terms), store, terms), d, marks[mark])
					})
				})
			}
		}
	}
}

// Our workloads do not send back a token that came without siblings, but other tools do.
func TestPutsTokenExcusesOnlyEarlierWrites(t *testing.T) {
	const a, b = "0 put x a ok token=A; ", "1 put x b ok token=B; "
	for _, c := range []struct {
		writes, shown string
		want          harness.Verdict
	}{
		{a + b, "b,c", harness.Valid},
		{a + b, "c", harness.Invalid},
		{b + a, "c", harness.Unknown}, // A may cover b
	} {
		h := historyOf(t, fmt.Sprintf("%s0 put x c ctx=A ok token=C; 2 get x ok sees=%s; "+
			"final n1 x sees=%[2]s", c.writes, c.shown))
		m, _ := checker.ModelNamed("mvr")
		res := verdict.CheckModel(t.Context(), m.Name, m.Checkers(), true, batch.Of(h), 600*s)
		if res.Verdict != c.want {
			t.Errorf("%v: got %s: %q, want %s", c, res.Verdict, res.Reasons, c.want)
		}
	}
}
