package paper

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/runner"
	"cartwheel/nemesis/schedule"
)

// A simulatedLoad is a load on a simulated cluster of five nodes.
type simulatedLoad struct {
	clients       int
	nemesis       string
	read          harness.ReadOptions
	write         harness.WriteOptions
	clientRouted  bool          // clients send requests directly to the nodes of a key
	ratePerClient float64       // operations a second of each client
	time          time.Duration // length of the load
}

// An opSample is the result of one operation.
type opSample struct {
	put      bool
	ok       bool
	latency  time.Duration // in virtual time, as the client measured it
	siblings int           // values in the answer to a get, without tombstones
}

// run lets clients fill carts and returns the results of all operations.
func (l simulatedLoad) run(ctx context.Context, seed uint64) (out []opSample, err error) {
	w, err := reference.Workload("cart")
	if err != nil {
		return nil, err
	}

	faults, err := engine.ComposeNemeses(l.nemesis, "", schedule.Timing{})
	if err != nil {
		return nil, err
	}

	w.Read, w.Write, w.Checkers, w.Events = l.read, l.write, nil, nil
	w.Invoke = w.Perform
	target := reference.NewSeededTarget(sim.WriteIDSource(seed))
	if l.clientRouted {
		target = target.WithClientRouting()
	}

	newCluster := func() (*sim.Cluster, error) {
		return sim.NewStore(sim.Options{Seed: seed}, reference.Configure(w.Store))
	}
	rec, err := sim.Run(ctx, newCluster, runner.Options{
		Seed: seed, Workload: w, Nemesis: faults, Target: target, Concurrency: l.clients,
		Time: l.time, Rate: l.ratePerClient * float64(l.clients),
	})

	switch {
	case err != nil:
		return nil, err
	case rec.Err != nil:
		return nil, rec.Err
	}
	return samplesFromHistory(rec.History), nil
}

// samplesFromHistory returns the results in a history. An operation without a completion did not
// succeed.
func samplesFromHistory(h []harness.Op) (out []opSample) {
	for _, p := range history.Pairs(h) {
		inv := h[p.Invoke]
		if inv.Process < 0 || inv.Phase != harness.Load {
			continue
		}
		s := opSample{put: inv.F != harness.Get}
		if p.Completion >= 0 {
			end := h[p.Completion]
			s.ok, s.latency = end.Kind == harness.OK, end.Time-inv.Time
			for _, v := range end.Siblings {
				if !v.Tombstone {
					s.siblings++
				}
			}
		}
		out = append(out, s)
	}
	return out
}

// runSeeds runs the load with several seeds.
func (l simulatedLoad) runSeeds(ctx context.Context, o Options) (out []opSample, err error) {
	for run := range o.runsOrDefault(3) {
		more, err := l.run(ctx, o.Seed+uint64(run))
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}
	return out, nil
}

// successesByLatency returns the successful gets or puts, the fastest first.
func successesByLatency(all []opSample, put bool) (out []opSample) {
	for _, s := range all {
		if s.ok && s.put == put {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b opSample) int { return cmp.Compare(a.latency, b.latency) })
	return out
}

// meanLatency and latencyQuantile return latencies in milliseconds.
func meanLatency(sorted []opSample) (ms float64) {
	for _, s := range sorted {
		ms += s.latency.Seconds() * 1000 / float64(len(sorted))
	}
	return ms
}

func latencyQuantile(sorted []opSample, q float64) (ms float64) {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)].latency.Seconds() * 1000
}

// defaultQuorums returns the paper's usual quorums: (N, R, W) = (3, 2, 2).
func defaultQuorums(strict bool) (harness.ReadOptions, harness.WriteOptions) {
	return harness.ReadOptions{R: 2, Strict: strict}, harness.WriteOptions{W: 2, Strict: strict}
}

// measureSiblingCounts counts the versions that reads return: by the number of clients, and then
// under faults with a single client.
func measureSiblingCounts(ctx context.Context, o Options) (r Result, err error) {
	t := Table{Title: "gets by the number of versions returned", Head: []string{
		"clients", "faults",
		"gets", "1 or none", "2", "3", "4 and more",
	}}

	line := Series{Name: "no faults"}
	for _, c := range []struct {
		clients int
		nemesis string
	}{
		{1, "none"},
		{2, "none"},
		{4, "none"},
		{8, "none"},
		{16, "none"},
		{32, "none"},
		{1, "partition,pause,kill"},
	} {
		read, write := defaultQuorums(false)
		all, err := simulatedLoad{
			clients: c.clients, nemesis: c.nemesis, read: read, write: write,
			clientRouted: true, ratePerClient: 5, time: 40 * time.Second,
		}.runSeeds(ctx, o)
		if err != nil {
			return r, err
		}

		gets := successesByLatency(all, false)
		var shown [4]float64
		for _, g := range gets {
			shown[min(max(g.siblings, 1), 4)-1] += 1 / float64(len(gets))
		}

		row := []string{fmt.Sprint(c.clients), c.nemesis, fmt.Sprint(len(gets))}
		for _, s := range shown {
			row = append(row, fmt.Sprintf("%.2f %%", 100*s))
		}

		t.Rows = append(t.Rows, row)
		name := fmt.Sprintf("versions_one_%d", c.clients)
		if c.nemesis != "none" {
			name += "_faults"
		} else {
			line.X, line.Y = append(line.X, float64(c.clients)), append(line.Y, 100*(1-shown[0]))
		}
		r.Numbers = append(r.Numbers, Number{name, 100 * shown[0], "%"})
	}

	r.Tables = []Table{t}
	r.Charts = []Chart{{
		Name: "versions", Title: "Gets that showed more than one version",
		X: "clients on five carts", Y: "of the gets, %", Logarithmic: true, Series: []Series{line},
	}}
	r.Remarks = []string{"Here all clients share five carts at a time, while in the paper each customer has their own. Compare what increases divergence, not its level."}
	return r, nil
}

// compareClientServerRouting compares requests that servers route with requests that clients route.
func compareClientServerRouting(ctx context.Context, o Options) (r Result, err error) {
	t := Table{
		Title: "latency in virtual milliseconds; a packet takes 0.5 to 5",
		Head:  []string{"coordination", "99.9th read", "99.9th write", "average read", "average write"},
	}

	read, write := defaultQuorums(false)
	var values [2][4]float64
	for i, routed := range []bool{false, true} {
		all, err := simulatedLoad{
			clients: 10, nemesis: "none", read: read, write: write, clientRouted: routed,
			ratePerClient: 10, time: time.Minute,
		}.runSeeds(ctx, o)
		if err != nil {
			return r, err
		}

		gets, puts := successesByLatency(all, false), successesByLatency(all, true)
		values[i] = [4]float64{
			latencyQuantile(gets, 0.999), latencyQuantile(puts, 0.999), meanLatency(gets), meanLatency(puts),
		}
		name := "servers"
		if routed {
			name = "clients"
		}

		row := []string{"by " + name}
		for j, v := range values[i] {
			row = append(row, fmt.Sprintf("%.2f", v))
			r.Numbers = append(r.Numbers, Number{"routing_" + name + "_" + [...]string{
				"p999_get",
				"p999_put", "mean_get", "mean_put",
			}[j], v, "ms"})
		}
		t.Rows = append(t.Rows, row)
	}

	ratio := []string{"servers / clients"}
	for j := range values[0] {
		ratio = append(ratio, fmt.Sprintf("%.2f", values[0][j]/values[1][j]))
	}

	t.Rows = append(t.Rows, ratio, []string{"the paper's ratio", "2.27", "2.25", "2.52", "2.12"})
	r.Tables = []Table{t}
	r.Remarks = []string{"With routing by servers, a request goes to any node, which forwards a put if it does not own the key. The paper also has a load balancer, which adds a hop."}
	return r, nil
}

// availabilityFaults isolates one node, pauses one, and kills up to two of five. The faults may
// overlap.
const availabilityFaults = "partition=isolate,pause=one,kill=minority"

// measureAvailability counts the requests that succeed under these faults.
func measureAvailability(ctx context.Context, o Options) (r Result, err error) {
	t := Table{
		Title: "requests that succeeded within 3 s, while nodes are cut off, hang and die",
		Head:  []string{"quorums", "clients", "requests", "succeeded", "reads", "writes", "99.9th percentile"},
	}

	for _, c := range []struct {
		name, quorums, clients string
		strict, routed         bool
		nemesis                string
	}{
		{"quiet", "sloppy, no faults", "route", false, true, "none"},
		{"sloppy", "sloppy", "route", false, true, availabilityFaults},
		{"strict", "strict", "route", true, true, availabilityFaults},
		{"bound", "sloppy", "know one node", false, false, availabilityFaults},
	} {
		read, write := defaultQuorums(c.strict)
		all, err := simulatedLoad{
			clients: 10, nemesis: c.nemesis, read: read, write: write,
			clientRouted: c.routed, ratePerClient: 5, time: 90 * time.Second,
		}.runSeeds(ctx, o)
		if err != nil {
			return r, err
		}

		gets, puts, writes := successesByLatency(all, false), successesByLatency(all, true), 0
		for _, s := range all {
			if s.put {
				writes++
			}
		}

		both := slices.Concat(gets, puts)
		slices.SortFunc(both, func(a, b opSample) int { return cmp.Compare(a.latency, b.latency) })
		share := float64(len(both)) / float64(len(all))
		t.Rows = append(t.Rows, []string{
			c.quorums, c.clients, fmt.Sprint(len(all)), fmt.Sprintf("%.3f %%", 100*share),
			fmt.Sprintf("%.3f %%", 100*float64(len(gets))/float64(len(all)-writes)),
			fmt.Sprintf("%.3f %%", 100*float64(len(puts))/float64(writes)), fmt.Sprintf("%.0f ms",
				latencyQuantile(both, 0.999)),
		})
		r.Numbers = append(r.Numbers, Number{"available_" + c.name, 100 * share, "%"})
	}

	r.Tables = []Table{t}
	r.Remarks = []string{"Here a fault is active most of the time, unlike in the paper's two years. Compare how many requests sloppy quorums and client failover save."}
	return r, nil
}
