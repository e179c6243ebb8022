package repro

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/legacy"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis/schedule"
)

// caseFormatVersion is the version of a case's file.
const caseFormatVersion = 1

// earlierRunsFile is a file in a run's folder. It lists the earlier runs on the same nodes.
const earlierRunsFile = "earlier.json"

// A Case describes how to reproduce a failure: the run that fails, and any earlier runs on the same
// nodes.
type Case struct {
	Format  int    `json:"cartwheel_regression"`
	Failure string `json:"failure"` // its name
	// A run shows the failure only from this size on, because an older bug causes smaller ones.
	AtLeast int `json:"at_least,omitempty"`
	// The failure has shown in a replay that reached none of its crash points, so a run that misses
	// them is a valid test too.
	PointsOptional bool `json:"points_optional,omitempty"`
	// While the store had the bug, the case was replayed Tries times and failed Shown times.
	Shown int `json:"shown"`
	Tries int `json:"tries"`
	// From the last replay that failed: the checker that reported the failure, the claims that were
	// violated, and the number of successful operations. Files of earlier releases lack these
	// fields.
	Checker    string   `json:"checker,omitempty"`
	Claims     []string `json:"claims,omitempty"`
	Operations int      `json:"operations,omitempty"`
	Run
	Earlier []Run `json:"earlier,omitempty"` // they run first, on the same nodes
}

// RunOf returns the run that gave a result. Its folder must still exist.
func RunOf(res harness.Result) (Run, error) {
	t, err := engine.LoadTest(res.Dir)
	return recordedRun(t, res), err
}

// SaveEarlierRuns records the earlier runs on the same nodes in dir, the folder of a run.
func SaveEarlierRuns(dir string, runs []Run) error {
	if len(runs) == 0 || dir == "" {
		return nil
	}
	data, err := json.Marshal(runs)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, earlierRunsFile), data, 0o644)
}

// readEarlierRuns is the reverse of [SaveEarlierRuns].
func readEarlierRuns(dir string) (runs []Run, err error) {
	file := filepath.Join(dir, earlierRunsFile)
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &runs)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, engine.Invalidf("%s: %w", file, err)
	}
	upgradeStoredRuns(runs)
	return runs, nil
}

// recordedRun returns the run that repeats a result.
func recordedRun(t engine.Test, res harness.Result) Run {
	return Run{t, schedule.AsRecorded(res.Plan.Schedule)}
}

// upgradeStoredRuns gives stored runs the current names of their faults, and the outcomes of their
// changes.
func upgradeStoredRuns(runs []Run) {
	for i, r := range runs {
		runs[i].Test.Nemesis, runs[i].Faults = legacy.Nemesis(r.Test.Nemesis), schedule.AsRecorded(r.Faults)
	}
}

// InstancesWithSymptom returns the anomalies of a stored run that have a symptom, with their
// evidence.
func InstancesWithSymptom(res harness.Result, symptom string) ([]failure.Instance, error) {
	earlier, err := readEarlierRuns(res.Dir)
	return Case{Failure: failure.Name(symptom, nil), Earlier: earlier}.matchingInstances(res), err
}

// matchingInstances returns the anomalies of a run that have the case's symptom, in the case's
// workload.
func (c Case) matchingInstances(res harness.Result) []failure.Instance {
	all, least := failure.InstancesInRun(res, c.earlierFaultKinds()), max(c.AtLeast, 1)
	if failure.IsDegradation(c.Failure) {
		all = c.measuredDegradations(res)
	}
	if failure.AnomalyKind(c.Failure) == failure.FrequentErrors {
		least = max(least, failure.ErrorOddsMin)
	}

	workload := c.workload()
	return slices.DeleteFunc(all, func(in failure.Instance) bool {
		return !in.HasName(c.symptom()) || workload != "" && in.Workload != workload || in.Size < least
	})
}

// measuredDegradations returns what a run has measured of the case's degradation, in any size.
func (c Case) measuredDegradations(res harness.Result) (found []failure.Instance) {
	all, _ := failure.MeasureDegradations(res) // without its measurement, the run counts as inconclusive
	for _, m := range all {
		if m.Is(c.Failure) {
			found = append(found, m.Instance)
		}
	}
	return found
}

// withRun returns a case for the same failure, without counts and without earlier runs.
func (c Case) withRun(r Run) Case { return Case{Failure: c.Failure, AtLeast: c.AtLeast, Run: r} }

// DegradationCase returns the case that reproduces the named degradation of a stored run. t is the
// run's test.
func DegradationCase(res harness.Result, t engine.Test, name string) (Case, error) {
	c := Case{Failure: name, Run: recordedRun(t, res)}
	if len(c.matchingInstances(res)) == 0 {
		return c, fmt.Errorf("the run does not show %q: give the whole name that the hunt has printed", name)
	}
	return c, nil
}

// workload returns the workload in which the failure must occur, or "" if any workload counts. The
// workload matters because the same symptom in another workload can be an older bug.
//
// Earlier releases ignored the workload in a failure's name. A file that they saved may not run the
// named workload, or may record the checker of another workload. For such a file, any workload
// counts.
func (c Case) workload() string {
	name := failure.Parse(c.Failure).Workload
	foundIn := legacy.WorkloadOfChecker(c.Checker, c.Test.Workload)
	if !slices.Contains(c.workloads(), name) || foundIn != "" && foundIn != name {
		return ""
	}
	return name
}

// earlierFaultKinds returns the kinds of fault of the earlier runs.
func (c Case) earlierFaultKinds() []string {
	var faults []harness.Fault
	for _, r := range c.Earlier {
		faults = append(faults, r.Faults...)
	}
	return failure.FaultKinds(faults)
}

// CaseOf returns the case that reproduces a symptom of a stored run. t is the run's test. If one of
// the given names matches the anomaly, the case's failure gets that name. Otherwise the failure
// gets the name that a hunt would propose.
func CaseOf(res harness.Result, t engine.Test, symptom string, names ...string) (c Case, err error) {
	c = Case{Failure: failure.Name(symptom, nil), Run: recordedRun(t, res)}
	c.Earlier, err = readEarlierRuns(res.Dir)

	// The earlier runs may turn out to be needless, so the name has only faults of this run.
	instances := Case{Failure: c.Failure}.matchingInstances(res)
	for _, in := range instances {
		if name := in.Among(names); failure.Parse(name).Symptom == symptom {
			c.Failure = name
			return c, err
		}
	}

	// A given name whose faults do not match still selects the workload.
	selected := slices.DeleteFunc(slices.Clone(instances), func(in failure.Instance) bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			s := failure.Parse(name)
			return s.Symptom == symptom && s.Workload != "" && s.Workload == in.Workload
		})
	})

	var triage failure.Triage
	if len(selected) > 0 {
		instances, triage.AlwaysNameWorkload = selected, true
	}
	if failures := triage.Classify(instances); len(failures) > 0 {
		c.Failure = failures[0].Name
	}
	return c, err
}

// WithChecksOf takes a run that has shown the failure, and returns the case with that run's
// checker, violated claims and number of successful operations. A later run counts as passed only
// if it makes the same checks and completes a comparable number of operations.
func (c Case) WithChecksOf(res harness.Result) Case {
	var s failure.Symptom
	if found := c.matchingInstances(res); len(found) > 0 {
		s = found[0].Symptom
	}
	c.Checker, c.Claims, c.Operations = s.Checker, nil, res.Stats.OK
	for _, claim := range res.Claims {
		if claim.Checker == s.Checker && claim.Outcome == harness.ClaimViolated {
			c.Claims = append(c.Claims, claim.Name)
		}
	}
	return c
}

// WithoutLocalPaths returns the case without references to the machine on which it ran.
func (c Case) WithoutLocalPaths() Case {
	local := func(text string) string { return text }
	if c.Test.Dir != "" { // fault scripts are named by their paths
		below := regexp.MustCompile(`(^|[ ,])` + regexp.QuoteMeta(c.Test.Dir+"/"))
		local = func(text string) string { return below.ReplaceAllString(text, "$1./") }
	}

	strip := func(r *Run) {
		t := r.Test.WithRelativePaths(r.Test.Dir)
		t.Dir, t.Schedule, t.Overlay, t.Mutant, t.Capture = "", "", "", "", ""
		t.Nemesis = local(t.Nemesis)
		r.Test, r.Faults = t, slices.Clone(r.Faults)
		for i, f := range r.Faults {
			r.Faults[i].Name = local(f.Name)
		}
	}

	strip(&c.Run)
	c.Failure, c.Earlier = local(c.Failure), slices.Clone(c.Earlier)
	for i := range c.Earlier {
		strip(&c.Earlier[i])
		c.Earlier[i].Test.Where = harness.Where{} // earlier runs use the nodes of c.Run
	}
	return c
}

// Encode returns the contents of the case's file.
func (c Case) Encode() []byte {
	c.Format = caseFormatVersion
	data, _ := json.MarshalIndent(c, "", " ") // cannot fail: the case's parts were read from JSON
	return append(data, '\n')
}

// Decode is the reverse of [Case.Encode].
func Decode(data []byte) (c Case, err error) {
	// Some editors begin a file with a byte order mark, and some write UTF-16.
	data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return c, engine.Invalidf("not a regression test: %w", err)
	}
	d := json.NewDecoder(bytes.NewReader(data))

	// Ignoring an unknown field would run the test without one of its settings, and the test might
	// pass for that reason alone.
	d.DisallowUnknownFields()
	err = d.Decode(&c)
	syntax, isSyntaxError := errors.AsType[*json.SyntaxError](err)
	switch {
	case c.Format > caseFormatVersion:
		err = fmt.Errorf("its format %d needs a newer cartwheel", c.Format)
	case isSyntaxError:
		err = fmt.Errorf("line %d: %w", 1+bytes.Count(data[:syntax.Offset], []byte("\n")), err)
	case errors.Is(err, io.EOF):
		err = errors.New("it is empty")
	case err != nil:
	case len(bytes.TrimSpace(data[d.InputOffset():])) > 0:
		err = errors.New("there is text after its end")
	case c.Format != caseFormatVersion:
		err = fmt.Errorf("its format is %d, not %d", c.Format, caseFormatVersion)
	case c.symptom() == "":
		err = fmt.Errorf("%q is not the name of a failure", c.Failure)
	case c.Shown < 0 || c.Tries < c.Shown:
		err = fmt.Errorf("it was shown in %d of %d tries", c.Shown, c.Tries)
	}
	if err != nil {
		return c, engine.Invalidf("not a regression test: %w", err)
	}

	c.Test.Nemesis, c.Faults = legacy.Nemesis(c.Test.Nemesis), schedule.AsRecorded(c.Faults)
	upgradeStoredRuns(c.Earlier)
	return c, nil
}

// CheckCanFail returns an error if an edit has left a regression test that would always pass.
func (c Case) CheckCanFail() error {
	if c.Test.Time <= 0 {
		return engine.Invalidf(`it has no "test" with a "time"`)
	}
	for _, kind := range c.faultKinds() {
		if kind != killKind && !slices.Contains(failure.FaultKinds(c.Faults), kind) {
			return engine.Invalidf(`its "faults" have no %s, which %q needs`, kind, c.Failure)
		}
	}
	return nil
}

// killKind is the only kind of fault that can occur without being scheduled: when a node crashes by
// itself, the run restarts the node and records a kill.
const killKind = "kill"

// NeedsSpontaneousCrash reports whether the failure's name has a kill that the case does not
// inject.
func (c Case) NeedsSpontaneousCrash() bool {
	return slices.Contains(c.faultKinds(), killKind) && !slices.Contains(failure.FaultKinds(c.Faults), killKind)
}

func (c Case) symptom() string { return failure.Parse(c.Failure).Symptom }

// faultKinds returns the kinds of fault in the name.
func (c Case) faultKinds() []string { return failure.Parse(c.Failure).Kinds }
