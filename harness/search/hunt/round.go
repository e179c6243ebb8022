package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
	"cartwheel/workloads/together"
)

// A roundPurpose says why a round was chosen. A repeat keeps the purpose of the round that it
// repeats.
type roundPurpose string

const (
	forSearch     roundPurpose = "search"
	forOldFailure roundPurpose = "old failure"
	forLead       roundPurpose = "lead"
	forSweep      roundPurpose = "sweep"
	forEpisode    roundPurpose = "episode"

	forControl     roundPurpose = "control run without faults"
	forStuckChange roundPurpose = "the same membership change without data or other faults"
	forRedundancy  roundPurpose = "check of redundancy" // see redundancy.go
	forTrialStart  roundPurpose = "trial start"
	forComparison  roundPurpose = "replay"
	forShrinking   roundPurpose = "shrinking"
)

// A round is one test of a hunt, with the reason for running it.
type round struct {
	// Test has only what a hunt may choose, see [withChoices]. So the log has no secrets, and a
	// state from a shared cache cannot name a program.
	engine.Test `json:"test"`
	// Faults is the schedule to replay. If it is nil, the run plans its faults from the seed.
	Faults     []harness.Fault `json:"faults,omitzero"`
	OnBaseline bool            `json:"on_baseline,omitempty"`
	// EndsAtHang ends the run if a node does not answer its final reads. The store is known to
	// hang, and proving that again would take most of the run's time.
	EndsAtHang bool `json:"ends_at_hang,omitempty"`
	// Of a replay: see [baselineComparison.deservesOvertime] and
	// [baselineComparison.needsNewCluster].
	UsesOvertime    bool `json:"uses_overtime,omitempty"`
	NeedsNewCluster bool `json:"needs_new_cluster,omitempty"`
	// IsNarrow is set for a replay of less than a whole run. Its cluster is prepared only for its own
	// faults, because disks for power loss, for example, take seconds to set up.
	IsNarrow bool `json:"is_narrow,omitempty"`
	// IsShortcut is set for a replay with a harsher fault than its run had, see [planner.shortcutRound].
	IsShortcut bool `json:"is_shortcut,omitempty"`

	Purpose roundPurpose `json:"purpose,omitempty"`
	About   string       `json:"about,omitempty"`   // the name of its failure, lead or step of the sweep
	Answers int          `json:"answers,omitempty"` // the index of the entry that has called for it
	// Of a gentler repeat: why the first run had no verdict, as a sentence.
	Limit string `json:"limit,omitempty"`
	// WasCrowdedOut is set for such a repeat if the hunt's own clusters may be the cause.
	WasCrowdedOut bool `json:"was_crowded_out,omitempty"`

	Pattern string `json:"pattern,omitempty"`
	Form    string `json:"form,omitempty"` // of its data, such as largeValues
	// Choices is what the round adds to the planner's counts.
	Choices map[string]int `json:"choices,omitempty"`
}

// withChoices returns a test in which the fields that a hunt may choose are those of another.
func withChoices(t, from engine.Test) engine.Test {
	t.Seed, t.Workload, t.Nemesis, t.Time = from.Seed, from.Workload, from.Nemesis, from.Time
	t.Episode = from.Episode
	t.Rate, t.Concurrency, t.Writes, t.Keys = from.Rate, from.Concurrency, from.Writes, from.Keys
	t.ValueSize, t.UnusualKeys = from.ValueSize, from.UnusualKeys
	t.Overlap, t.FaultTime, t.GapTime = from.Overlap, from.FaultTime, from.GapTime
	t.FaultsUntil, t.OpsUntil = from.FaultsUntil, from.OpsUntil
	t.Nodes, t.UpgradeFrom = from.Nodes, from.UpgradeFrom
	t.Availability, t.TimeLimits.Settle = from.Availability, from.TimeLimits.Settle
	t.TimeLimits.Notice = cmp.Or(from.TimeLimits.Notice, t.TimeLimits.Notice)
	return t
}

// setDefault sets a field unless it has a value, as it does if the user gave its flag.
func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// countsAsSeedRun reports whether the round counts as the run of its seed. Of any other round only
// the failures count.
func (r round) countsAsSeedRun() bool {
	return slices.Contains([]roundPurpose{forSweep, forEpisode, forSearch, forOldFailure, forLead}, r.Purpose)
}

// mayRunBeside reports whether two rounds may share the machine. A heavy load could change the
// result of the other round, and the search would delay a proof.
func (r round) mayRunBeside(other round) bool {
	isLight := func(r round) bool { return !r.isHeavy() && r.Limit == "" }
	areReplays := r.Purpose == forComparison && other.Purpose == forComparison
	return isLight(r) && isLight(other) && (areReplays || r.isPartOfSearch() && other.isPartOfSearch())
}

// isPartOfSearch reports whether the round counts for the hunt's coverage. Such rounds share their
// clusters.
func (r round) isPartOfSearch() bool {
	return r.countsAsSeedRun() || r.isControl() || r.isRedundancyCheck()
}

func (r round) isRedundancyCheck() bool { return r.Purpose == forRedundancy }

func (r round) isControl() bool { return r.Purpose == forControl }

func (r round) isEpisode() bool { return r.Episode != "" }

// isIndivisible reports whether a part of the round would show little. Such rounds are short.
func (r round) isIndivisible() bool { return r.isEpisode() || r.Pattern == oneNodeDown }

func (r round) isLongRun() bool {
	return r.countsAsSeedRun() && r.Purpose != forSweep && !r.isEpisode()
}

// asRun returns the round as package repro repeats it.
func (r round) asRun() repro.Run { return repro.Run{Test: r.Test, Faults: r.Faults} }

// workloads returns the workloads that run at once.
func (r round) workloads() []string {
	if strings.ContainsAny(r.Workload, "/ ") { // a command
		return []string{r.Workload}
	}
	return strings.Split(r.Workload, together.Separator)
}

// joinWorkloads is the inverse of [round.workloads].
func joinWorkloads(workloads []string) string { return strings.Join(workloads, together.Separator) }

// faultKinds returns the kinds in the round's list of faults.
func (r round) faultKinds() (kinds []string) {
	for kind := range engine.ParseNemesisList(r.Nemesis) {
		kinds = append(kinds, kind)
	}
	return kinds
}

func (r round) valueBytes() int {
	size, _ := engine.ParseSize(r.ValueSize) // the survey has checked the user's size
	return int(size)
}

func formatByteSize(bytes int) string { return fmt.Sprint(bytes, "B") }

func (r round) isOnSmallestCluster(o launch.Offer) bool {
	return r.Nodes > 0 && r.Nodes == o.SmallestCluster
}

// useSmallestCluster moves the round to the smallest cluster. A claim of availability may count on
// more nodes.
func (r *round) useSmallestCluster(o launch.Offer) {
	r.Nodes = o.SmallestCluster
	setDefault(&r.Availability, noAvailability)
}

// useClusterSize moves the round to a cluster of the size that an earlier run had, if the hunt may
// choose that size.
func (r *round) useClusterSize(nodes int, o launch.Offer) {
	if slices.Contains(o.Sizes, nodes) {
		r.Nodes = nodes
	} else if o.SmallestCluster > 0 && nodes == o.SmallestCluster {
		r.useSmallestCluster(o)
	}
}

// isHeavy reports whether the load may saturate the store and the machine.
func (r round) isHeavy() bool { return r.Rate > heavyRate || r.Rate*float64(r.valueBytes()) > 1<<20 }

// skipAvailabilityIfHeavy checks no availability under a heavy load.
func (r *round) skipAvailabilityIfHeavy() {
	if r.isHeavy() {
		setDefault(&r.Availability, noAvailability)
	}
}

// describeLoad describes how the load differs from the default, or is empty.
func (r round) describeLoad() string {
	var parts []string
	if r.Rate == saturatingRate {
		parts = append(parts, "saturating load")
	} else if r.Rate > 0 {
		parts = append(parts, fmt.Sprintf("%g/s", r.Rate))
	}
	if size := r.valueBytes(); size > 0 {
		parts = append(parts, fmt.Sprintf("values of %d bytes", size))
	}
	if r.UnusualKeys {
		parts = append(parts, unusualKeys)
	}
	return strings.Join(parts, ", ")
}

// describe names the round in a line of progress.
func (r round) describe(workload string) string {
	if n := strings.Count(workload, together.Separator); n > 1 {
		workload = fmt.Sprint(n+1, " workloads")
	}

	text := workload + " under " + r.Nemesis
	if r.isEpisode() {
		text = "episode " + r.Episode
	}

	switch r.Purpose {
	case forSweep, forEpisode, forSearch:
		if r.isLongPartition() {
			text += fmt.Sprintf(" for more than %v", r.TimeLimits.Notice)
		}
		if r.Pattern == rapidFaultsPattern.name {
			text = workload + " under rapid faults of the kinds " + strings.Join(r.faultKinds(), ", ")
		}
	case forLead:
		text += ", to follow up an observation"
	case forOldFailure:
		text += ", which repeats " + r.About
	case forComparison:
		text = "replay of " + text
		if failure.IsDegradation(r.About) { // no earlier line has named it
			text += ", for " + failure.Parse(r.About).Symptom
		}
	default:
		text = string(r.Purpose)
	}

	if r.OnBaseline {
		text += ", on the baseline"
	}
	if r.Nodes > 0 {
		text += ", on " + story.Count(r.Nodes, "node", "nodes")
	}
	if len(r.Settings) > 0 {
		text += ", with " + strings.Join(r.Settings, ",")
	}
	if load := r.describeLoad(); load != "" {
		text += " (" + load + ")"
	}
	return text
}
