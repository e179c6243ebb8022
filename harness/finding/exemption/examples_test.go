package exemption_test

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
	"cartwheel/nemesis"
)

// An example has the scripts of a correct store that needs an exemption, and of a bug just outside it.
// See [scriptedRun] for their syntax.
type example struct{ correct, bug string }

const outage = "majority: serve=5s +pause=n1 refuse=10s -pause serve=9s"

var examples = map[exemption.ID]example{
	exemption.LostDisk: {
		"quorum: put=a +disk/wipe=n2 -disk get=",
		"quorum: +disk/wipe=n2 -disk put=a get=",
	},
	exemption.ChangedMembers: {
		"copies: owners put=a n3=a +membership/join -membership owners n3=",
		"copies: +membership/join -membership owners put=a n3=a n3=",
	},
	exemption.WrongClock: {
		"quorum expiry: +clock/bump=n2 ttl=a get=a get= -clock final=,,,",
		"quorum expiry: +clock/bump=n2 -clock wait=61s ttl=a get=a get= final=,,,",
	},
	exemption.UserFault: {
		"copies: owners put=a n1=a +script=n1 -script n1=",
		"copies: +script=n1 -script owners put=a n1=a n1=",
	},
	exemption.NoRepair: {
		"no-repair: +partition=n1 put=a -partition final=a,,,",
		"no-repair: +partition=n1 -partition wait=10s put=a final=a,,,",
	},
	exemption.IndeterminateWrite: {
		"listings: put?=a scan=k",
		"listings: put?=a put=b scan=",
	},
	exemption.Replaced: {
		"lww copies w: put=a put=b owners n1=b n2=a n3=a",
		"lww copies w: put=a put=b owners n1=b n2=a n3=a n2=b n3=b",
	},
	exemption.Expired: {
		"copies converges: ttl=a wait=61s end owners n1=a n2=a n3= n4=",
		"copies converges: ttl=a wait=50s end owners n1=a n2=a n3= n4=",
	},
	exemption.StaleRead: {
		"expiry: ttl=a get=a get= wait=70s final=,,,",
		"expiry: ttl=a get=a get= final=,,,",
	},
	exemption.Unconverged: {
		"copies converges: put=a end? owners n1=a n2=a n3= n4=",
		"copies converges: put=a end owners n1=a n2=a n3= n4=",
	},
	exemption.IncompleteListing: {
		"listings: put=a scan?",
		"listings: put=a scan=",
	},
	exemption.UnreadCopy: {
		"copies w: owners put=a n1=a n2=? n3=",
		"copies w: owners put=a n1=a n2= n3=",
	},
	exemption.MissingCopy: {
		"copies: +partition=n3 put=a -partition end owners n1=a n2=a n3= n4=",
		"copies converges: +partition=n3 put=a -partition end owners n1=a n2=a n3= n4=",
	},
	exemption.UnknownOwners: {
		"copies sloppy: put=a n3=a n3=",
		"copies sloppy: owners put=a n3=a n3=",
	},
	exemption.TooFewNodes: {
		"4-copies converges: put=a +disk/rotten=n3 -disk end n1=a n2=a n3= n4=a",
		"4-copies converges: put=a +disk/full=n3 -disk end n1=a n2=a n3= n4=a",
	},
	exemption.ShortFault:       {"majority: serve=5s +pause=n1 refuse=1s -pause serve=9s", outage},
	exemption.NoServiceClaimed: {"majority: serve=5s +pause=n1,n3 refuse=10s -pause serve=9s", outage},
	exemption.StoppedNode: {
		": put=a +kill=n1 exit=n1 -kill",
		": put=a +kill=n1 exit=n2 -kill",
	},
	exemption.FaultyDisk: {
		": put=a +disk/full=n1 -disk wait=9s exit=n1",
		": put=a +disk/full=n1 -disk wait=11s exit=n1",
	},
	exemption.AnnouncedExit: {
		": put=a announce=n1 wait=9s exit=n1",
		": put=a announce=n1 wait=11s exit=n1",
	},
	exemption.FailedFault: {
		"quorum: put=a +pause=n1 -!pause get=",
		"quorum: put=a +pause=n1 get= wait=1s -!pause",
	},
	exemption.RemovedNode: {
		"quorum: put=a remove=n1 exit=n3 get=",
		"quorum: put=a exit=n3 remove=n1 exit=n3",
	},
	exemption.AllCopiesLost: {
		"no-disk survives: put=a +kill=n1 +kill=n2 -kill -kill final=,,,",
		"no-disk survives: put=a +kill=n1 -kill +kill=n2 -kill final=,,,",
	},
}

func countExempt(res harness.Result, id exemption.ID) (cases int) {
	for _, c := range res.Claims {
		cases += c.Exempt[string(id)]
	}
	return cases
}

func TestEachExemptionHasACorrectStoreAndABugJustOutsideIt(t *testing.T) {
	for _, id := range exemption.All() {
		e, ok := examples[id]
		if !ok {
			t.Errorf("%s has no example", id)
			continue
		}

		if res := assess(t, e.correct); res.Verdict == harness.Invalid || countExempt(res, id) == 0 {
			t.Errorf("%s: %q is %s with the claims %+v, want an exempt case", id, e.correct, res.Verdict, res.Claims)
		}
		if res := assess(t, e.bug); res.Verdict != harness.Invalid {
			t.Errorf("%s: %q is %s, want invalid: %q", id, e.bug, res.Verdict, res.Reasons)
		}
	}
}

// everyFault returns a fault of each kind, and of each name that has effects of its own.
func everyFault() (faults []string) {
	names := map[string][]string{
		"clock": {"bump"}, "membership": {"join", "leave", "replace"},
		"disk": {harness.DiskFull, harness.DiskRotten, harness.DiskWipe},
	}

	kinds := []string{"script"}
	for _, kind := range nemesis.Kinds() {
		kinds = append(kinds, kind.Name)
	}
	for _, kind := range kinds {
		if names[kind] == nil {
			faults = append(faults, kind)
		}
		for _, name := range names[kind] {
			faults = append(faults, kind+"/"+name)
		}
	}
	return faults
}

// withEarlierFault begins a script with a fault on n4, which has ended two minutes before the rest.
func withEarlierFault(script, fault string) string {
	return strings.Replace(script, ":", ": +"+fault+"=n4 -"+fault+" wait=2m", 1)
}

// lastingFaults may explain an outage for the rest of a run. Its claim must then stay undecided.
var lastingFaults = []string{"clock/bump", "disk/rotten", "disk/wipe"}

func TestNoEarlierFaultOnAnotherNodeHidesABug(t *testing.T) {
	for id, e := range examples {
		for _, fault := range everyFault() {
			script := withEarlierFault(e.bug, fault)
			if e.bug == outage && slices.Contains(lastingFaults, fault) {
				script = strings.Replace(script, "majority", "one-peer", 1) // n4 may count as away
				if res := assess(t, script); res.Verdict != harness.Unknown || !claimNamed(res, "availability").Missed() {
					t.Errorf("%s: %q is %s, want unknown: %q", id, script, res.Verdict, res.Reasons)
				}
			} else if res := assess(t, script); res.Verdict != harness.Invalid {
				t.Errorf("%s: %q is %s, want invalid: %q", id, script, res.Verdict, res.Reasons)
			}
		}
	}
}

func TestNoFurtherFaultBlamesACorrectStore(t *testing.T) {
	for id, e := range examples {
		for _, fault := range everyFault() {
			throughout := strings.Replace(e.correct, ":", ": +"+fault+"=n4", 1) + " -" + fault
			for _, script := range []string{withEarlierFault(e.correct, fault), throughout} {
				if res := assess(t, script); res.Verdict == harness.Invalid {
					t.Errorf("%s: %q is invalid: %q", id, script, res.Reasons)
				}
			}
		}
	}
}

func claimNamed(res harness.Result, name string) harness.ClaimResult {
	if i := slices.IndexFunc(res.Claims, func(c harness.ClaimResult) bool { return c.Name == name }); i >= 0 {
		return res.Claims[i]
	}
	return harness.ClaimResult{}
}

func TestExemptionsEndWithTheirCauses(t *testing.T) {
	const pause = " +pause=n1 refuse=10s -pause"
	for _, c := range []struct {
		script, claim string
		want          harness.ClaimOutcome
	}{
		// An episode heals a change of members in its last step, long after the change has ended.
		{"quorum: put=a +membership/replace=n3 ended get= -membership", "no stale reads", harness.ClaimNotChecked},
		{"quorum: +membership/replace=n3 put=a ended get= -membership", "no stale reads", harness.ClaimNotChecked},
		{"quorum: +membership/replace=n3 ended put=a get= -membership", "no stale reads", harness.ClaimViolated},

		{"majority: serve=5s +membership/leave=n3 ended" + pause + " -membership", "availability", "undecided"},
		{"majority: serve=5s +membership/replace=n3 ended" + pause + " -membership", "availability", "undecided"},
		{"majority: serve=5s +membership/leave=n3 ended +pause=n1 refuse=4s -pause -membership", "availability", "undecided"},
		{"majority: serve=5s +membership/leave=n3 -membership serve=30s" + pause, "availability", harness.ClaimViolated},
		// The claim was made for four nodes, of which only one may be away.
		{
			"majority: serve=5s +membership/join -membership serve=30s +pause=n1,n3 refuse=10s -pause",
			"availability", harness.ClaimNotChecked,
		},

		{"one-peer: serve=5s +pause=n1,n3 refuse=10s -pause", "availability", harness.ClaimViolated},
		{"one-peer: serve=5s +pause=n1,n3 serve=10s -pause", "availability", harness.ClaimHeld},
		{"one-peer: serve=5s +pause=n1,n3,n4 refuse=10s -pause", "availability", harness.ClaimNotChecked},

		{": put=a +disk/rotten=n1 kill=n1 exit=n1 -disk", "crash freedom", harness.ClaimHeld},
		{"starts: put=a +disk/rotten=n1 kill=n1 -disk", crashStarts, harness.ClaimHeld},
		{"starts: put=a +disk/rotten=n1 kill=n1 exit=n1 -disk", crashStarts, harness.ClaimViolated},
		{"starts: put=a +disk/rotten=n1 kill=n1 -disk wait=1m exit=n1", "crash freedom", harness.ClaimViolated},
		{"starts: put=a +kill=n1 kill=n1 -kill", crashStarts, harness.ClaimNotChecked},

		{"no-disk: put=a +kill=n1 -kill +kill=n1 -kill final=,,,", "no lost writes", harness.ClaimViolated},
		{"no-disk: put=a +kill=n1 -kill +kill=n2 -kill final=,,,", "no lost writes", "undecided"},
		{"no-disk quorum: put=a +kill=n3 -kill get=", "no stale reads", harness.ClaimNotChecked},
		{"no-disk quorum: +kill=n3 put=a get= -kill", "no stale reads", harness.ClaimViolated},
		{"no-disk quorum: +kill=n1 -kill put=a get= +kill=n2 -kill", "no stale reads", harness.ClaimViolated},
	} {
		got := claimNamed(assess(t, c.script), c.claim)
		if got.Undecided {
			got.Outcome = "undecided"
		}
		if got.Outcome != c.want {
			t.Errorf("%q: got %+v, want %s for %s", c.script, got, c.want, c.claim)
		}
	}
}

const crashStarts = "starts on damaged files"

func TestCopyOnANodeThatIsNoOwnerIsNoCase(t *testing.T) {
	got := claimNamed(assess(t, "copies sloppy: owners put=a n1=a n4=a n1=a n4="), "no replica rollbacks")
	if got.Outcome != harness.ClaimHeld || got.Checked != 1 || len(got.Exempt) > 0 {
		t.Errorf("got %+v, want one checked case, and no exempt one", got)
	}
}
