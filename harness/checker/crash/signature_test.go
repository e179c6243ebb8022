package crash

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

const (
	inReplay = " in main.(*wal).replay, called from main.main"
	inGet    = " in generic::Store::get, called from generic::Store::repair, generic::Store::serve"
	inDebug  = " in debugCommand, called from call, processCommand"
)

// recordedNames has the name of each crash that testdata/record.sh has recorded.
var recordedNames = map[string]string{
	"cc-assert": `failed assertion 'how != "assert"' in ring::replay`,
	"cc-freed":  "heap-use-after-free in ring::replay, called from main",
	"cc-range": "std::out_of_range: vector::_M_range_check: __n (which is #) >= this->size() " +
		"(which is #), at any place",
	"cc-throw": "std::runtime_error: record # has a wrong checksum, at any place",

	"erlang-boot":   "badmatch in ring:replay, called from ring:boot",
	"erlang-server": "function_clause in ring:deliver, called from ring:handle_info",

	"go-helper":    "panic" + inReplay,
	"go-index":     "index out of range" + inReplay,
	"go-library":   "panic" + inReplay,
	"go-lines":     "panic" + inReplay,
	"go-nil":       "nil dereference" + inReplay,
	"go-recursion": "stack overflow in main.(*wal).replay",
	"go-repanic":   "nil dereference" + inReplay,

	"java-native":     "SIGSEGV in Unsafe_PutLong",
	"java-plain":      "IllegalStateException in example.Ring.replay, called from example.Ring.main",
	"java-suppressed": "IllegalStateException in example.Ring.replay, called from example.Ring.main",
	"java-wrapped":    "ArrayIndexOutOfBoundsException in example.Ring.deliver",

	"python-group":    "KeyError in ring.deliver, called from ring.gossip",
	"python-replay":   "JSONDecodeError in ring.replay",
	"python-segfault": "SIGSEGV in ring.segfault",
	"python-wrapped":  "KeyError in ring.deliver, called from ring.wrapped",

	"redis-assert":   "failed assertion '1 == 2'" + inDebug,
	"redis-oom":      "panic in redisOutOfMemoryHandler, called from zmalloc, debugCommand",
	"redis-panic":    "panic" + inDebug,
	"redis-segfault": "SIGSEGV" + inDebug,

	"rust-assert": "assertion `left == right` failed, anywhere in ring.rs",
	"rust-dependency": "index out of bounds: the len is # but the index is #, " +
		"anywhere in codec/src/lib.rs",
	"rust-unwrap": "called `Result::unwrap()` on an `Err` value: ParseIntError " +
		"{ kind: InvalidDigit }, anywhere in ring.rs",
	"rust-generic-legacy":   "failed Result::unwrap" + inGet,
	"rust-generic-v0":       "failed Result::unwrap" + inGet,
	"rust-full-v0":          "failed Result::unwrap" + inGet,
	"rust-full-unwrap":      "failed Result::unwrap in ring::replay, called from ring::main",
	"rust-trace-assert":     "failed assertion in ring::Wal::drop, called from ring::main",
	"rust-trace-dependency": "index out of bounds in ring::deliver, called from ring::main",
	"rust-trace-unwrap":     "failed Result::unwrap in ring::replay, called from ring::main",
}

func readRecordedReport(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/reports/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkRestartedNode checks a node that prints each log and exits, and is restarted half a second
// later.
func checkRestartedNode(t *testing.T, logs ...string) harness.Finding {
	var exits, starts []Incident
	for i := range logs {
		starts = append(starts, incidentAt(float64(i), Start))
		exits = append(exits, incidentAt(float64(i)+0.5, Exit))
	}
	s := Rules{Patterns: []string{"BROKEN"}, Exits: []string{"fenced"}}.Scanner("n1.log", exits, true)
	for i, log := range logs {
		for n, line := range slices.Collect(strings.Lines(log)) {
			s.Add(n+1, starts[i].At+time.Duration(n)*time.Millisecond, 0, line)
		}
	}
	incidents := slices.Concat(s.Finish(), exits, starts)
	return Checker().Check(t.Context(), historyOf(harness.Fault{Kind: "pause"}, incidents...))
}

func namesIn(f harness.Finding) string {
	var names []string
	for _, a := range f.Anomalies {
		names = append(names, a.Site)
	}
	return strings.Join(names, "; ")
}

func TestEachRecordedCrashHasOneName(t *testing.T) {
	for file, want := range recordedNames {
		log := "listening on :7000\n" + readRecordedReport(t, file)
		f := checkRestartedNode(t, log, log)
		if got := namesIn(f); got != want || f.Counts[Crash]+f.Counts[SanitizerReport] != 2 {
			t.Errorf("%s: got %q, %v; want %q twice", file, got, f.Counts, want)
			continue
		}
		warned := strings.Contains(strings.Join(f.Anomalies[0].Story, " "), "matches every such crash")
		if warned != strings.Contains(want, " any") {
			t.Errorf("%s: got the story %q; want a warning only if %q has the word any",
				file, f.Anomalies[0].Story, want)
		}
	}
}

// The file has the names that the releases dff0f37 and 8836202 give to the recorded crashes.
func TestReleasedNamesStillReferToTheirCrashes(t *testing.T) {
	for line := range strings.Lines(readRecordedReport(t, "../released-names")) {
		file, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if got := checkRestartedNode(t, readRecordedReport(t, file)).Anomalies[0].Aliases; !slices.Contains(got, name) {
			t.Errorf("%s: got the aliases %q, want %q", file, got, name)
		}
	}
}

func TestReportBelongsToOneProcessLifetime(t *testing.T) {
	const silent = "exited with status 2"
	for first, name := range recordedNames {
		for second, next := range map[string]string{
			pythonMain: "AssertionError in node.main", "Aborted\n": "SIGABRT, at any place", "": silent,
		} {
			got := namesIn(checkRestartedNode(t, readRecordedReport(t, first), second))
			if got != name+"; "+next && got != next+"; "+name {
				t.Errorf("%s, then %q: got %s; want %s and %s", first, second, got, name, next)
			}
		}
	}

	if f := checkRestartedNode(t, "fenced", "fenced", ""); namesIn(f) != silent || f.Counts[UnexplainedExit] != 1 {
		t.Errorf("two announced exits and a silent one: got %v", f.Counts)
	}
	if f := checkRestartedNode(t, readRecordedReport(t, "erlang-server")); f.Warnings != nil {
		t.Errorf("the cause of a crash is reported as survived: %q", f.Warnings)
	}
}

func TestNamesOfOtherReports(t *testing.T) {
	const (
		worker = "thread 'w3' panicked at src/wal/mod.rs:3:10:\nno segment 12\n"
		inWal  = "no segment #, anywhere in src/wal/mod.rs"
		banner = "=== RING BUG REPORT START ===\n1:M 31 Dec 2026 21:20:08.924 # "
		read   = "ead at 0x1 by goroutine 8:\n  main.get()\n      /a/b.go:3 +0x1\n\n"
		write  = "rite at 0x1 by goroutine 9:\n  main.put()\n      /a/b.go:7 +0x1\n\n"
	)

	for _, c := range [][2]string{
		{worker, inWal},
		{worker + "Aborted (core dumped)\n", inWal},
		{worker + "thread 'main' panicked at src/main.rs:9:1:\nan `Err` value: Any { .. }\n", inWal},
		{banner + "==> db.c:4 'n > 0' is not true\n", "failed assertion 'n > 0', anywhere in db.c"},
		{banner + "ring 1.4 crashed by signal: 7\n", "SIGBUS, at any place"},
		{
			banner + "crashed by signal: 11\n\n8 bio\nring(idle+0x1)[0x1]\n\n7 ring *\nring(put+0x1)[0x1]\n",
			"SIGSEGV in put",
		},
		{
			"db got signal 11 ;\n" + strings.Repeat("Please report this.\n",
				20) + "db(on_death+0x1)[0x1]\n/lib/libc.so.6(+0x3c050)[0x2]\ndb(put+0x1)[0x3]\n",
			"SIGSEGV in put",
		},
		{
			"F0101 10:00:00.1 7 wal.cc:9] Check failed: n > 0 (0 vs. 0)\n*** Check failure stack trace: ***\n" +
				"    @ 0x1 google::LogMessage::Fail()\n    @ 0x2 db::Wal::Cut()\n",
			"failed assertion 'n > 0' in db::Wal::Cut",
		},
		{"db: wal.c:31: cut: Assertion `n' failed.\nSIGABRT: abort\n", "failed assertion 'n' in cut"},
		{
			"# A fatal error has been detected by the Java Runtime Environment:\n#  SIGSEGV (0xb)\n" +
				"# C  [libc.so.6+0x98f0a]  __libc_free+0x1a\n",
			"SIGSEGV in __libc_free",
		},
		{
			pythonMain + "\nDuring handling of the above exception, another exception occurred:\n\n" +
				tracebackHeader + "\n  File \"/db/wal/__init__.py\", line 3, in close\nKeyError: 1\n",
			"KeyError in wal.close after AssertionError in node.main",
		},
		{
			"[error] GenServer Ring.Wal terminating\n** (KeyError) key :a not found\n" +
				"    (elixir 1.14.0) lib/map.ex:3: Map.fetch!/2\n    (ring 0.1.0) lib/wal.ex:9: Ring.Wal.cut/1\n" +
				"Kernel pid terminated (application_controller) ({application_terminated,ring,shutdown})\n",
			"KeyError in Ring.Wal.cut",
		},
		{"WARNING: DATA RACE\nR" + read + "Previous w" + write, "data race in main.get and main.put"},
		{"WARNING: DATA RACE\nW" + write + "Previous r" + read, "data race in main.get and main.put"},
		{`{"level":"error","error":"no owner","msg":"BROKEN"}`, "BROKEN, no owner, at any place"},
	} {
		if got := namesIn(checkRestartedNode(t, c[0])); got != c[1] {
			t.Errorf("%s\ngot %q, want %q", c[0], got, c[1])
		}
	}

	long := "BROKEN " + strings.Repeat("word ", 40)
	if f := checkRestartedNode(t, long+"one", long+"two"); len(f.Anomalies) != 2 {
		t.Errorf("long messages with different ends: got %s; want 2 anomalies", namesIn(f))
	}
}

func TestNameHasNoDateThreadOrKey(t *testing.T) {
	layouts := []string{
		time.ANSIC, time.UnixDate, time.RFC850, time.RFC1123Z, time.RFC3339Nano, time.StampMilli,
		"02/Jan/2006:15:04:05", "January 2, 2006 3:04:05 PM", "2006-01-02 15:04:05,000",
	}
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		date := time.Unix(r.Int64N(1<<32), 0).UTC().Format(layouts[r.IntN(len(layouts))])
		thread := []string{"main", "pool-2-thread-7"}[r.IntN(2)]
		message := fmt.Sprintf("BROKEN: %x/k%d expired on %s", r.Uint32(), r.IntN(99), date)
		for _, form := range []string{
			"%s [%s] ERROR %s", `{"@timestamp":%q,"thread_name":%q,"message":%q}`, "time=%q thread=%s msg=%q",
		} {
			line := fmt.Sprintf(form, date, thread, message)
			if got := signatureOf(line).Kind; got != "BROKEN: # expired on #" {
				t.Fatalf("seed %d: got %q for %s; want the variable parts replaced by #", seed, got, line)
			}
		}
	}
}

func TestGoClosureHasOneNameWhereverItIsInlined(t *testing.T) {
	for _, c := range []struct{ frame, want, released string }{
		{"main.(*Store).put.func1", "(*Store).put.func", "main.(*Store).put"},
		{"main.(*Store).register.(*Store).put.func2", "(*Store).put.func", "main.(*Store).register.(*Store).put"},
		{"main.main.func1.(*Store[...]).put.2", "(*Store).put.func", "main.main.(*Store).put.2"},
		{"example.com/db/api.Logged.func1.1", "Logged.func", "api.Logged"},
		{"main.(*Store).register.Logged.func3", "Logged.func", "main.(*Store).register.Logged"},
		{"main.main.Ring.walk-range1", "walk.func", "main.main.Ring.walk"},
	} {
		s := signatureOf("panic: broken\n\ngoroutine 1 [running]:\n" + c.frame + "()\n\t/src/main.go:7 +0x1\n")
		if !slices.Equal(s.Functions, []string{c.want}) || !slices.Contains(s.aliases(), s.Kind+" in "+c.released) {
			t.Errorf("%s: got %q with the aliases %q, want %s and %s", c.frame, s, s.aliases(), c.want, c.released)
		}
	}
}
