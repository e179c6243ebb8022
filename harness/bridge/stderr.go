package bridge

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"cartwheel/internal/text/plaintext"
)

// Limits for passing on the standard error of a process, in bytes.
const (
	printedLine  = 4 << 10  // the rest of a longer line is dropped
	printedBurst = 64 << 10 // at once
	printedRate  = 16 << 10 // per second, after the burst
)

// How much of standard error an error message repeats.
const (
	lastLines   = 5
	lastLineMax = 300
)

// A stderrReader reads a client's standard error, and forwards it with a rate limit.
type stderrReader struct {
	from   *os.File
	to     io.Writer // may be nil
	mask   func(string) string
	prefix string
	last   []string // the last few lines; read them only after the process has ended

	budget  float64 // bytes that may be passed on now
	at      time.Time
	dropped int // lines dropped since the last line that was passed on
}

// stderrLock is held while a client writes to Options.Stderr, so that only one writes at a time.
// It is a channel because the write may wait for a disk.
var stderrLock = make(chan struct{}, 1)

// readLoop reads until the output ends.
func (p *stderrReader) readLoop() {
	p.budget, p.at = printedBurst, time.Now()
	in := bufio.NewReaderSize(p.from, 4*printedLine) // a secret may cross the limit of a line
	for cut := false; ; {
		text, err := in.ReadSlice('\n')
		if !cut {
			line := p.mask(string(text))
			line = strings.TrimSpace(line[:min(len(line), printedLine)])
			p.handleLine(plaintext.Lines(strings.ToValidUTF8(line, "\uFFFD")))
		}
		cut = errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !cut {
			p.reportDropped()
			return
		}
	}
}

func (p *stderrReader) handleLine(text string) {
	if text == "" {
		return
	}
	if len(p.last) == lastLines {
		p.last = append(p.last[:0], p.last[1:]...)
	}

	p.last = append(p.last, strings.ToValidUTF8(text[:min(len(text), lastLineMax)], ""))
	now := time.Now()
	p.budget = min(printedBurst, p.budget+now.Sub(p.at).Seconds()*printedRate)
	p.at = now
	if float64(len(text)) > p.budget {
		p.dropped++
		return
	}
	p.reportDropped()
	p.forwardLine(text)
}

// reportDropped logs how many lines were dropped.
func (p *stderrReader) reportDropped() {
	if p.dropped > 0 {
		p.forwardLine(
			fmt.Sprintf(
				"(%d lines left out: more than %d KiB a second)",
				p.dropped,
				printedRate>>10,
			),
		)
		p.dropped = 0
	}
}

// forwardLine prints a line, and charges all of it to the budget, which may become negative.
func (p *stderrReader) forwardLine(text string) {
	if p.to == nil {
		return
	}
	text = p.prefix + text + "\n"
	p.budget -= float64(len(text))
	stderrLock <- struct{}{}
	defer func() { <-stderrLock }()
	_, _ = io.WriteString(p.to, text) // a full log must not stop the client
}
