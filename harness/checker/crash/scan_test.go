package crash

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

const goPanic = `panic: assignment to entry in nil map

goroutine 7 [running]:
main.compact(...)
	/src/store.go:20
created by main.serve in goroutine 1
	/src/main.go:44 +0x1b

goroutine 1 [IO wait]:
main.main()
	/src/other.go:9 +0x1b
`

const pythonMain = `Traceback (most recent call last):
  File "/app/node.py", line 90, in <module>
    main()
  File "/app/node.py", line 12, in main
    assert ring
AssertionError: no ring
`

func scan(r Rules, seesRestarts bool, ends []Incident, log string) []Incident {
	s, number := r.Scanner("n1.log", ends, seesRestarts), 0
	for line := range strings.Lines(log) {
		number++
		s.Add(number, time.Duration(number)*time.Millisecond, 0, line)
	}
	return s.Finish()
}

func summary(found []Incident) string {
	var words []string
	for _, in := range found {
		words = append(words, string(in.Type)+" "+in.Site)
	}
	return strings.Join(words, "; ")
}

var reports = map[string]string{
	goPanic:           "fatal store.go:20",
	goPanic + goPanic: "fatal store.go:20; fatal store.go:20",
	"\x1b[31m" + strings.ReplaceAll(goPanic, "\n", "\r\n"): "fatal store.go:20",
	"May  1 10:00:00 db1 s[7]: " +
		strings.ReplaceAll(goPanic, "\n", "\nMay  1 10:00:00 db1 s[7]: "): "fatal store.go:20",

	"fatal error: concurrent map writes\n\ngoroutine 3 [running]:\nruntime.throw()\n\t/go/src/runtime/panic.go:9\nmain.f()\n\t/a/b.go:3\n": "fatal b.go:3",
	"panic: x\ngoroutine 3 [running]:\nruntime/debug.Stack()\n\t/go/src/runtime/debug/stack.go:9\nmain.f()\n\t/a/b.go:3\n":                 "exception b.go:3",
	"10:00 http: panic serving 10.0.0.1:5: x\ngoroutine 3 [running]:\nmain.f()\n\t/a/b.go:3\n":                                             "exception b.go:3",

	"thread 'main' panicked at src/log.rs:4:5:\nindex out of bounds\n":   "fatal log.rs:4",
	"thread 'worker' panicked at src/log.rs:4:5:\nindex out of bounds\n": "exception log.rs:4",

	"db: wal.c:31: append: Assertion `n > 0' failed.\nAborted (core dumped)\n":       "fatal wal.c:31",
	"terminate called after throwing an instance of 'E'\n  what():  x\nAborted\n":    "fatal terminate called after throwing an instance of 'E'",
	"run.sh: line 3:    12 Segmentation fault      (core dumped) ./db\n":             "fatal run.sh: line #:    # Segmentation fault      (core dumped) ./db",
	"Segmentation fault\nstarting\nSegmentation fault\n":                             "fatal Segmentation fault; fatal Segmentation fault",
	"LOG:  server process (PID 9) was terminated by signal 11: Segmentation fault\n": "fatal LOG:  server process (PID #) was terminated by signal #: Segmentation fault",

	"# A fatal error has been detected by the Java Runtime Environment:\n":                                                                        "fatal # A fatal error has been detected by the Java Runtime Environment:",
	"Exception in thread \"io\" java.lang.IllegalStateException: x\n\tat a.B.c(B.java:7)\nCaused by: java.io.IOException\n\tat a.C.d(C.java:8)\n": "exception B.java:7",
	"ERROR failed\njava.io.EOFException: null\n\tat a.B.c(B.java:7)\nINFO ok\n":                                                                   "exception B.java:7",

	pythonMain: "exception node.py:12",
	pythonMain + "\nDuring handling of the above exception, another exception occurred:\n\n" +
		"Traceback (most recent call last):\n  File \"x.py\", line 3, in f\nKeyError: 1\n": "exception x.py:3",

	"=CRASH REPORT==== 1-May-2026 ===\n  crasher:\n    in function  kv:put/2 (src/kv.erl, line 17)\n":    "exception kv.erl:17",
	"Kernel pid terminated (application_controller)\n\nCrash dump is being written to: erl_crash.dump\n": "fatal Kernel pid terminated (application_controller)",

	"==================\nWARNING: DATA RACE\nWrite at 0x00c0 by goroutine 8:\n  main.f()\n      /a/b.go:3 +0x1\n": "sanitizer b.go:3",
	"==9==ERROR: AddressSanitizer: heap-use-after-free on address 0x6\n    #0 0x4f in put /a/t.cc:5:3\nAborted\n": "sanitizer t.cc:5",
	"t.c:5:3: runtime error: signed integer overflow\n":                                                           "sanitizer t.c:5",

	// Ordinary lines of correct stores.
	"[Warning] Aborted connection 12 to db\ntxn 12 Aborted\nAborted transactions: 3\nreceived signal 15\n" +
		"got signal 1\nreceived terminated signal, shutting down...\nput key=\"panic: x\"\n" +
		"FATAL:  the database system is starting up\nfound a corrupted record\nError: timeout\n": "",
}

func TestScannerRecognizesReports(t *testing.T) {
	for log, want := range reports {
		if got := summary(scan(Rules{}, true, nil, "before\n"+log)); got != want {
			t.Errorf("%s\ngot %q, want %q", log, got, want)
		}
	}
}

func TestReportEndsWithItsTrace(t *testing.T) {
	in := scan(Rules{}, false, nil, "a\n"+pythonMain+"starting\nlistening\n")[0]
	if in.Type != Fatal || in.Line != 2 || in.Message != "AssertionError: no ring" ||
		strings.Join(in.Text, "\n")+"\n" != pythonMain {
		t.Errorf("got %+v, want the whole fatal AssertionError from line 2", in)
	}
}

func TestRulesAddAndIgnore(t *testing.T) {
	r := Rules{Patterns: []string{"^BROKEN"}, Ignore: []string{`store\.go`}, Exits: []string{"fenced"}}
	if got := summary(scan(r, true, nil, goPanic+"BROKEN at 12\nfenced\n")); got != "fatal BROKEN at #" {
		t.Errorf("got %q, want only the fatal BROKEN line", got)
	}

	ends := []Incident{{Type: Exit, At: 2 * time.Millisecond}}
	if got := summary(scan(r, true, ends, "a\nfenced\nb\n")); got != "announcement " ||
		!slices.Equal(ends[0].Text, []string{"a", "fenced"}) {
		t.Errorf("got %q, and the exit %+v; want an announcement, and the lines up to it", got, ends[0])
	}

	var fields []string
	Rules{Patterns: []string{"ok", "("}, Ignore: []string{""}, Logs: []string{"a.log", "/*.log"}}.Check(
		func(field string, _ error) { fields = append(fields, field) })
	if got := strings.Join(fields, " "); got != "patterns[1] ignore[0] logs[0] logs[1]" {
		t.Errorf("refused %s, want patterns[1] ignore[0] logs[0] logs[1]", got)
	}
}

func TestRepeatedExceptionsAreCounted(t *testing.T) {
	found := scan(Rules{}, true, nil, strings.Repeat(pythonMain, 1000))
	if len(found) != examplesMax || found[examplesMax-1].Repeats != 1000-examplesMax {
		t.Errorf("got %+v, want %d examples, the last of which counts the rest", found, examplesMax)
	}
}

func TestPanicIsFoundAfterAnyOutput(t *testing.T) {
	var lines []string
	for log := range reports {
		lines = slices.AppendSeq(lines, strings.Lines(log+"\n"))
	}

	slices.Sort(lines)
	for seed := range uint64(200) {
		r, log := rand.New(rand.NewPCG(seed, 0)), ""
		for range r.IntN(30) {
			log += lines[r.IntN(len(lines))]
		}
		found := scan(Rules{}, true, nil, log+goPanic)
		if got := summary(found[len(found)-1:]); got != "fatal store.go:20" {
			t.Fatalf("seed %d: got %q; want fatal store.go:20 after\n%s", seed, got, log)
		}
	}
}

func FuzzScanner(f *testing.F) {
	for log := range reports {
		f.Add(log)
	}
	for file := range recordedNames {
		f.Add(readRecordedReport(f, file))
	}
	f.Fuzz(func(t *testing.T, log string) {
		for _, in := range scan(Rules{}, false, []Incident{incidentAt(1, Exit)}, log) {
			if in.Site == "" || len(in.Text) > excerptLinesMax || in.Line > strings.Count(log, "\n")+1 {
				t.Errorf("got %+v, want a site, a bounded text and a line of the log", in)
			}
		}
	})
}

func TestLinesOfSupervisorsAndAssertions(t *testing.T) {
	for line, want := range map[string]Type{
		"Worker with pid 7 was terminated due to signal 11":   Fatal,
		"Worker (pid:7) was sent SIGSEGV!":                    Fatal,
		"worker process 7 exited on signal 6 (core dumped)":   Fatal,
		"exited: kv (terminated by SIGABRT; not expected)":    Fatal,
		"App [kv:0] exited with code [0] via signal [SIGBUS]": Fatal,
		"child pid 7 exit signal Segmentation fault (11)":     Fatal,
		"Assertion failed: n > 0 (wal.c: append: 31)":         Fatal,
		"Assertion failed: peer list is empty":                Exception,
		"worker process 7 exited on signal 15":                "",
		"stopped: kv (terminated by SIGKILL)":                 "",
		"installed a handler for SIGSEGV":                     "",
	} {
		if got := append(scan(Rules{}, true, nil, line), Incident{})[0].Type; got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
