package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/target"
)

const (
	silence = 5 * time.Second  // until it is told why a node does not serve
	again   = 30 * time.Second // and until it is told again
	// for clients that die or talk nonsense, maybe since the store is not up
	forgiven = 10 * time.Second

	// for a missing table or bucket, which somebody may be creating right now
	unprepared = 10 * time.Second

	lastLines = 20      // of a node's log that an error repeats
	lastBytes = 4 << 10 // at most
)

// A patience is with nodes that do not serve yet. It tells why they do not, and gives up where
// waiting is of no use.
type patience struct {
	note   func(format string, args ...any)
	giveUp func()
	// commands that nodes which run already need once
	prepare []string

	missing time.Time // since when nodes have said that what prepare creates is missing
	next    time.Time // when to tell
	broken  time.Time // since when clients have done nothing but break the protocol
	gaveUp  bool
}

func (p *patience) waiting(e *target.NotReady) {
	now := time.Now()
	if p.next.IsZero() {
		p.next = now.Add(silence)
	}
	var b *bridge.Broken
	switch {
	case !errors.As(e, &b) || errors.Is(e, context.DeadlineExceeded):
		p.broken = time.Time{}
	case p.broken.IsZero():
		p.broken = now
	}
	switch {
	case len(p.prepare) == 0 || !missingSchema.MatchString(e.Error()):
		p.missing = time.Time{}
	case p.missing.IsZero():
		p.missing = now
	}
	if errors.Is(e, docker.ErrEnded) || errors.Is(e, docker.ErrOnce) ||
		!p.broken.IsZero() && now.Sub(p.broken) > forgiven ||
		!p.missing.IsZero() && now.Sub(p.missing) > unprepared {
		p.gaveUp = true
		p.giveUp()
	} else if now.After(p.next) {
		p.next = now.Add(again)
		p.note("%s does not serve yet: %v", e.Node, e)
	}
}

// missingSchema matches what stores answer if a keyspace, table, bucket or the like does not exist.
var missingSchema = regexp.MustCompile(`(?i)unconfigured table|ResourceNotFound|NoSuchBucket|` +
	`(unknown|no such) (keyspace|table|bucket|database|key:)|class \S+: .*\b404\b|` +
	`(keyspace|table|relation|bucket|database|stream|collection)\b.*` +
	`(does ?n.t exist|not found)`)

// advice says what to do about a node that did not serve within the startup limit.
func (p *patience) advice(startup time.Duration) (text string) {
	if !p.gaveUp {
		text = fmt.Sprintf("\nIf the store needs more than %v to start, raise --startup.", startup)
	}
	if len(p.prepare) > 0 && (!p.gaveUp || !p.missing.IsZero()) {
		text += "\nNodes that are already running must be prepared. Run this once, on one of them:\n  " +
			strings.ReplaceAll(strings.Join(p.prepare, "\n"), "\n", "\n  ")
	}
	return text
}

// lastWords says what a node had printed in the end, by the log that the run in that folder has
// kept.
func lastWords(dir string, n harness.NodeID) string {
	path := filepath.Join(dir, "logs", string(n)+".log")
	f, err := os.Open(path)
	if err != nil {
		return fmt.Sprintf("there is no log of %s", n)
	}
	defer func() { _ = f.Close() }() // it was only read
	var text []byte
	if end, err := f.Seek(0, io.SeekEnd); err == nil {
		text = make([]byte, min(end, lastBytes))
		read, _ := f.ReadAt(text, end-int64(len(text))) // what is there is better than nothing
		text = text[:read]
	}
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return fmt.Sprintf("%s has printed nothing", n)
	}
	lines := strings.Split(string(text), "\n")
	lines = lines[max(0, len(lines)-lastLines):]
	return fmt.Sprintf("%s had printed, see %s:\n  %s", n, path, strings.Join(lines, "\n  "))
}
