package crash

import (
	"regexp"
	"strings"
)

// A rule recognizes the first line of a report.
type rule struct {
	literal string         // must be in the line; much faster to look for than the pattern
	pattern *regexp.Regexp // nil: the literal is enough
	is      Type
	joins   joining
}

// A joining says whether a line may belong to the report before it.
type joining int

const (
	alone  joining = iota
	sequel         // the line reports the death that a fatal report has just announced
	inner          // the line may be part of an exception
)

var re = regexp.MustCompile

// byShell matches what a shell prints when a signal has ended its child.
func byShell(words string) *regexp.Regexp {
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

// builtin has the rules for all stores. The first that matches counts.
var builtin = []rule{
	// Go: runtime/panic.go, runtime/signal_unix.go, net/http/server.go.
	{"panic: ", re(`^panic: `), Fatal, alone},
	{"fatal error: ", re(`^fatal error: `), Fatal, alone},
	{"SIG", re(`^SIG(SEGV|ABRT|BUS|ILL|FPE): `), Fatal, alone},
	{"panic serving", nil, Exception, alone},
	{"ecovered from panic", nil, Exception, alone},
	// Rust: library/std/src/panicking.rs. A panic ends only its thread.
	{"panicked at", re(`thread 'main' (\(\d+\) )?panicked at`), Fatal, alone},
	{"panicked at", re(`thread '.*' (\(\d+\) )?panicked at`), Exception, alone},
	{"has overflowed its stack", re(`^thread '`), Fatal, alone},
	{"fatal runtime error: ", re(`^fatal runtime error: `), Fatal, sequel},
	{"memory allocation of", re(`^memory allocation of \d+ bytes failed`), Fatal, alone},
	// C and C++: assert and malloc of glibc and musl, libstdc++, libc++, glog.
	{
		"Assertion ", re(`: Assertion .+ failed\.$|InnoDB: Assertion failure`),
		Fatal, alone,
	},
	{"Assertion failed: ", re(`^Assertion failed: .+ \(.+: .+: \d+\)$`), Fatal, alone},
	{"Assertion failed", re(`^Assertion failed(:|$)`), Exception, alone}, // JavaScript's console.assert
	{"terminate called", re(`^terminate called `), Fatal, alone},
	{"terminating", re(`^libc\+\+abi.*: terminating`), Fatal, alone},
	{" detected ***", re(`^\*\*\* .+ detected \*\*\*`), Fatal, alone},
	{
		"(): ", re(`^(free|malloc|realloc|munmap_chunk)\(\): (invalid|corrupt|double|unal)`),
		Fatal, alone,
	},
	{"corrupt", re(`^(double free or corruption|corrupted (size|double-linked))`), Fatal, alone},
	{"Check failed: ", re(`^F\d{4}`), Fatal, alone},
	// Signals, as shells, systemd and the handlers of stores report them.
	{"Segmentation fault", byShell(`Segmentation fault`), Fatal, sequel},
	{"Abort", byShell(`Abort(ed|ing on shard \d+.*)`), Fatal, sequel},
	{"Bus error", byShell(`Bus error`), Fatal, sequel},
	{"Illegal instruction", byShell(`Illegal instruction`), Fatal, sequel},
	{"Floating point exception", byShell(`Floating point exception`), Fatal, sequel},
	{"code=dumped", re(`Main process exited`), Fatal, sequel},
	{" signal", caughtSignal, Fatal, sequel},
	{"signal", diedOfSignal, Fatal, sequel},
	{"SIG", diedOfSignal, Fatal, sequel},
	{"*** SIG", re(`\*\*\* SIG(SEGV|ABRT|BUS|ILL|FPE)\b`), Fatal, sequel},
	{"BUG REPORT START", re(`=== \w+ BUG REPORT START`), Fatal, alone},
	{"PANIC:  ", nil, Fatal, alone},
	{"TRAP: ", re(`^TRAP: [Ff]ailed`), Fatal, alone},
	// The JVM.
	{"A fatal error has been detected by the Java", nil, Fatal, alone},
	{"There is insufficient memory for the Java", nil, Fatal, alone},
	{"Terminating due to java.lang.OutOfMemoryError", nil, Fatal, alone},
	{`Exception in thread "`, re(`^Exception in thread "`), Exception, alone},
	{"Exception", javaThrowable, Exception, inner},
	{"Error", javaThrowable, Exception, inner},
	// Python.
	{"Fatal Python error: ", re(`^Fatal Python error: `), Fatal, alone},
	{"Traceback (most recent call last):", nil, Exception, alone},
	// Erlang. Processes crash and are restarted by design; only the end of the VM is fatal.
	{"Kernel pid terminated", re(`^\W*Kernel pid terminated`), Fatal, sequel},
	{"Crash dump ", re(`Crash dump (is being|was) written to`), Fatal, sequel},
	{"eheap_alloc: Cannot ", nil, Fatal, alone},
	{"CRASH REPORT", nil, Exception, alone},
	{"crasher:", nil, Exception, inner},
	{
		" terminating", re(`(GenServer|Generic server|State machine|Task) .+ terminating`),
		Exception, alone,
	},
	// Race detectors and sanitizers.
	{"WARNING: DATA RACE", nil, Sanitizer, alone},
	{"Sanitizer: ", re(`(ERROR|WARNING): \w+Sanitizer: `), Sanitizer, alone},
	{": runtime error: ", re(`^\S+:\d+:\d+: runtime error: `), Sanitizer, alone},
}

func ruleFor(line string) *rule {
	for i := range builtin {
		r := &builtin[i]
		if strings.Contains(line, r.literal) && (r.pattern == nil || r.pattern.MatchString(line)) {
			return r
		}
	}
	return nil
}
