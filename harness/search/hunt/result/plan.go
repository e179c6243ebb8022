package result

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/search/campaign"
)

// PartsMax is the largest number of parts.
const PartsMax = 100_000

// A Plan is the configuration that all parts of a hunt share. They must also share the build.
type Plan struct {
	First uint64 `json:"first,string"`
	Seeds int    `json:"seeds"`
	Parts int    `json:"parts"`
	// how many failures per group each part shrinks, to classify them by Shape
	Shrink           int      `json:"shrink"`
	Flags            []string `json:"flags"` // the flags that determine a seed's test
	SeedsPerEventMin int      `json:"least"` // see Rules; derived from Flags

	Target string `json:"target,omitempty"` // the store on real nodes, with its version
	// real time for each part, with shrinking; 0: no limit
	Budget time.Duration `json:"budget,omitempty"`
	// no seed starts after the first failure
	FailFast bool `json:"fail_fast,omitempty"`

	// The other fields are for a hunt on real nodes.
	// Names of the workloads, faults and settings available, see Row.
	Offered []string `json:"offered,omitempty"`
	Skipped []string `json:"skipped,omitempty"` // why other faults are impossible
	// Names of the workloads and kinds of fault that the client, the target or the machine lacks.
	Unavailable []string `json:"unavailable,omitempty"`
	// The single faults that are available, as in "crash=cleanup".
	Faults []string `json:"faults,omitempty"`
	// How many episodes are available, and whether the hunt runs nothing else.
	Episodes     int  `json:"episodes,omitempty"`
	OnlyEpisodes bool `json:"only_episodes,omitempty"`
	// The number of combinations that a hunt of an earlier release could cover, see Record.
	Combinations int `json:"combinations,omitempty"`
	// The reasons of known failures, by Kind.Name, and the file that lists them.
	Known     map[string]string `json:"known,omitempty"`
	KnownFile string            `json:"known_file,omitempty"`
	// For each further name of a known failure, its name in Known.
	KnownAliases map[string]string `json:"also,omitempty"`
	// The failures of earlier hunts, by name. The parts of a hunt need not agree on this field.
	Earlier map[string]Seen `json:"earlier,omitempty"`
	// Image identifies the store's image and settings in this hunt, and EarlierImage those in the
	// previous hunt. An empty value means unknown.
	Image        string `json:"image,omitempty"`
	EarlierImage string `json:"earlier_image,omitempty"`
	// The build that failures are compared with. Its Name is empty if there is none.
	Baseline Baseline `json:"baseline,omitzero"`
	// Set if the baseline is the last good commit.
	LastGood *LastGood `json:"last_good,omitempty"`
}

// Seen has the days on which a failure first and last occurred, as in "2026-01-31".
type Seen struct {
	First string `json:"first"`
	Last  string `json:"last"`
	// How many further hunts may continue to shrink the failure, even if it is listed as known.
	Shrinks int `json:"shrinks,omitempty"`
	// The largest Group.Size so far; 0 if it is not known.
	Size int `json:"size,omitempty"`
}

// Validate returns all problems of the plan.
func (p Plan) Validate() error {
	var errs []error
	if p.Seeds < 1 || uint64(p.Seeds-1) > math.MaxUint64-p.First {
		errs = append(errs, fmt.Errorf("invalid seed range: %d seeds starting at %d", p.Seeds, p.First))
	}

	if most := min(p.Seeds, PartsMax); p.Parts < 1 || p.Parts > most {
		errs = append(errs, fmt.Errorf("--parts %d: want 1 to %d", p.Parts, most))
	}
	if p.Shrink < 0 {
		errs = append(errs, fmt.Errorf("--shrink %d: must not be negative", p.Shrink))
	}
	if p.Budget < 0 {
		errs = append(errs, fmt.Errorf("--budget %v: must be positive", p.Budget))
	}
	return errors.Join(errs...)
}

// Share returns the range of seeds of a part. Ranges are consecutive because seeds cycle through
// the workloads: taking every n-th seed could give one part all the slow workloads.
func (p Plan) Share(part int) (first uint64, count int) {
	count, rest := p.Seeds/p.Parts, p.Seeds%p.Parts
	first = p.First + uint64(part*count+min(part, rest))
	if part < rest {
		count++
	}
	return first, count
}

// Args returns the plan as arguments of "cartwheel hunt".
func (p Plan) Args() []string {
	args := []string{
		fmt.Sprint("--first=", p.First), fmt.Sprint("--seeds=", p.Seeds),
		fmt.Sprint("--parts=", p.Parts), fmt.Sprint("--shrink=", p.Shrink),
	}
	if p.Budget > 0 {
		args = append(args, fmt.Sprint("--budget=", p.Budget))
	}
	if p.FailFast {
		args = append(args, "--fail-fast")
	}
	return append(args, p.Flags...)
}

// identity returns what tells one hunt from another.
func (p Plan) identity() []string {
	args := p.Args()
	if p.Baseline.Name != "" {
		args = append(args, "(baseline: "+p.Baseline.Name+")")
	}
	for _, name := range slices.Sorted(maps.Keys(p.Known)) {
		args = append(args, "(known: "+name+")")
	}
	for _, name := range slices.Sorted(maps.Keys(p.KnownAliases)) {
		args = append(args, "(also: "+name+")")
	}
	return args
}

// Name returns a folder name for the hunt. The name has a hash of the plan and of the argument,
// which usually identifies the build.
func (p Plan) Name(with string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", append(p.identity(), with)))
	return fmt.Sprintf("hunt-%x", sum[:6])
}

// checkMatches returns an error that describes how the plan differs from want, or nil.
func (p Plan) checkMatches(want Plan) error {
	if slices.Equal(p.identity(), want.identity()) {
		return nil
	}
	only := func(a, b []string) string {
		a = slices.DeleteFunc(a, func(arg string) bool { return slices.Contains(b, arg) })
		return strings.Join(a, " ")
	}
	return fmt.Errorf("%w: it has %q, not %q",
		campaign.ErrOtherCampaign, only(p.identity(), want.identity()), only(want.identity(), p.identity()))
}
