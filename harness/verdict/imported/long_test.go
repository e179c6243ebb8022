package imported

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/history/batch"
)

// lostPuts returns a history of n puts, each followed by a get that finds nothing.
func lostPuts(n, keys, valueBytes int) []string {
	var ops []string
	for i := range n {
		key := fmt.Sprintf(`"key":"%d"`, i%keys)
		put := fmt.Sprintf(`put %s,"value":"%0*d"`, key, valueBytes, i)
		ops = append(ops, "2 0 invoke "+put, "2 0 ok "+put, "2 0 invoke get "+key, "2 0 ok get "+key)
	}
	return ops
}

func TestCheckRefusesOnlyWhatMustBeLoadedAndCannotFit(t *testing.T) {
	manyKeys := lostPuts(1000, 1000, 1)
	for name, c := range map[string]struct {
		text        string
		options     Options
		wantRefusal bool
	}{
		"many keys":               {text: jsonLines(manyKeys...)},
		"initial values":          {text: jsonLines(manyKeys...), options: Options{Initial: "x"}},
		"a report":                {jsonLines(manyKeys...), Options{KeepHistory: true}, true},
		"lines to sort":           {text: jsonLines(append(manyKeys, "1 1 invoke get")...), wantRefusal: true},
		"small values of one key": {text: jsonLines(lostPuts(200, 1, 1)...)},
		"large values of one key": {text: jsonLines(lostPuts(200, 1, 4000)...), wantRefusal: true},
		"large EDN":               {text: strings.Repeat(formatEDN("0 invoke read nil"), 20_000), wantRefusal: true},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "history")
			o := c.options
			o.Model, o.Budget, o.memoryBytes, o.spillBytes = "register", time.Hour, 1<<20, 1
			checker, err := New(o)
			if err = errors.Join(err, os.WriteFile(file, []byte(c.text), 0o600)); err != nil {
				t.Fatal(err)
			}

			res, _, err := checker.Check(t.Context(), file)
			isRefused := strings.Contains(fmt.Sprint(err, res.Reasons), batch.ErrTooLarge.Error())
			if isRefused != c.wantRefusal || !isRefused && res.Verdict != invalid {
				t.Errorf("got %q and %v, want a refusal (%t) or else a violation", res.Reasons, err, c.wantRefusal)
			}
		})
	}
}

// concatenatedLogs is valid only if it is sorted by time.
var concatenatedLogs = jsonLines("5 0 invoke get", `6 0 ok get "siblings":[{"value":"a"}]`,
	`1 1 invoke put "value":"a"`, `2 1 ok put "value":"a"`)

func TestConcatenatedLogsAreSortedForEveryRegisterModel(t *testing.T) {
	for _, model := range registerModels {
		expectOutcome(t, concatenatedLogs, model, valid, "sorted by time")
	}
}

func TestPipeCanBeReadAgain(t *testing.T) {
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}

	written := make(chan error, 1)
	go func() {
		_, err := out.WriteString(strings.ReplaceAll(concatenatedLogs, "\n", strings.Repeat("\n", 100_000)))
		written <- errors.Join(err, out.Close())
	}()

	c, err := New(Options{Model: "register", Initial: "0", Budget: time.Minute})
	if err != nil {
		t.Fatal(err)
	}

	res, _, err := c.Check(t.Context(), fmt.Sprint("/dev/fd/", in.Fd()))
	if err = errors.Join(err, in.Close(), <-written); err != nil || res.Verdict != valid {
		t.Errorf("got %s with %q and %v, want valid", res.Verdict, res.Reasons, err)
	}
}
