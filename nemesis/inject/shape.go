package inject

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/shaper"
)

// A packetFault is one packet fault and its links.
type packetFault struct {
	shape harness.Shape
	links linkCounts
	stop  context.CancelFunc // ends its resets; may be nil
}

// lossShapes are the shapes that iptables implements without a shaper.
var lossShapes = []string{harness.ShapeLoss, harness.ShapeNth}

// lossMatches returns the iptables options that match the packets which a shape drops, one rule
// each.
func lossMatches(s harness.Shape) (matches []string) {
	if s.Loss > 0 {
		matches = append(matches, fmt.Sprintf("-m statistic --mode random --probability %.9f", s.Loss))
	}
	if s.Nth > 0 {
		matches = append(matches, fmt.Sprintf("-m statistic --mode nth --every %d --packet 0", s.Nth))
	}
	return matches
}

// needsShaper reports whether the shape delays or changes packets, and so needs a shaper.
func (sh packetFault) needsShaper() bool {
	return slices.ContainsFunc(sh.shape.Does(), func(name string) bool {
		return !slices.Contains(lossShapes, name) && name != harness.ShapeReset
	})
}

// addTo adds the shaping to the faults of a link.
func (sh packetFault) addTo(f linkFaults, fault string) linkFaults {
	for _, match := range lossMatches(sh.shape) {
		f.losses = append(f.losses, lossRule{fault, match})
	}
	f.queued = f.queued || sh.needsShaper()
	return f
}

func (sh packetFault) nodes() []harness.NodeID { return filteringNodes(maps.Keys(sh.links)) }

// Shapes lists the supported packet faults.
func (l *Links) Shapes() []string { return l.opts.Shapes() }

// Shape injects a packet fault at the receivers of the links. After an error some links may be
// shaped until Unshape.
func (l *Links) Shape(ctx context.Context, fault string, links []harness.Link, shape harness.Shape) (err error) {
	defer annotateError(&err, "shape %s", fault)

	if err := CheckName("fault", fault); err != nil {
		return err
	}
	if err := shape.Valid(); err != nil {
		return err
	}

	for _, name := range shape.Does() {
		if supported := l.Shapes(); !slices.Contains(supported, name) {
			return fmt.Errorf("no %s here, only %v: see 'cartwheel doctor'", name, supported)
		}
	}

	return l.withLock(ctx, func(s *nodeSet) error {
		if err := s.validateLinks(links); err != nil {
			return err
		}

		sh := packetFault{shape: shape, links: linkCounts{}}
		for _, link := range links {
			sh.links[link] = 0
		}

		changed := l.shapings[fault].nodes()
		if shape != (harness.Shape{Reset: shape.Reset}) { // resets need no rules
			changed = append(changed, sh.nodes()...)
		}

		l.shapings[fault].stopResets()
		if shape.Reset > 0 {
			if err := s.resetConnections(ctx, sh); err != nil {
				return err
			}
			active, stop := context.WithCancel(context.WithoutCancel(ctx))
			sh.stop = stop
			l.resets.Go(func() { l.repeatResets(active, sh) })
		}

		l.shapings[fault] = sh
		return l.applyShapings(ctx, s, changed)
	})
}

// Unshape heals one packet fault. Delayed packets still arrive when they are due. It may be retried
// after an error.
func (l *Links) Unshape(ctx context.Context, fault string) (err error) {
	defer annotateError(&err, "unshape %s", fault)
	return l.withLock(ctx, func(s *nodeSet) error {
		changed := slices.AppendSeq(l.shapings[fault].nodes(), maps.Keys(l.dirty))
		l.shapings[fault].stopResets()
		delete(l.shapings, fault)
		return l.applyShapings(ctx, s, changed)
	})
}

// applyShapings updates the nodes' shapers first and then their rules, so that no packet is queued
// before its shaper is ready. The caller holds the lock.
func (l *Links) applyShapings(ctx context.Context, s *nodeSet, ids []harness.NodeID) error {
	slices.Sort(ids)
	ids = slices.DeleteFunc(slices.Compact(ids), s.isAbsent)
	for _, id := range ids {
		l.dirty[id] = true
	}

	err := forEachNode(ids, func(_ int, id harness.NodeID) error {
		faults := l.shaperFaults(s, id)
		if s.node(id).shaper == nil && len(faults) == 0 {
			return nil
		}
		_, err := l.callShaper(ctx, s, id, shaper.Request{Links: faults})
		if err != nil && len(faults) == 0 && ctx.Err() == nil {
			l.opts.Logger.Warn("idle shaper did not respond", "err", err)
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return l.rewriteDirtyRules(ctx, s)
}

// shaperFaults lists the faults for a node's shaper, by source address. The caller holds the lock.
func (l *Links) shaperFaults(s *nodeSet, id harness.NodeID) map[string][]shaper.Fault {
	faults := map[string][]shaper.Fault{}
	for _, fault := range slices.Sorted(maps.Keys(l.shapings)) {
		sh := l.shapings[fault]
		for link := range sh.links {
			if link.To == id && sh.needsShaper() && s.hasBothEnds(link) {
				for _, a := range s.locate(link.From).Addresses {
					from := a.IP.String()
					faults[from] = append(faults[from], shaper.Fault{Name: fault, Shape: sh.shape})
				}
			}
		}
	}
	return faults
}

// callShaper sends a request to a node's shaper. A request that sets faults starts one if needed.
// The caller holds the lock, and makes one call at a time for a node.
func (l *Links) callShaper(
	ctx context.Context, s *nodeSet, id harness.NodeID, req shaper.Request,
) (reply shaper.Reply, err error) {
	defer annotateError(&err, "shaper of %s", id)

	n := s.node(id)
	switch {
	case n.shaper != nil:
	case req.Links == nil:
		return reply, errors.New("it is not running")
	default:
		n.shaper = newAgentProcess(n.Shell.bash.open, "bash",
			"-c", `s=${CARTWHEEL_SHAPER:-/shaper}; "$s" serve >&2 & trap "kill $!" EXIT; "$s" control`)
	}

	text, err := json.Marshal(req)
	if err != nil {
		return reply, err
	}

	err = n.shaper.call(ctx, string(text)+"\n", func(output *bufio.Reader) error {
		line, err := output.ReadBytes('\n')
		if err == nil {
			err = json.Unmarshal(line, &reply)
		}
		if err == nil && reply.Error != "" {
			err = errors.New(reply.Error)
		}
		return err
	})
	if err != nil {
		n.stopShaper() // the rules let packets pass until the next request starts another
	}
	return reply, err
}

// stopShaper ends the node's shaper, if it has one. The caller holds the lock of Links.
func (n *Node) stopShaper() {
	if n.shaper != nil {
		n.shaper.close()
		n.shaper = nil
	}
}

// Shaped counts the packets that the fault has dropped, changed or delayed, and the sockets that it
// has closed, by link.
func (l *Links) Shaped(ctx context.Context, fault string) (shaped map[harness.Link]uint64, err error) {
	defer annotateError(&err, "packets shaped by %s", fault)
	err = l.withLock(ctx, func(s *nodeSet) error {
		shaped, err = l.shapedCountsLocked(ctx, s, fault)
		return err
	})
	return shaped, err
}

// shapedCountsLocked is Shaped for a caller that holds the lock.
func (l *Links) shapedCountsLocked(ctx context.Context, s *nodeSet, fault string) (linkCounts, error) {
	sh, active := l.shapings[fault]
	if !active {
		return nil, errNotActive
	}

	present := maps.Clone(sh.links)
	maps.DeleteFunc(present, func(link harness.Link, _ uint64) bool { return !s.hasBothEnds(link) })
	nodes := filteringNodes(maps.Keys(present))
	counts, err := s.readCounters(ctx, nodes)
	if err != nil {
		return nil, err
	}

	shaped := maps.Clone(sh.links)
	for link := range present {
		shaped[link] += counts[link.To][lossMark(link.From, fault)]
	}
	if !sh.needsShaper() {
		return shaped, nil
	}

	for _, id := range nodes {
		reply, err := l.callShaper(ctx, s, id, shaper.Request{})
		if err != nil {
			return nil, err
		}
		for link := range present {
			if link.To == id {
				for _, from := range s.locate(link.From).Addresses {
					shaped[link] += reply.Hit[from.IP.String()][fault]
				}
			}
		}
	}
	return shaped, nil
}
