package property_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/property"
)

func TestCheckersOnSmallHistories(t *testing.T) {
	register, set := property.FinalState{Type: property.Register}, property.FinalState{Type: property.Set}
	winner := property.FinalState{Type: property.Counter, AnyWinner: true}
	lww := property.FinalState{Type: property.Register, AnyWinner: true}
	const deleted = "0 put x a ok; 0 delete x ok; "
	const three = "0 put x a ok; 0 put x b ok; final n1 x sees=b; final n2 x sees=b; "
	for _, c := range []struct {
		name    string
		checker harness.Checker
		script  string // "S(a,b)" stands for a set or list
		want    string // the kinds of anomalies, or the verdict
	}{
		{"a write on two of three nodes is not lost", register.LostWritesChecker(), three + "final n3 x", "valid"},
		{
			"a write missing on one node is stale", register.ConvergenceChecker(),
			three + "final n3 x sees=a", "stale-replica",
		},
		{
			"only the last round counts", register.ConvergenceChecker(),
			three + "final n3 x; final n1 x sees=b; final n2 x sees=b; final n3 x sees=b", "valid",
		},
		{
			"nodes that keep different concurrent writes have diverged", register.ConvergenceChecker(),
			"0 put x a; 1 put x b; 0 ok; 1 ok; final n1 x sees=a; final n2 x sees=b", "divergent",
		},
		{
			"nodes that each lack an element have diverged", set.ConvergenceChecker(),
			"0 add x a ok; 1 add x b ok; final n1 x S(a); final n2 x S(b)", "divergent",
		},
		{
			"a key that lost a write is not counted again", set.ConvergenceChecker(),
			"0 add x a ok; 1 add x b ok; final n1 x S(a); final n2 x", "valid",
		},
		{
			"an empty set is the same as none", set.ConvergenceChecker(),
			"0 add x a info; final n1 x S(); final n2 x", "valid",
		},
		{
			"an unacknowledged write may vanish", set.LostWritesChecker(),
			"0 add x a ok; 0 add x b info; 1 get x ok S(a,b); final n1 x S(a)", "valid",
		},
		{"a deleted key stays empty", register.LostWritesChecker(), deleted + "final n1 x", "valid"},
		{
			"one node is enough to resurrect", register.LostWritesChecker(),
			deleted + "final n1 x; final n2 x sees=a", "resurrected",
		},
		{
			"a resurrected key is not also divergent", register.ConvergenceChecker(),
			deleted + "final n1 x; final n2 x sees=a", "valid",
		},
		{
			"a resurrected key is divergent under lww", lww.ConvergenceChecker(),
			deleted + "final n1 x; final n2 x sees=a", "divergent",
		},
		{"a delete may be the winner", lww.LostWritesChecker(), deleted + "0 put x b ok; final n1 x", "valid"},
		{"a put after a delete", register.LostWritesChecker(), deleted + "0 put x b ok; final n1 x", "buried-write"},
		{
			"an indeterminate delete may arrive late", register.LostWritesChecker(),
			"0 put x a ok; 0 delete x info; 1 put x b ok; final n1 x", "valid",
		},
		{
			"a put may arrive late", register.LostWritesChecker(),
			"0 put x a info; 1 delete x ok; final n1 x sees=a", "valid",
		},
		{
			"a failed delete excuses nothing", register.LostWritesChecker(),
			"0 put x a ok; 0 delete x fail; final n1 x", "lost-write",
		},
		{
			"a session sees a value, its delete, and the value", property.SessionsChecker(property.Register),
			"0 put x a ok; 1 delete x; 0 get x ok sees=a; 0 get x ok; 0 get x ok sees=a; 1 ok",
			"read-went-back",
		},
		{
			"a deleted value shows once more", property.LinearizableDeletes(0),
			deleted + "1 get x ok sees=a; final n1 x", "not-linearizable",
		},
		{
			"a pending delete takes effect only once", property.LinearizableDeletes(0),
			"0 put x a ok; 1 delete x info; 0 get x ok; 0 put x b ok; final n1 x", "not-linearizable",
		},
		{"one add must win", winner.LostWritesChecker(), "0 add x 2 ok; final n1 x sees=0", "lost-count"},
		{"any add may win", winner.LostWritesChecker(), "0 add x 2 ok; 1 add x 3 ok; final n1 x sees=2", "valid"},
		{"an answer of another type", set.LostWritesChecker(), "0 add x a ok; final n1 x sees=a", "unknown"},
		{
			"an element twice", property.PhantomsChecker(property.Set, false),
			"0 add x a ok; 1 get x ok S(a,a)", "twice-element",
		},
		{
			"an add of unknown outcome counts once", property.PhantomsChecker(property.Counter, false),
			"0 add x 2 info; 1 get x ok sees=4", "impossible-count",
		},
		{
			"an add of unknown outcome may count twice with doubles",
			property.PhantomsChecker(property.Counter, true),
			"0 add x 2 info; 1 get x ok sees=4", "valid",
		},
		{
			"a session alternates between concurrent writes", property.SessionsChecker(property.Register),
			"0 put x a; 1 put x b; 0 ok; 1 ok; 0 get x ok sees=a; 0 get x ok sees=b; 0 get x ok sees=a",
			"read-went-back",
		},
		{
			"a concurrent write may win over its own", property.SessionsChecker(property.Register),
			"0 put x a; 1 put x b; 0 ok; 1 ok; 0 get x ok sees=b; 0 get x ok sees=b", "valid",
		},
		{
			"others' adds do not hide a missing one", property.SessionsChecker(property.Counter),
			"1 add x 5 ok; 0 get x ok sees=5; 0 add x 1 ok; 0 get x ok sees=5", "own-write-unread",
		},
		{
			"a list may be reordered", property.SessionsChecker(property.List),
			"0 add x a ok; 1 add x b ok; 0 get x ok S(a); 0 get x ok S(b,a)", "valid",
		},
		{
			"a list must not lose elements", property.SessionsChecker(property.List),
			"0 add x a ok; 1 add x b ok; 0 get x ok S(a,b); 0 get x ok S(a)", "read-went-back",
		},
		{
			"a session that never reads after writing", property.SessionsChecker(property.Set),
			"0 add x a ok; 1 get x ok S(a); 1 get x ok S(a)", "unknown",
		},
		{
			"concurrent reads see concurrent adds in two orders",
			property.LinearizabilityChecker(property.Set, datatype.FreshSet()),
			"0 add x a; 1 add x b; 2 get x; 3 get x; 2 ok S(a); 3 ok S(b); 0 ok; 1 ok; " +
				"final n1 x S(a,b)", "not-linearizable",
		},
		{
			"a count goes back while an add is pending",
			property.LinearizabilityChecker(property.Counter, datatype.StoreCounter()),
			"0 add x 2; 1 get x ok sees=2; 1 get x ok sees=0; 0 ok; final n1 x sees=2",
			"not-linearizable",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.checker.Check(t.Context(), historyOf(t, c.script))
			got := string(f.Verdict)
			if f.Verdict == harness.Invalid {
				got = strings.Join(slices.Sorted(maps.Keys(f.Counts)), " ")
			}
			if got != c.want {
				t.Errorf("got %s, want %s: %s", got, c.want, f.Summary)
			}
		})
	}
}

// historyOf parses a [checkertest.History] script, extended with adds and with set and list
// values.
func historyOf(t *testing.T, script string) []harness.Op {
	h := checkertest.History(t, strings.NewReplacer("; ", "\n", "S(", "sees=(", " add x ", " put x +").Replace(script))
	for i, op := range h {
		if element, ok := strings.CutPrefix(op.Value, "+"); ok {
			h[i].F, h[i].Value, h[i].Element = harness.Add, "", element
		}
		if len(op.Siblings) == 0 || !strings.HasPrefix(op.Siblings[0].Value, "(") {
			continue
		}
		var items []string
		for _, s := range op.Siblings {
			if item := strings.Trim(s.Value, "()"); item != "" {
				items = append(items, `"`+item+`"`)
			}
		}
		h[i].Siblings = []harness.Sibling{{Value: `{"items":[` + strings.Join(items, ",") + "]}"}}
	}
	return h
}

func TestConvergenceIsNotHeldIfNodesDifferOnAResurrectedValue(t *testing.T) {
	h := historyOf(t, "0 put x a ok; 0 delete x ok; final n1 x; final n2 x sees=a")
	f := property.FinalState{Type: property.Register}.ConvergenceChecker().Check(t.Context(), h)
	if f.Verdict != harness.Valid || !f.Unchecked {
		t.Errorf("got %s, want convergence as not checked: %s", f.Verdict, f.Summary)
	}
}
