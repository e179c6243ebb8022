package reference

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
)

func checkWithPlan(t *testing.T, c harness.Checker, p harness.Plan, script string) harness.Finding {
	t.Helper()
	p.Nodes = []harness.NodeID{"n1", "n2", "n3"}
	return c.(harness.PlanAware).WithPlan(p).Check(t.Context(), checkertest.History(t, script))
}

func TestQuorumsCheckerFollowsTheOptionsOfRequests(t *testing.T) {
	const staleRead = `0 put KEY a ok sees=a token=A
		0 put KEY b ctx=A ok sees=b token=B
		1 get KEY ok sees=a token=A`
	type (
		read  = harness.ReadOptions
		write = harness.WriteOptions
	)

	for name, c := range map[string]struct {
		key   string
		read  read
		write write
		want  harness.Verdict
	}{
		"strict":              {"x", read{R: 2, Strict: true}, write{W: 2, Strict: true}, harness.Invalid},
		"one and all":         {"x", read{R: 1, Strict: true}, write{W: 3, Strict: true}, harness.Invalid},
		"sloppy with owners":  {"x", read{R: 2, PR: 2}, write{W: 2, PW: 2}, harness.Invalid},
		"the owners' bucket":  {OwnerKeys + "x", read{}, write{}, harness.Invalid},
		"sloppy":              {"x", read{R: 2}, write{W: 2}, harness.Valid},
		"a sloppy write":      {"x", read{R: 2, Strict: true}, write{W: 3}, harness.Valid},
		"no overlap":          {"x", read{R: 1, Strict: true}, write{W: 2, Strict: true}, harness.Valid},
		"on one disk":         {"x", read{R: 2, Strict: true}, write{W: 2, Strict: true, Durability: "one"}, harness.Valid},
		"the last write wins": {LastWriteWins + "x", read{R: 2, Strict: true}, write{W: 2, Strict: true}, harness.Valid},
	} {
		f := checkWithPlan(t, quorumsChecker(), harness.Plan{Read: c.read, Write: c.write},
			strings.ReplaceAll(staleRead, "KEY", c.key))
		if f.Verdict != c.want || f.Unchecked != (c.want == harness.Valid) {
			t.Errorf("%s: got %s, unchecked: %t, want %s, and no case if valid: %s",
				name, f.Verdict, f.Unchecked, c.want, f.Summary)
		}
	}
}

func TestQuorumsCheckerRequiresWhatTheContextOfAGetCovers(t *testing.T) {
	const writes = "0 put x a ok sees=a token=A\n0 put x b ctx=A ok sees=b token=B\n"
	for get, want := range map[string]harness.Verdict{
		"1 get x ctx=B ok sees=a token=A": harness.Invalid,
		"1 get x ctx=A ok sees=a token=A": harness.Valid,
	} {
		if f := checkWithPlan(t, quorumsChecker(), harness.Plan{}, writes+get); f.Verdict != want || f.Checked != 1 {
			t.Errorf("%s: got %s with %d cases, want %s with 1: %s", get, f.Verdict, f.Checked, want, f.Summary)
		}
	}
}

func TestStrictQuorumsAreCheckedInWorkloadsForSloppyOnes(t *testing.T) {
	for name, want := range map[string]bool{ScenarioWorkload: true, "cart.strict": true, "cart": false} {
		w, err := Workload(name)
		got := false
		for _, c := range w.Checkers {
			got = got || c.Name() == quorumsChecker().Name()
		}
		if err != nil || got != want {
			t.Errorf("%s: got the checker: %t, and the error %v, want %t", name, got, err, want)
		}
	}
}

func TestReadRepairCheckerRequiresRepairOfOwnersInReach(t *testing.T) {
	const missedWrite = `fault f1 inject partition one at=1s nodes=n3
		0 put x a at=6s node=n1 ok sees=a token=A
		`
	const healed, staleCopy = "fault f1 heal at=9s\n", "\nfinal n1 x sees=a\nfinal n3 x"

	for name, c := range map[string]struct {
		script, repair string
		want           harness.Verdict
	}{
		"repaired":         {healed + "1 get x at=15s node=n1 ok sees=a token=A\nfinal n3 x sees=a", "", harness.Valid},
		"left stale":       {healed + "1 get x at=15s node=n1 ok sees=a token=A" + staleCopy, "", harness.Invalid},
		"no repair":        {healed + "1 get x at=15s node=n1 ok sees=a token=A" + staleCopy, "none", harness.Valid},
		"believed down":    {healed + "1 get x at=9100ms node=n1 ok sees=a token=A" + staleCopy, "", harness.Valid},
		"out of reach":     {"1 get x at=7s node=n1 ok sees=a token=A\n" + healed + staleCopy, "", harness.Valid},
		"among the quorum": {healed + "1 get x at=12s node=n1 ok sees=a token=A acks=n1,n3" + staleCopy, "", harness.Invalid},
	} {
		p := harness.Plan{Read: harness.ReadOptions{Repair: c.repair}}
		if f := checkWithPlan(t, readRepairChecker(), p, missedWrite+c.script); f.Verdict != c.want {
			t.Errorf("%s: got %s, want %s: %s", name, f.Verdict, c.want, f.Summary)
		}
	}
}
