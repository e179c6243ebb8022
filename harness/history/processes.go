package history

import (
	"fmt"

	"cartwheel/harness"
)

// Processes renumbers a process in another tool's history each time it continues after an
// indeterminate operation. That operation may still be running, and a process must have only one at
// a time. Jepsen and our own runs already renumber; other tools keep the number.
type Processes struct {
	Next int // the next new number; it must exceed every process number in the history

	numbers map[int]int  // the current number of each process of the file
	retired map[int]bool // the processes whose last operation is indeterminate
	times   int
}

// Set rewrites the process number of the next line.
func (p *Processes) Set(op *harness.Op) {
	if op.Process < 0 || p.numbers == nil && op.Kind != harness.Info {
		return
	}
	if p.numbers == nil {
		p.numbers, p.retired = make(map[int]int), make(map[int]bool)
	}

	was := op.Process
	if op.Kind == harness.Invoke && p.retired[was] {
		p.numbers[was] = p.Next
		p.Next++
		p.times++
	}
	if n, ok := p.numbers[was]; ok {
		op.Process = n
	}
	p.retired[was] = op.Kind == harness.Info
}

// Notes reports how often a process was renumbered. Call it after the last line.
func (p *Processes) Notes() []string {
	if p.times == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d times a process continued after an indeterminate operation: "+
		"from there on it has a new number", p.times)}
}
