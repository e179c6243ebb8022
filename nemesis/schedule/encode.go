package schedule

import (
	"bytes"
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"cartwheel/harness"
	"cartwheel/nemesis/grudge"
)

// Encode writes a schedule as a JSON list of faults. Times are nanoseconds, as
// everywhere in a run's folder.
func Encode(faults []harness.Fault) ([]byte, error) {
	if faults == nil {
		faults = []harness.Fault{}
	}
	data, err := jsonv1.MarshalIndent(faults, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode schedule: %w", err)
	}
	return append(data, '\n'), nil
}

// scheduleFileFault is a fault in the more lenient form that a schedule file allows.
type scheduleFileFault struct {
	harness.Fault
	Start optionalDuration `json:"start"` // overrides Fault.Start: nanoseconds, or a duration like "2.5s"
	Stop  optionalDuration `json:"stop"`
	// Groups is an alternative to Links: it blocks the links between different groups. A node in
	// no group keeps all its links.
	Groups [][]harness.NodeID `json:"groups"`
}

// faultDurationMin is the shortest fault in a file. A shorter one cannot affect a store, and means
// that the times were written in another unit.
const faultDurationMin = 10 * time.Millisecond

// timeFormatHint says how to write a time.
const timeFormatHint = `a number counts nanoseconds, so write two seconds as "2s" or 2000000000`

// checkTimes returns an error if only one of start and stop is set, or if they are too close. If
// neither is set, [Validate] reports that.
func (e scheduleFileFault) checkTimes() error {
	switch lasts := e.Stop.at - e.Start.at; {
	case e.Start.set != e.Stop.set:
		return fmt.Errorf("it needs both a start and a stop: %s", timeFormatHint)
	case lasts > 0 && lasts < faultDurationMin:
		return fmt.Errorf("it lasts only %v, and the minimum is %v: %s", lasts, faultDurationMin, timeFormatHint)
	}
	return nil
}

type optionalDuration struct {
	at  time.Duration
	set bool
}

// UnmarshalJSON reads nanoseconds or a Go duration.
func (d *optionalDuration) UnmarshalJSON(data []byte) (err error) {
	var v any
	if err := json.Unmarshal(data, &v); err != nil {
		return err
	}

	d.set = true
	switch v := v.(type) {
	case string:
		if d.at, err = time.ParseDuration(v); err != nil {
			return fmt.Errorf("%w: %s", err, timeFormatHint)
		}
		return nil
	case float64:
		// A positive time below one millisecond was almost certainly written in the wrong unit.
		if (v <= 0 || v >= float64(time.Millisecond)) && math.Abs(v) < 1<<53 {
			d.at = time.Duration(v)
			return nil
		}
	}
	return fmt.Errorf("%.40s is not a plausible time: %s", data, timeFormatHint)
}

// Decode reads a schedule and sorts it by start. Syntax errors and unknown fields are reported
// with their line number. It refuses times that appear to be in a unit other than nanoseconds.
// Call [Validate] before running the schedule.
func Decode(data []byte) ([]harness.Fault, error) {
	// Some editors begin a file with a byte order mark, and some write UTF-16.
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}

	var lines []scheduleFileFault
	if err := json.Unmarshal(data, &lines, strictJSON); err != nil {
		return nil, fmt.Errorf("schedule line %d: %w", jsonErrorLineNumber(data, err), rewordJSONError(err))
	}
	if lines == nil {
		return nil, errors.New("schedule: want a list of faults, got null")
	}

	faults := make([]harness.Fault, len(lines))
	for i, e := range lines {
		faults[i] = e.Fault
		faults[i].Start, faults[i].Stop = e.Start.at, e.Stop.at
		if err := e.checkTimes(); err != nil {
			return nil, fmt.Errorf("schedule: %s: %w", faultLabel(e.Fault, i), err)
		}
		if len(e.Groups) > 0 {
			if len(e.Links) > 0 {
				return nil, fmt.Errorf("schedule: fault %s has both links and groups: use only one", e.ID)
			}
			faults[i].Links = grudge.Groups(e.Groups)
		}
	}

	slices.SortStableFunc(faults, func(a, b harness.Fault) int { return cmp.Compare(a.Start, b.Start) })
	return faults, nil
}

// strictJSON holds the JSON options for schedules: those of encoding/json, except that unknown and
// duplicate fields are errors.
var strictJSON = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.RejectUnknownMembers(true),
	jsontext.AllowDuplicateNames(false), jsonv1.ReportErrorsWithLegacySemantics(false))

// jsonErrorLineNumber finds the text line of a JSON error.
func jsonErrorLineNumber(data []byte, err error) int {
	var semanticErr *json.SemanticError
	var broken *jsontext.SyntacticError
	at := int64(0)
	switch {
	case errors.As(err, &semanticErr):
		at = semanticErr.ByteOffset
	case errors.As(err, &broken):
		at = broken.ByteOffset
	}
	return 1 + bytes.Count(data[:min(int(at), len(data))], []byte("\n"))
}

// rewordJSONError rewords a JSON error without the names of Go types.
func rewordJSONError(err error) error {
	if semanticErr, ok := errors.AsType[*json.SemanticError](err); ok {
		_, field, _ := strings.Cut(strings.TrimPrefix(string(semanticErr.JSONPointer), "/"), "/")
		switch {
		case errors.Is(err, json.ErrUnknownName):
			return fmt.Errorf("there is no field %q", field)
		case semanticErr.Err != nil:
			return fmt.Errorf("field %q: %w", field, semanticErr.Err)
		case field != "":
			return fmt.Errorf("field %q cannot be a %s", field, semanticErr.JSONKind)
		}
		return errors.New("want a list of faults")
	}
	return err
}

// Validate returns all problems that prevent a schedule from running on these nodes within a load
// of the given length.
func Validate(faults []harness.Fault, nodes []harness.NodeID, span time.Duration) error {
	var errs []error
	seen := make(map[string]bool)
	for i, f := range faults {
		reportProblem := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("%s: %w", faultLabel(f, i), fmt.Errorf(format, args...)))
		}
		switch {
		case f.ID == "":
			reportProblem("it has no id")
		case seen[f.ID]:
			reportProblem("the id is taken")
		}

		seen[f.ID] = true
		if f.Kind == "" {
			reportProblem("it has no kind")
		}
		if f.Start < 0 {
			reportProblem("it starts at %v, before the load", f.Start)
		}
		if f.Start == 0 && f.Stop == 0 {
			reportProblem("it has no start and no stop: %s", timeFormatHint)
		} else if f.Stop <= f.Start {
			reportProblem("it stops at %v, not after its start at %v", f.Stop, f.Start)
		}

		if f.Stop > span {
			reportProblem("it stops at %v, after the load's end at %v", f.Stop, span)
		}
		if f.Intervention != nil {
			if err := f.Intervention.Valid(f, nodes); err != nil {
				reportProblem("%w", err)
			}
		} else if len(f.Links) == 0 && len(f.Nodes) == 0 && f.Spare == "" && f.Role == nil {
			reportProblem("it has neither links nor nodes")
		}
		if slices.Contains(nodes, f.Spare) {
			reportProblem("the machine %q that it adds is one of the cluster %v", f.Spare, nodes)
		}

		validateTargets(f, withAddedNodes(nodes, faults, f), reportProblem)
		validateParameters(f, reportProblem)
		validateTrigger(f, reportProblem)
	}
	return errors.Join(errs...)
}

// withAddedNodes returns the nodes of a cluster, and those that other faults add before f.
func withAddedNodes(nodes []harness.NodeID, faults []harness.Fault, f harness.Fault) []harness.NodeID {
	nodes = slices.Clone(nodes)
	for _, earlier := range faults {
		if earlier.Spare != "" && earlier.Start < f.Start {
			nodes = append(nodes, earlier.Spare)
		}
	}
	return nodes
}

// AsRecorded returns the faults of a stored run, so that a replay ends each change of members as
// the run did. A run records if a change has stayed, so it has undone all others.
func AsRecorded(faults []harness.Fault) []harness.Fault {
	faults = slices.Clone(faults)
	for i, f := range faults {
		if f.CanStay() && f.Then == "" {
			faults[i].Then = harness.ChangeIsUndone
		}
	}
	return faults
}

// faultLabel names the i-th fault in an error.
func faultLabel(f harness.Fault, i int) string {
	if f.ID == "" {
		return fmt.Sprintf("fault number %d", i+1)
	}
	return "fault " + f.ID
}

// validateParameters checks a fault's signal, outcome, shape, skew, disk fault and point.
func validateParameters(f harness.Fault, reportProblem func(string, ...any)) {
	if !slices.Contains([]string{"", "KILL", "TERM"}, f.Signal) {
		reportProblem("signal %q: KILL or TERM", f.Signal)
	}

	if f.Then != "" && (!f.CanStay() || !f.Stays() && f.Then != harness.ChangeIsUndone) {
		reportProblem(`"then" is %q: a join, a leave or a replacement may have "stay" or "undo"`, f.Then)
	}

	var errs []error
	if f.Shape != nil {
		errs = append(errs, f.Shape.Valid())
	}
	if f.Skew != nil {
		errs = append(errs, f.Skew.Valid())
	}

	if f.Disk != nil {
		errs = append(errs, f.Disk.Valid())
	}
	if f.Point != nil {
		errs = append(errs, f.Point.Valid())
	}
	if err := errors.Join(errs...); err != nil {
		reportProblem("%w", err)
	}
}

// triggerWaitMax is the longest time for which a trigger may hold up a schedule.
const triggerWaitMax = 10 * time.Minute

func validateTrigger(f harness.Fault, reportProblem func(string, ...any)) {
	switch trigger := f.On; {
	case trigger == nil:
	case (trigger.During == "") == (trigger.Event == ""):
		reportProblem(`"on" needs either "during" or "event"`)
	case !slices.Contains([]string{"", "membership", "operator"}, trigger.During):
		reportProblem(`"during" is %q: want membership or operator`, trigger.During)
	case trigger.Lasts < 0 || trigger.Lasts > triggerWaitMax:
		reportProblem(`"lasts" is %v: want nanoseconds, up to %v`, trigger.Lasts, triggerWaitMax)
	case trigger.Within < faultDurationMin || trigger.Delay < 0 || max(trigger.Within, trigger.Delay) > triggerWaitMax:
		reportProblem(`"within" is %v and "delay" %v: want nanoseconds, from %v and 0 to %v`,
			trigger.Within, trigger.Delay, faultDurationMin, triggerWaitMax)
	}
}

// validateTargets checks that a fault's links and nodes exist, and that none is listed twice.
func validateTargets(f harness.Fault, nodes []harness.NodeID, reportProblem func(string, ...any)) {
	links := make(map[harness.Link]bool)
	for _, l := range f.Links {
		switch {
		case l.From == l.To:
			reportProblem("link from %q to itself", l.From)
		case links[l]:
			reportProblem("link from %q to %q is listed twice", l.From, l.To)
		}
		links[l] = true
		for _, n := range []harness.NodeID{l.From, l.To} {
			if n != harness.Clients && !slices.Contains(nodes, n) {
				reportProblem("no node %q in the cluster %v", n, nodes)
			}
		}
	}

	named := make(map[harness.NodeID]bool)
	for _, n := range f.Nodes {
		switch {
		case !slices.Contains(nodes, n):
			reportProblem("no node %q in the cluster %v", n, nodes)
		case named[n]:
			reportProblem("node %q is listed twice", n)
		}
		named[n] = true
	}
}
