package scenario_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/search/replay"

	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// simulate runs a script whatever the variables of make say, and returns its history.
func simulate(t *testing.T, k suite.Config, script func(*scenario.Cluster)) string {
	t.Helper()
	for name, value := range map[string]string{"CLUSTER": "", "SEED": "1", "N": "", "R": "", "W": ""} {
		t.Setenv(name, value)
	}

	k.Results = t.TempDir()
	scenario.Test(t, k, script)
	history, err := os.ReadFile(filepath.Join(k.Results, "latest", "history.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	return string(history)
}

func TestInjectTakesTheWordsOfNemesis(t *testing.T) {
	for fault, recorded := range map[string]string{
		"power=all": "all", "kill=coordinator": "coordinator", "pause=n2": "n2", "partition=bridge": "bridge",
		"packet=slow": "slow", "clock=drift": "drift", "disk=slow": "slow", "membership=replace": "replace",
	} {
		t.Run(fault, func(t *testing.T) {
			history := simulate(t, suite.Config{Nodes: 4}, func(c *scenario.Cluster) {
				c.Client("n1", "k").Put("milk")
				heal := c.Inject(fault)
				for _, n := range c.Nodes() {
					_ = c.Client(n, string(n)).TryPut("eggs") // something for the fault to affect
				}

				heal()
				Eventually(c.Client("n2", "k").Get).Should(ConsistOf("milk"))
			})
			NewWithT(t).Expect(history).To(ContainSubstring(`"name":%q`, recorded))
		})
	}
}

func TestJoinAndLeaveMoveAKey(t *testing.T) {
	simulate(t, suite.Config{Nodes: 4}, func(c *scenario.Cluster) {
		c.Client("n1", "k").Put("milk")
		added, undo := c.Join()
		Eventually(c.Settled).Should(Succeed())
		Eventually(c.Client(added, "k").Get).Should(ConsistOf("milk"))
		undo()

		owners, others := c.Owners("k")
		c.Leave(owners[0])
		Eventually(c.Settled).Should(Succeed())
		Expect(c.Client(others[0], "k").Copy()).To(ConsistOf("milk"))
	})
}

func TestMembersChangeSeveralTimesInARow(t *testing.T) {
	for name, change := range map[string]func(*scenario.Cluster){
		"two leave": func(c *scenario.Cluster) {
			c.Leave("n2")
			Eventually(c.Settled).Should(Succeed())
			c.Leave("n3")
		},
		"one joins, and leaves after another": func(c *scenario.Cluster) {
			added, _ := c.Join()
			c.Leave("n2")
			c.Leave(added)
		},
		"two are replaced, and one returns": func(c *scenario.Cluster) {
			c.Inject("membership=replace", "n2")
			undo := c.Inject("membership=replace", "n3")
			undo()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, suite.Config{Settings: "partitions=8"}, func(c *scenario.Cluster) {
				alice := c.Client("n1", "k")
				alice.Put("milk")
				change(c)

				Eventually(c.Settled).Should(Succeed())
				Eventually(alice.Get).Should(ConsistOf("milk"))
				Expect(alice.Via("n2").Get()).Error().To(MatchError("n2 is not a member"))
			})
		})
	}
}

func TestFaultsHitAChangeThatHasBegunAndStays(t *testing.T) {
	history := simulate(t, suite.Config{Nodes: 4, Settings: "partitions=8"}, func(c *scenario.Cluster) {
		c.Client("n1", "k").Put("milk")

		added, awaitEnd := c.BeginJoin()
		Expect(c.Settled()).To(HaveOccurred())
		c.Pause(added)()
		awaitEnd()
		c.Kill(added)()

		c.BeginLeave("n2")()
		replacement, awaitEnd := c.BeginReplace("n3")
		awaitEnd()
		Eventually(c.Client(replacement, "k").Get).Should(ConsistOf("milk"))
	})

	for node, want := range map[string]bool{"n1": true, "n2": false, "n3": false, "n5": true, "n6": true} {
		if got := strings.Contains(history, `"f":"replica-read","key":"k","node":"`+node); got != want {
			t.Errorf("%s had a final read: %t, want %t", node, got, want)
		}
	}
}

func TestWipeEmptiesANode(t *testing.T) {
	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		alice := c.Client("n1", "k")
		alice.WithQuorum(3).Put("milk")
		c.Wipe("n1")

		c.Client("n1", "k").Put("eggs")
		Eventually(alice.Copy).Should(ConsistOf("milk", "eggs"))
	})
}

func TestQuorumAppliesToOneRequest(t *testing.T) {
	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		alice := c.Client("n1", "k")
		alice.WithQuorum(3).Put("milk")

		c.Cut(scenario.Links{"n1": {"n2"}})
		Expect(alice.WithQuorum(3).Get()).Error().To(HaveOccurred())
		Expect(alice.Get()).To(ConsistOf("milk"))
	})
}

func TestRefusalAtALimitOfTheStoreIsValid(t *testing.T) {
	history := simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		for i := range 100 {
			c.Client("n1", "k").WithQuorum(3).Put(fmt.Sprint(i))
		}
		Expect(c.Client("n1", "k").TryPut("milk")).To(MatchError(ContainSubstring("too many siblings")))
		Expect(c.Client("n1", "big").TryPut(strings.Repeat("x", 1<<20))).To(MatchError(ContainSubstring("too large")))
	})

	const linesOfTwoPuts = 4
	NewWithT(t).Expect(strings.Count(history, `"may_be_full":true`)).To(Equal(linesOfTwoPuts))
}

func TestScriptWithoutReadsIsValid(t *testing.T) {
	history := simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		c.Skew(time.Minute, "n1")
		c.Client("n1", "k").Put("milk")
		c.RunHook("backup", "n2")
		c.Kill("n1") // the end of the script must restart it before it resets its clock
	})
	NewWithT(t).Expect(history).To(And(ContainSubstring(`"name":"backup"`), ContainSubstring(`"kind":"clock"`)))
}

func TestHealAfterTheScriptDoesNothing(t *testing.T) {
	var restart func()
	history := simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		c.Client("n1", "k").Put("milk")
		restart = c.Kill("n1")
	})

	restart()
	NewWithT(t).Expect(history).To(ContainSubstring(`"action":"heal"`))
}

func TestWatchWaitsForALoggedEvent(t *testing.T) {
	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		awaitNoticed := c.Watch("peer went down", "n1")
		c.Partition("n2")
		awaitNoticed()

		alice := c.Client("n1", "k")
		alice.Put("milk")
		Expect(alice.Meta().Replies).To(ContainElement(harness.Reply{Node: "n2", State: "skipped"}))
	})
}

func TestConcurrentStepsRepeatExactly(t *testing.T) {
	script := func(c *scenario.Cluster) {
		var writers []func()
		for _, n := range c.Nodes() {
			writers = append(writers, func() {
				client := c.Client(n, "k")
				for i := range 5 {
					client.Put(fmt.Sprint(i))
				}
			})
		}
		c.Concurrently(writers...)

		read := func() { _, _ = c.Client("n1", "k").Get() }
		c.During(c.Kill("n1"), read, read)
	}

	first := simulate(t, suite.Config{Nodes: 3}, script)
	for range 3 {
		if diff := replay.Difference([]byte(first), []byte(simulate(t, suite.Config{Nodes: 3}, script))); diff != "" {
			t.Fatalf("two runs of one seed differ in %s", diff)
		}
	}
}
