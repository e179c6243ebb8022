package crash

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"cartwheel/internal/plaintext"
)

var (
	// framePattern matches a frame of a stack trace. It has one alternative for each kind of trace,
	// whose group captures the function.
	framePattern = re(`^\s*at (?:\S+/)?([\w.$<>]+)\(` + // JVM
		`|File ".+", line \d+, in (\S+)` + // Python
		`|^\s*#\d+ +(?:0x\w+ in )?([A-Za-z_][\w:~]*)` + // sanitizers
		`|:\d+: (?:[^(]* )?\**([\w:~]+)(?:\(.*\).*)?: Assertion ` + // C and C++
		`|in (?:function|call from) +(\w+:\S+/\d+)` + // Erlang
		`|^\s*\d+: +(?:0x\w+ - )?(<?\w+::.*?)(?:::h[0-9a-f]{16})?$`) // Rust
	goFrame = re(`^\s*(\S+)\([^()]*\)$`)
	goFile  = re(`^\s+\S+\.go:\d+`)
	// closureSuffix matches the numbers that compilers give to closures.
	closureSuffix = re(`(\.(func|gowrap|deferwrap)\d+(\.\d+)*|-range\d+|\$\d+|\[\.\.\.\]|-fun-\d+-)`)

	// reportingFunctions matches functions that report a failure for their callers.
	reportingFunctions = re(`^(runtime|log|logging)[./]|/(log|logger|zap|zapcore|logrus|zerolog|glog|` +
		`klog(/v\d+)?)\.\S*(?i:panic|fatal|log|write|msg|output|done|event)\w*$|` +
		`^(<?(std|core|alloc)::|__|javax?\.|jdk\.|sun\.)|` +
		`(^|[.:])(?i:(panic|fatal|assert)(f|ln|w|true)?|abort|raise|must|die)$`)
	// libraryCode matches functions and files that are not the store's own.
	libraryCode = re(`@v\d|/vendor/|/lib/python|-packages/|/\.cargo/|<frozen |/usr/(lib|include)/|` +
		`/libsanitizer/|/compiler-rt/|^(com\.google|io\.netty|kotlin|scala|clojure)\.|` +
		`^(bufio|bytes|container|context|encoding|fmt|internal|io|maps|math|net|os|reflect|slices|` +
		`sort|strconv|strings|sync|time)[./]\S* .*\.go:|^(erlang|lists|maps|ets|gen_\w+):`)
)

// legacyCrashName returns the name that earlier releases gave to a crash: the innermost function of
// the store's own code, or else of a library. If the report names no function, the name is a source
// file and the message. If the report names no file either, the name is "".
//
// Users' lists of known failures and their regression tests contain these names, so the result must
// not change. Improve [signatureOf] instead.
func legacyCrashName(lines []string, message string) string {
	var own, others []string
	goroutines := 0
	for i, line := range lines {
		if goroutineHeader.MatchString(line) {
			goroutines++
		}
		name, where := frameAt(lines, i)
		switch {
		case goroutines > 1 || name == "" || reportingFunctions.MatchString(name):
		case libraryCode.MatchString(name + " " + where):
			others = append(others, name)
		default:
			own = append(own, name)
		}
	}

	if slices.ContainsFunc(lines, isTraceback) { // Python prints the innermost frame last
		slices.Reverse(own)
		slices.Reverse(others)
	}
	if name := cmp.Or(append(own, others...)...); name != "" {
		if !strings.Contains(name, ":") {
			name = path.Base(name) // an import path changes with the major version
		}
		return plaintext.Truncate(name, 160)
	}

	frames := nonRuntimeFrames(lines)
	if len(frames) == 0 {
		return ""
	}
	if at := sourcePosition.FindStringIndex(message); at != nil { // drop a time or a thread's name
		message = cmp.Or(strings.TrimLeft(message[at[1]:], ":]0123456789 "), message[:at[0]])
	}
	file, _, _ := strings.Cut(frames[0], ":")
	return file + ": " + withoutNumbers(message)
}

// frameAt returns the function that a line of a stack trace names, and the text with its file.
func frameAt(lines []string, i int) (name, where string) {
	where, next := lines[i], ""
	if i+1 < len(lines) {
		next = lines[i+1]
	}

	if m := goFrame.FindStringSubmatch(where); m != nil && goFile.MatchString(next) {
		name, where = m[1], next
	} else if m := framePattern.FindStringSubmatch(where); m != nil {
		name = cmp.Or(m[1:]...)
		if at := sourcePosition.FindStringSubmatch(where); at != nil && at[3] != "" { // Python
			name = strings.TrimSuffix(path.Base(at[3]), ".py") + "." + name
		} else if m[len(m)-1] != "" { // Rust
			where = next
		}
	}
	return closureSuffix.ReplaceAllString(name, ""), where
}
