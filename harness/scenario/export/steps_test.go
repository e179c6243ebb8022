package export

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/suite"
)

func thirdPartyPlan() harness.Plan {
	return harness.Plan{Nodes: engine.NodeNames(3), Terms: harness.Terms{Model: "eventual", Prefix: "run-"}}
}

func put(n harness.NodeID) harness.Op { return harness.Op{F: harness.Put, Node: n, Key: "k"} }
func get(n harness.NodeID) harness.Op { return harness.Op{F: harness.Get, Node: n, Key: "k"} }

// citeFinalRead makes the final reads the proof of the anomaly.
func (h *testHistory) citeFinalRead() {
	h.cite(900_000, 900_001, harness.Op{Process: harness.FinalProcess, Phase: harness.Final, Key: "k"})
}

// expectSource compares the script and the omissions with want, but for white space.
func expectSource(t *testing.T, d draft, want string) {
	t.Helper()
	source, err := d.source("package p\n", suite.Config{}, engine.NodeNames(3))
	if err != nil {
		t.Fatal(err)
	}

	_, script, _ := strings.Cut(string(source), "*scenario.Cluster) {")
	got := strings.TrimSuffix(script, "\t})\n}\n") + "without " + strings.Join(d.omissions, "; ")
	if diff := cmp.Diff(strings.Fields(want), strings.Fields(got)); diff != "" {
		t.Errorf("got %s\n(-want +got):\n%s", got, diff)
	}
}

func TestOverlappingWritesStayConcurrentAndGetManyRounds(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 1010, put("n1"))
	h.add(2000, 2010, get("n1"))
	h.cite(9000, 9080, put("n2"))
	h.cite(9030, 9100, put("n3"))
	h.citeFinalRead()

	drafts := h.drafts(t, thirdPartyPlan())
	expectSource(t, drafts[0], `
		for round := range 100 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "k"
			c.Client("n1", key).Put("v1")
			c.Concurrently(
				func() { c.Client("n2", key).Put("v2") },
				func() { c.Client("n3", key).Put("v3") },
			)
		}
		without the load on other keys; 1 further request to this key; the waits between the requests`)
	if len(drafts) != 2 || drafts[1].steps[1].wait == 0 {
		t.Errorf("got %+v, want a second draft with the waits", drafts[1:])
	}
}

func TestRequestsDuringASlowOneKeepTheirOrderAndTheirTimes(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 3000, put("n1"))
	h.cite(1500, 1510, get("n2"))
	h.cite(1520, 1530, get("n3"))

	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		for round := range 5 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "k"
			c.Repeat(3*time.Second, func() {
				c.Concurrently(
					func() { c.Client("n1", key).Put("v1") },
					func() {
						time.Sleep(500 * time.Millisecond)
						c.Client("n2", key).Get()
						c.Client("n3", key).Get()
					},
				)
			})
		}
		without the load on other keys`)
}

func TestWriteThatOverlappedTheProofIsTriedLast(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 1050, put("n1"))
	h.add(1040, 1060, put("n2"))
	h.add(1055, 1070, put("n3"))

	drafts := h.drafts(t, thirdPartyPlan())
	expectSource(t, drafts[len(drafts)-1], `
		for round := range 100 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "k"
			c.Concurrently(
				func() { c.Client("n1", key).Put("v1") },
				func() { c.Client("n2", key).Put("v2") },
			)
		}
		without the load on other keys; 1 further request to this key`)
}

func TestContextOfAConcurrentWriteIsReadBeforeBothWrites(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 1090, put("n1"))
	h.add(1010, 1020, harness.Op{F: harness.Get, Node: "n2", Key: "k", Token: []byte("t")})
	h.cite(1030, 1040, harness.Op{F: harness.Put, Node: "n3", Key: "k", Context: []byte("t")})

	p := thirdPartyPlan()
	p.Terms.Contexts = true
	expectSource(t, h.drafts(t, p)[0], `
		for round := range 100 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "k"
			client1 := c.Client("n2", key)
			client1.Get()
			c.Concurrently(
				func() { c.Client("n1", key).Put("v1") },
				func() { client1.Via("n3").Put("v2") },
			)
		}
		without the load on other keys; 1 further request to this key`)
}

func TestKeysKeepTheFormThatTheyHadInTheStore(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "u12"}}
	h.add(500, 510, harness.Op{F: harness.Put, Node: "n1", Key: "u12", StoredKey: "run-u12_ _"})
	h.cite(1000, 1010, harness.Op{F: harness.Put, Node: "n1", Key: "u13", StoredKey: "run-u12_+_"})
	h.cite(2000, 2010, harness.Op{F: harness.Get, Node: "n2", Key: "u12"})

	p := thirdPartyPlan()
	p.Terms.Traffic.UnusualKeys = true
	expectSource(t, h.drafts(t, p)[0], `
		for round := range 6 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "u12_ _"
			c.Client("n1", prefix+"u12_+_").Put("v1")
			time.Sleep(1 * time.Second)
			c.Client("n2", key).Get()
		}
		without the load on other keys; 1 further request to this key; the unusual values of --unusual-keys`)
}

func diskFault(name string, f harness.DiskFault) harness.Fault {
	f.Stays = true
	return harness.Fault{Kind: "disk", Name: name, Nodes: []harness.NodeID{"n2"}, Disk: &f}
}

const (
	rollbackSource = `c.InjectFault(harness.Fault{Kind: "disk", Name: "rollback", Nodes: []harness.NodeID{"n2"},
		Disk: &harness.DiskFault{Old: true, Stays: true}})`
	wipeSource = `c.InjectFault(harness.Fault{Kind: "disk", Name: "wipe", Nodes: []harness.NodeID{"n2"},
		Disk: &harness.DiskFault{Empty: true, Stays: true}})`
)

func TestChangeThatStaysNamesNoNodeByItsRole(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(100, 110, put("n2"))
	h.fault(1000, 3000, harness.Fault{Kind: "membership", Name: "join", Spare: "n4", Then: harness.ChangeStays})
	h.add(4000, 4010, harness.Op{F: harness.Owners, Key: "k", Owners: []harness.NodeID{"n2", "n4"}})
	h.citeFinalRead()

	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		key := "k"
		c.Client("n2", key).Put("v1")
		time.Sleep(900 * time.Millisecond)
		awaitEnd := c.InjectFault(harness.Fault{Kind: "membership", Name: "join", Spare: "n4", Then: "stay"})
		awaitEnd()
		time.Sleep(1 * time.Second)
		without the load on other keys; 1 further request to this key`)
}

func TestEarlierDiskFaultStaysAndHasSomethingToLose(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k", Later: []string{"90000"}}}
	h.fault(1000, 3000, diskFault("rollback", harness.DiskFault{Old: true}))
	h.fault(10000, 12000, harness.Fault{Kind: "pause", Nodes: []harness.NodeID{"n1"}})
	h.cite(60000, 60010, put("n2"))
	h.fault(90000, 92000, diskFault("wipe", harness.DiskFault{Empty: true}))
	h.citeFinalRead()

	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		key := "k"
		heal := `+rollbackSource+`
		c.Repeat(3*time.Second, func() { c.Client("n2", "filler").TryPut("v0") })
		heal()
		time.Sleep(3 * time.Second)
		c.Client("n2", key).Put("v1")
		time.Sleep(1 * time.Second)
		without the load on other keys; 1 further fault (pause);
		long waits before the first request`)
}

func TestDeleteThatMeetsTheCopyOfADiskFollowsIt(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 1010, put("n1"))
	h.fault(2000, 9000, diskFault("rollback", harness.DiskFault{Old: true}))
	h.cite(2100, 2110, harness.Op{F: harness.Delete, Node: "n3", Key: "k"})
	h.citeFinalRead()

	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		key := "k"
		c.Client("n1", key).Put("v1")
		time.Sleep(1 * time.Second)
		heal := `+rollbackSource+`
		c.Repeat(3*time.Second, func() { c.Client("n3", key).TryDelete() })
		time.Sleep(3900 * time.Millisecond)
		c.Repeat(3*time.Second, func() { c.Client("n2", "filler").TryPut("v0") })
		heal()
		time.Sleep(1 * time.Second)
		without the load on other keys`)
}

func TestDeleteKeepsThePutThatCreatedItsKey(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.add(1000, 1010, put("n3"))
	h.fault(50000, 52000, harness.Fault{Kind: "pause", Nodes: []harness.NodeID{"n3"}})
	h.cite(50500, 50510, harness.Op{F: harness.Delete, Node: "n1", Key: "k"})
	h.cite(53000, 53010, put("n2"))
	h.citeFinalRead()

	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		for round := range 5 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "k"
			c.Client("n3", key).Put("v0")
			time.Sleep(1 * time.Second)
			heal := c.Pause("n3")
			time.Sleep(300 * time.Millisecond)
			c.Client("n1", key).TryDelete()
			time.Sleep(1500*time.Millisecond + time.Duration(round)*2*time.Second)
			heal()
			time.Sleep(500 * time.Millisecond)
			c.Client("n2", key).Put("v1")
			time.Sleep(1 * time.Second)
		}
		without the load on other keys; 1 further request to this key`)
}

func TestFaultKeepsItsLength(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.fault(1000, 201_200, harness.Fault{Kind: "partition", Nodes: []harness.NodeID{"n3"}})
	h.cite(21200, 21200, put("n1"))
	h.citeFinalRead()

	d := h.drafts(t, thirdPartyPlan())[0]
	expectSource(t, d, `
		key := "k"
		heal := c.Partition("n3")
		time.Sleep(20 * time.Second)
		c.Repeat(3*time.Second, func() { c.Client("n1", key).TryPut("v1") })
		time.Sleep(180 * time.Second)
		heal()
		time.Sleep(1 * time.Second)
		without the load on other keys`)
	if got := d.config(engine.Test{}, "divergent").Time; got < 2*200*time.Second {
		t.Errorf("got a time limit of %v, want twice the length of the fault", got)
	}
}

func TestOriginalKeyIsTriedIfAFreshOneMayHaveOtherOwners(t *testing.T) {
	h := testHistory{anomaly: harness.Anomaly{Key: "k"}}
	h.cite(1000, 1010, put("n1"))
	h.fault(500, 2000, harness.Fault{Kind: "pause", Nodes: []harness.NodeID{"n2"}})

	p := thirdPartyPlan()
	expectSource(t, h.drafts(t, p)[1], `
		for range 4 {
			key := "k"
			heal := c.Pause("n2")
			time.Sleep(300 * time.Millisecond)
			c.Repeat(3*time.Second, func() { c.Client("n1", key).TryPut("v1") })
			time.Sleep(1 * time.Second)
			heal()
			time.Sleep(1 * time.Second)
		}
		without the load on other keys`)

	p.Terms.Replication.N = len(p.Nodes)
	if drafts := h.drafts(t, p); len(drafts) != 1 {
		t.Errorf("got %d drafts, want 1 if every node has every key", len(drafts))
	}
}

func TestAnomalyWithoutAKeyIsExportedOnlyWithADiskFault(t *testing.T) {
	var h testHistory
	h.fault(1000, 2000, harness.Fault{Kind: "pause", Nodes: []harness.NodeID{"n1"}})
	if _, err := newDraft(thirdPartyPlan(), h.anomaly, nil, h.all); err == nil {
		t.Error("got a draft without requests and disk faults")
	}

	h.fault(5000, 6000, diskFault("wipe", harness.DiskFault{Empty: true}))
	expectSource(t, h.drafts(t, thirdPartyPlan())[0], `
		key := "filler"
		c.Repeat(3*time.Second, func() { c.Client("n2", key).TryPut("v0") })
		heal := `+wipeSource+`
		time.Sleep(800 * time.Millisecond)
		heal()
		time.Sleep(1 * time.Second)
		without the load on other keys; 1 further fault (pause)`)
}
