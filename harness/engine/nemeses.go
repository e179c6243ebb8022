package engine

import (
	"iter"
	"os"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/nemesis"
	"cartwheel/nemesis/crashpoint"
	"cartwheel/nemesis/schedule"
)

// Special names in a list of nemeses.
const (
	NoNemesis  = "none"
	AllNemeses = "all" // every kind that the cluster and the store support
)

// FaultKinds lists the kinds of faults.
func FaultKinds() (names []string) {
	for _, k := range nemesis.Kinds() {
		names = append(names, k.Name)
	}
	return names
}

// ComposeNemeses composes the nemeses of a comma-separated list. A kind may be followed by names of
// its faults, as in "partition=halves+bridge,kill=coordinator". Script paths are relative to dir.
func ComposeNemeses(list, dir string, timing schedule.Timing) (harness.Nemesis, error) {
	return composeWithKindTiming(list, dir, func(string) schedule.Timing { return timing }, nil, 0)
}

// buildNemesis returns the nemesis of a test. events are those of the target file. points may be nil.
func (t Test) buildNemesis(
	terms harness.Terms, events map[string]string, points *crashpoint.Queue,
) (harness.Nemesis, error) {
	if !t.RunsFaultKindsInSequence() {
		timing := func(string) schedule.Timing { return t.faultTiming(terms) }
		return composeWithKindTiming(t.Nemesis, t.Dir, timing, points, t.Seed)
	}
	turns := t.faultTurnPlanner(terms, events)
	n, err := composeWithKindTiming(t.Nemesis, t.Dir, turns.Timing, points, t.Seed)
	if err != nil {
		return nil, err
	}
	return turns.Of(n), nil
}

func composeWithKindTiming(
	list, dir string, timing func(kind string) schedule.Timing, points *crashpoint.Queue, seed uint64,
) (harness.Nemesis, error) {
	newNemesis := func(k nemesis.Kind, faults []string) harness.Nemesis {
		n := k.New(faults, timing(k.Name))
		if crash, ok := n.(*nemesis.Crash); ok && points != nil {
			crash.Queue = points
		}
		if kill, ok := n.(*nemesis.Kill); ok {
			kill.Seed = seed
		}
		return n
	}

	kinds := nemesis.Kinds()
	var parts []harness.Nemesis
	if list == AllNemeses {
		for _, k := range kinds {
			parts = append(parts, newNemesis(k, nil))
		}
		return nemesis.ComposeSupported(parts...), nil
	}

	seen := make(map[string]bool)
	for name, faults := range ParseNemesisList(list) {
		i := slices.Index(FaultKinds(), name)
		switch {
		case nemesis.IsProgram(name) && !seen[name]:
		case name == AllNemeses:
			return nil, Invalidf(
				"nemesis %q: %q cannot be combined with others; it means every kind that the cluster supports",
				list, AllNemeses)
		case i < 0 && name != NoNemesis && !seen[name]:
			return nil, Invalidf("there is no nemesis %q, only %s, %s, %s, or a script such as "+
				"./fault.sh", name, NoNemesis, strings.Join(FaultKinds(), ", "), AllNemeses)
		case faults != nil && (i < 0 || slices.Contains(faults, "")):
			return nil, Invalidf("nemesis %q: expected no \"=\", or a kind and its faults, as in kill=one+all", name)
		case seen[name]:
			return nil, Invalidf("nemesis %q is named twice", name)
		case i >= 0:
			parts = append(parts, newNemesis(kinds[i], faults))
		}
		seen[name] = true
	}

	if scripts := ProgramNemesis(list, dir); scripts != nil {
		if err := scripts.Find(); err != nil {
			return nil, Invalidf("%w", err)
		}
		scripts.Timing, parts = timing(nemesis.ProgramKind), append(parts, scripts)
	}
	if len(parts) == 0 {
		return nemesis.None{}, nil
	}
	return nemesis.Compose(parts...), nil
}

// ParseNemesisList yields the kinds in a list of nemeses, each with the faults to which it is
// limited, if any.
func ParseNemesisList(list string) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for part := range strings.SplitSeq(list, ",") {
			name, which, limited := strings.Cut(strings.TrimSpace(part), "=")
			var faults []string
			if limited {
				faults = strings.Split(which, "+")
			}
			if !yield(name, faults) {
				return
			}
		}
	}
}

// ListsFaultKind reports whether a list of nemeses includes a kind.
func ListsFaultKind(list, kind string) bool {
	for name := range ParseNemesisList(list) {
		if name == kind || name == AllNemeses {
			return true
		}
	}
	return false
}

// faultTiming returns the durations of a run's faults. Each goes on for some seconds after the
// store has noticed it. A short time to notice matters only to a claim of availability. Times that
// the test gives come first.
func (t Test) faultTiming(terms harness.Terms) schedule.Timing {
	timing, notice := schedule.Timing{Gaps: t.Gaps}, terms.TimeLimits.Notice
	claim, _ := uptime.Parse(terms.Availability) // the store has reported errors
	if notice >= shortestFault || notice > 0 && claim.RequiresService() {
		timing.FaultMin, timing.FaultMax = notice+3*time.Second, notice+6*time.Second
	}
	if t.FaultTime > 0 {
		mean := max(t.FaultTime, faultAndGapTimeMin)
		timing.FaultMin, timing.FaultMax = mean*2/3, mean*4/3
	}

	if t.GapTime > 0 {
		mean := max(t.GapTime, faultAndGapTimeMin)
		timing.GapMin, timing.GapMax = mean*2/3, mean*4/3
		timing.Head = min(max(mean, time.Second), 2*time.Second)
		if t.RunsFaultKindsInSequence() { // each turn has a head and a tail, and the load has its own
			timing.Head = min(timing.Head, mean)
		}
		timing.Tail = timing.Head
	}
	return timing
}

const (
	// shortestFault is the default minimum length of a fault. A store with faster failure
	// detection needs no longer faults.
	shortestFault = 3 * time.Second
	// loadTimeBeyondDetection is how much longer a run must be than the store's failure detection
	// time.
	loadTimeBeyondDetection = 15 * time.Second
	// faultAndGapTimeMin is the shortest --fault-time and --gap-time. It limits the length of a
	// schedule.
	faultAndGapTimeMin = 10 * time.Millisecond
)

// extendedLoadTime extends the load if it is too short for a fault that the store detects. A
// default time is extended to fit two such faults, and a time that the user chose to fit one. It
// returns an error only if the user set both --time and a --notice that does not fit.
func extendedLoadTime(t Test, chosen bool, store string, notice time.Duration) (time.Duration, error) {
	least := notice + loadTimeBeyondDetection
	switch {
	case notice < shortestFault || t.Time >= least || t.Nemesis == NoNemesis || t.FaultTime > 0:
		return t.Time, nil
	case !chosen:
		return 2 * least, nil
	case t.TimeLimits.Notice == 0:
		return least, nil
	}
	return t.Time, Invalidf("time %v: %s notices a fault after up to %v, so a run takes %v "+
		"at least: raise or omit --time, or lower --notice", t.Time, store, notice, least)
}

// readSchedule reads the faults of the test's file. It also returns the test's list of nemeses with
// the kinds that these faults need.
func (t Test) readSchedule(nodes []harness.NodeID) (faults []harness.Fault, list string, err error) {
	data, err := os.ReadFile(t.Schedule)
	if err != nil {
		return nil, NoNemesis, Invalidf("read schedule: %w", err)
	}
	if faults, err = schedule.Decode(data); err == nil {
		err = schedule.Validate(faults, nodes, t.Time)
	}
	if err != nil {
		return nil, NoNemesis, Invalidf("%s: %w", t.Schedule, err)
	}

	list = t.Nemesis
	for _, f := range faults {
		switch {
		case f.Kind == nemesis.ProgramKind:
			if list == AllNemeses || !ListsFaultKind(list, f.Name) {
				return nil, NoNemesis, Invalidf("%s: fault %s runs the script %q: name it in "+
					"--nemesis to allow that", t.Schedule, f.ID, f.Name)
			}
		case !slices.Contains(FaultKinds(), f.Kind):
			return nil, NoNemesis, Invalidf("%s: fault %s: there is no kind %q, only %s",
				t.Schedule, f.ID, f.Kind, strings.Join(FaultKinds(), ", "))
		case list == NoNemesis:
			list = f.Kind
		case !ListsFaultKind(list, f.Kind):
			list += "," + f.Kind
		}
	}
	return append([]harness.Fault{}, faults...), list, nil // non-nil: nil would mean random faults
}

// ProgramNemesis returns the nemesis for the scripts in a list of nemeses, or nil if there are
// none. Their paths are relative to dir.
func ProgramNemesis(list, dir string) *nemesis.Program {
	programs := make(map[string][]string)
	for name, faults := range ParseNemesisList(list) {
		if nemesis.IsProgram(name) {
			programs[name] = faults
		}
	}
	if len(programs) == 0 {
		return nil
	}
	return &nemesis.Program{Programs: programs, Dir: dir}
}

// MayHaveEffect reports whether the test's nemeses may inject a fault with any of the effects.
func (t Test) MayHaveEffect(effects harness.Effect) bool {
	list := t.Nemesis
	if list == AllNemeses {
		list = strings.Join(FaultKinds(), ",")
	}

	for kind, names := range ParseNemesisList(list) {
		if nemesis.IsProgram(kind) {
			kind = nemesis.ProgramKind
		}
		for _, name := range append(names, "") {
			if (harness.Fault{Kind: kind, Name: name}).Does(effects) {
				return true
			}
		}
	}
	return false
}
