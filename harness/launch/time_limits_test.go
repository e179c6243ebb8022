package launch_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/suite"
)

const threeNodes = "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"

// writeTargetFile writes a file that describes a store with further fields.
func writeTargetFile(t *testing.T, fields string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.yaml")
	text := "name: mine\nport: 1\nprotocol: etcd\n" + fields
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFlagsOverrideTheTimesOfAFileAndAreRepeated(t *testing.T) {
	const s = time.Second
	file := writeTargetFile(t, "startup: 7m\nnotice: 40s\ntimeout: '{{.Settings.wait}}'\n"+
		"settings: {wait: [6s, ...]}\n")
	for name, c := range map[string]struct {
		k    suite.Config
		pace harness.TimeLimits
		time time.Duration
	}{
		"defaults": {
			suite.Config{Target: writeTargetFile(t, "")},
			harness.TimeLimits{Startup: 300 * s, Timeout: 3 * s, Settle: 30 * s},
			30 * s,
		},
		"file": {
			suite.Config{Target: file, Settings: "wait=8s"},
			harness.TimeLimits{Startup: 420 * s, Timeout: 8 * s, Notice: 40 * s, Settle: 30 * s},
			110 * s,
		},
		"flags": {
			suite.Config{
				Target: file, Ready: "true", Quiescent: "test -e 'a b'",
				Pace: harness.TimeLimits{Startup: s, Timeout: 2 * s, Notice: 3 * s, Settle: 4 * s},
			},
			harness.TimeLimits{Startup: s, Timeout: 2 * s, Notice: 3 * s, Settle: 4 * s},
			30 * s,
		},
		"our own store": {suite.Config{Target: harness.ReferenceStoreName}, harness.TimeLimits{}, 30 * s},
	} {
		c.k.NodesAt = threeNodes
		a, err := prepareRun(t, c.k, launch.Env{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if o := a.Options; o.Workload.Terms.TimeLimits != c.pace || o.Time != c.time ||
			o.StartLimit != c.pace.Startup || o.OpTimeout != c.pace.Timeout || o.ConvergeLimit != c.pace.Settle {
			t.Errorf("%s: got %+v, want the pace %+v and a load of %v", name, o, c.pace, c.time)
		}
		p, dir := storeTestRun(t, c.k)
		if got, err := launch.LoadStoredTest(dir, p, launch.Env{}); err != nil ||
			commandLine(got) != p.Repeat || got.TimeLimits != c.k.Pace {
			t.Errorf("%s: %v\ngot  %s\nwant %s", name, err, commandLine(got), p.Repeat)
		}
	}

	short := suite.Config{Target: file, NodesAt: threeNodes, Time: 30 * s, Pace: harness.TimeLimits{Notice: 40 * s}}
	if err := check(short); !isUsageError(err, "a run takes 55s at least") {
		t.Errorf("a run that is too short: %v; want a usage error that asks for 55s", err)
	}
}

func TestBuiltinStoresNoticeTheFaultsOfAShortRun(t *testing.T) {
	const s = time.Second
	for store, want := range map[string]struct{ load, fault time.Duration }{
		"etcd": {12 * s, 0}, "cassandra": {40 * s, 28 * s}, "garage": {105 * s, 93 * s},
	} {
		noted := false
		a, err := prepareRun(t, suite.Config{Target: store, NodesAt: threeNodes, Time: 12 * s},
			launch.Env{Note: func(string) { noted = true }})
		if err != nil {
			t.Fatalf("%s: %v", store, err)
		}
		o := a.Options
		f := o.Nemesis.Plan(runner.RandomStream(1, "schedule"), engine.NodeNames(3), o.Time)[0]
		if o.Time != want.load || f.Stop-f.Start < want.fault || noted != (want.load != 12*s) {
			t.Errorf("%s: got a fault of %v in %v, noted: %t; want at least %v in %v, noted if extended",
				store, f.Stop-f.Start, o.Time, noted, want.fault, want.load)
		}
	}
}

func TestShrunkRunKeepsItsTimesAndMayBeShorterThanNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newWriteLosingStore()
		res, err := run(t.Context(), suite.Config{
			Nemesis: "pause=n2", Seed: 4, Rate: 20,
			Pace: harness.TimeLimits{Notice: 15 * time.Second, Timeout: 7 * time.Second}, Results: t.TempDir(),
		}, m)
		if err != nil {
			t.Fatal(err)
		}
		out, err := replay.Shrink(t.Context(), replay.ShrinkOptions{
			Path: res.Dir, Budget: time.Hour, Env: withResults(m, filepath.Dir(res.Dir)),
		})
		if p := out.Result.Plan; err != nil || p.Time >= 30*time.Second || p.Terms.TimeLimits.Timeout != 7*time.Second {
			t.Errorf("%v: %v with %+v, want a load under 30s with a timeout of 7s", err, p.Time, p.Terms.TimeLimits)
		}
	})
}
