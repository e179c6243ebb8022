package crash

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"cartwheel/internal/rustname"
)

// A traceFormat describes the stack traces of one runtime.
type traceFormat struct {
	// frame matches one frame. The first group that is not empty is the function.
	frame *regexp.Regexp
	// libraryFrame matches the text of frames that are in the runtime or in a dependency.
	libraryFrame *regexp.Regexp
	// sections returns the parts of a report that may show where the crash began, the best first.
	sections func(report string) []string
	// simplify, if set, rewrites a function before [buildSpecificParts] is applied.
	simplify func(function string) string
	// shorten, if set, returns a short name for a function, given the text of its frame.
	shorten func(function, frame string) string
}

const erlangAtom = `(?:[a-z]\w*|'[^'\n]+')`

var (
	goTrace = traceFormat{
		frame:        legacyGoTrace.frame,
		libraryFrame: legacyGoTrace.libraryFrame,
		sections:     legacyGoTrace.sections,
		simplify:     simplifyGoClosure,
		shorten:      legacyGoTrace.shorten,
	}
	// legacyGoTrace yields [Signature.ReleasedFunctions], and must not change.
	legacyGoTrace = traceFormat{
		frame: re(`(?m)^[ \t]*(\S+)\([^()\n]*\)\n[ \t]+.+\.go:\d+`),
		libraryFrame: re(`@v\d|/vendor/|/usr/(local|lib)/go[^/]*/src/|_cgo_gotypes|^\s*(panic\(|` +
			`(bufio|bytes|compress|container|context|crypto|database|encoding|fmt|hash|internal|io|` +
			`log|maps|math|net|os|reflect|regexp|runtime|slices|sort|strconv|strings|sync|time)[./])`),
		sections: failedGoroutineStack,
		shorten:  func(function, _ string) string { return path.Base(function) },
	}
	javaTrace = traceFormat{
		frame: re(`(?m)^[ \t]*at (?:\S+/)?([\w.$<>-]+)\(`),
		libraryFrame: re(`[ /](javax?|jakarta|jdk|sun|kotlinx?|scala|clojure|akka|reactor|okhttp3|ch\.qos|` +
			`com\.(sun|google|fasterxml|sleepycat|codahale|esotericsoftware|lmax|zaxxer)|` +
			`io\.(netty|grpc|vertx|micrometer)|org\.(rocksdb|iq80|mapdb|h2|sqlite|xerial|slf4j|yaml|` +
			`eclipse|springframework|apache\.(commons|logging|log4j|lucene|thrift|http|pekko)))\.`),
		sections: javaCauses,
		shorten:  func(function, _ string) string { return outerPackages.ReplaceAllString(function, "$1") },
	}
	pythonTrace = traceFormat{
		frame:        re(`File ".+", line \d+,? in (\S+)`),
		libraryFrame: re(`/lib(64)?/python|-packages/|"<frozen `),
		sections:     pythonCauses,
		shorten:      withPythonModule,
	}
	rustTrace = traceFormat{
		frame: legacyRustTrace.frame,
		// With v0 symbols, calls of closures and methods of primitive types do not begin with "core".
		libraryFrame: re(legacyRustTrace.libraryFrame.String() + `|::ops::function::Fn\w*<.*>>::call|` +
			`^ *\d+: +(0x\w+ - )?<(\w+|\[.*\]|\*(const|mut) \S+)>::`),
		sections: legacyRustTrace.sections,
		simplify: rustname.Simplify,
	}
	// legacyRustTrace yields [Signature.ReleasedFunctions], and must not change.
	legacyRustTrace = traceFormat{
		frame: re(`(?m)^ *\d+: +(?:0x\w+ - )?(\S.*::.*)(?:\n +at .*)?`),
		libraryFrame: re(`/rustc/|/rustlib/|/registry/src/|/git/checkouts/|/vendor/|^ *\d+: +(0x\w+ - )?` +
			`(<\S{1,5} as |[<&]*(dyn )?)(std|core|alloc|__rustc|tokio|futures\w*|hyper|anyhow|backtrace)\b`),
		sections: func(report string) []string { return []string{report} },
		shorten:  func(function, _ string) string { return rustTrait.ReplaceAllString(function, "$1") },
	}
	erlangTrace = traceFormat{
		frame: re(`\b(?:in|in function|in call from|matching)\s+(` + erlangAtom + `:` + erlangAtom +
			`)(?:/\d|\()|\{(` + erlangAtom + `,\s*` + erlangAtom + `),\s*(?:\d+|\[(?s:.*?)\]),\s*` +
			`\[(?:\{file|\{error_info|\{_|\]\})|(?:\(\w+ [\d.]+\) )?\S+\.exs?:\d+: (?:anonymous fn/\d in )?` +
			`([\w.?!]+)`),
		libraryFrame: re(`^(\{|[a-z ]+\s)(erlang|lists|maps|ets|dict|binary|gen|gen_\w+|proc_lib|init|` +
			`erl_eval|supervisor|application_\w+)[:,]|^\((elixir|stdlib|kernel) |\b_?deps/`),
		sections: func(report string) []string {
			return []string{textAfterLast(report, "Reason for termination")}
		},
		shorten: func(function, _ string) string {
			return strings.NewReplacer(",", ":", "'", "", " ", "", "\n", "").Replace(function)
		},
	}
	nativeTrace = traceFormat{
		frame: re(`(?m)^.*?\(([A-Za-z_][\w:~]*).*\+0x\w+\) ?\[0x\w+\]` + // backtrace(3), as in Redis
			`|^[ \t]*(?:#\d+ +(?:0x\w+ in )?|@ +0x\w+ +(?:\d+ +)?|\d+# )` + // sanitizers, glog, Boost
			`(?:(?:void|bool|int|auto) )?(?:\(anonymous namespace\)::)?` +
			`([A-Za-z_](?:[\w:~]|\(anonymous namespace\)|<[^()\n]*>)*).*` +
			`|^# [CVv] +\[.*\] +([\w:~]+)|^# [Jj] .*?([\w.$]+)\(`), // the JVM's "Problematic frame"
		libraryFrame: re(`/usr/include/|/libsanitizer/|/compiler-rt/|\bsysdeps/|\bnptl/|/third.?party/|` +
			`\blib(c|pthread|stdc\+\+|gcc_s|[atm]san|jemalloc)[.-]|linux-vdso|\(_ZN?K?St`),
		sections: nativeTraceSections,
	}
	// An assertion of glibc or musl names one function.
	assertionTrace = traceFormat{
		frame: re(`:\d+: (?:[^(\n]* )?[*&]*([\w:~<>]+)(?:\(.*\).*)?: Assertion ` +
			`|Assertion failed: .+ \(.+: (\w+): \d+\)`),
		libraryFrame: re(`: (\S+ )*std::\S+\(`),
		sections:     rustTrace.sections,
	}

	traceFormats = []*traceFormat{
		&goTrace, &javaTrace, &pythonTrace, &rustTrace, &erlangTrace, &nativeTrace, &assertionTrace,
	}
)

var (
	// reporterFunction matches functions that only report the failure of their caller, and those
	// that every stack begins with.
	reporterFunction = re(`^(\w+(\.|::?))?_*(?i:(check|must|fail|die|abort|raise|` +
		`(server|redis)?(panic|fatal|assert))(f|ln|_?(on|if|no)?_?err(or)?|true|withinfo)?)$` +
		`|Logger\)?\.(?i:panic|fatal)\w*$|^(__|(std|google|absl|boost)::)` +
		`|(?i:(sig(nal|segv|abrt)?|crash|fault)_?handler|(log|print|dump)_?(stack_?|back)trace)` +
		`|^(gsignal|printCrashReport|ExceptionalCondition|_start|start_thread|clone3?)$|\.<module>$`)
	// buildSpecificParts matches the parts of a function's name that may change with each build:
	// the numbers of closures, hashes, and the arguments of generic functions.
	buildSpecificParts = re(closureSuffix.String() + `|::h[0-9a-f]{16}$|\[[0-9a-f]{8,16}\]|::\{+closure[^:]*|::<.*>$`)

	outerPackages        = re(`^(?:\w+\.)+(\w+\.[^.]+\.[^.]+)$`)
	rustTrait            = re(`^<(\S+).* as .*>`)
	goroutineStart       = re(`(?m)^[ \t]*goroutine [1-9]\d* .*:\n`)
	goPanicFrame         = re(`(?m)^[ \t]*(panic|runtime\.gopanic)\(`)
	blankLine            = re(`\n[ \t]*\n`)
	suppressedExceptions = re(`(?s)\n\s+Suppressed: .*`)
	// signalReturn matches the frame that the C library puts below a signal handler.
	signalReturn = re(`__restore_rt|__kernel_rt_sigreturn|<signal handler called>|` +
		`lib(c|pthread)\.so[.\d]*\(\+0x`)
	// redisCrashedThread matches the stack of the thread that Redis marks as the one that has
	// crashed.
	redisCrashedThread = re(`(?m)^\d+ \S+ \*\n(.+\n?)+`)
	firstStack         = re(`(?m)^ +#0 (.+\n?)+`)
)

// A callStack is the functions that were running at a crash, the innermost first.
type callStack struct {
	functions   []string
	inStoreCode bool   // the functions are in the store's code, and not in a dependency
	cause       string // the section of the report that describes the root cause
	format      *traceFormat
}

// parseStack returns the store's own functions in a report, or else those of its dependencies.
func parseStack(report string) callStack { return parseStackAs(report, traceFormats...) }

// parseStackAs is [parseStack] for some formats.
func parseStackAs(report string, formats ...*traceFormat) (fallback callStack) {
	for _, format := range formats {
		sections := format.sections(report)
		for _, section := range sections {
			own, foreign := format.functions(section)
			if len(own) > 0 {
				return callStack{own, true, sections[0], format}
			}
			if fallback.format == nil && len(foreign) > 0 {
				fallback = callStack{foreign, false, sections[0], format}
			}
		}
	}
	return fallback
}

// functions returns the functions in a section of a report, the innermost first.
func (f *traceFormat) functions(section string) (own, foreign []string) {
	frames := f.frame.FindAllStringSubmatch(section, -1)
	if isTraceback(section) {
		slices.Reverse(frames)
	}

	for _, m := range frames {
		function := cmp.Or(m[1:]...)
		if f.simplify != nil {
			function = f.simplify(function)
		}
		function = buildSpecificParts.ReplaceAllString(function, "")
		if f.shorten != nil {
			function = f.shorten(function, m[0])
		}
		switch {
		case strings.HasPrefix(m[0], "# C"): // the JVM prints no other frame
			own = append(own, function)
		case reporterFunction.MatchString(function), standardFrame.MatchString(m[0]):
		case f.libraryFrame.MatchString(m[0]):
			foreign = append(foreign, function)
		default:
			own = append(own, function)
		}
	}
	return own, foreign
}

// standardFrame matches the frames of runtimes, standard libraries and loggers. Unlike the frames
// of other dependencies, they are left out even if a stack has no function of the store. The other
// dependencies must stay, because a whole store looks like a dependency if it was installed with
// "go install" or pip.
var standardFrame = re(`^\s*(panic\(|runtime[./]|log\.|go\.uber\.org/zap|github\.com/(sirupsen|rs/zerolog))` +
	`|/rustc/|\d: +(std|core)::|/lib(64)?/python[\d.]+/[\w/]+\.py"|"<frozen `)

// goClosure matches the end of a closure's name. Its group is the function that contains the closure.
var goClosure = re(`\.((?:\(\*[^().]+\)\.)?[^()./-]+)(?:\.(?:func|gowrap|deferwrap)?\d+|-range\d+)+$`)

// simplifyGoClosure names a closure after the function that contains it, as in "(*Store).put.func".
// If that function is inlined, Go 1.21 to 1.26 put the caller's package and name first (closureName
// in cmd/compile/internal/ir). So the package is left out, and so is a receiver that is no pointer,
// which looks like a caller.
func simplifyGoClosure(function string) string {
	if m := goClosure.FindStringSubmatch(strings.ReplaceAll(function, "[...]", "")); m != nil {
		return m[1] + ".func"
	}
	return function
}

// failedGoroutineStack returns the stack of the first goroutine. If a deferred function has
// panicked again, the stack begins at the first panic.
func failedGoroutineStack(report string) []string {
	if at := goroutineStart.FindStringIndex(report); at != nil {
		report = report[at[1]:]
	}
	parts := goPanicFrame.Split(blankLine.Split(report, 2)[0], -1)
	return parts[len(parts)-1:]
}

// javaCauses returns the exceptions of a chain, the root cause first.
func javaCauses(report string) (causes []string) {
	for _, cause := range slices.Backward(strings.Split(report, "\nCaused by: ")) {
		causes = append(causes, suppressedExceptions.ReplaceAllString(cause, ""))
	}
	return causes
}

// pythonCauses returns the tracebacks of a chain, which begins with the root cause. For a dump of
// all threads, pythonCauses returns the thread that has failed.
func pythonCauses(report string) (causes []string) {
	if !isTraceback(report) {
		return blankLine.Split(textAfterLast(report, "\nCurrent thread "), 2)[:1]
	}
	for _, cause := range strings.Split(report, tracebackHeader)[1:] {
		causes = append(causes, tracebackHeader+cause)
	}
	return causes
}

func withPythonModule(function, frame string) string {
	file := strings.Split(frame, `"`)[1]
	if strings.HasPrefix(path.Base(file), "__") { // __init__.py or __main__.py
		file = path.Dir(file)
	}
	return strings.TrimSuffix(path.Base(file), ".py") + "." + function
}

// nativeTraceSections returns the sections of a native stack trace, the best first: the frames that
// a signal has interrupted, if there was a signal, and then the whole trace.
func nativeTraceSections(report string) []string {
	trace := cmp.Or(redisCrashedThread.FindString(report), firstStack.FindString(report), report)
	if at := signalReturn.FindStringIndex(trace); at != nil && signalIn(report) != "" {
		return []string{trace[at[1]:], trace}
	}
	return []string{trace}
}

// textAfterLast returns the text after the last separator, or all of the text if it has none.
func textAfterLast(text, separator string) string {
	parts := strings.Split(text, separator)
	return parts[len(parts)-1]
}
