package progress

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/screen"
)

func exampleProgress() runner.Progress {
	return runner.Progress{
		Phase: harness.Load, Elapsed: 10 * time.Second, Remaining: 20 * time.Second,
		OpsPerSecond: 114,
		OK:           90, Fail: 8, Info: 2,
		Active: []harness.Fault{
			{ID: "f1", Kind: "partition", Name: "halves", Nodes: []harness.NodeID{"n1", "n2"}},
			{ID: "f2", Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n4"}},
		},
	}
}

// follow connects a display to snapshots, as a command does.
func follow(d *Display) func(runner.Progress) {
	describe := func(f harness.Fault) string { return fmt.Sprint(f.Kind, " ", f.Name, " ", f.Nodes) }
	return NewCallback(describe, func(note string) { fmt.Fprintln(d, note) },
		func(line string, block ...string) { d.Status("", line, block...) })
}

func TestLogGetsALineEveryFiveSeconds(t *testing.T) {
	var buf bytes.Buffer
	p := exampleProgress()
	show := follow(NewDisplay(screen.New(&buf), func() time.Time { return time.Unix(0, 0).Add(p.Elapsed) }))
	for range 20 {
		show(p)
		p.Elapsed, p.Remaining = p.Elapsed+time.Second/2, p.Remaining-time.Second/2
	}

	p.Note = "f2 injected: pause one"
	show(p)
	show(p)
	p.Elapsed, p.Remaining = 20*time.Second, 10*time.Second
	p.Active, p.Note, p.Activity, p.SoFar = nil, "", "healing f1", "key \x1b[2J"
	show(p)
	p.Phase, p.Elapsed, p.Remaining, p.Activity = harness.Settle, 25*time.Second, 5*time.Second, ""
	show(p)
	p.Phase, p.Elapsed, p.Remaining, p.Activity = harness.Final, 46*time.Second, 0, "read 3 of 9 keys"
	show(p)

	const want = `load 10s of 30s, 114 operations/s, 90 ok, 8 failed, 2 indeterminate; partition halves [n1 n2]; pause one [n4]
load 15s of 30s, 114 operations/s, 90 ok, 8 failed, 2 indeterminate; partition halves [n1 n2]; pause one [n4]
f2 injected: pause one [n4]
load 20s of 30s, healing f1, 90 ok, 8 failed, 2 indeterminate; key \u001b[2J
settle 25s (limit 30s)
final 46s, read 3 of 9 keys
`
	if buf.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &buf, want)
	}
}

// emulateTerminal emulates a terminal for the escape sequences that a screen uses, and returns the
// visible rows.
func emulateTerminal(t *testing.T, text string) []string {
	t.Helper()
	var rows []string
	for text != "" {
		if strings.HasPrefix(text, "\x1b[") {
			n, rest := 0, text[2:]
			for rest[0] >= '0' && rest[0] <= '9' {
				n, rest = 10*n+int(rest[0]-'0'), rest[1:]
			}
			if !strings.HasPrefix(rest, "A\r\x1b[J") || n > len(rows) {
				t.Fatalf("unexpected sequence %q with %d rows", text[:min(12, len(text))], len(rows))
			}
			rows, text = rows[:len(rows)-n], rest[len("A\r\x1b[J"):]
			continue
		}
		line, rest, ok := strings.Cut(text, "\n")
		if !ok {
			t.Fatalf("a line without a newline: %q", text)
		}
		rows, text = append(rows, line), rest
	}
	return rows
}

func TestTerminalShowsOneBlockBelowTheNotes(t *testing.T) {
	var buf bytes.Buffer
	s := NewDisplay(&screen.Screen{W: &buf, Width: func() int { return 60 }}, time.Now)
	show := follow(s)
	for range 3 {
		show(exampleProgress())
	}

	noted := exampleProgress()
	noted.Note = "f1 injected: partition halves"
	show(noted)
	if n, err := s.Write([]byte("level=WARN msg=slow\n")); n == 0 || err != nil {
		t.Fatalf("got %d, %v; want a successful write", n, err)
	}
	if err := s.PrintAbove(func() error { buf.WriteString("the plan\n"); return nil }); err != nil {
		t.Fatal(err)
	}

	rows := emulateTerminal(t, buf.String())
	want := []string{"f1 injected: partition halves [n1 n2]", "level=WARN msg=slow", "the plan"}
	if len(rows) != len(want)+3 || strings.Join(rows[:len(want)], "\n") != strings.Join(want, "\n") {
		t.Fatalf("got rows %q, want %q and a block of three", rows, want)
	}

	for _, r := range rows {
		if n := len([]rune(r)); n >= 60 {
			t.Errorf("got a row of %d characters on a terminal of 60: it would wrap", n)
		}
	}

	if block := rows[len(want):]; !strings.Contains(block[0], "██████████░") ||
		!strings.Contains(block[1], "90 ok") || !strings.Contains(block[2], "partition halves") {
		t.Errorf("got block %q, want the progress bar, 90 ok and the partition", block)
	}

	s.Close()
	s.Status("", "late", "late")
	if rows := emulateTerminal(t, buf.String()); len(rows) != len(want) {
		t.Errorf("got %q after close, want only the notes", rows)
	}
}

func TestAboveReturnsTheError(t *testing.T) {
	s := NewDisplay(screen.New(new(bytes.Buffer)), time.Now)
	want := errors.New("no")
	if got := s.PrintAbove(func() error { return want }); !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
