package crash

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"cartwheel/internal/plaintext"
)

var (
	// partOfTrace matches the lines of stack traces, and the headings between them.
	partOfTrace = re(`^(\s|$|#|goroutine \d+ |created by |\[signal |\S+\(.*\)$|Caused by: |` +
		`stack backtrace:|note: |SUMMARY: |==|(Previous )?([Ww]rite|[Rr]ead) (at|of) |Goroutine |` +
		`During handling of |The above exception |Current thread )`)
	sourcePosition = re(`([\w./@+-]+\.(?:go|rs|c|cc|cpp|cxx|h|hh|hpp|zig|java|kt|scala|clj|erl|ex))` +
		`(?::|, line |"\},\s*\{line,)(\d+)|File "(.+)", line (\d+)`)
	nativeFunction  = re(`^\s*#\d+ +(?:0x\w+ in )?([\w:]+)`)
	runtimePath     = re(`(^|/)runtime/|^/rustc/|/libsanitizer/|/compiler-rt/`)
	goroutineHeader = re(`^goroutine \d+ .*:$`)
	numberPattern   = re(`0x[0-9a-fA-F]+|[0-9a-fA-F-]*\d[0-9a-fA-F.-]*`)
)

// Limits of what an incident keeps of a report.
const (
	framesMax       = 8   // frames that tell stacks apart
	excerptLinesMax = 24  // lines
	lineWidthMax    = 300 // characters of each line
)

const tracebackHeader = "Traceback (most recent call last):"

// fillFromReport fills in an incident from the lines of its report.
func (in *Incident) fillFromReport(lines []string) {
	message, python := lines[0], false
	for i, line := range lines {
		if strings.Contains(line, tracebackHeader) {
			python = true
		} else if python && strings.HasPrefix(lines[i-1], " ") && isUnindented(line) {
			message = line
			if !slices.ContainsFunc(lines[i:], isTraceback) {
				break
			}
		}
	}

	if strings.HasSuffix(message, ":") && !python && len(lines) > 1 { // Rust
		message += " " + strings.TrimSpace(lines[1])
	}

	in.Message = plaintext.Truncate(strings.TrimSpace(message), lineWidthMax)
	in.Function = legacyCrashName(lines, in.Message)
	frames := nonRuntimeFrames(lines)
	if python { // Python prints the innermost frame last
		slices.Reverse(frames)
	}
	if frames = frames[:min(len(frames), framesMax)]; len(frames) == 0 {
		frames = []string{withoutNumbers(in.Message)}
	}

	sum := sha256.Sum256([]byte(strings.Join(frames, "\n")))
	in.Site, in.Stack, in.Text = frames[0], fmt.Sprintf("%x", sum[:4]), excerpt(lines)
}

func withoutNumbers(message string) string {
	return plaintext.Truncate(numberPattern.ReplaceAllString(message, "#"), 80)
}

func isTraceback(line string) bool { return strings.Contains(line, tracebackHeader) }

func isUnindented(line string) bool { return line != "" && line[0] != ' ' && line[0] != '\t' }

// nonRuntimeFrames returns the places in the code that a report names, without those of runtimes.
func nonRuntimeFrames(lines []string) (frames []string) {
	goroutines := 0
	for _, line := range lines {
		if goroutineHeader.MatchString(line) {
			if goroutines++; goroutines > 1 { // only the first goroutine has failed
				break
			}
		}
		if m := sourcePosition.FindStringSubmatch(line); m != nil {
			if file := m[1] + m[3]; !runtimePath.MatchString(file) {
				frames = append(frames, path.Base(file)+":"+m[2]+m[4])
			}
		} else if m := nativeFunction.FindStringSubmatch(line); m != nil && m[1][0] != '0' {
			frames = append(frames, m[1])
		}
	}
	return frames
}

// excerpt shortens a text to at most excerptLinesMax lines by leaving out the middle, and clips
// each line.
func excerpt(lines []string) (text []string) {
	if over := len(lines) - excerptLinesMax; over > 0 {
		const head = excerptLinesMax * 2 / 3
		lines = slices.Concat(lines[:head], []string{"..."}, lines[head+over+1:])
	}
	for _, line := range lines {
		text = append(text, plaintext.Truncate(strings.ReplaceAll(line, "\t", "    "), lineWidthMax))
	}
	return text
}

// isRecoveredPanic reports whether a Go panic was printed by the program rather than by the
// runtime, which means that the program has survived the panic.
func isRecoveredPanic(lines []string) bool {
	if !strings.HasPrefix(lines[0], "panic: ") && !strings.HasPrefix(lines[0], "fatal error: ") {
		return false
	}
	at := slices.IndexFunc(lines, goroutineHeader.MatchString)
	return at < 0 || at+1 < len(lines) && strings.HasPrefix(lines[at+1], "runtime/debug.Stack(")
}

// isMainThreadException reports whether an exception has reached the top of the main thread.
func isMainThreadException(lines []string) bool {
	return strings.HasPrefix(lines[0], `Exception in thread "main"`) || lines[0] == tracebackHeader && len(lines) > 1 &&
		(strings.HasSuffix(lines[1], "in <module>") || strings.HasSuffix(lines[1], "in _run_module_as_main"))
}
