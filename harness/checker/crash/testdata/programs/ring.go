// Command ring crashes in the way that its argument names.
package main

import (
	"errors"
	"log"
	"os"
	"strings"
)

type wal struct{ next *wal }

func (w *wal) replay(how string) {
	switch how {
	case "nil", "repanic":
		w.next.next = nil
	case "index":
		_ = how[9]
	case "helper":
		check(errors.New("record 12 has a wrong checksum"))
	case "library":
		_ = strings.Repeat(how, -len(how))
	case "lines":
		log.Panic("bad state:\nterm 3\nindex 9")
	case "recursion":
		w.skip(how)
	}
}

func (w *wal) skip(how string) { w.replay(how) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func flushLogs() { panic(errors.Join(errors.New("giving up"), recover().(error))) }

func main() {
	if os.Args[1] == "repanic" {
		defer flushLogs()
	}
	new(wal).replay(os.Args[1])
}
