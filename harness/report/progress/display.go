package progress

import (
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/internal/plaintext"
	"cartwheel/internal/screen"
)

// LineInterval is the time between lines of progress if the output is not a terminal.
const LineInterval = 5 * time.Second

// A Display shows the status of runs. A terminal gets a block for each run, which stays below all
// other output. A log gets a line every few seconds. It is safe for concurrent use.
type Display struct {
	now func() time.Time

	mu          sync.Mutex
	screen      *screen.Screen
	blocks      map[string][]string  // by run; nil after Close
	lastPrinted map[string]time.Time // by run: when its last line was printed
}

// NewDisplay returns an empty display.
func NewDisplay(s *screen.Screen, now func() time.Time) *Display {
	return &Display{now: now, screen: s, blocks: map[string][]string{}, lastPrinted: map[string]time.Time{}}
}

// Status shows the state of a run. On a terminal it replaces the run's block. In a log it prints
// a non-empty line, at most once in [LineInterval]. It reports whether it showed anything.
func (d *Display) Status(run, line string, block ...string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	switch {
	case d.blocks == nil:
		return false
	case d.screen.Width != nil:
		d.blocks[run] = block
		var lines []string
		for _, run := range slices.Sorted(maps.Keys(d.blocks)) {
			for _, l := range d.blocks[run] {
				lines = append(lines, plaintext.Line(l))
			}
		}
		d.screen.Draw(lines)
	case line == "" || d.now().Sub(d.lastPrinted[run]) < LineInterval:
		return false
	default:
		d.lastPrinted[run] = d.now()
		d.screen.Print(plaintext.Line(line) + "\n")
	}
	return true
}

// Write prints complete lines above the blocks, without escaping them.
func (d *Display) Write(lines []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.screen.Print(string(lines))
	return len(lines), nil
}

// PrintAbove removes the blocks while f writes to the same terminal.
func (d *Display) PrintAbove(f func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.screen.Above(f)
}

// Close removes the blocks. Later calls of Status show nothing.
func (d *Display) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.screen.Draw(nil)
	d.blocks = nil
}
