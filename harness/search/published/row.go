package published

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/output"
)

// A Row records how often a finding was reproduced.
type Row struct {
	Test    Tally `json:"test"`
	Control Tally `json:"control,omitzero"`
}

// A Tally counts the runs of one command.
type Tally struct {
	Flags     string `json:"flags"`
	Version   string `json:"version,omitempty"` // of the store
	Guarantee string `json:"guarantee,omitempty"`
	Runs      int    `json:"runs"`
	Expected  int    `json:"expected"` // runs that showed the anomaly; for a control, valid runs
	Unknown   int    `json:"unknown,omitempty"`
	Seconds   []int  `json:"seconds"` // of each run, without building images
}

func (t *Tally) add(res harness.Result, expected bool, took time.Duration) {
	t.Version, t.Guarantee = res.Plan.Terms.Version, res.Plan.Terms.Guarantee
	t.Runs++
	t.Seconds = append(t.Seconds, int(took.Round(time.Second).Seconds()))
	if expected {
		t.Expected++
	} else if res.Verdict == harness.Unknown {
		t.Unknown++
	}
}

// MedianRunTime returns the median time of a run.
func (t Tally) MedianRunTime() time.Duration {
	if len(t.Seconds) == 0 {
		return 0
	}
	return time.Duration(slices.Sorted(slices.Values(t.Seconds))[len(t.Seconds)/2]) * time.Second
}

// Verdict is valid if the finding was reproduced at least once, and its control passed at least
// once and never failed. It is unknown if the finding or the control had only inconclusive runs.
func (r Row) Verdict() harness.Verdict {
	t, c := r.Test, r.Control
	switch {
	case t.Expected == 0 && t.Runs > t.Unknown, c.Runs > c.Expected+c.Unknown:
		return harness.Invalid
	case t.Expected == 0, c.Flags != "" && c.Expected == 0:
		return harness.Unknown
	}
	return harness.Valid
}

var recordKind = output.NewKind("a record of findings", `\{\s*(?:\}|"[^"]+":\s*\{\s*"test":\s*\{\s*"flags":)`)

// LoadRows reads rows by the names of their findings. A file that is empty or does not exist has
// none. It refuses any other JSON, which [SaveRow] would destroy.
func LoadRows(file string) (map[string]Row, error) {
	if err := recordKind.CheckNamed(file); err != nil {
		return nil, err
	}

	rows := map[string]Row{}
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return rows, nil
	}
	if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, &rows)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a record of findings: %w", file, err)
	}
	return rows, nil
}

// SaveRow replaces one row in a file, and keeps the others.
func SaveRow(file, name string, row Row) error {
	rows, err := LoadRows(file)
	if err != nil {
		return err
	}
	rows[name] = row
	data, _ := json.MarshalIndent(rows, "", " ") // strings and numbers always marshal
	return os.WriteFile(file, append(data, '\n'), 0o644)
}
