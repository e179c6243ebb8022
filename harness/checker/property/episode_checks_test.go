package property_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/uptime"
	"cartwheel/internal/testmark"
)

func TestEpisodeChecksTheClaimOfAvailability(t *testing.T) {
	testmark.Slow(t)
	for _, tt := range []struct {
		defect  elasticDefect
		episode string
		want    harness.ClaimOutcome
	}{
		{"", "pause.quiet", harness.ClaimHeld},
		{failsOverSlowly, "pause.returns", harness.ClaimHeld},
		{needsEveryReplica, "kill.quiet", harness.ClaimViolated},
		{awaitsEveryReplica, "pause.quiet", harness.ClaimViolated},
		{needsEveryReplica, "partition.quiet", harness.ClaimNotChecked}, // two nodes are away
	} {
		test := elasticTest{Test: inEpisode(tt.episode), lines: []string{"availability: away=1", "notice: 2s"}}
		res := test.runWith(t, tt.defect)

		i := slices.IndexFunc(res.Claims, func(c harness.ClaimResult) bool { return c.Name == "availability" })
		isViolated := tt.want == harness.ClaimViolated
		if i < 0 || res.Claims[i].Outcome != tt.want || (res.Verdict == harness.Valid) == isViolated ||
			slices.Contains(anomalyKindsOf(res), uptime.Outage) != isViolated {
			t.Errorf("%q in %s: got %s %q with %+v, want availability %s",
				tt.defect, tt.episode, res.Verdict, res.Reasons, res.Claims, tt.want)
		}
	}
}

func TestKeysWithEqualCopiesNeedFewReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 256
		store := newElasticStore(5, "")
		test := elasticTest{Test: inEpisode("kill.quiet"), lines: []string{convergingCopies, "quiescent: [settled]"}}

		if res := test.run(t, store); res.Verdict != harness.Valid {
			t.Fatalf("got %s %q, want a valid run", res.Verdict, res.Reasons)
		}
		if got := store.getsSinceLastCopy; got < keys || got >= 4*keys {
			t.Errorf("got %d final reads of %d keys, want at least one and fewer than four for each", got, keys)
		}
	})
}

func TestEqualCopiesHideNoDefect(t *testing.T) {
	testmark.Slow(t)
	for defect, want := range map[elasticDefect]struct {
		kind  string
		least int
	}{
		hidesKeysOnOneNode: {finalstate.StaleReplicaKind, 150}, // most keys, and not only a sample
		cachesOneKey:       {finalstate.StaleReplicaKind, 1},
		dropsCopyLate:      {replica.CopyWentBack, 1},
	} {
		res := elasticTest{Test: inEpisode("kill.quiet"), lines: []string{convergingCopies}}.runWith(t, defect)

		got := 0
		for _, f := range res.Findings {
			got = max(got, f.Counts[want.kind])
		}
		if res.Verdict != harness.Invalid || got < want.least {
			t.Errorf("%s: got %s with %v, and %d of %s; want at least %d",
				defect, res.Verdict, anomalyKindsOf(res), got, want.kind, want.least)
		}
	}
}
