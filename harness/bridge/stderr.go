package bridge

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"cartwheel/internal/plaintext"
)

// Limits for passing on the standard error of a process, in bytes.
const (
	stderrLineBytesMax   = 4 << 10  // the rest of a longer line is dropped
	stderrBurstBytes     = 64 << 10 // at once
	stderrBytesPerSecond = 16 << 10 // per second, after the burst
)

// How much of standard error an error message repeats.
const (
	stderrTailLines        = 5
	stderrTailLineBytesMax = 300
)

// A stderrForwarder reads a client's standard error, and forwards it with a rate limit.
type stderrForwarder struct {
	from   *os.File
	to     io.Writer // may be nil
	mask   func(string) string
	prefix string
	tail   []string // the last few lines; read them only after the process has ended

	budget  float64 // bytes that may be passed on now
	at      time.Time
	dropped int // lines dropped since the last line that was passed on
}

// stderrLock is held while a client writes to Options.Stderr, so that only one writes at a time.
// It is a channel because the write may wait for a disk.
var stderrLock = make(chan struct{}, 1)

// readLoop reads until the output ends.
func (p *stderrForwarder) readLoop() {
	p.budget, p.at = stderrBurstBytes, time.Now()
	in := bufio.NewReaderSize(p.from, 4*stderrLineBytesMax) // a secret may cross the limit of a line
	for cut := false; ; {
		text, err := in.ReadSlice('\n')
		if !cut {
			line := p.mask(string(text))
			line = strings.TrimSpace(line[:min(len(line), stderrLineBytesMax)])
			p.handleLine(plaintext.EscapeMultiline(strings.ToValidUTF8(line, "\uFFFD")))
		}
		cut = errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !cut {
			p.reportDropped()
			return
		}
	}
}

func (p *stderrForwarder) handleLine(text string) {
	if text == "" {
		return
	}
	if len(p.tail) == stderrTailLines {
		p.tail = append(p.tail[:0], p.tail[1:]...)
	}

	p.tail = append(p.tail, strings.ToValidUTF8(text[:min(len(text), stderrTailLineBytesMax)], ""))
	now := time.Now()
	p.budget = min(stderrBurstBytes, p.budget+now.Sub(p.at).Seconds()*stderrBytesPerSecond)
	p.at = now
	if float64(len(text)) > p.budget {
		p.dropped++
		return
	}
	p.reportDropped()
	p.forwardLine(text)
}

// reportDropped logs how many lines were dropped.
func (p *stderrForwarder) reportDropped() {
	if p.dropped > 0 {
		p.forwardLine(
			fmt.Sprintf(
				"(%d lines left out: more than %d KiB a second)",
				p.dropped,
				stderrBytesPerSecond>>10,
			),
		)
		p.dropped = 0
	}
}

// forwardLine prints a line, and charges all of it to the budget, which may become negative.
func (p *stderrForwarder) forwardLine(text string) {
	if p.to == nil {
		return
	}
	text = p.prefix + text + "\n"
	p.budget -= float64(len(text))
	stderrLock <- struct{}{}
	defer func() { <-stderrLock }()
	_, _ = io.WriteString(p.to, text) // a full log must not stop the client
}
