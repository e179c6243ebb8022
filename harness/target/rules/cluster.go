package rules

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

const clusterRule = "reads through every node what was written through the others"

// A route leads from the node that took a write to a node that should return it.
type route struct{ writer, reader harness.NodeID }

// A clusterCheck has a client of each node, and a key that was written through it.
type clusterCheck struct {
	*clientTester
	nodes   []harness.NodeID
	clients map[harness.NodeID]client
	written map[harness.NodeID]string
	errors  map[harness.NodeID]error // of a node's put, or of its last failed get
}

// checkCluster writes through each node, and reads through the others.
func checkCluster(ctx context.Context, t *clientTester) error {
	if _, _, err := t.putFreshKey(ctx); err != nil {
		return skipError("the client does not yet work with one node")
	}

	c := clusterCheck{
		clientTester: t, nodes: slices.Sorted(maps.Keys(t.hello.Nodes)), clients: map[harness.NodeID]client{},
		written: map[harness.NodeID]string{}, errors: map[harness.NodeID]error{},
	}
	for _, n := range c.nodes {
		hello := t.hello
		hello.Node, hello.Address = n, t.hello.Nodes[n]
		opened, err := t.open(ctx, hello)
		if err != nil {
			return err
		}
		defer func() { _ = opened.Close() }() // checkExit tests Close
		c.clients[n] = opened
	}

	routes := c.writeThroughEachNode(ctx)
	wait := max(t.claims.Settle, t.limits.writeVisible)
	missing := c.awaitRoutes(ctx, slices.Clone(routes), wait)
	t.transcript.drain() // it does not say which node answered

	switch {
	case len(missing) > 0:
		return c.explain(routes, missing, wait)
	case len(c.written) < len(c.nodes): // a replica may be read-only
		return skipError("not every node took a write" + c.describeErrors())
	}
	return nil
}

// writeThroughEachNode returns the routes from the nodes that took their write.
func (c clusterCheck) writeThroughEachNode(ctx context.Context) (routes []route) {
	for _, writer := range c.nodes {
		put := harness.Op{F: harness.Put, Key: c.newKey(), Value: "a"}
		if _, err := c.doWithTimeout(ctx, c.clients[writer], put, c.limits.answer); err != nil {
			c.errors[writer] = err
			continue
		}

		c.written[writer] = put.Key
		for _, reader := range c.nodes {
			if reader != writer {
				routes = append(routes, route{writer, reader})
			}
		}
	}
	return routes
}

// awaitRoutes returns the routes whose reader has not returned the value in time.
func (c clusterCheck) awaitRoutes(ctx context.Context, routes []route, wait time.Duration) []route {
	for began := time.Now(); ; {
		routes = slices.DeleteFunc(routes, func(r route) bool {
			get := harness.Op{F: harness.Get, Key: c.written[r.writer]}
			got, err := c.doWithTimeout(ctx, c.clients[r.reader], get, c.limits.answer)
			if err != nil {
				c.errors[r.reader] = err
			}
			return slices.Contains(liveValues(got), "a")
		})
		if len(routes) == 0 || time.Since(began) > wait || !ctxtime.Sleep(ctx, 100*time.Millisecond) {
			return routes
		}
	}
}

// explain blames the cluster if a node exchanges no write with any other, and otherwise the store.
func (c clusterCheck) explain(routes, missing []route, wait time.Duration) error {
	var apart []string
	for _, n := range c.nodes {
		connects := func(r route) bool { return (r.writer == n || r.reader == n) && !slices.Contains(missing, r) }
		if !slices.ContainsFunc(routes, connects) {
			apart = append(apart, string(n))
		}
	}

	if len(apart) == 0 {
		return blamedError{violationf(
			`look in the nodes' logs for why the write was not passed on; if that takes longer, raise "settle"`,
			"other writes arrived, but after %v, %s did not return what was written through %s%s",
			wait, missing[0].reader, missing[0].writer, c.describeErrors()), CauseStore}
	}
	return blamedError{violationf(
		"give each node the addresses of its peers, which are not localhost in a container. "+
			"If clients must call a gateway, state the roles: see docs/reference/COMPOSE.md#roles",
		"within %v, %s exchanged no write with another node%s",
		wait, strings.Join(apart, ", "), c.describeErrors()), CauseCluster}
}

func (c clusterCheck) describeErrors() (text string) {
	for _, n := range slices.Sorted(maps.Keys(c.errors)) {
		text += fmt.Sprintf("; %s: %s", n, problemText(c.errors[n]))
	}
	return text
}
