package reference

import (
	"cmp"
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
	case mustRestart(st), awaitsDecision(st), st.Uptime < within, len(st.Peers) < len(c.Nodes())-1:
		return harness.NotServing, nil
	case st.Damage != "":
		return harness.Refilling, nil
	}
	return "", nil
}

// mustRestart reports whether a node has stopped because it cannot use its data. A full disk alone
// is no damage.
func mustRestart(st client.Status) bool {
	return st.Fault != "" && st.Damage != "" && !awaitsDecision(st)
}

func awaitsDecision(st client.Status) bool { return st.Fenced || st.Unconfirmed }

// confirmationWait is how long the operator waits for the other members to confirm a backup.
const confirmationWait = 10 * time.Second

// defaultAnswer returns what the manual advises for a node, or "" if there is nothing to decide
// yet.
func defaultAnswer(st client.Status) string {
	switch {
	case st.Fenced:
		return harness.DiscardData
	case st.Unconfirmed && st.Uptime > confirmationWait:
		return harness.KeepData
	}
	return ""
}

// AnswerFencedNode tells a node to keep or to discard its data, if it waits for that.
func (t *Target) AnswerFencedNode(
	ctx context.Context, c harness.Cluster, n harness.NodeID, answer string,
) (given string, err error) {
	st, err := fetchStatus(ctx, c, n)
	answer = cmp.Or(answer, defaultAnswer(st))
	if err != nil || !awaitsDecision(st) || answer == "" {
		return "", err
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
	if errors.Is(err, store.ErrInvalid) { // another member has just confirmed its disk
		return "", nil
	}

	recordAnswer()
	return answer, err
}

// answerWaitingNodes does what an operator has to do at the end of a run.
func (t *Target) answerWaitingNodes(
	ctx context.Context, c harness.Cluster, all map[harness.NodeID]client.Status,
) error {
	for _, n := range allMachines(c) {
		if defaultAnswer(all[n]) != "" {
			if _, err := t.AnswerFencedNode(ctx, c, n, ""); err != nil {
				return err
			}
		}
	}
	return nil
}
