package bridge_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

// greet is the start of a shell client: it reads the hello line and prints a greeting.
const greet = `read -r hello; echo '{"protocol":1,"can":["get","put","cas"]}'; `

var hello = bridge.Hello{
	Node:    "n1",
	Address: "127.0.0.1:1",
	Nodes:   map[harness.NodeID]string{"n1": "127.0.0.1:1"},
}

// shellClient returns the options for a client that is a shell script.
func shellClient(script string) bridge.Options {
	return bridge.Options{Command: []string{"sh", "-c", script}}
}

func open(t *testing.T, o bridge.Options) *bridge.Client {
	t.Helper()
	c, err := o.Open(t.Context(), hello)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func perform(ctx context.Context, c *bridge.Client, op harness.Op) harness.Op {
	return harness.Perform(ctx, c, op, harness.ReadOptions{}, harness.WriteOptions{})
}

var put = harness.Op{F: harness.Put, Key: "k", Value: "v"}

// A timeout ends the process, so what is known of a program must outlast it.
func TestOnlyAProgramThatHasNeverAnsweredIsToldToFlush(t *testing.T) {
	o := shellClient(greet + `while read -r op; do case $op in *put*) echo '{"kind":"ok"}';; esac; done`)
	o.Answered = new(atomic.Bool)
	timeOut := func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		return perform(ctx, open(t, o), harness.Op{F: harness.Get, Key: "k"}).Error
	}
	if said := timeOut(); !strings.Contains(said, "flushed") || strings.Contains(said, "Python") {
		t.Errorf("before its first answer: %s; want the advice to flush, without Python", said)
	}

	perform(t.Context(), open(t, o), put)
	if said := timeOut(); strings.Contains(said, "flush") || !strings.Contains(said, "may hang") {
		t.Errorf("after its first answer: %s; want a possible hang, and no advice to flush", said)
	}
}

// However a client misbehaves in one operation, the outcome is classified correctly, and the next
// operation succeeds.
func TestOutcomes(t *testing.T) {
	const again = `; while read -r op; do echo '{"kind":"ok"}'; done`
	for _, c := range []struct {
		name, first string // what the client does with its first operation
		f           string // default: put
		kind        harness.Kind
		says        string
	}{
		{name: "ok", first: `echo '{"kind":"ok"}'`, kind: harness.OK},
		{name: "a result", first: `echo '{"kind":"ok","result":[1]}'`, f: "drain", kind: harness.OK},
		{
			name: "a result of a get", first: `echo '{"kind":"ok","result":"a"}'`, f: harness.Get,
			kind: harness.Fail, says: "only custom functions",
		},
		{name: "Windows", first: `printf '\357\273\277{"kind":"ok"}\r\n'`, kind: harness.OK},
		{name: "blank lines", first: `printf '\n\r\n  \n{"kind":"ok"}\n\n'`, kind: harness.OK},
		{name: "fail", first: `echo '{"kind":"fail","error":"full"}'`, kind: harness.Fail, says: "full"},
		{name: "fail without a reason", first: `echo '{"kind":"fail"}'`, kind: harness.Fail, says: "no reason"},
		{name: "info", first: `echo '{"kind":"info","error":"lost"}'`, kind: harness.Info, says: "lost"},
		{
			name: "get that fails", f: harness.Get, first: `echo '{"kind":"info","error":"lost"}'`,
			kind: harness.Fail, says: "lost",
		},
		{name: "another value", f: harness.CAS, first: `echo '{"kind":"fail"}'`, kind: harness.Fail},
		{
			name: "swap refused", f: harness.CAS, first: `echo '{"kind":"fail","error":"full"}'`,
			kind: harness.Fail, says: "full",
		},
		{
			name: "print", first: `echo "putting $op"; echo '{"kind":"ok"}'`, kind: harness.Info,
			says: "standard error",
		},
		{
			name: "output after the answer", first: `printf '{"kind":"ok"}\ndone\n'`, kind: harness.Info,
			says: "answers each operation once",
		},
		{name: "no kind", first: `echo '{}'`, kind: harness.Info, says: `has no "kind"`},
		{
			name: "exit", first: `echo 'out of ink' >&2; exit 3`, kind: harness.Info,
			says: "exit status 3; it had printed: out of ink",
		},
		{name: "killed by a signal", first: `kill -9 $$`, kind: harness.Info, says: "signal: killed"},
		{
			name: "end of its line missing", first: `printf '{"kind":"ok"}'; sleep 9`,
			kind: harness.Info, says: "without the end of its line",
		},
		{name: "silence", first: `sleep 9`, kind: harness.Info, says: "no answer in"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			mark := filepath.Join(t.TempDir(), "mark") // only the first process misbehaves
			o := shellClient(
				greet + `if mkdir "$MARK" 2>/dev/null; then read -r op; ` + c.first + `; fi` + again,
			)
			o.Env = []string{"MARK=" + mark}
			client := open(t, o)
			op := put
			if c.f != "" {
				op.F = c.f
			}

			ctx := t.Context()
			if strings.Contains(c.first, "sleep") {
				short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
				defer cancel()
				ctx = short
			}

			got := perform(ctx, client, op)
			if got.Kind != c.kind || !strings.Contains(got.Error, c.says) || c.says == "" && got.Error != "" {
				t.Errorf("got %s %q, want %s with %q", got.Kind, got.Error, c.kind, c.says)
			}
			if got := perform(t.Context(), client, put); got.Kind != harness.OK {
				t.Errorf("the next operation: got %s %q, want ok", got.Kind, got.Error)
			}
		})
	}
}

// If a client misbehaves between two operations, the second is not sent and definitely fails.
func TestNoOperationIsSentAfterUnexpectedOutput(t *testing.T) {
	const first = `read -r op; echo '{"kind":"ok"}'; until test -e go; do sleep 0.01; done; `
	for _, c := range []struct {
		name, then string
		says       string
	}{
		{
			"one answer too many", `echo '{"kind":"ok"}'; touch gone; read -r op && touch told`,
			"answers each operation once",
		},
		{"output closed", `exec >&-; touch gone; read -r op && touch told`, "ended before it answered"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			o := shellClient(greet + first + c.then)
			o.Dir = dir
			client := open(t, o)
			if got := perform(t.Context(), client, put); got.Kind != harness.OK {
				t.Fatalf("got %s %q, want ok", got.Kind, got.Error)
			}
			touch(t, filepath.Join(dir, "go"))
			awaitFile(t, filepath.Join(dir, "gone"))
			got := perform(t.Context(), client, put)
			if got.Kind != harness.Fail || !strings.Contains(got.Error, c.says) {
				t.Errorf("got %s %q, want fail with %q", got.Kind, got.Error, c.says)
			}
			if _, err := os.Stat(filepath.Join(dir, "told")); err == nil {
				t.Error("the second operation was sent")
			}
		})
	}
}

func touch(t *testing.T, path string) {
	t.Helper()
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
}

// awaitFile waits for a file that another process makes.
func awaitFile(t *testing.T, path string) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(path); err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s was not made", path)
		}
	}
}

func TestCommandsThatCannotBeStarted(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"windows.py": "#!/usr/bin/env python3\r\nprint()\r\n", "lost.py": "#!/usr/bin/python0\n",
		"lost-env.py": "#!/usr/bin/env -S python0 -u\n", "bare.sh": "echo\n",
		"mark.py": "\uFEFF#!/bin/sh\n",
		"none.sh": "#!\n", "empty": "", "good.sh": "#!/bin/sh\n",
		"good env.sh": "#!/usr/bin/env sh\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	touch(t, filepath.Join(dir, "plain.py"))
	touch(t, filepath.Join(dir, "plain"))
	for _, c := range []struct{ name, says string }{
		{"", "no client command"},
		{"./none.py", "does not exist"},
		{"none.py", "neither in PATH nor a file in the working directory"},
		{".", "is a folder"},
		{"plain.py", "chmod +x plain.py, or give the command 'python3 plain.py'"},
		{"./plain", "chmod +x ./plain"},
		{"windows.py", "Windows line ends"},
		{"lost.py", "/usr/bin/python0, which does not exist"},
		{"lost-env.py", "python0, which is not in PATH"},
		{"bare.sh", "#!/usr/bin/env sh"},
		{"mark.py", "byte order mark"},
		{"none.sh", "names no interpreter"},
		{"empty", "is empty"},
		{"good.sh", ""},
		{"./good.sh", ""},
		{filepath.Join(dir, "good.sh"), ""},
		{"good env.sh", ""},
		{"sh", ""},
	} {
		o := bridge.Options{Command: []string{c.name}, Dir: dir}
		err := o.Check()
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: got %v, want %q", c.name, err, c.says)
		}
		if c.says == "" {
			continue
		}
		if _, err := o.Open(t.Context(), hello); err == nil || !harness.Definite(err) {
			t.Errorf("open %q: got %v, want a definite error", c.name, err)
		}
	}
}

func TestSplit(t *testing.T) {
	for _, c := range []struct {
		command string
		want    []string // nil: refused
	}{
		{"./client.py", []string{"./client.py"}},
		{" python3  'my client.py' --level \"a b\" c\\ d ", []string{
			"python3", "my client.py",
			"--level", "a b", "c d",
		}},
		{"sh -c 'a | b; $HOME'", []string{"sh", "-c", "a | b; $HOME"}},
		{"client $HOME '' ", []string{"client", "$HOME", ""}},
		{"\n a b\n\n", []string{"a", "b"}},
		{"a \\\n  b\\\nc \"d \\\ne\"", []string{"a", "bc", "d e"}},
		{"sh -c 'a\nb \\\n\"' \"c\n'\"", []string{"sh", "-c", "a\nb \\\n\"", "c\n'"}},
		{`a "b\(c\) \t \" \\ \$" \(`, []string{"a", `b\(c\) \t " \ $`, "("}},
		{"a\nb", nil},
		{"a 1\r\n\r\n  b 2\r\n", nil},
		{"# a\nb", nil},
		{"a \\\\\nb", nil},
		{"a \\' '\\'\nb", nil},
		{"a | b", nil},
		{"a 'b", nil},
		{"  ", nil},
	} {
		got, err := bridge.Split(c.command)
		if strings.Join(got, "\x00") != strings.Join(c.want, "\x00") || (err == nil) != (c.want != nil) {
			t.Errorf("%q: got %q, %v, want %q", c.command, got, err, c.want)
		}
	}
}

func TestGreetings(t *testing.T) {
	for _, c := range []struct{ name, script, rule, says string }{
		{"nothing", "cat >/dev/null", bridge.RuleGreetsFirst, "no answer in"},
		{"end", "echo 'no route' >&2; exit 1", bridge.RuleGreetsFirst, "exit status 1; it had printed: no route"},
		{"words", "echo ready; cat >/dev/null", bridge.RuleJSONLines, `printed "ready"`},
		{
			"another version", `echo '{"protocol":2,"can":["get"]}'; cat >/dev/null`, bridge.RuleProtocolVersion,
			`say "protocol":1`,
		},
		{"no version", `echo '{"can":["get"]}'; cat >/dev/null`, bridge.RuleProtocolVersion, `say "protocol":1`},
		{"no functions", `echo '{"protocol":1}'; cat >/dev/null`, bridge.RuleKnownFunctions, "lists no functions"},
		{
			"unknown function", `echo '{"protocol":1,"can":["get","write"]}'; cat >/dev/null`,
			bridge.RuleKnownFunctions, `"write"`,
		},
		{
			"reserved function", `echo '{"protocol":1,"can":["get","audit"]}'; cat >/dev/null`,
			bridge.RuleKnownFunctions, `"audit"`,
		},
		{
			"unknown field", `echo '{"protocol":1,"can":["get"],"name":"x"}'; cat >/dev/null`,
			bridge.RuleGreetsFirst, `"name"`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := shellClient(c.script)
			o.GreetingTimeout = 20 * time.Second
			if c.name == "nothing" {
				o.GreetingTimeout = 200 * time.Millisecond
			}
			_, err := o.ReadAbilities(t.Context(), hello)
			b, ok := errors.AsType[*bridge.ProtocolError](err)
			if !ok || b.Rule != c.rule || !strings.Contains(err.Error(), c.says) ||
				!harness.Definite(err) {
				t.Errorf("got %v, want the rule %q with %q", err, c.rule, c.says)
			}
		})
	}

	o := shellClient(
		`read -r hello; test "$hello" = "$WANT" && ` +
			`echo '{"protocol":1,"can":["get"],"contexts":true,"doubles":true,"collects":true,` +
			`"decrements":true,"rewrites":true}'; cat >/dev/null`,
	)
	o.Settings = map[string]string{"reads": "serializable", "ä": "\n"}
	o.Env = []string{
		`WANT={"protocol":1,"node":"n1","address":"127.0.0.1:1","nodes":{"n1":"127.0.0.1:1"},` +
			`"settings":{"reads":"serializable","\u00e4":"\n"}}`,
	}

	if able, err := o.ReadAbilities(t.Context(), hello); err != nil || len(able.Can) != 1 || !able.Contexts ||
		!able.MayApplyTwice || !able.CollectsTombstones || !able.Decrements || !able.Rewrites {
		t.Errorf("got %v, %v; want one function and all abilities", able, err)
	}
}

// Close kills a client that does not exit in time, together with its child processes.
func TestClientIsKilledWithItsChildren(t *testing.T) {
	dir := t.TempDir()
	o := shellClient(
		greet + `trap '' TERM INT HUP; sh -c 'echo $$ >child.new; mv child.new child; sleep 60' & ` +
			`wait; sleep 60`,
	)

	o.Dir = dir
	client := open(t, o)
	awaitFile(t, filepath.Join(dir, "child"))
	text, err := os.ReadFile(filepath.Join(dir, "child"))
	if err != nil {
		t.Fatal(err)
	}

	var b *bridge.ProtocolError
	if err := client.Close(); !errors.As(err, &b) || b.Rule != bridge.RuleExitsAtEOF {
		t.Errorf("got %v, want the rule %q", err, bridge.RuleExitsAtEOF)
	}
	if err := client.Close(); err != nil {
		t.Errorf("closed twice: %v", err)
	}

	child := strings.TrimSpace(string(text))
	for deadline := time.Now().Add(20 * time.Second); isAlive(child); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("its child is still there")
		}
	}
	if got := perform(t.Context(), client, put); got.Kind != harness.Fail {
		t.Errorf("a closed client: got %s %q, want fail", got.Kind, got.Error)
	}
}

// isAlive reports whether a process exists and is not a zombie.
func isAlive(pid string) bool {
	state, err := exec.Command("ps", "-o", "stat=", "-p", pid).Output()
	_, ok := errors.AsType[*exec.ExitError](err)
	return !ok && !bytes.HasPrefix(bytes.TrimSpace(state), []byte("Z"))
}

// A strictWriter fails if two goroutines write to it at once.
type strictWriter struct {
	busy sync.Mutex
	text bytes.Buffer
}

func (w *strictWriter) Write(b []byte) (int, error) {
	if !w.busy.TryLock() {
		return 0, syscall.EBUSY
	}
	defer w.busy.Unlock()
	return w.text.Write(b)
}

func TestStandardErrorCannotControlTheTerminal(t *testing.T) {
	var w strictWriter
	o := shellClient(greet + `printf 'a\033[2J\rb ##[error]\n' >&2; cat >/dev/null`)
	o.Stderr = &w
	c, err := o.Open(t.Context(), hello)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	if got := w.text.String(); !strings.Contains(got, `a\u001b[2J\rb #\u0023[error]`) {
		t.Errorf("got %q, want control characters and CI commands escaped", got)
	}
}

func TestStandardErrorIsRateLimited(t *testing.T) {
	began := time.Now()
	var w strictWriter
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			o := shellClient(greet + `yes "one of many" | head -n 100000 >&2; cat >/dev/null`)
			o.Stderr, o.ExitTimeout = &w, time.Minute // it must not be killed while it prints
			c, err := o.Open(context.Background(), hello)
			if err != nil {
				t.Error(err)
				return
			}
			_ = c.Close()
		})
	}

	clients.Wait()
	got := w.text.String()
	for _, want := range []string{"n1 ", ": one of many\n", "lines left out: more than 16 KiB a second"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in what was printed", want)
		}
	}

	// Each client has a burst of 64 KiB, then 16 KiB a second, and 1 KiB for its last lines.
	most := 4 * int(65<<10+16<<10*time.Since(began).Seconds())
	if len(got) < 4*63<<10 || len(got) > most {
		t.Errorf("got %d bytes, want four bursts and at most %d", len(got), most)
	}
}

func TestExamplesWork(t *testing.T) {
	python := bridgetest.Python(t)
	_, address := bridgetest.Serve(t)
	o := bridge.Options{
		Command: []string{"client.py"},
		Dir:     "../../docs/examples",
		Env:     []string{python},
	}

	c, err := o.Open(t.Context(), bridge.Hello{Node: "n1", Address: address})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()

	if got := perform(t.Context(), c, put); got.Kind != harness.OK {
		t.Errorf("got %s %q, want ok", got.Kind, got.Error)
	}

	got := perform(t.Context(), c, harness.Op{F: harness.Get, Key: "k"})
	if got.Kind != harness.OK ||
		harness.SiblingSet(got.Siblings) != harness.SiblingSet([]harness.Sibling{{Value: "v"}}) {
		t.Errorf("got %+v, want ok with the value v", got)
	}
}
