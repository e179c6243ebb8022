package monitor

import (
	"bufio"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// headAndTailBytesMax is how many bytes of the beginning of a log are saved, and how many of its
// end.
const headAndTailBytesMax = 16 << 20

// A savedLog writes a log and the times of its lines into a run's folder. It leaves out the middle
// of a log that is too long.
type savedLog struct {
	dir, name   string
	limit       int // see headAndTailBytesMax
	text, times *bufio.Writer
	closeFiles  func() error

	size     int // bytes of all lines so far
	head     int // lines that were written before the limit was reached
	dropped  int // lines
	tail     []timedLine
	tailSize int
}

type timedLine struct {
	text string
	at   time.Duration
}

// open creates the files, unless dir is empty.
func (l *savedLog) open() {
	var closeText, closeTimes func() error
	l.text, closeText = createFileOrDiscard(l.dir, l.name)
	l.times, closeTimes = createFileOrDiscard(l.dir, l.name+TimesExt)
	l.closeFiles = func() error { return errors.Join(closeText(), closeTimes()) }
}

func (l *savedLog) add(line timedLine) {
	if l.size += len(line.text) + 1; l.size <= l.limit {
		l.head++
		l.write(line)
		return
	}
	l.tail, l.tailSize = append(l.tail, line), l.tailSize+len(line.text)+1
	for l.tailSize > l.limit && len(l.tail) > 1 {
		l.tail, l.tailSize = l.tail[1:], l.tailSize-len(l.tail[0].text)-1
		l.dropped++
	}
}

func (l *savedLog) write(line timedLine) {
	_, _ = l.text.WriteString(line.text + "\n") // close returns the errors
	_, _ = l.times.WriteString(strconv.FormatInt(line.at.Milliseconds(), 10) + "\n")
}

func (l *savedLog) close() error {
	if l.dropped > 0 {
		l.write(timedLine{fmt.Sprintf("[cartwheel left out %d lines here]", l.dropped), l.tail[0].at})
	}
	for _, line := range l.tail {
		l.write(line)
	}
	return l.closeFiles()
}

// lineInFile returns the number that a line of the log has in the saved file. A line that was left
// out gets the number of the note that says so.
func (l *savedLog) lineInFile(number int) int {
	if number <= l.head || l.dropped == 0 {
		return number
	}
	return max(l.head, number-l.dropped) + 1
}
