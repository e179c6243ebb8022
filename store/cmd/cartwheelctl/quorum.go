package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store"
)

// consistencyFlags are the flags for the consistency of one request. If a flag is 0 or empty, the
// default of the key's bucket applies.
type consistencyFlags struct {
	replicas, quorum, owners, durable, confirms int

	strict, sloppy   bool
	repair, notFound string
	durability       string
	floor            string // a context as it is printed
	timeout          time.Duration
}

func (c *consistencyFlags) register(cmd *cobra.Command, letter, operation, primaries string) {
	f := cmd.Flags()
	f.IntVarP(&c.quorum, operation+"-quorum", letter, 0,
		"replicas that must answer; 0: the default of the key's bucket")
	f.IntVarP(&c.replicas, "replicas", "n", 0, "owners to ask, in the order of the preference list")
	f.IntVar(&c.owners, primaries, 0, "owners that must answer; fallback nodes do not count")
	f.IntVar(&c.confirms, "node-confirms", 0, "distinct nodes that must answer, including fallback nodes")
	f.BoolVar(&c.strict, "strict", false, "count only answers of the key's owners")
	f.BoolVar(&c.sloppy, "sloppy", false, "also count answers of fallback nodes for owners that are down")
	f.DurationVar(&c.timeout, "within", 0,
		"how long the cluster may take before it gives up; --timeout is how long this command waits")
}

func (c *consistencyFlags) registerRead(cmd *cobra.Command) {
	c.register(cmd, "r", "read", "pr")
	cmd.Flags().StringVar(&c.repair, "repair", "",
		"when to update replicas that are behind: async, blocking, none, or sampled, which asks no more owners than needed")
	cmd.Flags().StringVar(&c.notFound, "not-found", "",
		"whether an answer without the key counts toward -r: counts, does-not-count or basic-quorum")
	cmd.Flags().StringVar(&c.floor, "floor", "",
		"return at least what this context covers, or fail; reads and writes print a context")
}

func (c *consistencyFlags) registerWrite(cmd *cobra.Command) {
	c.register(cmd, "w", "write", "pw")
	cmd.Flags().IntVar(&c.durable, "dw", 0, "replicas that must have the write on disk")
	cmd.Flags().StringVar(&c.durability, "durability", "",
		"copies that are on disk when the write is acknowledged: all, one (the coordinator's copy) or none")
}

// validateCounts refuses negative numbers, which the store would report as large positive ones.
func (c *consistencyFlags) validateCounts(quorum, owners string) error {
	for _, f := range []struct {
		flag  string
		value int
	}{
		{quorum, c.quorum},
		{"--replicas", c.replicas},
		{owners, c.owners},
		{"--node-confirms", c.confirms},
		{"--dw", c.durable},
	} {
		if f.value < 0 {
			return fmt.Errorf("%s is %d, want 0 or more", f.flag, f.value)
		}
	}
	return nil
}

func (c *consistencyFlags) mode() (store.Mode, error) {
	switch {
	case c.strict && c.sloppy:
		return 0, errors.New("--strict and --sloppy exclude each other")
	case c.strict:
		return store.Strict, nil
	case c.sloppy:
		return store.Sloppy, nil
	}
	return store.ModeDefault, nil
}

func (c *consistencyFlags) readOptions() (store.ReadOptions, error) {
	mode, merr := c.mode()
	repair, rerr := store.ParseRepair(c.repair)
	absent, aerr := store.ParseNotFound(c.notFound)
	floor, ferr := contextEncoding.DecodeString(c.floor)
	if ferr != nil {
		ferr = errors.New("want a context as 'cartwheelctl siblings KEY' prints it")
	}
	if err := errors.Join(c.validateCounts("--read-quorum", "--pr"), merr, wrapFlagError("--repair", rerr),
		wrapFlagError("--not-found", aerr), wrapFlagError("--floor", ferr)); err != nil {
		return store.ReadOptions{}, fmt.Errorf("%w: %w", errUsage, err)
	}

	return store.ReadOptions{
		N: c.replicas, R: c.quorum, PR: c.owners, NodeConfirms: c.confirms,
		Mode: mode, Repair: repair, NotFound: absent, Timeout: c.timeout, Floor: floor,
	}, nil
}

func (c *consistencyFlags) writeOptions() (store.WriteOptions, error) {
	mode, merr := c.mode()
	durability, derr := store.ParseDurability(c.durability)
	if err := errors.Join(c.validateCounts("--write-quorum", "--pw"),
		merr, wrapFlagError("--durability", derr)); err != nil {
		return store.WriteOptions{}, fmt.Errorf("%w: %w", errUsage, err)
	}
	return store.WriteOptions{
		N: c.replicas, W: c.quorum, PW: c.owners, DW: c.durable, NodeConfirms: c.confirms,
		Mode: mode, Durability: durability, Timeout: c.timeout,
	}, nil
}

// wrapFlagError adds the name of a flag to an error.
func wrapFlagError(flag string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", flag, err)
}
