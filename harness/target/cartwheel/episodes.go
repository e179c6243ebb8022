package cartwheel

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/target/cartwheel/model"
	"cartwheel/store/client"
)

// play runs one model-based test sequence (see package model).
func (s *session) play(ctx context.Context, op harness.Op) (harness.Reading, error) {
	seed, err := strconv.ParseUint(op.Element, 10, 64)
	if err != nil {
		return harness.Reading{}, fmt.Errorf("seed of an episode: %w", err)
	}
	err = model.Play(ctx, s.conn, s.cluster, op.Action, seed)
	if wrong, is := errors.AsType[*model.Wrong](err); is {
		flaw := harness.Flaw{Kind: harness.WrongAnswer, Count: 1, What: wrong.Error()}
		return harness.Reading{Flaws: []harness.Flaw{flaw}}, nil
	}
	return harness.Reading{}, err
}

// rehearse makes a quiescent node stage random membership changes without committing them, and
// checks the plans against a model.
func (t *Target) rehearse(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	_, err := ask(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Members, error) {
		m, err := a.Members(ctx)
		if _, is := memberOn(m, n); err != nil || !is || len(m.Live) > 1 || t.names == nil {
			return m, err
		}
		if _, err := a.Abort(ctx, 0); err != nil && !blames(err) { // a plan may be left over
			return m, err
		}
		return m, model.Plan(ctx, a, m, t.names.Named("plans of "+string(n)), func(p client.Plan) {
			t.checkPlan(n, p)
		})
	})
	if wrong, is := errors.AsType[*model.Wrong](err); is {
		t.violated("plans-match-model", n, wrong.Sentence())
		return nil
	}
	return err
}
