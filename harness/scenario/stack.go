package scenario

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// libraryFunction matches the functions that can be on the stack between a script and its failure,
// or between a script and the place where it blocks.
var libraryFunction = regexp.MustCompile(`^(panic\(|(runtime|reflect|sync|slices|time)\.|internal/|` +
	`github\.com/onsi/|cartwheel/(harness|workloads/spec)/scenario\.)`)

// FramesToScript returns how many frames above its caller the script is.
func FramesToScript() int {
	const depthMax = 64
	callers := make([]uintptr, depthMax)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for skip := 0; ; skip++ {
		if frame, more := frames.Next(); !more || !libraryFunction.MatchString(frame.Function) {
			return skip
		}
	}
}

func formatLine(file string, line any) string { return fmt.Sprint(filepath.Base(file), ":", line) }

type goroutineID string

// A goroutine is what [runtime.Stack] prints about one.
type goroutine struct {
	id     goroutineID
	bubble string // the simulation that it belongs to, if any
	// It waits for something within its simulation, and so does not stop virtual time.
	letsTimePass bool
	frames       string
}

var (
	goroutineHead = regexp.MustCompile(`^goroutine (\d+) .*?(?:synctest bubble (\d+).*)?\n`)
	stackFrame    = regexp.MustCompile(`(?m)^(.*)\n\t(.*):(\d+)`)
)

func parseGoroutine(stack string) goroutine {
	head := goroutineHead.FindStringSubmatch(stack)
	if head == nil {
		return goroutine{}
	}

	frames, _, _ := strings.Cut(stack[len(head[0]):], "\ncreated by ")
	return goroutine{
		id: goroutineID(head[1]), bubble: head[2], letsTimePass: strings.Contains(head[0], "(durable)"), frames: frames,
	}
}

func currentGoroutine() goroutine {
	const bytesMax = 32 << 10
	stack := make([]byte, bytesMax)
	return parseGoroutine(string(stack[:runtime.Stack(stack, false)]))
}

func allGoroutines() (all []goroutine) {
	const bytesMax = 16 << 20
	stacks := make([]byte, bytesMax)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		all = append(all, parseGoroutine(stack))
	}
	return all
}

// scriptLine returns the innermost line in a test file. In a script without one, it returns the
// innermost line outside the libraries. It returns "" for a goroutine that is not the user's.
func (g goroutine) scriptLine() (line string) {
	isOfScript := strings.Contains(g.frames, "scenario.(*Session).runPart(")
	for _, frame := range stackFrame.FindAllStringSubmatch(g.frames, -1) {
		function, file := frame[1], frame[2]
		if strings.HasSuffix(file, "_test.go") {
			return formatLine(file, frame[3])
		}
		if isOfScript && !libraryFunction.MatchString(function) {
			line = cmp.Or(line, formatLine(file, frame[3]))
		}
	}
	return line
}

// isOfFramework reports whether package testing or Ginkgo has started the goroutine.
func (g goroutine) isOfFramework() bool {
	return strings.Contains(g.frames, "\ntesting.tRunner(") || strings.Contains(g.frames, "(*Suite).runNode.")
}

const unknownLine = "an unknown line"

func scriptLineOf(id goroutineID) string {
	for _, g := range allGoroutines() {
		if g.id == id {
			return cmp.Or(g.scriptLine(), unknownLine)
		}
	}
	return unknownLine
}

// usersGoroutinesIn returns the user's goroutines in a simulation. Those that stop virtual time
// come first.
func usersGoroutinesIn(bubble string) (found []goroutine) {
	for _, g := range allGoroutines() {
		switch {
		case g.bubble != bubble || g.scriptLine() == "":
		case g.letsTimePass:
			found = append(found, g)
		default:
			found = slices.Insert(found, 0, g)
		}
	}
	return found
}
