// Package hunt has the results of a randomized search over seeds. Its names forward to
// cartwheel/internal/search/hunt, which documents them.
//
// Deprecated: use the command "cartwheel hunt".
package hunt

import (
	"context"
	"iter"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/shrink"
	"cartwheel/internal/search/hunt"
)

const (
	Load     = hunt.LoadActivity
	PartsMax = hunt.PartsMax
)

var (
	ErrClaimed = hunt.ErrClaimed
	ErrDamaged = hunt.ErrDamaged
	ErrNoParts = hunt.ErrNoParts
	ErrOther   = hunt.ErrOtherHunt
)

type (
	Claim     = hunt.Claim
	ClaimRow  = hunt.ClaimRow
	Elsewhere = hunt.Elsewhere
	Example   = hunt.Example
	Finding   = hunt.Finding
	Group     = hunt.Group
	Kind      = hunt.Kind
	Lead      = hunt.Lead
	Options   = hunt.Options
	Part      = hunt.Part
	Plan      = hunt.Plan
	Points    = hunt.Points
	Record    = hunt.Record
	Result    = hunt.Result
	Row       = hunt.Row
	Rules     = hunt.Rules
	Sample    = hunt.Sample
	Seen      = hunt.Seen
	Shape     = hunt.Shape
	Smallest  = hunt.Smallest
	Tally     = hunt.Tally
	Workers   = hunt.Workers
)

// Decode is [hunt.Decode].
func Decode(data []byte) (Part, error) { return hunt.Decode(data) }

// FaultRow is [hunt.FaultRowName].
func FaultRow(name string) string { return hunt.FaultRowName(name) }

// FindingOf is [hunt.FindingOf].
func FindingOf(res harness.Result, lines int) Finding { return hunt.FindingOf(res, lines) }

// From is [hunt.SeedRange].
func From(first uint64, count int) iter.Seq[uint64] { return hunt.SeedRange(first, count) }

// Gather is [hunt.RunMissingParts].
func Gather(ctx context.Context, dir string, plan Plan, play Elsewhere, say func(string, ...any),
) error {
	return hunt.RunMissingParts(ctx, dir, plan, play, say)
}

// Merge is [hunt.Merge].
func Merge(dir string, unknownOK bool) (Result, error) { return hunt.Merge(dir, unknownOK) }

// NewClaim is [hunt.ClaimPart].
func NewClaim(dir string, number int) (*Claim, error) { return hunt.ClaimPart(dir, number) }

// ParseRanges is [hunt.ParseRanges].
func ParseRanges(text string) ([]int, error) { return hunt.ParseRanges(text) }

// PartsFor is [hunt.ChoosePartCount].
func PartsFor(seeds int) int { return hunt.ChoosePartCount(seeds) }

// Play is [hunt.RunPart].
func Play(ctx context.Context, p *Part, o Options) error { return hunt.RunPart(ctx, p, o) }

// Ranges is [hunt.FormatRanges].
func Ranges(numbers []int) string { return hunt.FormatRanges(numbers) }

// Remark is [hunt.DescribeProblem].
func Remark(o seeds.Outcome) string { return hunt.DescribeProblem(o) }

// RunFinding is [hunt.FindingOfRealRun].
func RunFinding(res harness.Result) Finding { return hunt.FindingOfRealRun(res) }

// SmallestOf is [hunt.SummarizeShrunkRun].
func SmallestOf(o shrink.Outcome) Smallest { return hunt.SummarizeShrunkRun(o) }

// WorkloadRow is [hunt.WorkloadRowName].
func WorkloadRow(name string) string { return hunt.WorkloadRowName(name) }

// WorkloadRows is [hunt.WorkloadRowNames].
func WorkloadRows(name string) []string { return hunt.WorkloadRowNames(name) }
