package story

import (
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

// valueCharsMax is the maximum length of a formatted value, in characters.
const valueCharsMax = 60

// ScriptedFault is the stored name of a fault whose exact parameters a scenario gave.
const ScriptedFault = "scripted"

// Fault names a fault by its kind and its variant: "partition halves".
func Fault(f harness.Fault) string {
	if f.Name == ScriptedFault {
		return f.Kind
	}
	return strings.TrimSpace(f.Kind + " " + f.Name)
}

// Time formats an offset from the start of the run.
func Time(d time.Duration) string { return fmt.Sprintf("+%.3f s", d.Seconds()) }

// Duration formats a duration with three significant digits.
func Duration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return fmt.Sprintf("%d µs", d.Microseconds())
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.2f ms", float64(d)/1e6)
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d < time.Second:
		return fmt.Sprintf("%.0f ms", float64(d)/1e6)
	case d < 100*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return d.Round(time.Second).String()
}

// With returns words followed by the quoted name, or "" if name is empty. An imported history may
// have a single key without a name.
func With(words, name string) string {
	if name == "" {
		return ""
	}
	return words + plaintext.QuoteIfNeeded(name)
}

// Count formats a number with the singular or plural noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// valueWithIDPattern matches the carts and counters that our workloads write. Their ids are unique.
var valueWithIDPattern = regexp.MustCompile(`^\{(?:"down":\{[^}]*\},)?"id":"(v\d+)","(?:items|up)":`)

// Value formats a value for a sentence, so that different values read differently. It quotes a
// value that would not show as it is, and replaces the end of a long one by a checksum. A cart or
// counter of our workloads is named by its id.
func Value(value string) string {
	if m := valueWithIDPattern.FindStringSubmatch(value); m != nil {
		return m[1]
	}
	if utf8.RuneCountInString(value) <= valueCharsMax {
		return plaintext.QuoteIfNeeded(value)
	}
	head := fmt.Sprintf("%.*s…", valueCharsMax-10, value)
	return fmt.Sprintf("%s#%08x", plaintext.QuoteIfNeeded(head), crc32.ChecksumIEEE([]byte(value)))
}

// Title returns the name of an operation: "add e17", "put v3", "get". Reads show a cart or
// a counter by its id, so the title of its write has that id too: "add e17 as v28".
func Title(op harness.Op) string {
	switch {
	case op.F == harness.EarlierRead:
		return "read of an earlier run's key"
	case op.F == harness.ReplicaRead:
		return "final read"
	case op.Action != "" && op.Element != "" && valueWithIDPattern.MatchString(op.Value):
		return op.Action + " " + Value(op.Element) + " as " + Value(op.Value)
	case op.Action != "" && op.Element != "":
		return op.Action + " " + Value(op.Element)
	case op.F == harness.CAS && op.Action == harness.PutIfAbsent:
		return op.Action + " " + Value(op.Value)
	case op.F == harness.CAS && op.Value != "":
		return "cas " + Value(op.Element) + " to " + Value(op.Value)
	case op.F == harness.Put:
		return "put " + Value(op.Value)
	case op.IsOfElement():
		return op.F + " " + Value(op.Element)
	case len(op.Args) > 0:
		return op.F + " " + Value(string(op.Args))
	}
	return op.F
}

// Element returns the element that a write adds or removes, or else its value.
func Element(op harness.Op) string {
	if op.Element != "" {
		return op.Element
	}
	return op.Value
}

// Siblings formats the siblings of a response.
func Siblings(siblings []harness.Sibling) string {
	if len(siblings) == 0 {
		return "nothing"
	}
	var out []string
	for _, s := range siblings {
		if s.Tombstone {
			out = append(out, "a tombstone")
		} else {
			out = append(out, Value(s.Value))
		}
	}
	slices.Sort(out)
	return "{" + strings.Join(out, ", ") + "}"
}

// Op formats an operation with its index and the node that it was sent to: "put v3 (op 7 at n1)".
func Op(inv harness.Op) string {
	s := fmt.Sprintf("%s (op %d", Title(inv), inv.Index)
	if inv.Node != "" {
		s += fmt.Sprintf(" at %s", inv.Node)
	}
	return s + ")"
}

// Subject is [Op] with a capital first letter, for the start of a sentence.
func Subject(inv harness.Op) string { return Capital(Op(inv)) }

// Nodes joins node names with commas.
func Nodes(ns []harness.NodeID) string {
	s := make([]string, len(ns))
	for i, n := range ns {
		s[i] = string(n)
	}
	return strings.Join(s, ", ")
}

// Links formats blocked links, grouped by sender: "n1->n3,n4 n2->n4".
func Links(ls []harness.Link) string {
	to := make(map[harness.NodeID][]string)
	for _, l := range ls {
		to[l.From] = append(to[l.From], string(l.To))
	}
	var out []string
	for _, from := range slices.Sorted(maps.Keys(to)) {
		out = append(out, fmt.Sprintf("%s->%s", from, strings.Join(to[from], ",")))
	}
	return strings.Join(out, " ")
}

// Replies formats how each replica responded to a request. It returns "" if the store did not
// report that.
func Replies(m *harness.Meta) string {
	if m == nil || len(m.Replies) == 0 {
		return ""
	}

	by := make(map[string][]string)
	for _, r := range m.Replies {
		who := string(r.Node)
		if r.For != "" && r.For != r.Node {
			who += " in place of " + string(r.For)
		}
		by[r.State] = append(by[r.State], who)
	}

	var out []string
	for _, state := range slices.Sorted(maps.Keys(by)) {
		out = append(out, fmt.Sprintf("%s: %s", state, strings.Join(by[state], ", ")))
	}

	s := strings.Join(out, "; ")
	if m.Coordinator != "" {
		s = fmt.Sprintf("%s coordinated it; %s", m.Coordinator, s)
	}
	return s
}

// Capital converts the first letter to upper case.
func Capital(s string) string {
	if s == "" {
		return s
	}
	_, n := utf8.DecodeRuneInString(s)
	return strings.ToUpper(s[:n]) + s[n:]
}

// Converged ends the summary of a check in which all keys have converged. late counts the keys whose
// first final reads were wrong or differed, and until is when the last of those was seen to converge.
func Converged(late int, until time.Duration) string {
	if late == 0 {
		return ", whose first final reads all agreed"
	}
	return fmt.Sprintf(", of which %d had not converged in their first final reads, but within %.1f s after the load",
		late, until.Seconds())
}

// Key returns a key of the history, together with its form in the store if that is given.
func Key(key, stored string) string {
	if stored == "" {
		return key
	}
	return fmt.Sprintf("%s (stored as %q)", key, stored)
}
