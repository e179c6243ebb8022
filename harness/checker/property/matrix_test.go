package property_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/txn"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/workloads/kv"
)

// defects are the columns of the matrix.
var defects = []defect{
	none, dropsWrites, keepsNothing, staleReads, invents, appliesTwice, fallsBehind, diverges,
	resurrects, hidesSuccess, isDown, forgetsDeletes, buriesWrites,
}

// matrix has the expected verdict for every workload, consistency model and defect: "." is valid,
// "X" invalid and "?" unknown; "-" is not run, because the workload never deletes. A combination
// without a row must be refused. The workload set/keys is set for clients without add; each of its
// keys is written once. The workloads scan and ttl are in featureMatrix.
//
// A defect is valid where the model allows it, or where it has no effect: applying a put or a
// set's add twice, or dropping the later writes of a key that has only one.
const matrix = `
#                           none drops empty stale made twice lags split undo hides down undel bury
register     linearizable    .    X     X     X     X    .     X    X     X    X     ?    -     -
register     session         .    X     X     X     X    .     X    X     X    X     ?    -     -
register     eventual        .    X     X     .     X    .     X    X     X    X     ?    -     -
register     quorum          .    X     X     X     X    .     X    X     X    X     ?    -     -
register     lww             .    .     X     .     X    .     X    X     .    X     ?    -     -
register     quorum+lww      .    .     X     X     X    .     X    X     .    X     ?    -     -
register     siblings        .    X     X     .     X    X     X    X     X    X     ?    -     -
register     quorum+siblings .    X     X     X     X    X     X    X     X    X     ?    -     -
unique       linearizable    .    .     X     X     X    .     X    X     .    X     ?    -     -
unique       session         .    .     X     X     X    .     X    X     .    X     ?    -     -
unique       eventual        .    .     X     .     X    .     X    X     .    X     ?    -     -
unique       quorum          .    .     X     X     X    .     X    X     .    X     ?    -     -
unique       lww             .    .     X     .     X    .     X    X     .    X     ?    -     -
unique       quorum+lww      .    .     X     X     X    .     X    X     .    X     ?    -     -
unique       siblings        .    .     X     .     X    X     X    X     .    X     ?    -     -
unique       quorum+siblings .    .     X     X     X    X     X    X     .    X     ?    -     -
cas-register linearizable    .    X     X     X     X    .     X    X     X    X     ?    -     -
cas-register session         .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register eventual        .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register quorum          .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register lww             .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register quorum+lww      .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register siblings        .    -     X     -     X    -     -    -     -    -     -    -     -
cas-register quorum+siblings .    -     X     -     X    -     -    -     -    -     -    -     -
delete       linearizable    .    X     X     X     X    .     X    X     X    X     ?    X     X
delete       session         .    X     X     X     X    .     X    X     X    X     ?    X     X
delete       eventual        .    X     X     .     X    .     X    X     X    X     ?    X     X
delete       quorum          .    X     X     X     X    .     X    X     X    X     ?    X     X
delete       lww             .    .     X     .     X    .     X    X     .    X     ?    .     .
delete       quorum+lww      .    .     X     X     X    .     X    X     .    X     ?    .     .
delete       siblings        .    X     X     .     X    X     X    X     X    X     ?    X     X
delete       quorum+siblings .    X     X     X     X    X     X    X     X    X     ?    X     X
set          linearizable    .    X     X     X     X    .     X    X     .    X     ?    -     -
set          session         .    X     X     X     X    .     X    X     .    X     ?    -     -
set          eventual        .    X     X     .     X    .     X    X     .    X     ?    -     -
set          quorum          .    X     X     X     X    .     X    X     .    X     ?    -     -
set          lww             .    X     X     .     X    .     X    X     .    X     ?    -     -
set          quorum+lww      .    X     X     X     X    .     X    X     .    X     ?    -     -
set          siblings        .    X     X     .     X    X     X    X     X    X     ?    -     -
set          quorum+siblings .    X     X     X     X    X     X    X     X    X     ?    -     -
set/keys     linearizable    .    .     X     X     X    .     X    X     .    X     ?    -     -
set/keys     session         .    .     X     X     X    .     X    X     .    X     ?    -     -
set/keys     eventual        .    .     X     .     X    .     X    X     .    X     ?    -     -
set/keys     quorum          .    .     X     X     X    .     X    X     .    X     ?    -     -
set/keys     lww             .    .     X     .     X    .     X    X     .    X     ?    -     -
set/keys     quorum+lww      .    .     X     X     X    .     X    X     .    X     ?    -     -
counter      linearizable    .    X     X     X     X    X     X    X     X    X     ?    -     -
counter      session         .    X     X     X     X    X     X    X     X    X     ?    -     -
counter      eventual        .    X     X     .     X    X     X    X     X    X     ?    -     -
counter      quorum          .    X     X     X     X    X     X    X     X    X     ?    -     -
counter      lww             .    X     X     .     X    X     X    X     X    X     ?    -     -
counter      quorum+lww      .    X     X     X     X    X     X    X     X    X     ?    -     -
counter      siblings        .    X     X     .     X    X     X    X     X    X     ?    -     -
counter      quorum+siblings .    X     X     X     X    X     X    X     X    X     ?    -     -
list-append  linearizable    .    X     X     X     X    X     X    X     X    X     ?    -     -
list-append  session         .    X     X     X     X    X     X    X     X    X     ?    -     -
list-append  eventual        .    X     X     .     X    X     X    X     X    X     ?    -     -
list-append  quorum          .    X     X     X     X    X     X    X     X    X     ?    -     -
list-append  lww             .    X     X     .     X    X     X    X     X    X     ?    -     -
list-append  quorum+lww      .    X     X     X     X    X     X    X     X    X     ?    -     -
cart         siblings        .    X     X     .     X    X     X    X     X    X     ?    X     X
cart         quorum+siblings .    X     X     X     X    X     X    X     X    X     ?    X     X
#
txn-list-append strict-serializable .  X  X  X  X  X  X  X  X  X  ?  -  -
txn-list-append serializable        .  X  X  X  X  X  X  X  X  X  ?  -  -
txn-list-append snapshot-isolation  .  X  X  X  X  X  X  X  X  X  ?  -  -
txn-list-append read-committed      .  X  X  X  X  X  X  X  X  X  ?  -  -
txn-rw-register strict-serializable .  X  X  X  X  .  X  X  X  X  ?  -  -
txn-rw-register serializable        .  X  X  X  X  .  X  X  X  X  ?  -  -
txn-rw-register snapshot-isolation  .  X  X  X  X  .  X  X  X  X  ?  -  -
txn-rw-register read-committed      .  X  X  .  X  .  X  X  X  X  ?  -  -
bank            strict-serializable .  X  X  X  X  X  X  X  X  X  ?  -  -
bank            serializable        .  X  X  X  X  X  X  X  X  X  ?  -  -
bank            snapshot-isolation  .  X  X  X  X  X  X  X  X  X  ?  -  -
# The models below share their checkers with those above, so each runs only two cells.
txn-list-append strong-session-serializable       .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append repeatable-read                   .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-snapshot-isolation         .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-session-snapshot-isolation .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-read-committed             .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-session-read-committed     .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-read-uncommitted           .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append strong-session-read-uncommitted   .  -  -  -  X  -  -  -  -  -  -  -  -
txn-list-append read-uncommitted                  .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-session-serializable       .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register repeatable-read                   .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-snapshot-isolation         .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-session-snapshot-isolation .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-read-committed             .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-session-read-committed     .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-read-uncommitted           .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register strong-session-read-uncommitted   .  -  -  -  X  -  -  -  -  -  -  -  -
txn-rw-register read-uncommitted                  .  -  -  -  X  -  -  -  -  -  -  -  -
bank            strong-session-serializable       .  -  -  -  X  -  -  -  -  -  -  -  -
bank            repeatable-read                   .  -  -  -  X  -  -  -  -  -  -  -  -
bank            strong-snapshot-isolation         .  -  -  -  X  -  -  -  -  -  -  -  -
bank            strong-session-snapshot-isolation .  -  -  -  X  -  -  -  -  -  -  -  -
`

var marks = map[string]harness.Verdict{".": harness.Valid, "X": harness.Invalid, "?": harness.Unknown}

// storeFor returns a correct store for a row of the matrix, and its terms.
func storeFor(row string, model harness.ConsistencyModel) (*fakeStore, harness.Terms) {
	workload, keys := strings.CutSuffix(row, "/keys")
	s := &fakeStore{
		workload: workload, can: append(harness.Functions(), txn.Functions()...),
		siblings: model.Base() == harness.SiblingsKept,
	}
	if keys {
		s.can = []string{harness.Get, harness.Put}
	}
	return s, harness.Terms{Model: model, Can: s.can, Contexts: s.siblings}
}

func matrixRows() (all [][]string) {
	for line := range strings.Lines(matrix) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] != "#" {
			all = append(all, fields)
		}
	}
	return all
}

// This test fails for a new workload or model until the matrix has rows for it.
func TestEveryCombinationIsInTheMatrixOrRefused(t *testing.T) {
	for _, name := range kv.Names() {
		for _, claim := range harness.Claims() {
			_, terms := storeFor(name, claim.Promise)
			w, err := kv.New(name, terms)
			if err == nil && w.Terms.Model != claim.Promise {
				continue // an alias of a model that has its own row
			}
			listed := slices.ContainsFunc(matrixRows(), func(row []string) bool {
				return row[0] == name && row[1] == string(claim.Promise)
			})
			if listed != (err == nil) {
				t.Errorf("%s, %s: has a row: %t, but the error is %v", name, claim.Promise, listed, err)
			}
		}
	}
}

func TestModelWithAnUncheckedPropertyIsRefused(t *testing.T) {
	final := property.FinalState{Type: property.Set}
	_, err := property.ChecksForModel(harness.Terms{Model: harness.SessionOrder}, []property.Check{
		property.WithProperties(property.PhantomsChecker(property.Set, false), property.NoPhantoms),
		property.WithProperties(final.LostWritesChecker(), property.NoLostWrites),
		property.WithProperties(final.ConvergenceChecker(), property.Convergence),
	})
	if err == nil || !strings.Contains(err.Error(), "cannot check read-your-writes") {
		t.Errorf("got %v, want a refusal to check read-your-writes", err)
	}
}

// Each cell is a complete run. Client processes cost ten times as much as the rest of it, so only
// the columns that exercise the protocol have them. Without -all-cases, none does, and each row
// runs the correct store and at most one defect.
func TestDefectMatrix(t *testing.T) {
	testmark.Slow(t)
	var relay string
	if *allCases {
		relay = bridgetest.Build(t, "testdata/relay/main.go")
	}

	for n, row := range matrixRows() {
		for i, d := range defects {
			if row[2+i] == "-" || d != none && !isSampled(n, i, len(defects)) {
				continue
			}
			t.Run(fmt.Sprintf("%s/%s/%s", row[0], row[1], d), func(t *testing.T) {
				t.Parallel()
				store, terms := storeFor(row[0], harness.ConsistencyModel(row[1]))
				store.defect = d
				if relay != "" && (d == none || d == hidesSuccess) {
					program := thirdparty.NewProgramProtocol([]string{relay, store.serve(t)}, "")
					checkCell(t, runCell(t, program, store, terms), d, marks[row[2+i]])
					return
				}
				synctest.Test(t, func(t *testing.T) {
					checkCell(t, runCell(t, store.directProtocol(terms), store, terms), d, marks[row[2+i]])
				})
			})
		}
	}
}

// runCell limits the load by operations and not by time, so a slow machine changes no verdict.
func runCell(t *testing.T, p thirdparty.Protocol, store *fakeStore, terms harness.Terms) harness.Result {
	w, err := kv.New(store.workload, terms)
	if err != nil {
		t.Fatal(err)
	}

	endless := w.Generator
	w.Generator = func(s harness.Setup) harness.Generator { return generator.Limit(300, endless(s)) }
	described := thirdparty.Store{Name: "fake", Protocol: p}
	const unused = "127.0.0.1:9"
	res, err := noisetest.Run(t, runner.Options{
		Seed: 7, Workload: w, Concurrency: 3, Rate: 2000, Time: time.Hour, OpTimeout: time.Minute,
		ConvergeLimit: time.Millisecond, ReadyLimit: time.Minute,
		Target:  described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
		Cluster: fixed.New(map[harness.NodeID]string{"n1": unused, "n2": unused, "n3": unused}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func checkCell(t *testing.T, res harness.Result, d defect, want harness.Verdict) {
	if res.Verdict != want {
		t.Fatalf("got %s, want %s:\n%s", res.Verdict, want, strings.Join(res.Reasons, "\n"))
	}
	if want == harness.Valid && res.Plan.Workload != "bank" { // it checks only an invariant
		for _, p := range property.OfModel(res.Plan.Terms.Model) {
			if !strings.Contains(strings.Split(strings.Join(res.Reasons, "\n"), "not checked")[0], string(p)) {
				t.Errorf("the verdict does not name %s: %q", p, res.Reasons)
			}
		}
	}

	// A write that some node shows must not be reported as lost, nor one that no node shows as
	// stale.
	lost := func(kind string) bool { return strings.HasPrefix(kind, "lost-") }
	kinds := kindsOf(res)

	// A transaction on a lagging node overwrites writes that it has not seen, so they are really
	// lost.
	overwrites := res.Plan.Workload == "counter" || strings.HasPrefix(res.Plan.Workload, "txn-")
	if d == fallsBehind && !overwrites && slices.ContainsFunc(kinds, lost) ||
		d == keepsNothing && slices.Contains(kinds, "stale-replica") {
		t.Errorf("found %v, want lost writes and stale replicas kept apart", kinds)
	}

	named := map[defect]string{forgetsDeletes: "resurrected", buriesWrites: "buried-write"}[d]
	if res.Plan.Workload == "delete" && named != "" && want == harness.Invalid && !slices.Contains(kinds, named) {
		t.Errorf("found %v, want %s", kinds, named)
	}
}

func kindsOf(res harness.Result) []string {
	found := make(map[string]int)
	for _, f := range res.Findings {
		maps.Copy(found, f.Counts)
	}
	return slices.Sorted(maps.Keys(found))
}
