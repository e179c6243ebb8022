package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"

	"github.com/gomodule/redigo/redis"

	"cartwheel/harness"
)

// parseMovedError returns the slot and the host of a redirection: "MOVED SLOT HOST:PORT".
func parseMovedError(err error) (slot int, host string, moved bool) {
	refused, ok := errors.AsType[redis.Error](err)
	if !ok {
		return 0, "", false
	}
	words := strings.Fields(refused.Error())
	if len(words) != 3 || words[0] != "MOVED" {
		return 0, "", false
	}
	host, _, _ = net.SplitHostPort(words[2]) // redirectTarget needs no host
	slot, err = strconv.Atoi(words[1])
	return slot, host, err == nil
}

// redirectTarget returns the node to which a redirection refers. Nodes usually announce addresses
// that only their peers can reach, so it compares node IDs unless the host is the name of a node.
func (cc *clusterClient) redirectTarget(ctx context.Context, slot int, host string) (harness.NodeID, error) {
	if _, named := cc.nodes[harness.NodeID(host)]; named {
		return harness.NodeID(host), nil
	}
	id, err := cc.clientFor(cc.node).slotPrimaryID(ctx, slot)
	if err == nil && cc.ids[id] == "" {
		err = cc.discoverNodeIDs(ctx, id)
	}
	return cc.ids[id], err
}

// slotPrimaryID returns the ID of the primary of a slot, as this node knows it.
func (c *client) slotPrimaryID(ctx context.Context, slot int) (id string, err error) {
	ranges, err := redis.Values(c.call(ctx, "CLUSTER", "SLOTS"))
	if err != nil {
		return "", err
	}

	for _, r := range ranges {
		var first, last int
		var primary []any // endpoint, port, ID
		fields, _ := r.([]any)
		if _, err := redis.Scan(fields, &first, &last, &primary); err != nil {
			return "", err
		}
		if first <= slot && slot <= last {
			_, err := redis.Scan(primary, nil, nil, &id)
			return id, err
		}
	}
	return "", errors.New("the slot has no owner")
}

// discoverNodeIDs asks all nodes for their IDs, until one has the wanted ID. It asks in parallel,
// because a fault may have stopped some.
func (cc *clusterClient) discoverNodeIDs(ctx context.Context, wanted string) error {
	ctx, found := context.WithCancel(ctx)
	defer found()

	var mu sync.Mutex // guards m.ids and idErr
	var idErr error
	var asking sync.WaitGroup
	for n := range cc.nodes {
		c := cc.clientFor(n)
		asking.Go(func() {
			id, err := redis.String(c.call(ctx, "CLUSTER", "MYID"))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				idErr = cmp.Or(idErr, fmt.Errorf("%s: %w", n, err))
			} else if cc.ids[id] = n; id == wanted {
				found()
			}
		})
	}

	if asking.Wait(); cc.ids[wanted] != "" {
		return nil
	}
	return cmp.Or(idErr, fmt.Errorf("node %s is not under test: name all nodes of the cluster", wanted))
}
