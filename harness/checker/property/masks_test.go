package property_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
	"cartwheel/workloads/together"
)

// A ringDefect is a defect of a [ringStore], with the workload that shows it.
type ringDefect struct {
	name, workload string
	// Masks under which no claim forbids it, or no history can show it.
	legalWith []string
}

var ringDefects = []ringDefect{
	{"one-copy", "unique", nil},
	// The spare copy makes up the number, and nothing says that its node is no owner.
	{"skips-an-owner", "unique", []string{"spare-copy no-owners"}},
	{"skips-for-hash", "unique", []string{"spare-copy no-owners"}},
	{"lazy-overwrites", "register", nil},
	{"lazy-deletes", "delete", nil},
	{"stale-reads", "unique", nil},
	{"garbage", "register", nil},
	{"ignores-deletes", "delete", []string{"lww"}}, // the put may be the winner
	{"lists-deleted", "scan", nil},
	{"never-expires", "ttl", nil},
	{"expires-at-once", "ttl", nil},
	{"drops-field", "fields", nil},
	{"field-returns", "fields", nil},
	{"stale-beside-empty", "fields", nil},
	{"fills-empty-field", "fields", nil},
	{"whole-rows", "fields", []string{"no-merges-fields"}},
	{"unlisted-rows", "fields", nil},
	{"one-copy", "fields", nil},
	{"ignores-zones", "unique", nil},
	{"lazy-zone", "unique", nil},
	{"stale-in-zone", "unique", nil},
	{"needs-every-zone", "unique", []string{"idle-script"}}, // which replaces the partitions
}

// masks are what may hide a defect, with the verdict for a correct store.
var masks = []struct {
	name    string
	correct harness.Verdict
}{
	{"timeouts", harness.Valid},
	{"idle-script", harness.Valid},
	{"mixed", harness.Valid},
	{"lww", harness.Valid},
	{"unusual-keys", harness.Valid},
	{"spare-copy", harness.Valid},
	{"no-owners", harness.Valid},
	{"no-merges-fields", harness.Valid},
	{"owners-fails", harness.Unknown},
	{"names-one-owner", harness.Unknown},
	{"names-from-zero", harness.Unknown},
	{"no-get-local", harness.Unknown},
	{"get-local-fails", harness.Unknown},
}

// idleScript is a user's fault script that does nothing.
type idleScript struct {
	nemesis.Pause
	isActive atomic.Bool
}

func (script *idleScript) Inject(
	_ context.Context, _ harness.Cluster, _ harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	script.isActive.Store(true)
	return harness.Evidence{
		Injected: now(), Probes: []harness.Probe{{When: "during", Want: true, Got: true, Time: now()}},
	}, nil
}

func (script *idleScript) Heal(
	_ context.Context, _ harness.Cluster, _ harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	script.isActive.Store(false)
	e.Healed = now()
	return nil
}

func (r *ringStore) terms(workload string) harness.Terms {
	terms := harness.Terms{
		Model: harness.Quorum, TTLGranularity: s,
		Replication: harness.Replication{N: 3, W: 2, Converges: !r.has("no-converges")},
		Traffic:     harness.Traffic{UnusualKeys: r.has("unusual-keys") || r.has("skips-for-hash")},
	}

	terms.Normalizes = []string{"empty values"} // it stores a delete as the empty value
	terms.Listings.Ordered = r.has("ordered")
	if r.has("lww") {
		terms.Model = harness.QuorumLWW
	}
	if workload == "fields" {
		terms.MergesFields = !r.has("no-merges-fields")
		terms.Listings.Rows = true
	}

	if r.hasZones() {
		terms.Zones = ringZones
		terms.Replication.Zones = 3
		terms.Replication.WPerZone = 1
		terms.LocalQuorum = true
		terms.Availability = "away=zone"
	}

	if r.has("ignores-zones") { // which this would find, too
		terms.Replication.WPerZone = 0
	}
	if r.has("stale-in-zone") || r.has("stale-across-zones") {
		terms.Model = terms.Model.Base()
	}

	for _, word := range r.words {
		if model, ok := strings.CutPrefix(word, "model="); ok {
			terms.Model = harness.ConsistencyModel(model)
		}
	}

	for f := range strings.FieldsSeq("get put delete scan put-ttl get-local owners get-fields put-fields") {
		if !r.has("no-" + f) {
			terms.Can = append(terms.Can, f)
		}
	}
	return terms
}

// runRing runs a workload on a store with defects and masks, in virtual time.
func runRing(t *testing.T, seed uint64, workload string, words ...string) (res harness.Result) {
	store := &ringStore{words: words, log: map[string][]ringWrite{}}
	w, err := kv.New(workload, store.terms(workload))
	rate := 30.0
	if store.has("mixed") && err == nil {
		other, _ := kv.New("set", store.terms(workload))
		w, err = together.Workload(w, other)
		rate *= 2
	}
	if err != nil {
		t.Fatal(err)
	}

	described := thirdparty.Store{Name: "ring", Protocol: thirdparty.NewDriverProtocol(w.Terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return directClient{store: store, node: h.Node}, nil
		})}

	load := 6 * s
	if workload == "ttl" || workload == "fields" {
		load = 10 * s
	}

	synctest.Test(t, func(t *testing.T) {
		cluster := fake.New(4)
		store.send = cluster.Send
		o := runner.Options{
			Seed: seed, Workload: w, Rate: rate, Time: load, ConvergeLimit: 2 * s, Cluster: cluster,
			Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
		}
		if (store.has("needs-every-zone") || store.has("loses-zones")) && !store.has("idle-script") {
			o.Nemesis = &nemesis.Partition{Names: []string{"zone"}}
			o.Time = 30 * s
		}

		for i := 0; i < 3 && store.has("idle-script"); i++ {
			at := s/10 + time.Duration(i)*load/3
			o.Nemesis = &store.script
			o.Schedule = append(o.Schedule, harness.Fault{
				ID: fmt.Sprint("f", i), Kind: "script", Name: "./idle.sh", Nodes: ringNodes[:1],
				Start: at, Stop: at + s/2,
			})
		}

		if res, err = noisetest.Run(t, o); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

// checkMasked applies the rule: a mask may turn invalid into unknown, with its cause, but never
// into valid.
func checkMasked(t *testing.T, seed uint64, d ringDefect, words ...string) {
	for _, legal := range d.legalWith {
		if !slices.ContainsFunc(strings.Fields(legal), func(w string) bool { return !slices.Contains(words, w) }) {
			return
		}
	}
	res := runRing(t, seed, d.workload, append(words, d.name)...)
	switch {
	case res.Verdict == harness.Valid, len(words) == 0 && res.Verdict != harness.Invalid:
		t.Errorf("got %s: %q; want invalid, or unknown with an expected reason", res.Verdict, res.Reasons)
	case res.Verdict == harness.Unknown && !slices.ContainsFunc(res.Claims, harness.ClaimResult.Missed):
		t.Errorf("unknown, but all claims were checked: %q", res.Reasons)
	}
}

// Without -all-cases, each defect runs without a mask and with one of the masks.
func TestNoMaskHidesADefect(t *testing.T) {
	testmark.Slow(t)
	for i, d := range ringDefects {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			checkMasked(t, 1, d)
			for j, m := range masks {
				if isSampled(i, j, len(masks)) {
					t.Run(m.name, func(t *testing.T) { checkMasked(t, 1, d, m.name) })
				}
			}
		})
	}
}

func TestFaultScriptLeavesWrongLifetimesUndecided(t *testing.T) {
	const seeds = 6
	undecided := 0
	for seed := range uint64(seeds) { // few values get a TTL while a script is active
		res := runRing(t, seed, "ttl", "idle-script", "keeps-values-of-faults")
		if c := claimNamed(res.Claims, "no late expiry"); len(c.Exempt) > 0 || c.Outcome != harness.ClaimHeld {
			expectResult(t, res, harness.Unknown, "a fault script may have set a clock")
			undecided++
		}
	}
	if undecided == 0 {
		t.Errorf("none of %d runs has seen a value outlive its TTL", seeds)
	}
}

func TestReplicasCheckerCountsEachWorkloadOfAMixedRun(t *testing.T) {
	res := runRing(t, 1, "unique", "mixed", "one-copy")
	f := res.Findings[slices.IndexFunc(res.Findings, func(f harness.Finding) bool { return f.Checker == "replicas" })]

	sizes := map[string]int{}
	for _, in := range failure.InstancesInRun(res, nil) {
		if in.Kind == property.UnderReplicated {
			sizes[in.Workload] = in.Size
		}
	}
	if total := f.Counts[property.UnderReplicated]; len(sizes) != 2 || sizes["unique"]+sizes["set"] != total {
		t.Errorf("got the sizes %v, want two that add up to %d", sizes, total)
	}
}

// Without -all-cases, each mask runs with one workload.
func TestNoMaskBlamesACorrectStore(t *testing.T) {
	testmark.Slow(t)
	workloads := strings.Fields("unique register delete scan ttl fields")
	for i, workload := range workloads {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			for j, m := range masks {
				if !isSampled(i, j, len(workloads)) {
					continue
				}
				if res := runRing(t, 1, workload, m.name); res.Verdict != m.correct {
					t.Errorf("%s: got %s, want %s: %q", m.name, res.Verdict, m.correct, res.Reasons)
				}
			}
		})
	}
}

// Each seed draws two to four masks, and sometimes a second defect.
func TestCombinedMasks(t *testing.T) {
	testmark.Slow(t)
	seeds := uint64(400)
	if !*allCases {
		seeds = 8
	}

	for seed := range seeds {
		draw := rand.New(rand.NewPCG(seed, 0))
		d := ringDefects[draw.IntN(len(ringDefects))]
		var words []string
		for _, i := range draw.Perm(len(masks))[:2+draw.IntN(3)] {
			words = append(words, masks[i].name)
		}
		t.Run(fmt.Sprint(seed, d.name, words), func(t *testing.T) {
			t.Parallel()
			if res := runRing(t, seed, d.workload, words...); res.Verdict == harness.Invalid {
				t.Errorf("a correct store is invalid: %q", res.Reasons)
			}
			if draw.IntN(3) == 0 {
				words = append(words, ringDefects[draw.IntN(len(ringDefects))].name)
			}
			checkMasked(t, seed, d, words...)
		})
	}
}

func TestVerdictNamesWhatWasNotChecked(t *testing.T) {
	for _, c := range []struct{ words, says string }{
		{"no-get-local", "not checked: N = 3, W = 2, convergence without reads: the client has no get-local"},
		{"get-local-fails", `get-local failed: n`},
		{"owners-fails", `not checked: known owners: 0 of`},
		{"names-from-zero", `the owner "n0" is not the name or address`},
		{"names-one-owner", "named only 1 owner"},
		{"mixed set-unreadable", "W = 2: get-local failed throughout the load in set"},
		{"mixed skips-for-sets no-converges", "keys in set had fewer copies"},
		{"spare-copy no-owners", "have the client answer owners"},
	} {
		res := runRing(t, 1, "delete", strings.Fields(c.words)...)
		if res.Verdict != harness.Unknown || !strings.Contains(res.Reasons[0], c.says) {
			t.Errorf("%s: got %s, want unknown with %q: %q", c.words, res.Verdict, c.says, res.Reasons)
		}
	}
}

func TestStoreThatKeepsWholeRowsIsBlamedOnlyUnderTheClaim(t *testing.T) {
	res := runRing(t, 1, "fields", "whole-rows", "no-merges-fields")
	if res.Verdict != harness.Valid || !claimNamed(res.Claims, "merging by field").Unexercised {
		t.Errorf("without the claim: got %s: %q", res.Verdict, res.Reasons)
	}
	res = runRing(t, 1, "fields", "whole-rows")
	if !slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && strings.Contains(findingText(f), "remove merges-fields")
	}) {
		t.Errorf("with the claim: got %s: %q; want invalid, with the advice to remove it", res.Verdict, res.Reasons)
	}
}

func TestRowsSatisfyEveryModelWithoutSiblings(t *testing.T) {
	for model := range strings.FieldsSeq("linearizable session eventual") {
		for defect, want := range map[string]harness.Verdict{
			"none": harness.Valid, "drops-field": harness.Invalid, "field-returns": harness.Invalid,
		} {
			if res := runRing(t, 1, "fields", "model="+model, defect); res.Verdict != want {
				t.Errorf("%s, %s: got %s: %q; want %s", model, defect, res.Verdict, res.Reasons, want)
			}
		}
	}
}

// Without -all-cases, each mask runs with one workload.
func TestNoMaskBlamesACorrectStoreWithZones(t *testing.T) {
	testmark.Slow(t)
	workloads := strings.Fields("unique register delete")
	for i, workload := range workloads {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			for j, m := range masks {
				if !isSampled(i, j, len(workloads)) {
					continue
				}
				if res := runRing(t, 1, workload, "stale-across-zones", m.name); res.Verdict != m.correct {
					t.Errorf("%s: got %s, want %s: %q", m.name, res.Verdict, m.correct, res.Reasons)
				}
			}
		})
	}
}

func TestEachDefectOfZonesViolatesItsOwnClaim(t *testing.T) {
	const spread, each = "replicas in 3 zones", "W = 1 in each zone"
	const local, serves = "no stale reads within a zone", "availability without a zone"
	for words, want := range map[string][]string{
		"loses-zones":                     nil,
		"ignores-zones":                   {spread},
		"ignores-zones no-owners":         {spread},
		"lazy-zone":                       {each},
		"stale-in-zone":                   {local},
		"stale-across-zones model=quorum": {"no stale reads"},
		"needs-every-zone":                {"availability", serves},
	} {
		by := map[harness.ClaimOutcome][]string{}
		for _, c := range runRing(t, 1, "unique", strings.Fields(words)...).Claims {
			by[c.Outcome] = append(by[c.Outcome], c.Name)
		}
		if !slices.Equal(by[harness.ClaimViolated], want) {
			t.Errorf("%s: got %q, want the violation of %q", words, by, want)
		}
		for _, name := range []string{spread, each, local, serves} {
			if want == nil && !slices.Contains(by[harness.ClaimHeld], name) {
				t.Errorf("%s has not held: %q", name, by)
			}
		}
	}
}

func TestEachFormOfKeysAndValuesHasAResult(t *testing.T) {
	outcomes := func(res harness.Result) (held, unused int) {
		for _, c := range res.Claims {
			if c.Checker == "" && c.Outcome == harness.ClaimHeld {
				held++
			} else if c.Checker == "" && c.Unexercised {
				unused++
			}
		}
		return held, unused
	}

	held, unused := outcomes(runRing(t, 1, "unique", "unusual-keys", "spare-copy", "one-timeout"))
	if held != 11+5 || unused != 1 {
		t.Errorf("got %d forms that held and %d unused, want 11 of keys and 5 of values, and 1", held, unused)
	}
	if held, unused := outcomes(runRing(t, 1, "unique")); held+unused != 0 {
		t.Errorf("got %d forms without --unusual-keys", held+unused)
	}
}

func TestWrongOwnersOfOneFormOfKeysAreReportedWithThatForm(t *testing.T) {
	res := runRing(t, 1, "unique", "unusual-keys", "owners-cuts-at-hash")
	namesForm := func(f harness.Finding) bool { return strings.Contains(findingText(f), "keys with #") }
	if res.Verdict != harness.Invalid || !slices.ContainsFunc(res.Findings, namesForm) {
		t.Errorf("got %s: %q, want invalid, with an explanation that names the form", res.Verdict, res.Reasons)
	}
}

func TestEachClaimOfARunHasItsOwnNameAndResult(t *testing.T) {
	got := make(map[string]harness.ClaimOutcome)
	for _, c := range runRing(t, 1, "delete", "spare-copy", "no-owners").Claims {
		if got[c.Name] != "" {
			t.Errorf("%s is listed twice", c.Name)
		}
		got[c.Name] = c.Outcome
	}

	for name, want := range map[string]harness.ClaimOutcome{
		"convergence": harness.ClaimHeld, "convergence (local copies)": harness.ClaimNotChecked,
		"W = 2": harness.ClaimHeld, "convergence without reads": harness.ClaimNotChecked,
	} {
		if got[name] != want {
			t.Errorf("%s: got %q, want %s", name, got[name], want)
		}
	}
}

func TestNodesMustNameTheSameOwnersInTheEnd(t *testing.T) {
	for words, want := range map[string]harness.ClaimOutcome{
		"late-ring": harness.ClaimHeld, "late-ring no-converges": harness.ClaimHeld,
		"other-ring": harness.ClaimViolated, "other-ring no-converges": harness.ClaimViolated,
	} {
		res := runRing(t, 1, "unique", strings.Fields(words)...)
		if c := claimNamed(res.Claims, "known owners"); c.Outcome != want ||
			(res.Verdict == harness.Valid) != (want == harness.ClaimHeld) {
			t.Errorf("%s: got %s with %+v: %q, want %s", words, res.Verdict, c, res.Reasons, want)
		}
	}
}

func TestClaimOfListingsFollowsItsOwnChecker(t *testing.T) {
	testmark.Slow(t)
	for defect, want := range map[string]harness.ClaimOutcome{
		"lists-deleted": harness.ClaimViolated, "lazy-deletes": harness.ClaimHeld,
	} {
		res := runRing(t, 1, "scan", "ordered", defect)
		if c := claimNamed(res.Claims, "listings"); res.Verdict != harness.Invalid || c.Outcome != want {
			t.Errorf("%s: got %s with %+v, want invalid with %s", defect, res.Verdict, c, want)
		}
	}
	if c := claimNamed(runRing(t, 1, "unique", "skips-for-hash").Claims, "keys with /"); c.Outcome != harness.ClaimNotChecked {
		t.Errorf("a run that failed has the result %+v", c)
	}
}

func TestCorruptionHasItsOwnNameUnderLinearizability(t *testing.T) {
	for defect, want := range map[string]string{
		"timeouts": "", "stale-reads": "not-linearizable", "garbage": "not-linearizable phantom",
	} {
		var kinds []string
		for _, a := range runRing(t, 1, "register", "model=linearizable", defect).Findings[0].Anomalies {
			kinds = append(kinds, a.Kind)
		}
		if got := strings.Join(slices.Compact(kinds), " "); got != want {
			t.Errorf("%s: got %q, want %q", defect, got, want)
		}
	}
}
