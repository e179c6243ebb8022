package replica

import (
	"context"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// CopyWentBack is the kind of anomaly that [Copies] finds: a replica no longer covers a write that
// it covered in an earlier read.
const CopyWentBack = "copy-went-back"

// Copies checks that no replica regresses between rounds of final reads. Versions are only merged
// or superseded, so a replica must still cover every write that it covered before.
func Copies() harness.Checker { return index.NewKeyChecker("copies", checkReplicaRegression) }

func checkReplicaRegression(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(CopyWentBack)
	probes, compared := 0, 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}
		if k.NoTombstones {
			continue
		}

		before := make(map[harness.NodeID]index.CopyRead)
		for _, round := range k.Rounds {
			for _, now := range round {
				if now.Answer == index.None || k.Answers[now.Answer].Incomplete {
					continue
				}
				probes++
				was, ok := before[now.Node]
				before[now.Node] = now
				if !ok {
					continue
				}
				compared++
				if !k.Answers[now.Answer].Covered.Covers(k.Answers[was.Answer].Covered) {
					c.Add(CopyWentBack, 0, func() harness.Anomaly { return explainReplicaRegression(k, was, now) })
				}
			}
		}
	}

	if probes == 0 {
		return finding.Unknown("no replica read with a known causal past")
	}

	figures := map[string]float64{"copies": float64(probes), "compared": float64(compared)}
	return c.WithCases(compared).Finding(
		story.Count(probes, "copy", "copies")+fmt.Sprintf(", %d of them compared with an earlier read", compared),
		nil,
		figures,
	)
}

func explainReplicaRegression(k *index.Key, was, now index.CopyRead) harness.Anomaly {
	w := k.FirstMissing(&k.Answers[now.Answer], k.Answers[was.Answer].Covered)
	put := k.Lines[w.Inv]
	return harness.Anomaly{
		Key:     k.Name,
		Element: story.Element(put),
		Ops: []int{
			put.Index, k.Lines[was.Inv].Index, k.Lines[was.Done].Index, k.Lines[now.Inv].Index,
			k.Lines[now.Done].Index,
		},
		Story: []string{
			fmt.Sprintf("The copy of key %s at %s covered %s and no longer does.", k.Name, now.Node, story.Op(put)),
		},
	}
}
