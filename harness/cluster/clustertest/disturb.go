package clustertest

import (
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
)

// shapeByName has an example of each kind of shaping, mild enough that nodes keep communicating.
var shapeByName = map[string]harness.Shape{
	harness.ShapeDelay:     {Delay: 20 * time.Millisecond},
	harness.ShapeJitter:    {Jitter: 20 * time.Millisecond},
	harness.ShapeLoss:      {Loss: 0.3},
	harness.ShapeDuplicate: {Duplicate: 0.5},
	harness.ShapeReorder:   {Delay: 10 * time.Millisecond, Reorder: 0.5},
	harness.ShapeCorrupt:   {Corrupt: 0.3},
	harness.ShapeRate:      {Rate: 20_000},
	harness.ShapeNth:       {Nth: 3},
}

// shaperTester wraps a Shaper with test helpers.
type shaperTester struct {
	testStep
	harness.Shaper
}

func (s shaperTester) shape(fault string, links []harness.Link, shape harness.Shape) {
	s.Helper()
	if err := s.Shape(s.Context(), fault, links, shape); err != nil {
		s.Fatalf("shape links: %v", err)
	}
}

func (s shaperTester) unshape(fault string) {
	s.Helper()
	if err := s.Unshape(s.Context(), fault); err != nil {
		s.Fatalf("undo a shaping: %v", err)
	}
}

// affectedPackets returns the total of a fault's counts, and checks that they cover exactly its
// links.
func (s shaperTester) affectedPackets(fault string, links []harness.Link) uint64 {
	s.Helper()
	got, err := s.Shaped(s.Context(), fault)
	if err != nil {
		s.Fatalf("count what was shaped: %v", err)
	}
	if len(got) != len(links) || slices.ContainsFunc(links, func(l harness.Link) bool {
		_, ok := got[l]
		return !ok
	}) {
		s.Errorf("%s counts %v, but shapes %v", fault, slices.Collect(maps.Keys(got)), links)
	}
	return sumCounts(got)
}

func testShaping(t testStep, c harness.Cluster, s harness.Shaper) {
	ids := c.Nodes()
	links := linksBothWays(ids[:1], ids[1:])
	for _, name := range s.Shapes() {
		if name == harness.ShapeReset {
			continue // the nodes of this suite need not use TCP
		}

		shape, known := shapeByName[name]
		if !known || !slices.Contains(shape.Does(), name) {
			t.Errorf("there is no shape %q", name)
			continue
		}
		if slices.ContainsFunc(shape.Does(), func(d string) bool { return !slices.Contains(s.Shapes(), d) }) {
			continue // the example needs a kind of shaping that this cluster lacks
		}

		t.run(name, func(t testStep) {
			s := shaperTester{t, s}
			s.shape("f1", links, shape)
			await(t, "packets are hit", func() bool { return s.affectedPackets("f1", links) > 0 })
			s.unshape("f1")
			if _, err := s.Shaped(t.Context(), "f1"); err == nil {
				t.Errorf("a healed fault still has counts")
			}
		})
	}

	if len(s.Shapes()) == 0 {
		return
	}

	shape := shapeByName[s.Shapes()[0]]
	t.run("overlapping", func(t testStep) { testOverlappingShapings(shaperTester{t, s}, links, shape) })
	t.run("invalid shapings are refused", func(t testStep) {
		testInvalidShapings(shaperTester{t, s}, links, shape)
	})
	if p, ok := c.(harness.Partitioner); ok {
		expectBlocked(t, c, p, "after all shapings", nil)
	}
}

func testOverlappingShapings(s shaperTester, links []harness.Link, shape harness.Shape) {
	one := links[:1]
	s.shape("f1", links, shape)
	s.shape("f2", one, shape)
	await(s.testStep, "both faults hit packets", func() bool {
		return s.affectedPackets("f1", links) > 0 && s.affectedPackets("f2", one) > 0
	})
	s.unshape("f1")
	before := s.affectedPackets("f2", one)
	await(s.testStep, "the other still acts", func() bool { return s.affectedPackets("f2", one) > before })
	s.shape("f2", links[1:2], shape) // replaces f2's earlier shaping
	s.affectedPackets("f2", links[1:2])
	s.unshape("f2")
}

func testInvalidShapings(s shaperTester, links []harness.Link, shape harness.Shape) {
	ctx := s.Context()
	for what, err := range map[string]error{
		"an unknown node": s.Shape(ctx, "wrong", []harness.Link{{
			From: links[0].From,
			To:   "nobody",
		}}, shape),
		"no shape":    s.Shape(ctx, "wrong", links, harness.Shape{}),
		"a loss of 2": s.Shape(ctx, "wrong", links, harness.Shape{Loss: 2}),
	} {
		if err == nil {
			s.Errorf("%s: got no error, want one", what)
		}
	}

	s.unshape("unknown")
	if _, err := s.Shaped(ctx, "unknown"); err == nil {
		s.Errorf("an unknown fault has counts")
	}
}

// clockSlack is the tolerance for the time that reading a node's clock takes.
const clockSlack = 2 * time.Second

func testClockSkew(t testStep, c harness.Cluster, k harness.ClockSkewer) {
	ctx, ids := t.Context(), c.Nodes()
	expectOffset := func(when string, n harness.NodeID, want time.Duration) {
		t.Helper()
		if got, err := k.Offset(ctx, n); err != nil || (got-want).Abs() > clockSlack {
			t.Errorf("%s: the clock of %s is off by %v, %v; want %v", when, n, got, err, want)
		}
	}

	skew := func(n harness.NodeID, s harness.Skew) {
		t.Helper()
		if err := k.Skew(ctx, n, s); err != nil {
			t.Fatalf("skew the clock of %s: %v", n, err)
		}
	}

	for _, n := range ids {
		expectOffset("at first", n, 0)
	}

	skew(ids[0], harness.Skew{Offset: time.Hour})
	expectOffset("ahead", ids[0], time.Hour)
	expectOffset("beside one that is ahead", ids[1], 0)
	skew(ids[0], harness.Skew{Offset: -time.Hour}) // replaces the earlier skew
	expectOffset("behind", ids[0], -time.Hour)

	if killer, ok := c.(harness.Killer); ok {
		if err := killer.Kill(ctx, ids[0]); err != nil {
			t.Fatalf("kill %s: %v", ids[0], err)
		}
		if err := killer.Restart(ctx, ids[0]); err != nil {
			t.Fatalf("restart %s: %v", ids[0], err)
		}
		await(t, "the new process has the clock of its machine", func() bool {
			got, err := k.Offset(ctx, ids[0])
			return err == nil && (got+time.Hour).Abs() <= clockSlack
		})
	}

	skew(ids[1], harness.Skew{Drift: -1})
	await(t, "a frozen clock falls behind", func() bool {
		got, err := k.Offset(ctx, ids[1])
		return err == nil && got < -clockSlack
	})

	for _, n := range ids[:2] {
		skew(n, harness.Skew{})
		expectOffset("set right", n, 0)
	}

	for what, err := range map[string]error{
		"an unknown node":   k.Skew(ctx, "nobody", harness.Skew{Offset: time.Hour}),
		"a clock backwards": k.Skew(ctx, ids[0], harness.Skew{Drift: -2}),
	} {
		if err == nil {
			t.Errorf("%s: got no error, want one", what)
		}
	}
}

var diskFaultByName = map[string]harness.DiskFault{
	harness.DiskSlow:        {Slow: 20 * time.Millisecond},
	harness.DiskReadErrors:  {ReadErrors: 0.5},
	harness.DiskWriteErrors: {WriteErrors: 0.5},
	harness.DiskFull:        {Full: true},
	harness.DiskReadOnly:    {ReadOnly: true},
	harness.DiskBitFlips:    {BitFlips: 0.5},
	harness.DiskRotten:      {Rotten: 0.5},
	harness.DiskRotting:     {Rotting: 0.5},
	harness.DiskBadHints:    {BadHints: 0.5},
	harness.DiskBadRecords:  {BadRecords: 0.5},
	harness.DiskTruncated:   {Truncated: 0.5},
	harness.DiskOld:         {Old: true},
	harness.DiskEmpty:       {Empty: true},
	harness.DiskBackup:      {Backup: true},
	harness.DiskNoDatabase:  {NoDatabase: true},
	harness.DiskBadManifest: {BadManifest: true},
}

// testDiskFaultAPI tests only the disk fault API, not the faults' effects, because the nodes need
// not use their disks.
func testDiskFaultAPI(t testStep, c harness.Cluster, d harness.DiskFaulter) {
	ctx, n := t.Context(), c.Nodes()[0]
	undisturb := func() {
		t.Helper()
		if err := d.HealDiskFault(ctx, n); err != nil {
			t.Fatalf("heal the disk of %s: %v", n, err)
		}
		if hit, err := d.DiskFaultHits(ctx, n); hit != 0 || err != nil {
			t.Errorf("a healed disk has hit %d operations, %v", hit, err)
		}
	}

	undisturb()
	for _, name := range d.DiskFaults() {
		fault, known := diskFaultByName[name]
		if !known {
			t.Errorf("there is no disk fault %q", name)
			continue
		}

		if fault.AtRest() {
			if err := d.InjectDiskFault(ctx, n, fault); err == nil {
				t.Errorf("%s: files of a living node were damaged", name)
			}
			continue
		}

		if fault.HarmsFile() {
			continue // the suite's nodes need not have files
		}
		if err := d.InjectDiskFault(ctx, n, fault); err != nil {
			t.Fatalf("%s: disturb the disk of %s: %v", name, n, err)
		}
		if _, err := d.DiskFaultHits(ctx, n); err != nil {
			t.Errorf("%s: count what the disk of %s did: %v", name, n, err)
		}
		undisturb()
	}

	for what, err := range map[string]error{
		"an unknown node": d.InjectDiskFault(ctx, "nobody", diskFaultByName[harness.DiskSlow]),
		"no fault":        d.InjectDiskFault(ctx, n, harness.DiskFault{}),
	} {
		if err == nil {
			t.Errorf("%s: got no error, want one", what)
		}
	}

	if k, ok := c.(harness.Killer); ok { // restart the node, which may have given up on its disk
		if err := k.Kill(ctx, n); err != nil {
			t.Fatalf("kill %s: %v", n, err)
		}
		if err := k.Restart(ctx, n); err != nil {
			t.Fatalf("restart %s: %v", n, err)
		}
	}
}
