package schedule

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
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

// line is a fault as people may write it.
type line struct {
	harness.Fault
	Start moment `json:"start"` // instead of the fault's: nanoseconds, or like "2.5s"
	Stop  moment `json:"stop"`
	// Groups is another way to say Links: nodes of different groups do not hear each other,
	// one of no group hears all.
	Groups [][]harness.NodeID `json:"groups"`
}

// faultMin is the shortest fault in a file. A shorter one cannot affect a store, and means that
// the times were written in another unit.
const faultMin = 10 * time.Millisecond

// units says how to write a time.
const units = `a number counts nanoseconds, so write two seconds as "2s" or 2000000000`

// checkTimes refuses times that are incomplete or too close. Without any, [Validate] refuses the
// fault.
func (l line) checkTimes() error {
	switch lasts := l.Stop.at - l.Start.at; {
	case l.Start.set != l.Stop.set:
		return fmt.Errorf("it needs both a start and a stop: %s", units)
	case lasts > 0 && lasts < faultMin:
		return fmt.Errorf("it lasts only %v, and the least is %v: %s", lasts, faultMin, units)
	}
	return nil
}

type moment struct {
	at  time.Duration
	set bool
}

// UnmarshalJSON reads nanoseconds or a Go duration.
func (m *moment) UnmarshalJSON(data []byte) (err error) {
	var v any
	if err := json.Unmarshal(data, &v); err != nil {
		return err
	}
	m.set = true
	switch v := v.(type) {
	case string:
		if m.at, err = time.ParseDuration(v); err != nil {
			return fmt.Errorf("%w: %s", err, units)
		}
		return nil
	case float64:
		// Nobody means an instant within the first millisecond, other than 0.
		if (v <= 0 || v >= float64(time.Millisecond)) && math.Abs(v) < 1<<53 {
			m.at = time.Duration(v)
			return nil
		}
	}
	return fmt.Errorf("%.40s is not a plausible time: %s", data, units)
}

// Decode reads a schedule and sorts it by start. Errors in the text name its line, a
// misspelt field is one of them. It refuses times that look like another unit than
// nanoseconds. Call [Validate] before playing it.
func Decode(data []byte) ([]harness.Fault, error) {
	// Some editors begin a file with a byte order mark, and some write UTF-16.
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	var lines []line
	if err := json.Unmarshal(data, &lines, typed); err != nil {
		return nil, fmt.Errorf("schedule line %d: %w", lineOf(data, err), reason(err))
	}
	if lines == nil {
		return nil, errors.New("schedule: want a list of faults, got null")
	}
	faults := make([]harness.Fault, len(lines))
	for i, l := range lines {
		faults[i] = l.Fault
		faults[i].Start, faults[i].Stop = l.Start.at, l.Stop.at
		if err := l.checkTimes(); err != nil {
			return nil, fmt.Errorf("schedule: %s: %w", nameOf(l.Fault, i), err)
		}
		if len(l.Groups) > 0 {
			if len(l.Links) > 0 {
				return nil, fmt.Errorf("schedule: fault %s has links and groups: which of them?",
					l.ID)
			}
			faults[i].Links = grudge.Groups(l.Groups)
		}
	}
	slices.SortStableFunc(faults, func(a, b harness.Fault) int {
		return cmp.Compare(a.Start, b.Start)
	})
	return faults, nil
}

// typed are the rules for schedules: as encoding/json reads them, but a misspelt field is an error.
var typed = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.RejectUnknownMembers(true),
	jsontext.AllowDuplicateNames(false), jsonv1.ReportErrorsWithLegacySemantics(false))

// lineOf finds the text line of a JSON error.
func lineOf(data []byte, err error) int {
	var wrong *json.SemanticError
	var broken *jsontext.SyntacticError
	at := int64(0)
	switch {
	case errors.As(err, &wrong):
		at = wrong.ByteOffset
	case errors.As(err, &broken):
		at = broken.ByteOffset
	}
	return 1 + bytes.Count(data[:min(int(at), len(data))], []byte("\n"))
}

// reason leaves out of an error what it says of Go's types.
func reason(err error) error {
	var wrong *json.SemanticError
	if errors.As(err, &wrong) {
		_, field, _ := strings.Cut(strings.TrimPrefix(string(wrong.JSONPointer), "/"), "/")
		switch {
		case errors.Is(err, json.ErrUnknownName):
			return fmt.Errorf("there is no field %q", field)
		case wrong.Err != nil:
			return fmt.Errorf("field %q: %w", field, wrong.Err)
		case field != "":
			return fmt.Errorf("field %q cannot be a %s", field, wrong.JSONKind)
		}
		return errors.New("want a list of faults")
	}
	return err
}

// Validate says everything that keeps a schedule from being played on the nodes within
// a load of the given length.
func Validate(faults []harness.Fault, nodes []harness.NodeID, span time.Duration) error {
	var errs []error
	seen := make(map[string]bool)
	for i, f := range faults {
		bad := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("%s: %w", nameOf(f, i), fmt.Errorf(format, args...)))
		}
		switch {
		case f.ID == "":
			bad("it has no id")
		case seen[f.ID]:
			bad("the id is taken")
		}
		seen[f.ID] = true
		if f.Kind == "" {
			bad("it has no kind")
		}
		if f.Start < 0 {
			bad("it starts at %v, before the load", f.Start)
		}
		if f.Start == 0 && f.Stop == 0 {
			bad("it has no start and no stop: %s", units)
		} else if f.Stop <= f.Start {
			bad("it stops at %v, not after its start at %v", f.Stop, f.Start)
		}
		if f.Stop > span {
			bad("it stops at %v, after the load's end at %v", f.Stop, span)
		}
		if len(f.Links) == 0 && len(f.Nodes) == 0 && f.Spare == "" && f.Role == nil {
			bad("it has neither links nor nodes")
		}
		if slices.Contains(nodes, f.Spare) {
			bad("the machine %q that it adds is one of the cluster %v", f.Spare, nodes)
		}
		targets(f, nodes, bad)
		does(f, bad)
	}
	return errors.Join(errs...)
}

// nameOf names the i-th fault in an error.
func nameOf(f harness.Fault, i int) string {
	if f.ID == "" {
		return fmt.Sprintf("fault number %d", i+1)
	}
	return "fault " + f.ID
}

// does checks that what a fault does to those it strikes can be done at all.
func does(f harness.Fault, bad func(string, ...any)) {
	if !slices.Contains([]string{"", "KILL", "TERM"}, f.Signal) {
		bad("signal %q: KILL or TERM", f.Signal)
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
	if err := errors.Join(errs...); err != nil {
		bad("%w", err)
	}
}

// targets checks that links and nodes exist, each once.
func targets(f harness.Fault, nodes []harness.NodeID, bad func(string, ...any)) {
	links := make(map[harness.Link]bool)
	for _, l := range f.Links {
		switch {
		case l.From == l.To:
			bad("link from %q to itself", l.From)
		case links[l]:
			bad("link from %q to %q is listed twice", l.From, l.To)
		}
		links[l] = true
		for _, n := range []harness.NodeID{l.From, l.To} {
			if n != harness.Clients && !slices.Contains(nodes, n) {
				bad("no node %q in the cluster %v", n, nodes)
			}
		}
	}
	named := make(map[harness.NodeID]bool)
	for _, n := range f.Nodes {
		switch {
		case !slices.Contains(nodes, n):
			bad("no node %q in the cluster %v", n, nodes)
		case named[n]:
			bad("node %q is listed twice", n)
		}
		named[n] = true
	}
}
