package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/suite"
)

// seedFlags adds the flags that decide what a seed does. All commands that take a seed have them,
// so that the same flags give the same run. It returns their names.
func (s *search) seedFlags(f *pflag.FlagSet) []string {
	own := pflag.NewFlagSet("seed", pflag.ContinueOnError)
	f.SetNormalizeFunc(quorumFlags)
	own.StringSliceVar(&s.workloads, "workload", []string{"cart", "register"},
		"what clients do; seeds take turns: "+strings.Join(suite.Workloads(),
			", ")+", several at once and with other quorums as in cart.r1.w3+register, or \"all\" that a correct store passes")
	own.StringVar(&s.knobs.Nemesis, "nemesis", "partition,pause",
		"faults: "+strings.Join(suite.Nemeses(), ", ")+", or "+suite.AllNemeses)
	own.DurationVar(&s.knobs.Time, "time", 20*time.Second, "length of the load, in virtual time")
	own.Float64Var(&s.knobs.Rate, "rate", 15, "operations a second of all clients together")
	own.IntVar(&s.knobs.Nodes, "nodes", 5, "number of nodes")
	own.IntVar(&s.knobs.Concurrency, "concurrency", 0,
		"number of clients that work at the same time (default: twice the nodes)")
	storeFlags(own, &s.knobs, true)
	own.BoolVar(&s.grpc, "grpc", false,
		"use real gRPC over simulated sockets: slower, but it tests the store's network code, too")
	own.BoolVar(&s.ties, "ties", false,
		"let many messages arrive at the same instant, to find races; cannot be repeated exactly; see make test-ties")
	var names []string
	own.VisitAll(func(g *pflag.Flag) { names = append(names, g.Name) })
	f.AddFlagSet(own)
	return names
}

func (s *search) check() error {
	if len(s.workloads) == 0 {
		return fmt.Errorf("%w: no workload", errUsage)
	}
	if _, err := suite.Tier(s.grpc, s.ties); err != nil {
		return err
	}
	for i := range s.workloads {
		if err := suite.Check(s.knobsOf(s.first + uint64(i))); err != nil {
			return err
		}
	}
	return nil
}

// knobsOf returns the run for a seed.
func (s search) knobsOf(seed uint64) suite.Knobs {
	k := s.knobs
	k.Cluster, _ = suite.Tier(s.grpc, s.ties) // check has refused errors already
	k.Seed, k.Workload = seed, s.workloads[seed%uint64(len(s.workloads))]
	if k.Workload == "all" {
		k.Workload = suite.Crowd(seed)
	}
	if k.Vary && k.Nemesis == suite.AllNemeses {
		if k.Nemesis = suite.Swarm(seed, k.Workload); k.Nodes > 0 {
			k.Nemesis = suite.Fitting(k.Nemesis, k.Nodes)
		}
	}
	if k.Vary && k.Cluster == sim.World && seed%grpcInto == grpcInto-1 {
		k.Cluster = sim.WorldGRPC
	}
	return k
}

// grpcInto: where settings vary, one in this many seeds uses real gRPC. Such a run takes twice the
// time.
const grpcInto = 8

// seedArgs returns the arguments that seedFlags would parse to the same values.
func (s search) seedArgs() (args []string) {
	var same search
	own := pflag.NewFlagSet("seed", pflag.ContinueOnError)
	same.seedFlags(own)
	same.knobs, same.workloads, same.grpc, same.ties = s.knobs, s.workloads, s.grpc, s.ties
	own.VisitAll(func(g *pflag.Flag) {
		value := g.Value.String()
		if list, ok := g.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		args = append(args, "--"+g.Name+"="+value)
	})
	return args
}
