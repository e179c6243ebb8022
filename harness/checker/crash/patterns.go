package crash

import (
	"regexp"
	"strings"
)

// A reportStartRule recognizes the first line of a report.
type reportStartRule struct {
	literal string         // must be in the line; much faster to look for than the pattern
	pattern *regexp.Regexp // nil: the literal is enough
	typ     Type
	joins   joinMode
}

// A joinMode says whether a line may belong to the report before it.
type joinMode int

const (
	joinsNothing     joinMode = iota
	joinsFatalReport          // the line reports the death that a fatal report has just announced
	joinsException            // the line may be part of an exception
)

var re = regexp.MustCompile

// shellSignalPattern matches what a shell prints when a signal has ended its child.
func shellSignalPattern(words string) *regexp.Regexp {
	return re(`^(\S+: line \d+: +\d+ )?` + words + `( \(core dumped\)| on shard|  |$)`)
}

const crashSignal = `(4|6|7|8|11|(SIG)?(SEGV|ABRT|BUS|ILL|FPE)|Segmentation fault|Abort(ed)?)\b`

var (
	javaThrowable = re(`^([a-z]\w*\.){2,}[A-Z][\w$]*(Exception|Error)(:|$)`)
	caughtSignal  = re(`(got|crashed by|[Cc]aught|[Rr]eceived|[Ff]atal) signal:? \(?` + crashSignal)
	// diedOfSignal matches how supervisors report the death of a worker.
	diedOfSignal = re(`\b(?i:terminated|killed|died|exit|exited|crashed|was sent)\b.{0,30}?` +
		`(\bsignal[:= (\[]+` + crashSignal + `|\bSIG(SEGV|ABRT|BUS|ILL|FPE)\b)`)
)

// builtinRules has the rules for all stores. The first that matches counts.
var builtinRules = []reportStartRule{
	// Go: runtime/panic.go, runtime/signal_unix.go, net/http/server.go.
	{"panic: ", re(`^panic: `), Fatal, joinsNothing},
	{"fatal error: ", re(`^fatal error: `), Fatal, joinsNothing},
	{"SIG", re(`^SIG(SEGV|ABRT|BUS|ILL|FPE): `), Fatal, joinsNothing},
	{"panic serving", nil, Exception, joinsNothing},
	{"ecovered from panic", nil, Exception, joinsNothing},
	// Rust: library/std/src/panicking.rs. A panic ends only its thread.
	{"panicked at", re(`thread 'main' (\(\d+\) )?panicked at`), Fatal, joinsNothing},
	{"panicked at", re(`thread '.*' (\(\d+\) )?panicked at`), Exception, joinsNothing},
	{"has overflowed its stack", re(`^thread '`), Fatal, joinsNothing},
	{"fatal runtime error: ", re(`^fatal runtime error: `), Fatal, joinsFatalReport},
	{"memory allocation of", re(`^memory allocation of \d+ bytes failed`), Fatal, joinsNothing},
	// C and C++: assert and malloc of glibc and musl, libstdc++, libc++, glog.
	{"Assertion ", re(`: Assertion .+ failed\.$|InnoDB: Assertion failure`), Fatal, joinsNothing},
	{"Assertion failed: ", re(`^Assertion failed: .+ \(.+: .+: \d+\)$`), Fatal, joinsNothing},
	{"Assertion failed", re(`^Assertion failed(:|$)`), Exception, joinsNothing}, // JavaScript's console.assert
	{"terminate called", re(`^terminate called `), Fatal, joinsNothing},
	{"terminating", re(`^libc\+\+abi.*: terminating`), Fatal, joinsNothing},
	{" detected ***", re(`^\*\*\* .+ detected \*\*\*`), Fatal, joinsNothing},
	{"(): ", re(`^(free|malloc|realloc|munmap_chunk)\(\): (invalid|corrupt|double|unal)`), Fatal, joinsNothing},
	{"corrupt", re(`^(double free or corruption|corrupted (size|double-linked))`), Fatal, joinsNothing},
	{"Check failed: ", re(`^F\d{4}`), Fatal, joinsNothing},
	// Signals, as shells, systemd and the handlers of stores report them.
	{"Segmentation fault", shellSignalPattern(`Segmentation fault`), Fatal, joinsFatalReport},
	{"Abort", shellSignalPattern(`Abort(ed|ing on shard \d+.*)`), Fatal, joinsFatalReport},
	{"Bus error", shellSignalPattern(`Bus error`), Fatal, joinsFatalReport},
	{"Illegal instruction", shellSignalPattern(`Illegal instruction`), Fatal, joinsFatalReport},
	{"Floating point exception", shellSignalPattern(`Floating point exception`), Fatal, joinsFatalReport},
	{"code=dumped", re(`Main process exited`), Fatal, joinsFatalReport},
	{" signal", caughtSignal, Fatal, joinsFatalReport},
	{"signal", diedOfSignal, Fatal, joinsFatalReport},
	{"SIG", diedOfSignal, Fatal, joinsFatalReport},
	{"*** SIG", re(`\*\*\* SIG(SEGV|ABRT|BUS|ILL|FPE)\b`), Fatal, joinsFatalReport},
	{"BUG REPORT START", re(`=== \w+ BUG REPORT START`), Fatal, joinsNothing},
	{"PANIC:  ", nil, Fatal, joinsNothing},
	{"TRAP: ", re(`^TRAP: [Ff]ailed`), Fatal, joinsNothing},
	// The JVM.
	{"A fatal error has been detected by the Java", nil, Fatal, joinsNothing},
	{"There is insufficient memory for the Java", nil, Fatal, joinsNothing},
	{"Terminating due to java.lang.OutOfMemoryError", nil, Fatal, joinsNothing},
	{`Exception in thread "`, re(`^Exception in thread "`), Exception, joinsNothing},
	{"Exception", javaThrowable, Exception, joinsException},
	{"Error", javaThrowable, Exception, joinsException},
	// Python.
	{"Fatal Python error: ", re(`^Fatal Python error: `), Fatal, joinsNothing},
	{"Traceback (most recent call last):", nil, Exception, joinsNothing},
	// Erlang. Processes crash and are restarted by design; only the end of the VM is fatal.
	{"Kernel pid terminated", re(`^\W*Kernel pid terminated`), Fatal, joinsFatalReport},
	{"Crash dump ", re(`Crash dump (is being|was) written to`), Fatal, joinsFatalReport},
	{"eheap_alloc: Cannot ", nil, Fatal, joinsNothing},
	{"CRASH REPORT", nil, Exception, joinsNothing},
	{"crasher:", nil, Exception, joinsException},
	{" terminating", re(`(GenServer|Generic server|State machine|Task) .+ terminating`), Exception, joinsNothing},
	// Race detectors and sanitizers.
	{"WARNING: DATA RACE", nil, Sanitizer, joinsNothing},
	{"Sanitizer: ", re(`(ERROR|WARNING): \w+Sanitizer: `), Sanitizer, joinsNothing},
	{": runtime error: ", re(`^\S+:\d+:\d+: runtime error: `), Sanitizer, joinsNothing},
}

func builtinRuleFor(line string) *reportStartRule {
	for i := range builtinRules {
		r := &builtinRules[i]
		if strings.Contains(line, r.literal) && (r.pattern == nil || r.pattern.MatchString(line)) {
			return r
		}
	}
	return nil
}
