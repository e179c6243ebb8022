package reference

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/reference/model"
	"cartwheel/store/client"
)

// runModelTestEpisode runs one model-based test sequence (see package model).
func (s *clientSession) runModelTestEpisode(ctx context.Context, op harness.Op) (harness.Reading, error) {
	seed, err := strconv.ParseUint(op.Element, 10, 64)
	if err != nil {
		return harness.Reading{}, fmt.Errorf("seed of an episode: %w", err)
	}
	err = model.RunEpisode(ctx, s.conn, s.cluster, op.Action, seed)
	if violation, ok := errors.AsType[*model.Mismatch](err); ok {
		flaw := harness.Flaw{Kind: invariantkind.WrongAnswer, Count: 1, What: violation.Error()}
		return harness.Reading{Flaws: []harness.Flaw{flaw}}, nil
	}
	return harness.Reading{}, err
}

// checkRandomStagedPlans makes a quiescent node stage random membership changes without committing
// them, and checks the plans against a model.
func (t *Target) checkRandomStagedPlans(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	_, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Members, error) {
		m, err := a.Members(ctx)
		if _, ok := memberOnMachine(m, n); err != nil || !ok || len(m.Live) > 1 || t.writeIDs == nil {
			return m, err
		}
		if _, err := a.Abort(ctx, 0); err != nil && !isUnexpectedError(err) { // a plan may be left over
			return m, err
		}
		return m, model.CheckStaging(ctx, a, m, t.writeIDs.Named("plans of "+string(n)), func(p client.Plan) {
			t.checkMembershipPlan(n, p)
		})
	})

	if violation, ok := errors.AsType[*model.Mismatch](err); ok {
		t.recordViolation("plans-match-model", n, violation.Sentence())
		return nil
	}
	return err
}
