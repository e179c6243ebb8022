package property_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
)

// These tests cross each defect of a [replicatedStore] with each line that its target file can
// truthfully have.

// A describedStore is a store as its authors have meant it, or with a defect.
type describedStore struct {
	name     string
	design   replicaDesign
	workload string
	repair   string // the true value of the field
	fault    string // its kind, if that is not a pause

	breaks string // the claim that its defect breaks; empty for a correct store
	// needs is a line without which no read shows the defect.
	needs string
	// isUndecided is set if the defect cannot be told from slowness, so that the verdict is unknown.
	isUndecided   bool
	lacksGetLocal bool
}

const (
	repairCommand    = "admin repair"
	ownCopies        = "replication: {n: 3}"
	oneNodeAway      = "availability: away=1\nnotice: 500ms"
	localQuorum      = "local-quorum: true\nzones: [a, b, c]"
	atomicConditions = "atomic-conditions: true"
	mergesFields     = "merges-fields: true"
	survivesRestart  = "promises: quorum\ndata: none\ndamage: {survives: [wipe]}"
)

func describedStores() []describedStore {
	own := func(repair repairPolicy, change func(*replicaDesign)) replicaDesign {
		d := replicaDesign{reads: ownReplica, repair: repair, repairTime: s, outageStart: 5 * s, outageEnd: 7 * s}
		if change != nil {
			change(&d)
		}
		return d
	}
	quorums := func(d *replicaDesign) { d.reads = overlappingQuorums }
	slowReads := func(d *replicaDesign) { d.slowdown = s / 10 }
	sendsNothing := func(d *replicaDesign) { d.sendsNothing = true }
	lastArrivalWins := func(d *replicaDesign) { d.lastArrivalWins, d.delay = true, s/2 }

	slowCopies := func(repairTime time.Duration) func(*replicaDesign) {
		return func(d *replicaDesign) {
			d.reads, d.refusesNothing, d.copySlowdown, d.repairTime = overlappingQuorums, true, s/4, repairTime
		}
	}

	return []describedStore{
		{name: "hints", design: own(hintedHandoff, nil), repair: "automatic"},
		{name: "read repair", design: own(readRepair, nil), repair: "automatic"},
		{name: "read repair with slow reads", design: own(readRepair, slowReads), repair: "automatic"},
		{name: "a repair command", design: own(operatorRepair, nil), repair: repairCommand},
		{name: "quorums", design: own(operatorRepair, quorums), repair: repairCommand},
		{name: "late writes", repair: repairCommand, design: own(operatorRepair, func(d *replicaDesign) {
			d.reads, d.appliesWritesLate = overlappingQuorums, true
		})},
		{name: "no repair", design: own(noRepair, nil), repair: "never"},
		{name: "no repair of registers", design: own(noRepair, nil), workload: "register", repair: "never"},
		{name: "no repair of carts", design: own(noRepair, nil), workload: "cart", repair: "never"},
		{name: "no repair after a kill", design: own(noRepair, nil), workload: "register", repair: "never", fault: "kill"},
		{name: "no repair of sets after a kill", design: own(noRepair, nil), workload: "set", repair: "never", fault: "kill"},
		{name: "quorums after a kill", design: own(operatorRepair, quorums), repair: repairCommand, fault: "kill"},
		{name: "slow copies", design: own(antiEntropy, slowCopies(s)), repair: "automatic"},
		{name: "conditions", design: own(hintedHandoff, nil), workload: "cas-register", repair: "automatic"},
		{name: "fields", design: own(hintedHandoff, nil), workload: "fields", repair: "automatic"},

		{
			name: "sends nothing", design: own(noRepair, sendsNothing), repair: "never",
			breaks: finalstate.UndisturbedConvergence,
		},
		{
			name: "sends no carts", design: own(noRepair, sendsNothing), workload: "cart", repair: "never",
			breaks: finalstate.UndisturbedConvergence,
		},
		{
			name: "the last arrival wins", design: own(noRepair, lastArrivalWins), workload: "register", repair: "never",
			breaks: finalstate.UndisturbedConvergence,
		},
		{
			name: "sends nothing, and a kill disturbs every key", design: own(noRepair, sendsNothing), workload: "register",
			repair: "never", fault: "kill", breaks: finalstate.UndisturbedConvergence,
		},
		{
			name: "catches up while its copies are read", design: own(antiEntropy, slowCopies(20*s)), repair: "automatic",
			breaks: "convergence without reads", needs: convergingCopies, isUndecided: true,
		},
		{
			name: "catches up on a few keys while copies are read", repair: "automatic",
			design: own(antiEntropy, func(d *replicaDesign) {
				// Slow reads of the load's last copies can delay the time to settle by some seconds.
				slowCopies(25 * s)(d)
				d.copySlowdown, d.outageStart = s, d.outageEnd-s/5
			}),
			breaks: "convergence without reads", needs: convergingCopies, isUndecided: true,
		},
		{
			name: "serves before it has its data", repair: repairCommand, fault: "kill",
			design: own(operatorRepair, func(d *replicaDesign) { d.reads, d.servesEmpty = overlappingQuorums, true }),
			breaks: "no stale reads", needs: survivesRestart,
		},
		{
			name: "needs every node", repair: "automatic", breaks: "availability", needs: oneNodeAway,
			design: own(hintedHandoff, func(d *replicaDesign) { d.refusesInOutage, d.outageStart = true, 2*s }),
		},
		{
			name: "needs every node under a short fault", repair: "automatic", breaks: "availability", needs: oneNodeAway,
			design: own(hintedHandoff, func(d *replicaDesign) { d.refusesInOutage = true }), isUndecided: true,
		},
		{
			name: "misses writes of its own zone", design: own(hintedHandoff, nil), workload: "register",
			repair: "automatic", breaks: "no stale reads within a zone", needs: localQuorum,
		},
		{
			name: "checks conditions on its own copy", workload: "cas-register", repair: "automatic",
			design: own(hintedHandoff, func(d *replicaDesign) { d.checksOwnCopy, d.delay = true, s/10 }),
			breaks: "atomic conditional writes", needs: atomicConditions,
		},
		{
			name: "keeps whole rows", workload: "fields", repair: "automatic",
			design: own(hintedHandoff, func(d *replicaDesign) { d.keepsWholeRows = true }),
			breaks: "merging by field", needs: mergesFields,
		},
		{name: "loses its hints", design: own(noRepair, nil), repair: "automatic", breaks: "convergence"},
		{name: "the repair skips keys", design: own(skippingRepair, nil), repair: repairCommand, breaks: "convergence"},
		{
			name: "quorums hide a repair that does nothing", repair: repairCommand,
			design: own(noRepair, func(d *replicaDesign) { d.reads, d.refusesNothing = overlappingQuorums, true }),
			breaks: "convergence without reads", needs: ownCopies,
		},
		{
			name: "lags behind slow reads", repair: "automatic", breaks: "convergence", isUndecided: true, lacksGetLocal: true,
			design: own(hintedHandoff, func(d *replicaDesign) { d.slowdown, d.lag = s/5, 40*s }),
		},
		{
			name: "one node cannot read some keys", repair: "automatic", breaks: "convergence",
			design: own(hintedHandoff, func(d *replicaDesign) { d.cannotReadMissed = true }),
		},
		{
			name: "loses writes", repair: "never", breaks: "no lost writes",
			design: own(noRepair, func(d *replicaDesign) { d.dropShare = 0.1 }),
		},
	}
}

// trueLines has a row for each field of the manual's tables of claims and of times. A row returns the
// lines with that field which are true of a store, or were meant to be.
var trueLines = map[string]func(describedStore) []string{
	"repair": always(), // every description has this line
	"promises": func(d describedStore) []string {
		if d.design.reads == overlappingQuorums {
			return []string{"promises: quorum", survivesRestart}
		}
		return nil
	},
	"replication": func(d describedStore) []string {
		if d.design.repair == hintedHandoff || d.design.repair == antiEntropy {
			return []string{ownCopies, convergingCopies}
		}
		return []string{ownCopies}
	},
	"durable-replicas": always("durable-replicas: true"),
	"zones":            always("zones: [a, b, c]"),
	"listings":         always("listings: {ordered: true}"),
	"normalizes":       always(`normalizes: ["empty values"]`),
	"ttl-granularity":  always("ttl-granularity: 1m"),
	"startup":          always("startup: 1h"),
	"timeout":          always("timeout: 1m"),
	"notice":           always("notice: 6s"),
	"tombstones":       always("tombstones: 1h"),
	"settle":           always(), // every description has this line
	"quiescent":        always("quiescent: admin idle"),

	"merges-fields":     always(mergesFields),
	"atomic-conditions": always(atomicConditions),
	"availability": func(d describedStore) []string {
		if d.design.reads == ownReplica || d.design.refusesNothing {
			return []string{oneNodeAway}
		}
		return nil
	},
	"local-quorum": func(d describedStore) []string {
		if d.design.reads == overlappingQuorums || d.needs == localQuorum {
			return []string{localQuorum}
		}
		return nil
	},
}

func always(lines ...string) func(describedStore) []string {
	return func(describedStore) []string { return lines }
}

func TestEveryClaimAndTimeHasTrueLines(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/TARGET-FILES.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, heading := range []string{"Claims", "Times"} {
		table := regexp.MustCompile(`(?s)\n## ` + heading + `\n.*?(\n\|.*?)\n\n`).FindSubmatch(manual)
		if table == nil {
			t.Fatalf("the manual has no table under %q", heading)
		}
		for _, row := range regexp.MustCompile("\n\\| `([a-z-]+)`").FindAllSubmatch(table[1], -1) {
			if trueLines[string(row[1])] == nil {
				t.Errorf("trueLines has no row for the field %s", row[1])
			}
		}
	}
}

// run tests the store under a target file with one more line. Its fault keeps writes from n3.
func (d describedStore) run(t *testing.T, line string) (res harness.Result) {
	t.Helper()
	workload, model := cmp.Or(d.workload, "unique"), harness.EventuallyOne
	if workload == "cart" {
		model = harness.SiblingsKept
	}

	text := fmt.Sprintf("name: fake\nimage: fake\nport: 80\nprotocol: redis\nsettle: 10s\nrepair: %s\n%s\n", d.repair, line)
	if !strings.HasPrefix(line, "promises") {
		text += fmt.Sprintf("promises: %s\n", model)
	}
	path := filepath.Join(t.TempDir(), "fake.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	described, err := target.Named(path)
	if err != nil {
		t.Fatal(err)
	}

	data, terms := storeFor(workload, model)
	terms.Can = []string{harness.Get, harness.Put, harness.Delete, harness.Scan, harness.CAS, harness.Add}
	if workload == "fields" {
		terms.Can = append(terms.Can, harness.GetFields, harness.PutFields)
	}
	if d.hasGetLocal() {
		terms.Can = append(terms.Can, harness.GetLocal)
	}
	synctest.Test(t, func(t *testing.T) {
		store := &replicatedStore{
			replicaDesign: d.design, data: data, started: time.Now(), takesProbes: true,
			rand: runner.RandomStream(1, "store"), logs: map[string][]*replicatedWrite{},
		}
		described.Protocol = thirdparty.NewDriverProtocol(terms.Abilities, store.open)

		fault := cmp.Or(d.fault, "pause")
		test := engine.Test{Workload: workload, Nemesis: fault, Seed: 1, Rate: 30, Concurrency: 6, Time: 8 * s}
		prepared, err := engine.PrepareRun(t.Context(), described.Store, test, engine.Env{})
		if err != nil {
			t.Fatal(err)
		}

		prepared.Session.Shell = store
		o := prepared.Options
		o.Cluster, o.Target, o.Planned = fake.New(replicaCount), described.Store.Connect(prepared.Session), nil
		o.Schedule = []harness.Fault{{
			ID: "f1", Kind: fault, Name: "one", Nodes: []harness.NodeID{"n1"},
			Start: d.design.outageStart, Stop: d.design.outageEnd,
		}}
		if res, err = runner.Run(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

func (d describedStore) hasGetLocal() bool { return !d.lacksGetLocal && d.workload != "fields" }

// descriptions returns the further lines with which the store is tested. The first is empty.
// Without -all-cases, there is only one.
func (d describedStore) descriptions() []string {
	lines := []string{""}
	for _, row := range trueLines {
		lines = append(lines, row(d)...)
	}
	slices.Sort(lines)

	return slices.DeleteFunc(lines, func(line string) bool {
		needsGetLocal := strings.HasPrefix(line, "replication") || strings.HasPrefix(line, "durable")
		return needsGetLocal && !d.hasGetLocal() || line != d.needs && (d.needs != "" || !*allCases)
	})
}

func TestNoTrueLineHidesADefectOrBlamesACorrectStore(t *testing.T) {
	testmark.Slow(t)
	for _, d := range describedStores() {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			lines := d.descriptions()
			if len(lines) == 0 {
				t.Errorf("trueLines lacks %q", d.needs)
			}

			for _, line := range lines {
				res := d.run(t, line)
				want := harness.Invalid
				if d.breaks == "" {
					want = harness.Valid
				} else if d.isUndecided {
					want = harness.Unknown
				}

				// A lag may also be proved, if a read happens to come at the right time.
				if res.Verdict != want && (!d.isUndecided || res.Verdict == harness.Valid) {
					t.Errorf("with %q: got %s, want %s: %q", line, res.Verdict, want, res.Reasons)
				}
				if c := claimNamed(res.Claims, d.breaks); d.breaks != "" && c.Outcome == harness.ClaimHeld {
					t.Errorf("with %q: got %+v for a claim that the store breaks", line, c)
				}
			}
		})
	}
}

// The advice may lead to a valid run only if the store's sole defect is that it does not repair.
func TestAdviceAboutRepairHidesNoOtherDefect(t *testing.T) {
	for _, d := range describedStores() {
		if d.breaks == "" || d.repair == repairCommand || d.needs != "" {
			continue
		}

		d.repair = "automatic"
		isAdvised := slices.ContainsFunc(d.run(t, "").Findings, func(f harness.Finding) bool {
			return strings.Contains(strings.Join(f.Warnings, " "), "repair: never")
		})
		onlyLacksRepair := d.name == "loses its hints"
		if onlyLacksRepair && !isAdvised || d.breaks == finalstate.UndisturbedConvergence && isAdvised {
			t.Errorf("%s: got the advice: %t, want the opposite", d.name, isAdvised)
		}

		if d.repair = "never"; isAdvised {
			if res := d.run(t, ""); (res.Verdict == harness.Valid) != onlyLacksRepair {
				t.Errorf("%s: got %s after following the advice: %q", d.name, res.Verdict, res.Reasons)
			}
		}
	}
}
