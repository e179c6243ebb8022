package hunt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/git"
)

// LastGood is the baseline that stands for the last commit whose hunt has passed, see
// [result.Result.WhyLastGoodStays].
const LastGood = "last-good"

// fallbackCommitsMax limits the commits that the state keeps in case the last good one is lost.
const fallbackCommitsMax = 20

// errNoLastGood makes a hunt unknown. A lost state looks like the state of a new job, and a hunt
// that took its own commit as the baseline would accept every regression that is still unfixed.
var errNoLastGood = errors.New("the state file names no last good commit: the job is new, or its state was lost")

// prepareNamedLastGood calls prepare with the commit that the user has named as the last good one.
// That commit is empty if it is the one under test, which needs no second build.
func prepareNamedLastGood(
	ctx context.Context, revision, head string, prepare func(commit string) error,
) (commit string, err error) {
	if commit, err = (git.Repository{Root: "."}).Fetch(ctx, revision); err != nil {
		return "", engine.Invalidf("--last-good needs a commit of the store's Git repository: %w", err)
	}
	if commit == head {
		commit = ""
	}
	return commit, prepare(commit)
}

// prepareLastGood calls prepare with the last good commit of the state. If a force push has removed
// that commit, an older one takes its place.
func prepareLastGood(
	earlier baselineState, status *result.LastGood, prepare func(commit string) error,
) (commit string, err error) {
	if earlier.Good == "" {
		return "", errNoLastGood
	}

	for _, commit := range append([]string{earlier.Good}, earlier.Fallbacks...) {
		if err := prepare(commit); !errors.Is(err, git.ErrNoRevision) {
			return commit, err
		}
		status.Lost = earlier.Good
	}

	return earlier.Good, fmt.Errorf("the last good commit %.7s no longer exists, and no older one is known",
		earlier.Good)
}

// advanceLastGoodCommit makes the tested commit the last good one, if the finished hunt allows
// that. Its fallbacks are the earlier good commits, and then its own ancestors.
func (h *Hunt) advanceLastGoodCommit(s *baselineState) {
	status := h.log.Part.Plan.LastGood
	if status == nil {
		return
	}
	if merged, err := result.Merge(h.Folder, h.UnknownOK); err != nil || merged.WhyLastGoodStays() != "" {
		return
	}

	older := without(append([]string{s.Good}, s.Fallbacks...), []string{"", status.Head, status.Lost})
	older = older[:min(len(older), fallbackCommitsMax-len(h.ancestors))]
	s.Fallbacks = slices.Concat(older, without(h.ancestors, older))
	s.Good, s.GoodID = status.Head, h.baseline.CurrentID
}
