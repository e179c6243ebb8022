package reference

import (
	"context"
	"errors"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/store"
	"cartwheel/store/client"
)

var _ optional.FenceOperator = (*Target)(nil)

// ConditionOf returns how a node is impaired, or "". A full disk does not count.
func (t *Target) ConditionOf(
	ctx context.Context, c harness.Cluster, n harness.NodeID, within time.Duration,
) (harness.Condition, error) {
	st, err := fetchStatus(ctx, c, n)
	switch {
	case err != nil:
		return "", err
	case mustRestart(st), st.Uptime < within, len(st.Peers) < len(c.Nodes())-1:
		return harness.NotServing, nil
	case st.Fenced:
		return harness.Fenced, nil
	case st.Damage != "":
		return harness.Refilling, nil
	}
	return "", nil
}

// mustRestart reports whether a node has stopped because it cannot use its data. A full disk alone
// is no damage.
func mustRestart(st client.Status) bool { return st.Fault != "" && st.Damage != "" }

// AnswerFencedNode tells a node to keep or to discard its fenced data, if it has any.
func (t *Target) AnswerFencedNode(
	ctx context.Context, c harness.Cluster, n harness.NodeID, answer string,
) (asked bool, err error) {
	st, err := fetchStatus(ctx, c, n)
	switch {
	case err == nil && mustRestart(st):
		return false, optional.ErrMustRestart
	case err != nil || !st.Fenced:
		return false, err
	}

	command := (*client.Admin).DiscardFencedData
	if answer == harness.KeepData {
		command = (*client.Admin).KeepFencedData
	}

	recordAnswer := func() {}
	if recorder, ok := c.(optional.DiskRecorder); ok {
		recordAnswer = recorder.RecordDecision(n, answer)
	}

	_, err = callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (struct{}, error) {
		return struct{}{}, command(a, ctx)
	})
	if errors.Is(err, store.ErrInvalid) { // the node has just decided by itself, which excuses nothing
		return false, nil
	}

	recordAnswer()
	return true, err
}

// fencedUptimeMax is how long a node may take to discard its fenced data by itself.
const fencedUptimeMax = 10 * time.Second

// discardWaitingData does what an operator has to do at the end of a run: it discards the fenced
// data that nodes cannot discard by themselves.
func (t *Target) discardWaitingData(
	ctx context.Context, c harness.Cluster, all map[harness.NodeID]client.Status,
) error {
	for _, n := range allMachines(c) {
		if st := all[n]; st.Fenced && st.Fault == "" && st.Uptime > fencedUptimeMax {
			if _, err := t.AnswerFencedNode(ctx, c, n, harness.DiscardData); err != nil {
				return err
			}
		}
	}
	return nil
}
