package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartwheel/harness/bridge/bridgetest"
)

// serveList serves the Redis commands of the tutorial's client on one list. If lossy, it
// acknowledges every fifth push and drops it.
func serveList(t *testing.T, lossy bool) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	lists, pushes := map[string][]string{}, 0
	bulk := func(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
	do := func(words []string) (reply string) {
		mu.Lock()
		defer mu.Unlock()

		switch list := lists[words[1]]; {
		case words[0] == "RPUSH":
			if pushes++; !lossy || pushes%5 != 1 {
				lists[words[1]] = append(list, words[2])
			}
		case words[0] == "LPOP" && len(list) == 0:
			return "$-1\r\n"
		case words[0] == "LPOP":
			lists[words[1]] = list[1:]
			return bulk(list[0])
		case words[0] == "LRANGE":
			for _, item := range list {
				reply += bulk(item)
			}
			return fmt.Sprintf("*%d\r\n%s", len(list), reply)
		}
		return ":1\r\n"
	}

	var serving sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })

	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			serving.Go(func() {
				for in := bufio.NewScanner(c); in.Scan(); {
					_, _ = fmt.Fprint(c, do(strings.Fields(in.Text())))
				}
				_ = c.Close()
			})
		}
	})
	return l.Addr().String()
}

// inQueueProject changes to a new folder with the tutorial's programs, as a new user. It returns
// the flags that run them against a fake Redis list. If lossy is set, the load ends after a fixed
// number of operations instead of a time, so that messages are lost on a slow machine too.
func inQueueProject(t *testing.T, lossy bool) (flags []string) {
	t.Setenv("PATH", strings.TrimPrefix(bridgetest.Python(t), "PATH="))
	examples, err := filepath.Abs("../../../docs/examples")
	t.Chdir(t.TempDir())
	asNewUser(t)

	// Without site packages Python starts in half the time.
	time, edits := "1s", []string{"env python3\n", "env -S python3 -S\n"}
	if lossy {
		time, edits = "1m", append(edits, "def generate() -> dict:\n",
			"def generate(n=itertools.count()):\n    if next(n) == 30: return {'done': True}\n")
	}

	for _, name := range []string{"message_queue.py", "redis_client.py"} {
		text, unread := os.ReadFile(filepath.Join(examples, name))
		edited := strings.NewReplacer(edits...).Replace(string(text))
		err = errors.Join(err, unread, os.WriteFile(name, []byte(edited), 0o755))
	}
	if err != nil {
		t.Fatal(err)
	}

	return []string{
		"--nodes-at", "n1=" + serveList(t, lossy), "--client", "./redis_client.py",
		"--workload", "./message_queue.py", "--concurrency", "1", "--rate", "200",
		"--time", time, "--settle", "10ms", "--timeout", "1m",
	}
}

func asNewUser(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
}

// expectOutput runs a command, and returns its output if it has the exit code and all the texts.
func expectOutput(t *testing.T, args []string, code int, says ...string) string {
	t.Helper()
	got, out, stderr := cartwheel(nil, args...)
	lacks := func(text string) bool { return !strings.Contains(out+stderr+unwrap(out), text) }
	if got != code || slices.ContainsFunc(says, lacks) {
		t.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", args, got, code, says, out, stderr)
	}
	return out + stderr
}

func TestWorkloadProgramPassesACorrectQueue(t *testing.T) {
	expectOutput(t, append([]string{"test", "--count", "2"}, inQueueProject(t, false)...), exitValid,
		"the store satisfied at-least-once delivery", "2 of 2 runs: 2 valid", "--workload ./message_queue.py")
}

func TestWorkloadProgramWorksWithAllCommands(t *testing.T) {
	const headline = "INVALID: the store violated at-least-once delivery: at least"
	expectOutput(t, append([]string{"test"}, inQueueProject(t, true)...), exitInvalid, headline,
		"acknowledged message 1, but")
	run, err := filepath.Abs("results/latest")
	program := filepath.Join(run, "..", "..", "message_queue.py")
	page, unread := os.ReadFile(filepath.Join(run, "index.html"))
	if err := errors.Join(err, unread); err != nil || !strings.Contains(string(page), "message 1,") {
		t.Errorf("the report lacks the anomaly: %v", err)
	}
	t.Chdir(t.TempDir())
	expectOutput(t, []string{"check", run}, exitInvalid, headline)
	expectOutput(t, []string{"replay", run}, exitInvalid, headline)
	expectOutput(t, []string{"shrink", "--budget", "0s", run}, exitValid, "only repeated")

	// A folder that names another program, and the folder of another user.
	sent := t.TempDir()
	verdict, err := os.ReadFile(filepath.Join(run, "verdict.json"))
	err = errors.Join(err, os.CopyFS(sent, os.DirFS(run+"/")),
		os.WriteFile(filepath.Join(sent, "verdict.json"), []byte(strings.ReplaceAll(string(verdict),
			"./message_queue.py", "/usr/bin/touch "+filepath.Join(sent, "executed"))), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{sent, filepath.Join(sent, "history.jsonl")} {
		expectOutput(t, []string{"check", path}, exitUsage, "pass --workload '/usr/bin/touch")
	}
	if _, err := os.Stat(filepath.Join(sent, "executed")); err == nil {
		t.Error("check executed the program of a folder that was changed")
	}
	asNewUser(t)
	expectOutput(t, []string{"check", run}, exitUsage, "pass --workload ./message_queue.py")
	expectOutput(t, []string{"check", "--workload", program, run}, exitInvalid, headline)
}

func TestFailingWorkloadProgramMakesTheRunUnknown(t *testing.T) {
	flags := append([]string{"test"}, inQueueProject(t, false)...)
	const script = `#!/bin/sh
echo "token $2" >&2
[ "$FAULTY" = greeting ] && exit 3
read -r hello; echo '{"protocol":1,"needs":["dequeue"]}'; n=0
while read -r request; do
	n=$((n + 1))
	case "$FAULTY $n $request" in
	"generator 4 "*) exit 3 ;;
	"garbage 4 "*) echo oops ;;
	*" 6 "*) echo '{"done":true}' ;;
	*" 2 "*) echo '{"wait":true}' ;;
	*'"generate"'*) echo '{"f":"dequeue"}' ;;
	checker*) exit 3 ;;
	hang*) read -r never ;;
	*) echo '{"verdict":"valid"}' ;;
	esac
done
`

	if err := os.WriteFile("faulty.sh", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}

	flags = append(flags, "--workload", "./faulty.sh --token hunter2", "--time", "1m")
	for _, c := range []struct{ faulty, says string }{
		{"greeting", "exit status 3"},
		{"generator", "exit status 3"},
		{"garbage", `printed "oops"`},
		{"checker", "exit status 3"},
	} {
		t.Setenv("FAULTY", c.faulty)
		out := expectOutput(t, flags, exitUnknown, "UNKNOWN: ", c.says, "ends with: token ***")
		history, _ := os.ReadFile("results/latest/history.jsonl")
		log, _ := os.ReadFile("results/latest/logs/clients.log")
		if c.faulty != "greeting" &&
			(strings.Count(string(history), `"dequeue"`) < 4 || !strings.Contains(string(log), "token ***")) {
			t.Errorf("%s: the history or the log was not kept:\n%s%s", c.faulty, history, log)
		}
		if strings.Contains(out, "hunter2") {
			t.Errorf("%s: the secret was printed:\n%s", c.faulty, out)
		}
	}

	t.Setenv("FAULTY", "hang")
	t.Setenv("CARTWHEEL_SECRET_TOKEN", "hunter2")
	expectOutput(t, []string{"check", "--budget", "200ms", "results/latest"}, exitUnknown,
		"the workload program gave no answer")
	expectOutput(t, append(flags, "--workload", "./absent.py"), exitUsage, "./absent.py does not exist")
	expectOutput(t, []string{"test", "--workload", "./faulty.sh"}, exitUsage, "needs a third-party store")
}
