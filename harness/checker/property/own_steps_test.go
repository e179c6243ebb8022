package property_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis/episode"
)

// These tests cross the defects that a step of cartwheel could repair with the true lines of a
// target file. The store is an [elasticStore].

const elasticTargetFile = `name: ring
image: ring
port: 80
protocol: redis
nodes: 5
least: 3
settle: 10s
promises: quorum
membership:
  members: [members]
  settled: [settled]
  join: [join, "{{.Node}}"]
  leave: [leave, "{{.Node}}"]
  remove: [remove, "{{.Node}}"]
hooks:
  compact: {run: [compact], prints: done}
`

const convergingCopies, durableCopies = "replication: {n: 3, converges: true}", "durable-replicas: true"

// An elasticTest is a run of an [elasticStore].
type elasticTest struct {
	engine.Test
	lines  []string // of the target file, after elasticTargetFile
	faults []harness.Fault
	script runner.Script
	series *runner.Series
}

// run must be called in a bubble.
func (r elasticTest) run(t *testing.T, store *elasticStore) harness.Result {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ring.yaml")
	if err := os.WriteFile(path, []byte(elasticTargetFile+strings.Join(r.lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	described, err := target.Named(path)
	if err != nil {
		t.Fatal(err)
	}

	can := []string{harness.Get, harness.Put, harness.Delete, harness.GetLocal, harness.Owners}
	described.Protocol = thirdparty.NewDriverProtocol(harness.Abilities{Can: can}, store.open)
	r.Nodes, r.Scripted = len(store.Nodes()), r.script != nil
	prepared, err := engine.PrepareRun(t.Context(), described.Store, r.Test, engine.Env{Faults: r.faults})
	if err != nil {
		t.Fatal(err)
	}

	prepared.Session.Shell = store
	o := prepared.Options
	o.Cluster, o.Target, o.Planned = store, described.Store.Connect(prepared.Session), nil
	o.Script, o.Series = r.script, r.series
	res, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func (r elasticTest) runWith(t *testing.T, defect elasticDefect) (res harness.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { res = r.run(t, newElasticStore(cmp.Or(r.Nodes, 5), defect)) })
	return res
}

func anomalyKindsOf(res harness.Result) (kinds []string) {
	for _, f := range res.Findings {
		for _, a := range f.Anomalies {
			kinds = append(kinds, a.Kind)
		}
	}
	return slices.Compact(kinds)
}

func steadyLoad(nemesis string, length time.Duration) engine.Test {
	return engine.Test{Workload: "unique", Nemesis: nemesis, Seed: 1, Rate: 30, Concurrency: 6, Time: length}
}

func inEpisode(name string) engine.Test { return engine.Test{Episode: name, Seed: 1} }

func putKeys(d *runner.Driver) {
	for i := range 40 {
		d.Do(harness.Op{F: harness.Put, Node: "n1", Key: fmt.Sprint("k", i), Value: "milk"})
	}
}

func TestNoStepOfARunRepairsADefectBeforeItIsSeen(t *testing.T) {
	testmark.Slow(t)
	copies := []string{convergingCopies}
	putKeysAndJoin := func(d *runner.Driver) ([]string, error) {
		putKeys(d)
		d.Inject(harness.Fault{Kind: "membership", Name: "join", Spare: "n6"})
		return nil, nil
	}
	killThree := []harness.Fault{{
		ID: "f1", Kind: "kill", Name: "majority", Nodes: []harness.NodeID{"n1", "n2", "n3"}, Start: 6 * s, Stop: 7 * s,
	}}

	for _, tt := range []struct {
		step   string // that could repair the defect, or keep it from showing
		defect elasticDefect
		test   elasticTest
		want   string
	}{
		{
			"the undo of a change", joinSkipsKeys,
			elasticTest{Test: steadyLoad("membership=join", 16*s), lines: copies},
			"missing-replica",
		},
		{
			"the end of a scenario", joinSkipsKeys,
			elasticTest{Nemesis: "none", lines: copies, script: putKeysAndJoin},
			"missing-replica",
		},
		{
			"the end of an episode", streamsToMemory,
			elasticTest{Test: inEpisode("join.then-restart-side.quiet"), lines: copies},
			"missing-replica",
		},
		{"a change that stays", leaveKeepsCopies, elasticTest{Test: inEpisode("join.undone")}, "resurrected"},
		{"the restart in a heal", acksWithoutDisk, elasticTest{Test: inEpisode("write-errors-all")}, "lost-write"},
		{
			"the return of the target of hints", tearsHints,
			elasticTest{Test: inEpisode("kill.full-rest.quiet"), lines: copies},
			"missing-replica",
		},
		{"a hook", hookDropsCopies, elasticTest{Test: inEpisode("hook.quiet"), lines: copies}, "missing-replica"},
		{
			"the repair command", forgetsAtRestart,
			elasticTest{Test: steadyLoad("kill", 7*s), faults: killThree, lines: []string{"repair: [repair, all]"}},
			"stale-read",
		},
		{
			"the restart in a check of redundancy", deadUntilRestart,
			elasticTest{Test: inEpisode("redundancy"), lines: []string{"availability: away=1"}},
			"lost-redundancy",
		},
		{
			"a working quorum", diesAtRestart,
			elasticTest{Test: inEpisode("redundancy"), lines: []string{"availability: away=1"}},
			"lost-redundancy",
		},
	} {
		t.Run(tt.step, func(t *testing.T) {
			t.Parallel()
			for _, line := range (describedStore{lacksGetLocal: true}).descriptions() {
				test := tt.test
				test.lines = append(slices.Clip(test.lines), line)
				if res := test.runWith(t, ""); res.Verdict != harness.Valid {
					t.Errorf("with %q: got %s for the correct store, want valid: %q", line, res.Verdict, res.Reasons)
				}
				if res := test.runWith(t, tt.defect); !slices.Contains(anomalyKindsOf(res), tt.want) {
					t.Errorf("with %q: got %s with %q if %s, want %s: %q",
						line, res.Verdict, anomalyKindsOf(res), tt.defect, tt.want, res.Reasons)
				}
			}
		})
	}
}

func TestEpisodesPassACorrectElasticStore(t *testing.T) {
	testmark.Slow(t)
	step := 5
	if !*allCases {
		step = 43
	}

	for i, e := range episode.All(5) {
		lacksFault := slices.ContainsFunc([]string{"power", "wipe", "rollback"}, func(name string) bool {
			return strings.Contains(e.Name, name)
		})
		if i%step != 0 || lacksFault {
			continue
		}

		t.Run(e.Name, func(t *testing.T) {
			t.Parallel()
			test := elasticTest{Episode: e.Name, Seed: uint64(i), lines: []string{convergingCopies, durableCopies}}
			if res := test.runWith(t, ""); res.Verdict != harness.Valid {
				t.Errorf("got %s, want valid: %q", res.Verdict, res.Reasons)
			}
		})
	}
}

func TestChangeIsUndoneOnlyBeforeAnotherOrBeforeTheNextRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, series, n2 := newElasticStore(5, ""), &runner.Series{Keep: true}, []harness.NodeID{"n2"}
		res := elasticTest{Test: steadyLoad("membership,kill", 12*s), series: series, faults: []harness.Fault{
			{ID: "f1", Kind: "membership", Name: "join", Spare: "n6", Start: s, Stop: 2 * s},
			{ID: "f2", Kind: "membership", Name: "replace", Nodes: n2, Spare: "n7", Start: 3 * s, Stop: 4 * s},
			{ID: "f3", Kind: "kill", Name: "one", Nodes: n2, Start: 5 * s, Stop: 6 * s},
		}}.run(t, store)

		planned := res.Plan.Schedule
		got := fmt.Sprintln(res.Verdict, planned[0].Then, planned[1].Then, res.Faults[2].Fault.Nodes, store.members)
		if want := "valid undo stay [n1] [n1 n3 n4 n5 n7]\n"; got != want {
			t.Errorf("got %q, want %q: %q", got, want, res.Reasons)
		}
		if err := series.RestoreMembers(t.Context()); err != nil || !slices.Equal(store.members, store.Nodes()) {
			t.Errorf("got the members %v and %v before the next run, want the initial ones", store.members, err)
		}
	})
}

func TestScenarioMeetsBothMomentsOfAChangeWhoseCommandBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newElasticStore(5, "")
		store.linger = 10 * s
		expectMoment := func(name string, moment *time.Time, wantMoving bool) {
			store.withLock(func() {
				if late := time.Since(*moment); late > s/2 || store.isMoving != wantMoving {
					t.Errorf("the script was %v late for %s, and data was moving: %t", late, name, store.isMoving)
				}
			})
		}

		res := elasticTest{Nemesis: "none", script: func(d *runner.Driver) ([]string, error) {
			putKeys(d)
			join := harness.Fault{Kind: "membership", Name: "join", Spare: "n6", Then: harness.ChangeStays}
			awaitEnd := d.Inject(join)
			expectMoment("the beginning", &store.began, true)
			awaitEnd()
			expectMoment("the end", &store.ended, false)

			d.Inject(harness.Fault{Kind: "membership", Name: "leave", Nodes: []harness.NodeID{"n2"}})
			expectMoment("the end of a plain change", &store.ended, false)
			return nil, nil
		}}.run(t, store)

		want := []harness.NodeID{"n1", "n3", "n4", "n5", "n6"}
		if res.Verdict != harness.Valid || !slices.Equal(store.members, want) {
			t.Errorf("got %s with the members %v, want valid with %v: %q",
				res.Verdict, store.members, want, res.Reasons)
		}
	})
}

func TestNewNodeMustServeAgainAfterARestart(t *testing.T) {
	test := elasticTest{Test: inEpisode("join.then-restart-side.quiet"), lines: []string{"startup: 20s"}}
	if res := test.runWith(t, newNodeStaysDown); !slices.Contains(anomalyKindsOf(res), "unrecovered") {
		t.Errorf("got %s with %q, want unrecovered: %q", res.Verdict, anomalyKindsOf(res), res.Reasons)
	}
}

func TestRedundancyIsRequiredOnlyIfClaimed(t *testing.T) {
	const claim, idle = "availability: majority", "\nquiescent: idle"
	for _, tt := range []struct {
		defect elasticDefect
		line   string
		want   harness.Verdict
		reason string
	}{
		{needsEveryReplica, "", harness.Unknown, "does not claim to serve then"},
		{needsEveryReplica, claim, harness.Invalid, "while n1 was paused"},
		{diesAtRestart, claim, harness.Invalid, "the suspect is the replica of n3"},
		{diesAtRestart, "", harness.Unknown, `state "availability: away=1"`},
		{refusesOnDetection, claim + "\nnotice: 2s", harness.Invalid, "while n1 was paused"},
		{catchesUp, "", harness.Valid, "held: "},
		{catchesUp, claim + idle, harness.Valid, "held: "},
		{promotesLate, claim, harness.Valid, "held: "},
		{promotesLate, claim + idle, harness.Valid, "held: "},
		{putsOffFailover, "", harness.Unknown, `"availability: none"`},
		{deadUntilRestart, "", harness.Unknown, "does not claim to serve then"},
		{"", durableCopies, harness.Valid, ""},
	} {
		res := elasticTest{Test: inEpisode("redundancy"), lines: []string{tt.line}}.runWith(t, tt.defect)
		if res.Verdict != tt.want || !strings.Contains(fmt.Sprint(res.Reasons), tt.reason) {
			t.Errorf("%s, with %q: got %s: %q, want %s with %q",
				tt.defect, tt.line, res.Verdict, res.Reasons, tt.want, tt.reason)
		}
	}
}

func TestExamplesNameTheOwnerThatHasJustJoined(t *testing.T) {
	test := elasticTest{Test: inEpisode("join.quiet"), lines: []string{convergingCopies}}
	for _, f := range test.runWith(t, joinSkipsKeys).Findings {
		if len(f.Anomalies) > 0 && strings.Contains(f.Anomalies[0].Story[1], "belongs to n6, which had just joined") {
			return
		}
	}
	t.Error("no example says that its key belongs to the node that has joined")
}
