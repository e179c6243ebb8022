package property_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/dev/batchtest"
)

// copyHistory returns the history of one key on four nodes. Its steps are 200 ms apart:
//
//	put:a  put?:a  put!:a          puts: acknowledged, indeterminate, failed
//	ttl:a  delete                  a put with a TTL of 1 s, and a delete
//	add:2  add?:2                  adds to a counter
//	n1=a,b  n1=  n1=?              a local copy; the last could not be read
//	owners:n1,n2                   an answer to owners
//	+kill/one:n1  -kill/one:n1     a fault is injected, and healed
//	quiet                          the load ends
//	lost                           the final reads show nothing; otherwise they fail
func copyHistory(script string) (h []harness.Op) {
	phase, final := harness.Load, harness.Fail
	add := func(op harness.Op, outcome harness.Kind) {
		for _, kind := range []harness.Kind{harness.Invoke, outcome} {
			op.Kind, op.Index, op.Time, op.Phase = kind, len(h), time.Duration(len(h))*s/10, phase
			h = append(h, op)
		}
	}

	for i, step := range strings.Fields(script) {
		word, argument, _ := strings.Cut(strings.Replace(step, "=", ":", 1), ":")
		var nodes []harness.NodeID
		var values []harness.Sibling
		for item := range strings.FieldsSeq(strings.ReplaceAll(argument, ",", " ")) {
			nodes, values = append(nodes, harness.NodeID(item)), append(values, harness.Sibling{Value: item})
		}

		op, outcome := harness.Op{Process: i, Key: "k", Node: "n1", F: harness.Put, Value: argument}, harness.OK
		switch {
		case word == "quiet":
			phase = harness.Final
			continue
		case word == "lost":
			final = harness.OK
			continue
		case word == "put?":
			outcome = harness.Info
		case word == "put!":
			outcome = harness.Fail
		case word == "add", word == "add?":
			op.F, op.Element, op.Value = harness.Add, argument, ""
			if word == "add?" {
				outcome = harness.Info
			}
		case word == "ttl":
			op.TTL = s
		case word == "delete":
			op.F = harness.Delete
		case word == "owners":
			op.Process, op.F, op.Owners = harness.FinalProcess, harness.Owners, nodes
		case word[0] == 'n':
			op.Process, op.F = harness.FinalProcess, harness.GetLocal
			op.Node, op.Siblings = harness.NodeID(word), values
			if argument == "?" {
				op.Siblings, outcome = nil, harness.Fail
			}
		case word != "put":
			now := time.Duration(len(h)+1) * s / 10
			kind, name, _ := strings.Cut(word[1:], "/")
			op = harness.Op{
				Process: harness.NemesisProcess, F: kind,
				Action:   map[byte]string{'+': "inject", '-': "heal"}[word[0]],
				Fault:    &harness.Fault{ID: word[1:], Kind: kind, Name: name, Nodes: nodes},
				Evidence: &harness.Evidence{Injected: now, Healed: now, Probes: []harness.Probe{{}}},
			}
			if kind == "disk" {
				op.Fault.Disk = &harness.DiskFault{Empty: true, Stays: true}
			}
		}
		add(op, outcome)
	}

	for _, n := range []harness.NodeID{"n1", "n2", "n3", "n4"} {
		add(harness.Op{Process: harness.FinalProcess, F: harness.ReplicaRead, Key: "k", Node: n}, final)
	}
	return h
}

// Each violation is followed by the similar histories of correct stores.
func TestCopiesAreBlamedOnlyWithoutAnInnocentExplanation(t *testing.T) {
	const cases = `
W eventual w         OWNERS put:a n1=a n2= n3=
. eventual w         put:a n1=a n2= n3=
. eventual w         OWNERS n2= put:a n1=a n3=
. eventual w         owners:n1,n2,n9 put:a n1=a n2= n3= n4=
. eventual w,sloppy  OWNERS put:a n1=a n2= n3= n4=
. eventual w         OWNERS put?:a n1=a n2= n3=
. eventual w         OWNERS put:a n1=a n2= n3= n4=a
. eventual w         OWNERS put:a +power:n2 -power:n2 n1=a n2= n3=
. eventual w         OWNERS put:a n1=a +membership/join:n4 OWNERS n2= n3=
W eventual w         OWNERS put:a put:b n1=b n2=a n3=a
. eventual w         OWNERS put?:a put:b n1=b n2=a n3=a
. lww      w         OWNERS put:a put:b n1=b n2=a n3=a
. eventual w         OWNERS +clock:n1 put:a -clock:n1 put:b n1=b n2=a n3=a
W eventual w         OWNERS put:a delete n1= n2=a n3=a n4=
W eventual w         OWNERS +kill:n2,n3 put:a n1=a -kill:n2,n3
. eventual w         OWNERS +kill:n2,n4 put:a n1=a -kill:n2,n4
. eventual w         OWNERS +kill/delete:n2,n3 put:a n1=a -kill/delete:n2,n3
W eventual w         OWNERS add:5 n1=5 n2=5 n3=5 add:2 n1=7 n2=5 n3=5
. eventual w         OWNERS add:5 n1=5 n2=5 n3=5 add:2 n1=7 n2=7 n3=5
. eventual w         OWNERS add:3 add?:2 n1=5 n2=5 n3=5 add:2 n1=7 n2=5 n3=5
. eventual w         OWNERS add:5 n1=5 n2=5 n3=5 +power:n2 -power:n2 add:2 n1=7 n2=5 n3=5
. eventual w         OWNERS add:5 n1=5 n2=5 n3=5 add:-2 n1=3 n2=3 n3=5
B eventual w         OWNERS put:a put:b n1=b n2=a n3=a n1=a
B eventual w         OWNERS put:a n1=a n2= n3= n1=
. eventual w         OWNERS put:a n1=a n2= n3= lost
W siblings w         OWNERS put:a n1=a put?:b n2=b n3=b
. siblings w         OWNERS put:a n1=a put?:b n2=b n3=b lost
B eventual n,durable OWNERS put:a n1=a n2=a +power:n1 n2= -power:n1 n1=
F siblings n,durable OWNERS put:a n1=a +power:n1 put:b -power:n1 n1=b
? siblings n,durable OWNERS put:a n1=a +power:n1 put:b -power:n1 n1=b lost
? eventual w,durable OWNERS put:a n1=a +power:n1 -power:n1 n1= lost
F eventual w,durable OWNERS put:a n1=a +power:n1,n2,n3 -power:n1,n2,n3 n1= lost
B eventual n         OWNERS put:a n1=a n1=
. eventual durable   OWNERS put:a n1=a n1=
. eventual n         OWNERS put?:a n1=a n1=
. eventual n         OWNERS put:a n4=a n4=
. eventual n         OWNERS put:a n1=a owners:n2,n3,n4 n1=
. eventual n         OWNERS put:a n1=a delete n1=
. eventual n         OWNERS put:a n1=a +script -script n1=
B eventual n         OWNERS ttl:a n1=a n1=
. eventual n         OWNERS ttl:a n1=a n1=a n1=a n1=a n1=a n1=
B eventual n         put:a put:b n1=b n1=a
. eventual n,sloppy  put:a put:b n1=b n1=a
. lww      n         put:a put:b n1=b n1=a
B lww      n         put:a n1=a put:b n1=b n1=a
B siblings n         put:a n1=a put:b n1=b
. siblings n         put:a n1=a put:b n1=a,b
B eventual n         OWNERS put:a n1=a delete n1= n1=a
. eventual n,collects OWNERS put:a n1=a delete n1= n1=a
B eventual n,durable OWNERS put:a n1=a delete n1= +power:n1 -power:n1 n1= n1=a
. eventual n         OWNERS put:a n1=a delete n1= +power:n1 -power:n1 n1= n1=a
. eventual n         OWNERS put:a n1=a delete +power:n1 -power:n1 n1= n1=a
. lww      n         put:a put:b n1=b +power:n1 -power:n1 n1=a n1=b
B eventual n         OWNERS put:a +power:n1 -power:n1 n1=a delete n1= n1=a
B eventual n         OWNERS put:a n1=a +membership/join:n4 owners:n1,n2,n4 n1=
. eventual n         OWNERS put:a n3=a +membership/join:n4 owners:n1,n2,n4 n3=
. eventual n         OWNERS put:a n3=a +membership/join:n4 -membership/join:n4 OWNERS n3=
F eventual n,durable OWNERS put:a n1=a +power:n1 -power:n1 n1=
. eventual n         OWNERS put:a n1=a +power:n1 -power:n1 n1=
. eventual n,durable OWNERS put:a n1=a +power:n1 n1= -power:n1 n1=a
. eventual n,durable OWNERS put:a n1=a +disk:n1 -disk:n1 n1=
. eventual n,durable OWNERS put:a n1=a n4= +power:n4 -power:n4 n4=
M eventual converges put:a quiet OWNERS n1=a n2=a n3= n4=a
M eventual converges put:a quiet OWNERS n1= n2= n3= n4=a
. eventual converges put:a quiet OWNERS n1=a n2=a n3= n4= n3=a
. eventual converges put:a +disk:n3 -disk:n3 quiet OWNERS n1=a n2=a n3= n4=
M eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3= n4= lost
. eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3= n4= n3=a lost
. eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3= n4=
? eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3=? n4= lost
. eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3=? n4= n3=a lost
. eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 quiet OWNERS n1=a n2=a n3=? n4=
. eventual converges put:a +disk/wipe:n3 -disk/wipe:n3 +disk:n3 -disk:n3 quiet OWNERS n1=a n2=a n3= n4= lost
D eventual converges put:a put:b quiet n1=b n2=b n3=a n4=
? eventual converges put:a put:b quiet n1=b n2=b n3=b n4=a
M eventual converges put:a quiet owners:n1 n1=a n2= n3= n4=
M eventual converges put:a quiet owners:n1,n1,n1 n1=a n2= n3= n4=
. eventual converges put:a quiet owners:n1 n1=a n2=a n3=a n4=
W lww w put:a put:b OWNERS n1=b n2=a n3=a n2=b n3=b
. lww w put:a put:b OWNERS n1=b n2=a n3=a n1=a
W lww w put:a delete OWNERS n1= n2=a n3=a n2= n3=
W lww w put:a put:b OWNERS n1=b n2=a n3=a n4=a n2=b n3=b
W lww w put:a put:b n1=b n2=a n3=a n4=a n2=b n3=b
. lww w put:a put:b OWNERS n1=b n2=b n3=a n4=a n3=b
. lww w put:a put:b OWNERS n1=b n2=a n3=a n4=a n1=a
W eventual w +script:n1 -script:n1 put:a put:b OWNERS n1=b n2=a n3=a
. eventual w +script:n1 put:a -script:n1 put:b OWNERS n1=b n2=a n3=a
W eventual w ttl:a put:b OWNERS n1=b n2= n3=
. eventual converges put:a put:b quiet OWNERS n1=b n2=b n3=b n4=a
. eventual converges put:a +membership/join:n3 put:b quiet n1=b n2=b n3=b n4=a
. eventual converges,sloppy put:a delete quiet n1= n2= n3= n4=a
. eventual converges ttl:a quiet OWNERS n1=a n2=a n4= n3=`
	for line := range strings.Lines(cases[1:]) {
		row := strings.Fields(strings.ReplaceAll(line, "OWNERS", "owners:n1,n2,n3"))
		terms := addClaims(harness.Terms{Model: harness.ConsistencyModel(row[1])}, row[2])
		f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory(strings.Join(row[3:], " ")))
		got := replicaMarks.Replace(strings.Join(slices.Sorted(maps.Keys(f.Counts)), ""))
		if f.Verdict == harness.Valid && !f.Unchecked {
			got = "."
		} else if f.Verdict == harness.Unknown {
			got = "?"
		}
		if got != row[0] {
			t.Errorf("%sgot %q: %s, want %q", line, got, findingText(f), row[0])
		}
	}
}

// The keys of these histories influence each other, through spare copies and undone writes.
func TestReplicasFindsTheSameInBatchesOfRandomHistories(t *testing.T) {
	verdicts := make(map[harness.Verdict]int)
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
		reads := func(values ...string) (script string) {
			for _, n := range []string{" n1=", " n2=", " n3="} {
				script += n + pick(values...)
			}
			return script + pick(" n4=", " n4=", " n4=a")
		}

		var h []harness.Op
		for key := range 3 {
			script := "put:a" + reads("a", "a", "") + " put:b" + reads("b", "b", "a") +
				pick(" quiet", " quiet owners:n1,n2,n3") + reads("b", "b", "b", "b", "a") + pick("", "", "", " lost")
			for _, op := range copyHistory(script) {
				op.Key, op.Index, op.Time = strconv.Itoa(key), len(h), time.Duration(len(h))*s/10
				h = append(h, op)
			}
		}

		terms := harness.Terms{Model: harness.EventuallyOne}
		terms.Replication = harness.Replication{N: 3, W: 2, Converges: seed%2 == 0}
		verdicts[batchtest.ExpectSameWhenSpilled(t, property.ReplicasChecker(terms), h, batchtest.Spill(t, h, 1))]++
	}

	if verdicts[harness.Valid] == 0 || verdicts[harness.Invalid] == 0 {
		t.Errorf("got the verdicts %v, want valid and invalid ones", verdicts)
	}
}

// If either write may win, only the first of the three reads makes this a violation.
func TestValueThatCameBackIsExplainedByItsEarlierRead(t *testing.T) {
	terms := addClaims(harness.Terms{Model: "lww"}, "n")
	f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory("put:a n1=a put:b n1=b n1=a"))
	const want = "later a value that this write had replaced"
	if !strings.Contains(findingText(f), want) || !slices.Contains(f.Anomalies[0].Ops, 2) {
		t.Errorf("got %s, want %q and that operation", findingText(f), want)
	}
}

func TestCopyOfFailedWriteCausesAWarning(t *testing.T) {
	terms := addClaims(harness.Terms{Model: harness.EventuallyOne}, "n")
	for script, want := range map[string]bool{
		"put:a put!:b n1=b n1=b": true,
		"put:a put!:b n1=a":      false,
		"put:a put?:b n1=b":      false,
		"put:a put!:a n1=a":      false,
	} {
		f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory(script))
		got := strings.Contains(strings.Join(f.Warnings, "\n"), "1 local copy showed a write that had failed")
		if got != want || f.Verdict == harness.Invalid {
			t.Errorf("%s: got %s with the warnings %q, want no violation, and a warning: %t",
				script, f.Verdict, f.Warnings, want)
		}
	}
}

func TestOwnersDoNotVouchForTheZonesOfCopies(t *testing.T) {
	terms := harness.Terms{Model: harness.EventuallyOne, Zones: harness.Zones{"a", "b"}}
	terms.Replication = harness.Replication{N: 2, Zones: 3} // there are only two
	for copies, want := range map[string]harness.ClaimOutcome{
		"owners:n1,n2 n1=a n2=a n3= n4=": harness.ClaimHeld,
		"owners:n1,n2 n1=a n2= n3= n4=":  harness.ClaimNotChecked,
		"owners:n1,n2 n1=a n2= n3=a n4=": harness.ClaimViolated,
		"owners:n1,n3 n1=a n2=a n3= n4=": harness.ClaimViolated,
	} {
		f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory("put:a quiet "+copies))
		if c := f.Claims[1]; c.Name != "replicas in 2 zones" || c.Outcome != want {
			t.Errorf("%s: got %+v, want replicas in 2 zones: %s", copies, c, want)
		}
	}
}

func TestLargeCountAloneConfirmsNoAdd(t *testing.T) {
	terms := harness.Terms{Model: harness.EventuallyOne}
	terms.Replication = harness.Replication{W: 2}
	for copies, want := range map[string]harness.ClaimOutcome{
		"add:2 n1=7 n2=7 n3=5":      harness.ClaimHeld,
		"add:2 n1=7 n2=5 n3=5":      harness.ClaimNotChecked,
		"n2=5 add:2 n1=7 n2=5 n3=5": harness.ClaimNotChecked,
		"n2=0 add:2 n1=7 n2=5 n3=5": harness.ClaimNotChecked, // n2 has grown by the earlier add
	} {
		h := copyHistory("owners:n1,n2,n3 add?:5 " + copies)
		if c := property.ReplicasChecker(terms).Check(t.Context(), h).Claims[0]; c.Outcome != want {
			t.Errorf("%s: got %+v, want %s", copies, c, want)
		}
	}
}

// Each history could be that of a store that violates the claim, but cannot show the violation.
func TestClaimAboutCopiesNeedsACaseThatCouldViolateIt(t *testing.T) {
	const everywhere = "put:a n1=a n2=a n3=a n4=a quiet n1=a n2=a n3=a n4=a"
	for _, c := range []struct {
		name          string
		n, w          int
		blind, seeing string
	}{
		{"N = 4", 4, 0, "put:a +disk:n4 -disk:n4 quiet n1=a n2=a n3=a n4=", everywhere},
		{"W = 2", 3, 2, "put?:a n1=a delete n1= n4=", "put?:a n1=a delete n1= n2= n4="},
		{"no replica rollbacks", 4, 0, "put:a n1=a n2= n2=", "put:a n1=a n1=a"},
		{"no replica rollbacks", 4, 0, "put:a delete n1= n1=a", "put:a n1=a delete n1= n1="},
		{"durable replicas", 4, 0, "put:a n1=a n2= +power:n2 -power:n2 n2=", "put:a n2=a +power:n2 -power:n2 n2=a"},
		{"known owners", 3, 0, "put:a quiet n1=a n2=a n3=a n4= owners:n1,n2,n3", ""},
	} {
		terms := addClaims(harness.Terms{Model: harness.EventuallyOne}, "owners,durable")
		terms.Replication = harness.Replication{N: c.n, W: c.w}
		for script, want := range map[string]harness.ClaimOutcome{
			c.blind: harness.ClaimNotChecked, c.seeing: harness.ClaimHeld,
		} {
			f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory(script))
			if got := claimNamed(f.Claims, c.name); script != "" && got.Outcome != want {
				t.Errorf("%s in %q: got %+v, want %s", c.name, script, got, want)
			}
		}
	}
}

func TestWriteThatViolatesTwoClaimsCountsOnce(t *testing.T) {
	terms := harness.Terms{Model: harness.EventuallyOne, Zones: harness.Zones{"a", "b"}}
	terms.Replication = harness.Replication{N: 4, W: 4, WPerZone: 2}
	f := property.ReplicasChecker(terms).Check(t.Context(), copyHistory("put:a n1=a n2= n3=a n4="))
	for _, name := range []string{"W = 4", "W = 2 in each zone"} {
		c := claimNamed(f.Claims, name)
		if c.Outcome != harness.ClaimViolated || f.Counts[property.UnderReplicated] != 1 {
			t.Errorf("got %+v and %v, want a violated claim and one under-replicated write", c, f.Counts)
		}
	}
}

func TestForgottenWriteNamesTheFirstRestartOfItsNode(t *testing.T) {
	terms := addClaims(harness.Terms{Model: harness.EventuallyOne}, "owners,durable")
	terms.Replication = harness.Replication{N: 4}
	h := copyHistory("put:a n1=a +power:n1 -power:n1 +kill:n2 -kill:n2 +kill/one:n1 -kill/one:n1 n1=")

	f := property.ReplicasChecker(terms).Check(t.Context(), h)
	if len(f.Anomalies) != 1 || !slices.Equal(f.Anomalies[0].Faults, []string{"power"}) {
		t.Errorf("got %+v, want one anomaly that names the power loss", f.Anomalies)
	}
}
