package dynamotest_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
	"cartwheel/harness/target/client/dynamotest"
)

// containers is a cluster of fake Riak nodes that start slowly, and answer the quiescent command.
type containers struct {
	*fake.Cluster
	riak *dynamotest.Store
}

func (c containers) Restart(ctx context.Context, n harness.NodeID) error {
	c.riak.Restart(n)
	return c.Cluster.Restart(ctx, n)
}

func (c containers) Exec(context.Context, harness.NodeID, []string) (string, int, error) {
	if n := c.riak.Waiting(); n > 0 {
		return fmt.Sprintf("waiting to handoff %d partitions", n), 1, nil
	}
	return "", 0, nil
}

// The timings were measured on a real Riak with its default handoff timers.
func TestSlowButCorrectRiakPasses(t *testing.T) {
	for _, c := range []struct {
		name, nemesis, settings string
		blind                   bool // the target has no quiescent command
		valid                   bool
	}{
		{"late handoff", "partition=bridge", "", false, true},
		{"late handoff, unannounced", "partition=isolate", "", true, true},
		{"deadline before handoff", "partition=isolate", "settle=20s", false, false},
		{"slow restarts", "kill=rolling", "", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := builtIn(t, "riak")
				cluster := fake.New(len(nodes))
				riak := dynamotest.New(dynamotest.Options{
					Nodes: nodes, Send: cluster.Send, Notice: 12 * time.Second,
					Handoff: 220 * time.Second, Startup: 30 * time.Second,
				})
				store.Protocol, store.Ready = open("riak", riak), nil
				if c.blind {
					store.Quiescent = nil
				}

				res, err := launch.Run(t.Context(), jobOn(t, store, containers{cluster, riak}, suite.Config{
					Nemesis: c.nemesis, Settings: c.settings, Seed: 5, Rate: 20,
				}))
				if err != nil || (res.Verdict == harness.Valid) != c.valid || len(res.Faults) == 0 {
					t.Errorf("got %s after %d faults: %v, %v; want faults and valid = %t",
						res.Verdict, len(res.Faults), res.Reasons, err, c.valid)
				}
				if !c.valid && !strings.Contains(fmt.Sprint(res.Reasons), "--settle") {
					t.Errorf("the flag for the deadline is not named: %v", res.Reasons)
				}
			})
		})
	}
}

func TestStartupResponsesMatchRealRiak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		riak := dynamotest.New(dynamotest.Options{Nodes: nodes, Startup: 3 * time.Second})
		client := http.Client{Transport: riak.Transport(riak.Riak)}
		var got []string
		for range 4 {
			answer, err := client.Get("http://n1/buckets/b/keys/k")
			if err != nil {
				got = append(got, err.Error())
			} else {
				body, _ := io.ReadAll(answer.Body) // it is in memory
				_ = answer.Body.Close()
				got = append(got, fmt.Sprintf("%d %s", answer.StatusCode, body))
			}
			time.Sleep(time.Second)
		}

		want := []string{"connection refused", "404 <html>", "500 Error:\n{insufficient_vnodes", "404 not found"}
		if !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
