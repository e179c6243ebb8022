package imported

import (
	"flag"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/verdict/imported/importedtest"
)

// Outcomes of a check.
const (
	valid, invalid, unknown = harness.Valid, harness.Invalid, harness.Unknown

	refused harness.Verdict = "refused" // New or Check returned an error
)

// checkFile checks a file, and returns the outcome with what the command would print. args are the
// model and then flags of the command.
func checkFile(t *testing.T, name, args string) (harness.Verdict, string) {
	t.Helper()
	words := strings.Fields(args)
	o := Options{Model: words[0], Budget: time.Minute}
	flags := flag.NewFlagSet("check", flag.ContinueOnError)
	flags.StringVar(&o.Initial, "initial", "", "")
	flags.StringVar(&o.Order, "order", "", "")
	flags.StringVar(&o.Isolation, "promises", "", "")
	flags.BoolVar(&o.Overdrafts, "allow-negative-balances", false, "")
	flags.Func("total", "", func(s string) error {
		total, err := strconv.ParseInt(s, 10, 64)
		o.Total = &total
		return err
	})
	if err := flags.Parse(words[1:]); err != nil {
		t.Fatal(err)
	}
	c, err := New(o)
	if err != nil {
		return refused, err.Error()
	}
	res, _, err := c.Check(t.Context(), name)
	if err != nil {
		return refused, err.Error()
	}

	c.spillBytes = 1
	long, _, err := c.Check(t.Context(), name)
	if err != nil || long.Verdict != res.Verdict || long.Stats != res.Stats {
		t.Errorf("in batches: got %s with %q and %v, want %s", long.Verdict, long.Reasons, err, res.Verdict)
	}

	var out strings.Builder
	if err := report.WriteText(&out, res); err != nil {
		t.Fatal(err)
	}
	return res.Verdict, out.String()
}

// checkText is checkFile for the content of a file.
func checkText(t *testing.T, text, args string) (harness.Verdict, string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return checkFile(t, name, args)
}

// expectOutcome fails the test unless a history has the outcome, and the output contains says.
func expectOutcome(t *testing.T, text, args string, want harness.Verdict, says string) {
	t.Helper()
	if got, out := checkText(t, text, args); got != want || !strings.Contains(out, says) {
		t.Errorf("--model %s: got %s, want %s and %q in\n%s\nfor\n%s", args, got, want, says, out, text)
	}
}

var formatEDN, jsonLines = importedtest.EDN, importedtest.JSONLines
