package verdict

import (
	"slices"

	"cartwheel/harness"
)

// bypassedPartitionDoubts returns a doubt if the probes verified a run's partitions, but the
// store's traffic bypassed them. Dropped packets are summed over all partitions, because a single
// partition may rightly drop nothing: two followers need not talk to each other. The same goes for
// aimed packet faults.
func bypassedPartitionDoubts(res harness.Result) []string {
	type tally struct {
		verified bool
		dropped  uint64
	}

	var nodes, clients, shaped tally
	for _, r := range res.Faults {
		if r.Fault.Shape != nil {
			shaped.verified = shaped.verified || r.Fault.On != nil && r.Evidence.IsVerified()
			shaped.dropped += r.Evidence.Hit
		}
		planned := func(f harness.Fault) bool { return f.ID == r.Fault.ID }
		if !r.Fault.Does(harness.BlocksLinks) || !slices.ContainsFunc(res.Plan.Schedule, planned) {
			continue
		}
		t := &nodes
		if slices.ContainsFunc(r.Fault.Links, harness.Link.OfClients) {
			t = &clients
		}
		t.verified, t.dropped = t.verified || r.Evidence.IsVerified(), t.dropped+r.Evidence.Dropped
	}

	// Blocked connection attempts look like probes and are not counted, but operations then fail.
	failed := res.Stats.Fail+res.Stats.Info > 0
	switch {
	case nodes.verified && nodes.dropped == 0:
		return []string{
			"no partition dropped a packet between nodes, so partition tolerance was not tested",
			"the separated nodes may rarely or never talk, as two followers do: raise --time, or try " +
				"--nemesis partition=isolate; otherwise they may talk through a proxy, a tunnel or a container bridge",
		}
	case clients.verified && clients.dropped+nodes.dropped == 0 && !failed:
		return []string{
			"no partition dropped a packet of a client, so partition tolerance was not tested",
			"the clients may connect to another address or port than the nodes' client port",
		}
	case shaped.verified && shaped.dropped == 0:
		return []string{"no packet fault affected a packet or a connection: their links were idle"}
	}
	return nil
}
