package trace

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"cartwheel/harness"
)

// File is the name of the trace in a run's folder. It has [Line] values, in order of time.
const File = "trace.jsonl"

// LinesMax is how many lines a run's folder keeps at most.
const LinesMax = 10_000

// Values of Line.Event. All except Message and Omitted concern Line.Node or Line.Links.
const (
	Message = "message"
	Start   = "start" // a process begins to serve
	Kill    = "kill"  // a process ends at once and loses unsynced data
	End     = "end"   // a process shuts down gracefully
	Pause   = "pause"
	Resume  = "resume"
	Block   = "cut" // links drop all packets from now on
	Unblock = "mend"
	// FaultChange marks the start or end of a link, disk or clock fault; see Line.Detail.
	FaultChange = "disturb"
	Omitted     = "left" // first line of a shortened trace: how many lines were left out
)

// Values of Line.What: the purpose of a message.
const (
	Client      = "client"       // between a client and its coordinator
	Forward     = "forward"      // a put, to a node that may coordinate it
	Replicate   = "replicate"    // the versions of a put, to an owner of the key
	Hint        = "hint"         // the versions of a put, to a fallback node
	HandOff     = "hand-off"     // a hint, to the owner for which it was stored
	Read        = "read"         // the versions that a replica has, for a get
	Repair      = "read repair"  // the result of a get, to a stale owner
	AntiEntropy = "anti-entropy" // digests of hash trees, and the keys that differ
	Ping        = "ping"         // to find out whether a node is alive
	Inspect     = "look"         // a query from the harness or an operator
)

// Kinds of messages.
const (
	Request = "request"
	Reply   = "reply"
	Cancel  = "cancel" // the caller gave up
	Reset   = "reset"  // the receiver is dead
)

// Values of Line.Fate: what finally happened to a message.
const (
	Delivered = "delivered"
	Ignored   = "ignored"  // it arrived too late to matter
	Refused   = "refused"  // the receiver did not listen
	Lost      = "lost"     // dropped, and not sent again
	Orphaned  = "orphaned" // its sender died before it was sent
)

// A Line is one message or event.
type Line struct {
	Event string `json:"event"`
	// Time is when the event happened, or when the message was first sent. It is relative to the
	// start of the load, and negative before that.
	Time  time.Duration `json:"time"`
	Ended time.Duration `json:"ended"` // when the message arrived or was lost
	// Fields of messages. Clients are named c0, c1, ... in the order in which they were opened.
	From harness.NodeID `json:"from,omitempty"`
	To   harness.NodeID `json:"to,omitempty"`
	Kind string         `json:"kind,omitempty"`
	What string         `json:"what,omitempty"`

	Method string         `json:"method,omitempty"` // of the call, without its service
	Key    string         `json:"key,omitempty"`
	For    harness.NodeID `json:"for,omitempty"` // hints: the owner
	// Versions are the versions that the message contains.
	Versions []harness.Sibling `json:"versions,omitempty"`
	Error    string            `json:"error,omitempty"` // replies: why the call failed
	Outcome  string            `json:"fate,omitempty"`
	// Tries is the number of transmissions, if there was more than one.
	Tries int    `json:"tries,omitempty"`
	Call  string `json:"call,omitempty"` // the same for all messages of one call

	Node   harness.NodeID `json:"node,omitempty"` // where an event happened
	Links  []harness.Link `json:"links,omitempty"`
	Fault  string         `json:"fault,omitempty"`  // cut, mend: the fault's id
	Detail string         `json:"detail,omitempty"` // a description
}

// Arrived reports whether a message reached its receiver.
func (l Line) Arrived() bool {
	return l.Outcome == Delivered || l.Outcome == Ignored || l.Outcome == Refused
}

// Sort sorts lines by time. The order of lines with the same time depends only on their contents.
func Sort(lines []Line) {
	slices.SortFunc(lines, func(a, b Line) int {
		return cmp.Or(
			cmp.Compare(a.Time, b.Time), cmp.Compare(a.Ended, b.Ended),
			strings.Compare(a.Event, b.Event), strings.Compare(string(a.Node), string(b.Node)),
			strings.Compare(string(a.From), string(b.From)), strings.Compare(string(a.To), string(b.To)),
			strings.Compare(a.Call, b.Call), strings.Compare(a.Kind, b.Kind),
			strings.Compare(a.Fault, b.Fault), strings.Compare(a.Detail, b.Detail),
		)
	})
}

// Write writes lines to [File] in a run's folder. It replaces the file in one step.
func Write(dir string, lines []Line) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	for _, l := range lines {
		if err := enc.Encode(l); err != nil {
			return fmt.Errorf("encode trace: %w", err)
		}
	}
	path := filepath.Join(dir, File)
	if err := renameio.WriteFile(path, buf.Bytes(), 0o644, renameio.WithTempDir(dir)); err != nil {
		return fmt.Errorf("save trace: %w", err)
	}
	return nil
}

// Load reads the trace from a run's folder. A run without a trace gives no lines. Only simulations
// have one.
func Load(dir string) (lines []Line, err error) {
	f, err := os.Open(filepath.Join(dir, File))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open trace: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	dec := json.NewDecoder(bufio.NewReader(f))
	for dec.More() {
		var l Line
		if err := dec.Decode(&l); err != nil {
			return nil, fmt.Errorf("read trace, line %d: %w", len(lines)+1, err)
		}
		lines = append(lines, l)
	}
	return lines, nil
}
