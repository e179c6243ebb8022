package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/finding/invariantkind"
)

func TestAuditsReportInvariantViolations(t *testing.T) {
	drift := harness.Flaw{Kind: invariantkind.TreeDrift, Count: 2, What: "2 leaves that are wrong"}
	damaged := harness.Flaw{Kind: invariantkind.DamagedRecord, Count: 1, What: "1 damaged record of 3"}
	one := []harness.Op{{Node: "n1", Kind: harness.OK, Flaws: []harness.Flaw{damaged}}}
	endless := []harness.Op{{
		Node: "n1", Kind: harness.OK,
		Flaws: []harness.Flaw{{Kind: invariantkind.EndlessRepair, Count: 4, What: "the same again"}},
	}}

	for _, c := range []struct {
		name      string
		audits    []harness.Op
		corrupted []harness.NodeID // nodes with corrupted disks
		want      harness.Verdict
		says      string
	}{
		{name: "all is well", audits: []harness.Op{
			{Node: "n1", Kind: harness.OK},
			{Node: "n2", Kind: harness.OK},
		}, want: harness.Valid, says: "2 nodes"},
		{
			name: "a flaw", audits: []harness.Op{
				{Node: "n1", Kind: harness.OK},
				{Node: "n2", Kind: harness.OK, Flaws: []harness.Flaw{drift}},
			}, want: harness.Invalid,
			says: "n2 after the run found: 2 leaves that are wrong",
		},
		{
			name: "a named invariant", audits: []harness.Op{{
				Node: "n1", Kind: harness.OK, Flaws: []harness.Flaw{{
					Kind: invariantkind.LostCopy, Invariant: "durable-acks", Count: 1, What: "n2 at 1s: why",
				}},
			}}, want: harness.Invalid, says: "Invariant durable-acks is violated by n2 at 1s: why.",
		},
		{
			name: "no answer", audits: []harness.Op{
				{Node: "n1", Kind: harness.OK},
				{Node: "n2", Kind: harness.Fail, Error: "time-out"},
			}, want: harness.Unknown,
			says: "n2 was not audited: time-out",
		},
		{
			name: "a flaw of an audit that broke off", audits: []harness.Op{
				{Node: "n1", Kind: harness.Fail, Error: "denied", Flaws: []harness.Flaw{drift}},
			}, want: harness.Invalid, says: "2 leaves that are wrong",
		},
		{name: "a record that nothing damaged", audits: one, want: harness.Invalid, says: "damaged-record"},
		{
			name: "a record of the one bad disk", audits: one, corrupted: []harness.NodeID{"n1"},
			want: harness.Invalid, says: "damaged-record",
		},
		{
			name: "a record of two bad disks", audits: one, corrupted: []harness.NodeID{"n2", "n1"},
			want: harness.Unknown, says: "damaged bytes of other owners",
		},
		{name: "a record of another disk than those", audits: one, corrupted: []harness.NodeID{
			"n2",
			"n3",
		}, want: harness.Invalid, says: "damaged-record"},
		{
			name: "a difference without end", audits: endless, corrupted: []harness.NodeID{"n1"},
			want: harness.Invalid, says: "endless-repair",
		},
		{
			name: "a difference of two bad disks", audits: endless, corrupted: []harness.NodeID{
				"n3",
				"n2",
			},
			want: harness.Unknown, says: "damaged bytes of several owners",
		},
		{name: "a store that cannot", want: harness.Valid, says: "cannot audit itself"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := checkertest.History(t, "0 put x a ok")
			if c.corrupted != nil {
				f := harness.Fault{
					ID: "disk-1", Kind: "disk", Name: harness.DiskBitFlips,
					Nodes: c.corrupted, Disk: &harness.DiskFault{BitFlips: 0.5},
				}
				h = append(h, harness.Op{
					Index: len(h), Process: harness.NemesisProcess,
					Kind: harness.Info, Fault: &f, Evidence: &harness.Evidence{Injected: 1},
				})
			}

			for _, a := range c.audits {
				h = withAudit(h, a)
			}

			f := Audits().Check(t.Context(), h)
			if f.Verdict != c.want || !strings.Contains(f.Summary, c.says) {
				t.Errorf("got %s: %s, want %s: %q", f.Verdict, f.Summary, c.want, c.says)
			}
			if c.want == harness.Invalid &&
				(f.Counts[c.audits[len(c.audits)-1].Flaws[0].Kind] != 1 || len(f.Anomalies) != 1) {
				t.Errorf("got %v, %+v; want one anomaly of the kind that the last audit found", f.Counts, f.Anomalies)
			}

			// Only records that may be beyond repair excuse a store that does not finish.
			want := harness.Invalid
			if c.name == "a record of two bad disks" {
				want = harness.Unknown
			}

			h = append(h, harness.Op{
				Index: len(h), Process: harness.FinalProcess, Phase: harness.Settle,
				Kind: harness.Fail, Flaws: []harness.Flaw{{Kind: harness.Unfinished, Count: 1}},
			})
			if f := Progress().Check(t.Context(), h); f.Verdict != want {
				t.Errorf("progress is %s, want %s: %s", f.Verdict, want, f.Summary)
			}
		})
	}
}

// A tombstone's repeats and those after lost disks add up.
func TestAuditsLimitRepeatedRepairs(t *testing.T) {
	lost, slow := harness.DiskFault{Empty: true}, harness.DiskFault{Slow: time.Second}
	for _, c := range []struct {
		name    string
		disks   []harness.DiskFault
		allowed int
	}{
		{"no faults", nil, 3},
		{"a slow disk", []harness.DiskFault{slow}, 3},
		{"one lost disk", []harness.DiskFault{lost}, 4},
		{"three lost disks", []harness.DiskFault{lost, slow, lost, lost}, 6},
	} {
		for repairs, want := range map[int]harness.Verdict{c.allowed: harness.Valid, c.allowed + 1: harness.Invalid} {
			h := checkertest.History(t, "0 put x a ok")
			for i, disk := range c.disks {
				f := harness.Fault{ID: fmt.Sprint("f", i), Kind: "disk", Nodes: []harness.NodeID{"n2"}, Disk: &disk}
				h = append(h, harness.Op{
					Index: len(h), Process: harness.NemesisProcess,
					Kind: harness.Info, Fault: &f, Evidence: &harness.Evidence{Injected: 1},
				})
			}
			h = withAudit(h, harness.Op{
				Node: "n1", Kind: harness.OK,
				Flaws: []harness.Flaw{{Kind: invariantkind.EndlessRepair, Count: repairs, What: "the same again"}},
			})

			if f := Audits().Check(t.Context(), h); f.Verdict != want {
				t.Errorf("%d repairs with %s: got %s: %s, want %s", repairs, c.name, f.Verdict, f.Summary, want)
			}
		}
	}
}

// withAudit appends the invocation and the completion of an audit.
func withAudit(h []harness.Op, result harness.Op) []harness.Op {
	result.F, result.Process, result.Phase = harness.Audit, harness.FinalProcess, harness.Final
	h = append(h, harness.Op{
		Index: len(h), Process: result.Process, Kind: harness.Invoke, F: result.F,
		Node: result.Node, Phase: result.Phase,
	})
	result.Index = len(h)
	return append(h, result)
}
