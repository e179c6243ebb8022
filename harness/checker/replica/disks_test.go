package replica

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/diskrecord"
)

// The positions of the versions of key x in the tests' records.
const (
	valueA = iota
	valueB
	tombstone
)

func historyWithRecord(t *testing.T, script string, record diskrecord.Record) []harness.Op {
	t.Helper()

	record.Versions = []diskrecord.Version{
		valueA:    {Key: "x", Sibling: harness.Sibling{Value: "a"}},
		valueB:    {Key: "x", Sibling: harness.Sibling{Value: "b"}},
		tombstone: {Key: "x", Sibling: harness.Sibling{Tombstone: true, Write: "d"}},
	}

	h := checkertest.History(t, script)
	for _, op := range diskrecord.Lines("n1", record.Encode()) {
		op.Index, op.Time = len(h), h[len(h)-1].Time
		h = append(h, op)
	}
	return h
}

// disk returns a disk whose newest layout is a sweep.
func disk(sweep uint64, versions ...int) diskrecord.Disk {
	return diskrecord.Disk{Layout: sweep, Swept: sweep, Versions: versions}
}

func fencedDisk(sweep uint64, fenced ...int) diskrecord.Disk {
	return diskrecord.Disk{Layout: sweep, Swept: sweep, Fenced: fenced}
}

func change(before, after diskrecord.Disk, others ...diskrecord.Disk) diskrecord.Change {
	return diskrecord.Change{Before: before, After: after, Others: others}
}

func TestLostWritesDecidesByRecordOfDisks(t *testing.T) {
	const (
		// Without a record, this fault would excuse the loss of whatever n1 and n2 have
		// acknowledged.
		wiped = "fault f1 inject disk backup nodes=n1,n2 disk=backup\nfault f1 heal\n"
		put   = "0 put x a ok sees=a token=t acks=n1,n2\n"

		lost        = put + wiped + "final n1 x"
		overwritten = put + "0 put x b ctx=t ok sees=b token=u acks=n1,n2\n" + wiped
		returned    = put + "0 delete x ctx=t ok sees=-d token=u name=d acks=n1,n2\n" + wiped + "final n1 x sees=a"
	)

	keptBeforeCollection := change(fencedDisk(3, valueA), disk(3, valueA), disk(3, tombstone))
	keptBeforeCollection.Answer = harness.KeepData

	for _, c := range []struct {
		name, script string
		change       diskrecord.Change
		want         string // the kind of anomaly; empty: valid
	}{
		{"the last copy was wiped", lost, change(disk(1, valueA), disk(0), disk(1)), ""},
		{"another disk has it", lost, change(disk(1, valueA), disk(0), disk(1, valueA)), LostWrite},
		{"the backup has it", lost, change(disk(3, valueA), disk(1, valueA), disk(3)), LostWrite},
		{"a fenced node has it", lost, change(disk(3, valueA), disk(0), fencedDisk(3, valueA)), LostWrite},
		{"the store had lost it before", lost, change(disk(1), disk(0), disk(1)), LostWrite},
		{"the operator discarded the last copy", lost, change(fencedDisk(3, valueA), disk(3), disk(3)), ""},

		{"its successor was the last copy", overwritten + "final n1 x", change(disk(1, valueB), disk(0)), ""},
		{"its successor was wiped", overwritten + "final n1 x sees=a", change(disk(1, valueB), disk(1, valueA)), ""},
		{"the store lost it, too", overwritten + "final n1 x", change(disk(1, valueB), disk(1, valueA)), LostWrite},

		{"the last tombstone was wiped", returned, change(disk(1, tombstone), disk(1, valueA), disk(1)), ""},
		{"a tombstone is left", returned, change(disk(1, tombstone), disk(1, valueA), disk(1, tombstone)), Resurrected},
		{"no disk knows the sweep", returned, change(disk(3), disk(1, valueA), disk(1)), ""},
		{"a disk knows the sweep", returned, change(disk(3), disk(1, valueA), disk(3)), Resurrected},
		{"the last disk with the sweep was wiped", returned, change(disk(3), disk(0), disk(1, valueA)), ""},
		{"the operator kept the value", returned, change(fencedDisk(3, valueA), disk(3, valueA), disk(3)), ""},
		{"it was kept before the tombstones were collected", returned, keptBeforeCollection, ""},
		{"it had returned before", returned, change(disk(3), disk(0), disk(3, valueA)), Resurrected},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := historyWithRecord(t, c.script, diskrecord.Record{Changes: []diskrecord.Change{c.change}})
			checker := LostWrites().(*index.Checker).Under(finding.Terms{CollectsTombstones: true})

			got, kind := checker.Check(t.Context(), h), ""
			if len(got.Anomalies) > 0 {
				kind = got.Anomalies[0].Kind
			}
			if kind != c.want || (got.Verdict == harness.Valid) != (c.want == "") {
				t.Errorf("got %s with the anomaly %q, want the anomaly %q: %s", got.Verdict, kind, c.want, got.Summary)
			}
		})
	}
}

func TestSanityAllowsOverwrittenValueOnlyFromOldDisk(t *testing.T) {
	const overwritten = "0 put x a ok sees=a token=t\n0 put x b ctx=t ok sees=b token=u\n"
	var (
		restored = change(disk(3, valueB), disk(1, valueA), disk(3, valueB))
		kept     = change(fencedDisk(3, valueA), disk(3, valueA), disk(3, valueB))
		wiped    = change(disk(3, valueB), disk(0), disk(3, valueB))
	)

	for _, c := range []struct {
		name, read string
		change     diskrecord.Change
		want       harness.Verdict
	}{
		{"to a client, before the disk is fenced", "1 get x ok sees=a,b", restored, harness.Valid},
		{"at the end, from an outdated disk", "final n1 x sees=a,b", restored, harness.Invalid},
		{"at the end, from data that was kept", "final n1 x sees=a,b", kept, harness.Valid},
		{"from no old disk", "1 get x ok sees=a,b", wiped, harness.Invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := historyWithRecord(t, overwritten+c.read, diskrecord.Record{Changes: []diskrecord.Change{c.change}})
			if got := causality.Sanity().Check(t.Context(), h); got.Verdict != c.want {
				t.Errorf("got %s (%s), want %s", got.Verdict, got.Summary, c.want)
			}
		})
	}
}

func TestLostWritesRefusesMalformedRecord(t *testing.T) {
	record := diskrecord.Record{Changes: []diskrecord.Change{change(disk(1, 99), disk(0))}}
	got := LostWrites().Check(t.Context(), historyWithRecord(t, "0 put x a ok sees=a\nfinal n1 x", record))
	if got.Verdict != harness.Unknown || !strings.Contains(got.Summary, "unknown version 99") {
		t.Errorf("got %s (%s), want unknown because of the version 99", got.Verdict, got.Summary)
	}
}

func TestAuditsBoundVersionVectors(t *testing.T) {
	for _, c := range []struct {
		name string
		size diskrecord.Size
		want harness.Verdict
	}{
		{"pruned", diskrecord.Size{Siblings: 1, Context: 3, Session: 3, Stored: 99, Nodes: 3}, harness.Valid},
		{"many siblings", diskrecord.Size{Siblings: 9, Context: 12, Session: 12, Stored: 12, Nodes: 3}, harness.Valid},
		{"not pruned", diskrecord.Size{Siblings: 1, Context: 12, Session: 12, Stored: 12, Nodes: 3}, harness.Invalid},
		{"session grows", diskrecord.Size{Siblings: 1, Context: 3, Session: 4, Stored: 4, Nodes: 3}, harness.Invalid},
		{"record grows", diskrecord.Size{Siblings: 1, Context: 3, Session: 3, Stored: 100, Nodes: 3}, harness.Invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			record := diskrecord.Record{Sizes: []diskrecord.Size{c.size}}
			h := historyWithRecord(t, "0 put x a ok sees=a\naudit n1", record)
			if got := Audits().Check(t.Context(), h); got.Verdict != c.want {
				t.Errorf("got %s (%s), want %s", got.Verdict, got.Summary, c.want)
			}
		})
	}
}
