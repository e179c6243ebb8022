package node_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/internal/testmark"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
)

// commitChange stages membership changes on a node and commits them.
func (c *cluster) commitChange(at store.NodeID, wishes ...client.Wish) {
	c.t.Helper()
	admin := c.admin(at)
	plan, err := admin.Stage(context.Background(), wishes...)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := admin.Commit(context.Background(), plan.Number); err != nil {
		c.t.Fatal(err)
	}
}

// waitFor waits until a condition holds, at most ten minutes of virtual time.
func (c *cluster) waitFor(what string, holds func() bool) {
	c.t.Helper()
	deadline := time.Now().Add(10 * time.Minute)
	for !holds() {
		if time.Now().After(deadline) {
			for _, id := range c.runningNodes() {
				m, err := c.admin(id).Members(context.Background())
				tr, terr := c.admin(id).Transfers(context.Background())
				c.t.Logf("%s: %+v, %v\n%+v, %v", id, m, err, tr, terr)
			}
			c.t.Fatalf("not in ten minutes: %s", what)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// waitForMembers waits until there is one live layout with exactly these members, and no node has
// records that it does not own.
func (c *cluster) waitForMembers(nodes ...store.NodeID) {
	c.t.Helper()
	c.waitFor(fmt.Sprintf("settled on %v", nodes), func() bool {
		for _, id := range nodes {
			m, err := c.admin(id).Members(context.Background())
			if err != nil || len(m.Live) != 1 || len(m.Nodes) != len(nodes) {
				return false
			}
			for i, n := range m.Nodes {
				if n.ID != nodes[i] || n.State != "member" {
					return false
				}
			}
			if t, err := c.admin(id).Transfers(context.Background()); err != nil || t.Held > 0 {
				return false
			}
		}
		return true
	})
}

// isWaitingToJoin reports whether the node at lists id as waiting to join.
func (c *cluster) isWaitingToJoin(at, id store.NodeID) bool {
	m, err := c.admin(at).Members(context.Background())
	return err == nil && slices.ContainsFunc(m.Waiting, func(w store.Member) bool { return w.ID == id })
}

// A clientLoad updates keys by read-modify-write, and records the acknowledged items.
type clientLoad struct {
	c      *cluster
	mu     sync.Mutex
	at     []store.NodeID // the nodes that clients send requests to
	stop   func()         // stops the clients and waits for them
	acked  map[store.Key][]string
	failed int
}

// startLoad starts four clients that add items to forty keys. Every acknowledged item must be
// present in the end.
func (c *cluster) startLoad(seed uint64, at ...store.NodeID) *clientLoad {
	l := &clientLoad{c: c, at: at, acked: map[store.Key][]string{}}
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	l.stop = func() { cancel(); clients.Wait() }
	c.t.Cleanup(l.stop)

	for i := range 4 {
		r := rand.New(rand.NewPCG(seed, uint64(i)))
		clients.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-ctx.Done():
					return
				case <-time.After(time.Duration(r.IntN(int(200 * time.Millisecond)))):
				}
				l.addItem(r, store.Key(fmt.Sprintf("cart:%d", r.IntN(40))), fmt.Sprintf("%d.%d", i, n))
			}
		})
	}
	return l
}

// addItem reads a key's set of items, merges its siblings as an application would, adds an item and
// writes the set back.
func (l *clientLoad) addItem(r *rand.Rand, key store.Key, item string) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()

	l.mu.Lock()
	cl := l.c.client(l.at[r.IntN(len(l.at))])
	l.mu.Unlock()

	err := func() error {
		got, err := cl.Get(ctx, key, store.ReadOptions{})
		var past store.Context
		if err == nil {
			past = got.Context
		}
		_, err = cl.Put(ctx, key, []byte(mergeItems(values(got.Siblings), item)), past, store.WriteOptions{})
		return err
	}()

	l.mu.Lock()
	defer l.mu.Unlock()

	if err == nil {
		l.acked[key] = append(l.acked[key], item)
	} else {
		l.failed++
	}
}

// setNodes changes the nodes that the clients send requests to.
func (l *clientLoad) setNodes(at ...store.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.at = at
}

// stopAndCheck stops the clients and looks for every acknowledged item on every owner.
func (l *clientLoad) stopAndCheck(nodes ...store.NodeID) {
	l.c.t.Helper()
	l.stop()
	l.c.waitUntilSettled()
	total := 0
	for key, items := range l.acked {
		var owners []store.NodeID
		for _, id := range nodes {
			got, err := l.c.admin(id).ReadReplica(context.Background(), key)
			if err != nil {
				l.c.t.Fatal(err)
			}
			if !got.Owner {
				if len(got.State) > 0 {
					l.c.t.Errorf("%s holds %q, which is not its own", id, key)
				}
				continue
			}
			owners = append(owners, id)
			held := itemsOf(values(got.Siblings))
			for _, item := range items {
				if !held[item] {
					l.c.t.Errorf("%s: %s was acknowledged and is not on %s", key, item, id)
				}
			}
		}

		if len(owners) != 3 {
			l.c.t.Errorf("%s has owners %v, want 3", key, owners)
		}
		total += len(items)
	}

	l.c.t.Logf("%d items acknowledged, %d puts failed", total, l.failed)
	if total < 100 {
		l.c.t.Errorf("%d acknowledged items prove too little", total)
	}

	for _, id := range nodes {
		report, err := l.c.admin(id).Trees(context.Background(), true)
		if err != nil || report.Check.Drift() > 0 || report.Check.Damaged > 0 {
			l.c.t.Errorf("%s: trees %+v, %v; want no drift or damage", id, report.Check, err)
		}
	}
}

// mergeItems returns the union of some sets of items and one more item, encoded as a value.
func mergeItems(sets []string, item string) (out string) {
	held := itemsOf(sets)
	held[item] = true
	for _, i := range slices.Sorted(maps.Keys(held)) {
		out += i + " "
	}
	return out
}

func itemsOf(sets []string) map[string]bool {
	held := map[string]bool{}
	for _, s := range sets {
		for i := range strings.FieldsSeq(s) {
			held[i] = true
		}
	}
	return held
}

var three = five[:3]

// A cluster grows from three nodes to five, and shrinks to a different three, while clients write
// through all members.
func TestClusterGrowsAndShrinksUnderWrites(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		l := c.startLoad(1, three...)
		time.Sleep(10 * time.Second)
		for _, id := range five[3:] {
			c.start(id)
			c.waitFor("the new node is seen", func() bool {
				return c.isWaitingToJoin("n1", id) || c.isWaitingToJoin("n2", id)
			})
		}

		c.commitChange("n1", client.Wish{Kind: client.WishJoin, Node: "n4", Address: "n4:7070"},
			client.Wish{Kind: client.WishJoin, Node: "n5", Address: "n5:7070"})
		c.waitForMembers(five...)
		l.setNodes(five...)
		time.Sleep(10 * time.Second)
		c.commitChange("n5", client.Wish{Kind: client.WishLeave, Node: "n1"},
			client.Wish{Kind: client.WishLeave, Node: "n2"})
		l.setNodes(five[2:]...)
		c.waitForMembers(five[2:]...)

		for _, id := range five[:2] { // these nodes have left, and their data is not needed
			if tr, err := c.admin(id).Transfers(context.Background()); err != nil || tr.Hints > 0 {
				t.Errorf("%s has left with %d hints, %v; want none", id, tr.Hints, err)
			}
			c.stop(id)
		}

		time.Sleep(10 * time.Second)
		l.stopAndCheck(five[2:]...)
	})
}

// A single node grows to three nodes with a copy each, while clients write.
func TestClusterOfOneNodeGrowsToThreeCopies(t *testing.T) {
	copies := 1
	configure := func(c *node.Config) { c.N = copies }
	withClusterOfNodes(t, three[:1], configure, func(t *testing.T, c *cluster) {
		l := c.startLoad(3, "n1")
		time.Sleep(10 * time.Second)
		c.stop("n1")
		copies = 3
		c.start("n1")
		for n, wrong := range map[int]bool{0: false, 1: false, 2: true} {
			if _, err := c.client("n1").Put(t.Context(),
				"k", []byte("v"), nil, store.WriteOptions{W: n}); errors.Is(err, store.ErrInvalid) != wrong {
				t.Errorf("a put to %d copies on one node: %v", n, err)
			}
		}

		for i, id := range three[1:] {
			c.start(id)
			c.waitFor("the new node is seen", func() bool { return c.isWaitingToJoin("n1", id) })
			c.commitChange("n1", client.Wish{Kind: client.WishJoin, Node: id})
			c.waitForMembers(three[:i+2]...)
			l.setNodes(three[:i+2]...)
			time.Sleep(10 * time.Second)
		}

		if got, err := c.client("n3").Get(t.Context(),
			"k", store.ReadOptions{Repair: store.RepairBlocking}); err != nil || got.Meta.N != 3 || got.Meta.Need != 2 {
			t.Errorf("got %+v, %v, want 2 of 3 copies", got.Meta, err)
		}
		l.stopAndCheck(three...)
	})
}

// A node loses its disk. A node with a new id replaces it, after the old one was removed by force.
func TestWipedNodeIsReplacedUnderWrites(t *testing.T) {
	testmark.Slow(t)
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		l := c.startLoad(2, "n1", "n2")
		time.Sleep(10 * time.Second)
		c.crash("n3")
		delete(c.disks, "n3")
		c.start("n4")
		c.waitFor("the new node is seen", func() bool {
			return c.isWaitingToJoin("n1", "n4") || c.isWaitingToJoin("n2", "n4")
		})
		c.commitChange("n1", client.Wish{Kind: client.WishReplace, Node: "n3", Other: "n4", Address: "n4:7070"})
		time.Sleep(time.Minute)

		m, err := c.admin("n2").Members(context.Background())
		if err != nil || m.Step != "ack" || !slices.Equal(m.WaitsFor, []store.NodeID{"n3"}) {
			t.Errorf("the change waits for %q of %v, want the lost node, %v", m.Step, m.WaitsFor, err)
		}

		c.commitChange("n2", client.Wish{Kind: client.WishForceRemove, Node: "n3"})
		c.waitForMembers("n1", "n2", "n4")
		l.setNodes("n1", "n2", "n4")
		time.Sleep(10 * time.Second)
		l.stopAndCheck("n1", "n2", "n4")
	})
}

// A new node on the machine of a member that has lost its disk has that member's address, but none
// of its data. It must not count toward a read quorum in the member's place.
func TestWipedNodeDoesNotAnswerForItsOldID(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		strict := store.ReadOptions{R: 2, Mode: store.Strict}
		c.put("n1", "k", "milk", store.WriteOptions{W: 3, Mode: store.Strict})
		c.crash("n3")
		delete(c.disks, "n3")
		c.start("n4")
		c.net.listen("n3", c.net.serving("n4"))
		c.waitFor("the new node is seen", func() bool {
			return c.isWaitingToJoin("n1", "n4") || c.isWaitingToJoin("n2", "n4")
		})
		if got, err := c.client("n2").Get(context.Background(), "k", strict); err != nil || len(got.Siblings) != 1 {
			t.Errorf("with two of three owners: %+v, %v; want one sibling", got, err)
		}
		c.net.partition([]store.NodeID{"n1"}, []store.NodeID{"n2", "n3", "n4"})
		if got, err := c.client("n2").Get(context.Background(), "k", strict); !errors.Is(err, store.ErrNoQuorum) {
			t.Errorf("with one of three owners: %+v, %v, want no quorum", got, err)
		}
	})
}

// In each step of a membership change, a partition blocks the step while some nodes lose power.
// Nodes store their progress on disk, so each continues where it was.
func TestChangeSurvivesTheLossOfPowerInEachOfItsSteps(t *testing.T) {
	testmark.Slow(t)
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		l := c.startLoad(3, "n1")
		time.Sleep(20 * time.Second)
		for _, id := range five[3:] {
			c.start(id)
			c.waitFor("the new node is seen", func() bool {
				return c.isWaitingToJoin("n1", id) || c.isWaitingToJoin("n2", id)
			})
		}

		c.net.partition([]store.NodeID{"n3"}, []store.NodeID{"n1", "n2", "n4", "n5"})
		c.commitChange("n1", client.Wish{Kind: client.WishJoin, Node: "n4", Address: "n4:7070"},
			client.Wish{Kind: client.WishLeave, Node: "n2"},
			client.Wish{Kind: client.WishJoin, Node: "n5", Address: "n5:7070"})

		for _, held := range []struct {
			step    string
			by      store.NodeID      // the node that is blocked in this step
			next    [2][]store.NodeID // the partition that blocks the next step
			victims []store.NodeID
		}{
			// then n4 cannot copy from n3
			{"ack", "n3", [2][]store.NodeID{{"n4"}, {"n3"}}, []store.NodeID{"n4", "n2"}},
			// then n2 cannot compare with n4
			{"sync", "n4", [2][]store.NodeID{{"n2"}, {"n4"}}, []store.NodeID{"n4", "n5", "n3"}},
			{"sync-ack", "n2", [2][]store.NodeID{}, []store.NodeID{"n2", "n3", "n4", "n5"}},
		} {
			c.waitFor("the change waits for the "+held.step+" of "+string(held.by), func() bool {
				m, err := c.admin("n1").Members(context.Background())
				return err == nil && m.Step == held.step && slices.Equal(m.WaitsFor, []store.NodeID{held.by})
			})
			for _, id := range held.victims {
				c.crash(id)
				time.Sleep(time.Second)
				c.start(id)
			}
			time.Sleep(30 * time.Second) // the nodes repeat all steps that are not blocked
			if m, err := c.admin("n1").Members(context.Background()); err != nil || m.Step != held.step {
				t.Fatalf("the change waits for the %s of %v, want the %s of %s, %v",
					m.Step, m.WaitsFor, held.step, held.by, err)
			}
			c.net.partition(held.next[0], held.next[1])
		}

		c.waitForMembers("n1", "n3", "n4", "n5")
		c.stop("n2")
		l.stopAndCheck("n1", "n3", "n4", "n5")
	})
}

// An operator aborts a change while data is copied. The old layout returns, and the new node can
// be staged again.
func TestMembershipChangeCanBeAborted(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		l := c.startLoad(4, three...)
		time.Sleep(10 * time.Second)
		c.start("n4")
		join := client.Wish{Kind: client.WishJoin, Node: "n4", Address: "n4:7070"}
		c.net.partition([]store.NodeID{"n4"}, []store.NodeID{"n3"}) // so that n4 cannot finish copying
		c.commitChange("n1", join)
		c.waitFor("data is copied", func() bool {
			tr, err := c.admin("n4").Transfers(context.Background())
			return err == nil && tr.Keys.Copied > 0
		})

		if _, err := c.admin("n2").Abort(context.Background(), 3); err != nil {
			t.Fatal(err)
		}
		// Until then n4 could still complete its join, and the abort would make it leave for good.
		c.waitFor("n4 knows that all have acked the abort", func() bool {
			h := c.nodes["n4"].Layouts()
			return !slices.ContainsFunc(h.Waits(), func(id store.NodeID) bool { return h.Notes(id).Acked < 3 })
		})

		c.net.partition()
		c.waitForMembers(three...)
		c.waitFor("the new node has dropped what it copied", func() bool {
			tr, err := c.admin("n4").Transfers(context.Background())
			return err == nil && tr.Held == 0 && tr.Keys.Dropped > 0
		})

		c.waitFor("the new node asks again", func() bool {
			return c.isWaitingToJoin("n1", "n4") || c.isWaitingToJoin("n2", "n4")
		})
		c.commitChange("n3", join)
		c.waitForMembers("n1", "n2", "n3", "n4")
		l.stopAndCheck("n1", "n2", "n3", "n4")
	})
}
