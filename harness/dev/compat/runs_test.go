package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"cartwheel/harness/engine"
	"cartwheel/nemesis/schedule"
)

// The runs that testdata/record/runs.sh has stored can still be checked, replayed, exported and
// served, with the same results.
func TestRunsAreRead(t *testing.T) {
	folder := programs(t)
	eachRelease(t, "runs.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		cartwheel := func(t *testing.T, args ...string) (string, int) {
			t.Helper()
			return run(t, folder, nil, "cartwheel", args...)
		}
		for name, want := range exitCodes(t, dir) {
			if _, err := os.Stat(filepath.Join(dir, name, "test.json")); err == nil {
				checkTestFile(t, filepath.Join(dir, name))
			}
			if out, code := cartwheel(t, "check", filepath.Join(dir, name)); code != want {
				t.Errorf("check %s ends with %d, the run did with %d:\n%s", name, code, want, out)
			}
			if !isSampled(t, path) {
				continue
			}
			// After a change of the store, a replay may produce another history. It must then say
			// so, which also shows that it has read the run.
			out, code := cartwheel(t, "replay", filepath.Join(dir, name))
			if !strings.Contains(out, "EQUAL") &&
				(code != 255 || !strings.Contains(out, "came from a build with other source")) {
				t.Errorf("replay %s ends with %d and compares nothing:\n%s", name, code, out)
			}
		}
		want, err := os.ReadFile(filepath.Join(dir, "register.edn"))
		if err != nil {
			t.Fatal(err)
		}
		got, code := cartwheel(t, "export", "--edn", filepath.Join(dir, "register"))
		if code != 0 || !extends(got, string(want)) {
			t.Errorf("export --edn ends with %d, and other text than before:\n%s", code, got)
		}
		edn := filepath.Join(dir, "register.edn")
		if out, code := cartwheel(t, "check", "--model=register", "--independent", edn); code != 0 {
			t.Errorf("an exported history gives the exit code %d:\n%s", code, out)
		}
		schedule := "--schedule=" + filepath.Join(dir, "cart", "schedule.json")
		out, code := cartwheel(t, "test", "--cluster=sim", schedule, "--seed=7", "--time=5s")
		if code != 0 || !strings.Contains(out, "partition one-way") {
			t.Errorf("a stored schedule is played with %d:\n%s", code, out)
		}
		checkServed(t, folder, dir)
	})
}

// The release has run etcd under crash points and stalls, and found it valid.
func TestRunWithCrashPointsIsRead(t *testing.T) {
	eachRelease(t, "points.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		checkTestFile(t, dir)
		file := filepath.Join(dir, "schedule.json")
		faults, err := schedule.Decode([]byte(strings.Join(lines(t, file), "\n")))
		if err != nil {
			t.Fatal(err)
		}
		loaded, err := schedule.Encode(faults)
		if err != nil {
			t.Fatal(err)
		}
		checkFieldsAreKept(t, file, loaded)
		if out, code := run(t, programs(t), nil, "cartwheel", "check", dir); code != 0 {
			t.Errorf("check exits with %d, want 0:\n%s", code, out)
		}
	})
}

// Up to b0c447e the reference store had the workload "episodes". That release has simulated it
// alone, and together with "anything".
func TestRunsOfModelTestsAreChecked(t *testing.T) {
	eachRelease(t, "model-tests.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		for name, want := range exitCodes(t, dir) {
			out, code := run(t, programs(t), nil, "cartwheel", "check", filepath.Join(dir, name))
			if code != want {
				t.Errorf("check %s exits with %d, want %d:\n%s", name, code, want, out)
			}
			if out, code := run(t, programs(t), nil, "cartwheel", "replay", filepath.Join(dir, name)); code != 254 {
				t.Errorf("replay %s exits with %d, want a refusal with 254:\n%s", name, code, out)
			}
		}
	})
}

// exitCodes reads codes.txt, which has the release's exit code for each folder beside it.
func exitCodes(t *testing.T, dir string) map[string]int {
	t.Helper()
	codes := map[string]int{}
	for _, line := range lines(t, filepath.Join(dir, "codes.txt")) {
		name, text, _ := strings.Cut(line, " ")
		code, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		codes[name] = code
	}
	return codes
}

// checkTestFile checks that loading a run's test.json keeps every field and its value. The loader
// ignores unknown fields, so a renamed one would silently change what replay and shrink run.
func checkTestFile(t *testing.T, dir string) {
	t.Helper()
	test, err := engine.LoadTest(dir)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := json.Marshal(test)
	if err != nil {
		t.Fatal(err)
	}
	checkFieldsAreKept(t, filepath.Join(dir, "test.json"), loaded)
}

// checkFieldsAreKept checks that loaded has every field of a JSON file, with the same value.
func checkFieldsAreKept(t *testing.T, file string, loaded []byte) {
	t.Helper()
	stored, err := os.ReadFile(file)
	var was, is any
	if err := errors.Join(err, json.Unmarshal(stored, &was), json.Unmarshal(loaded, &is)); err != nil {
		t.Fatal(err)
	}
	for _, field := range jsonFields(was, "") {
		if !slices.Contains(jsonFields(is, ""), field) {
			t.Errorf("%s has %s, but was loaded as %s", file, field, loaded)
		}
	}
}

// Merging the checkpoints that testdata/record/hunts.sh has stored gives the release's verdicts.
func TestHuntCheckpointsAreRead(t *testing.T) {
	eachRelease(t, "hunts.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		for name, want := range exitCodes(t, dir) {
			out, code := runIn(t, dir, programs(t), nil, "cartwheel", "hunt", "merge", name)
			if code != want {
				t.Errorf("hunt merge %s exits with %d, want %d:\n%s", name, code, want, out)
			}
			// A failure keeps the command that reproduces it.
			if want == 1 && !strings.Contains(out, "--workload register") {
				t.Errorf("hunt merge %s shows no command for the failure:\n%s", name, out)
			}
		}
	})
}

// extends reports whether an EDN export has the same maps as an earlier one. Fields may have been
// added.
func extends(now, before string) bool {
	maps := func(text string) []string {
		return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "{") // messages on standard error
		})
	}
	lines, old := maps(now), maps(before)
	return slices.EqualFunc(lines, old, func(line, old string) bool {
		return line == old || strings.HasPrefix(line, strings.TrimSuffix(old, "}")+", :")
	})
}

// checkServed checks that "cartwheel serve" shows the runs of a folder.
func checkServed(t *testing.T, folder, dir string) {
	t.Helper()
	program := filepath.Join(folder, "cartwheel")
	cmd := exec.Command(program, "serve", "--addr", "127.0.0.1:0", "--results", dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		_ = cmd.Wait()
	}()
	line, err := bufio.NewReader(out).ReadString('\n')
	url := regexp.MustCompile(`http://127\.0\.0\.1:\d+/`).FindString(line)
	if err != nil || url == "" {
		t.Fatalf("serve says %q, %v; want its address", line, err)
	}
	for page, want := range map[string]string{
		"": "register", "cart/": "partition", "cart/history.jsonl": `"kind":"invoke"`,
	} {
		r, err := http.Get(url + page)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != http.StatusOK || !strings.Contains(string(text), want) {
			t.Errorf("serve shows /%s with %s, %v, and without %q", page, r.Status, err, want)
		}
	}
}

// Scripts depend on the exit codes: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 failure of
// the harness.
func TestExitCodes(t *testing.T) {
	folder, dir := programs(t), t.TempDir()
	const stale = `{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","key":"x","value":"1"}
{"index":1,"time":2,"process":0,"kind":"ok","f":"put","key":"x","value":"1"}
{"index":2,"time":3,"process":1,"kind":"invoke","f":"get","key":"x"}
{"index":3,"time":4,"process":1,"kind":"ok","f":"get","key":"x"}
`
	write := func(name, text string) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return name
	}
	valid := write("valid.jsonl", strings.TrimSuffix(stale, "}\n")+`,"siblings":[{"value":"1"}]}`)
	twice := write("twice.jsonl", stale+stale)
	for _, c := range []struct {
		args string
		want int
	}{
		{"cartwheel check --model register " + valid, 0},
		{"cartwheel check --model register " + write("stale.jsonl", stale), 1},
		{"cartwheel check --model register " + twice, 2},
		{"cartwheel check --model register " + dir + "/none", 254},
		{"cartwheel test --nonsense", 254},
		{"cartwheelctl --help", 0},
		{"cartwheelctl get", 254},
		{"cartwheeld", 1},
		{"shaper", 1},
	} {
		words := strings.Fields(c.args)
		if out, code := run(t, folder, nil, words[0], words[1:]...); code != c.want {
			t.Errorf("%s ends with %d, want %d:\n%s", c.args, code, c.want, out)
		}
	}
}
