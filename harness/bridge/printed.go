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
	printedRate  = 16 << 10 // a second, after that
)

// How much of standard error an error message repeats.
const (
	lastLines   = 5
	lastLineMax = 300
)

// A printed reads what a client prints to standard error.
type printed struct {
	from   *os.File
	to     io.Writer // may be nil
	mask   func(string) string
	prefix string
	last   []string // the last few lines; read them only after the process has ended

	budget  float64 // bytes that may be passed on now
	at      time.Time
	dropped int // lines dropped since the last line that was passed on
}

// turn is held while a client writes to Options.Stderr, so that only one writes at a time. It is a
// channel because the write may wait for a disk.
var turn = make(chan struct{}, 1)

// read reads until the output ends.
func (p *printed) read() {
	p.budget, p.at = printedBurst, time.Now()
	in := bufio.NewReaderSize(p.from, 4*printedLine) // a secret may cross the limit of a line
	for cut := false; ; {
		text, err := in.ReadSlice('\n')
		if !cut {
			line := p.mask(string(text))
			line = strings.TrimSpace(line[:min(len(line), printedLine)])
			p.line(plaintext.Lines(strings.ToValidUTF8(line, "\uFFFD")))
		}
		cut = errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !cut {
			p.confess()
			return
		}
	}
}

func (p *printed) line(text string) {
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
	p.budget -= float64(len(text))
	p.confess()
	p.pass(text)
}

// confess writes how many lines were dropped.
func (p *printed) confess() {
	if p.dropped > 0 {
		p.pass(
			fmt.Sprintf(
				"(%d lines left out: more than %d KiB a second)",
				p.dropped,
				printedRate>>10,
			),
		)
		p.dropped = 0
	}
}

func (p *printed) pass(text string) {
	if p.to == nil {
		return
	}
	turn <- struct{}{}
	defer func() { <-turn }()
	_, _ = io.WriteString(p.to, p.prefix+text+"\n") // a full log must not stop the client
}
