package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/imported"
)

func (a *app) checkCommand() *cobra.Command {
	var workload string
	var budget time.Duration
	var memory, total int64
	var m modelCheckFlags
	c := &cobra.Command{
		Use:   "check FOLDER|FILE...",
		Short: "Check a stored history again, or one from Jepsen or another tool",
		Long: `Checks the history of a stored run again, with the checkers of this program. It changes no file,
unless --report says where to write a new report. That replaces only the files of an earlier report.

With --model it checks histories of any store, from any tool. They are JSON lines or Jepsen's EDN,
which the command recognises by the content; - is standard input. docs/reference/HISTORY.md
describes the format.

Models:
` + modelHelp() + `
Maelstrom's workloads broadcast, g-set, g-counter, pn-counter and lin-kv are accepted as models.
list-append also takes Elle's transactions of several micro-operations; see
docs/reference/TRANSACTIONS.md.

Exit codes: 0 valid, 1 invalid, 2 unknown. Of several files the worst verdict counts.`,
		Example: `  cartwheel check results/latest
  cartwheel check --workload cart history.jsonl
  cartwheel check --report results/latest results/latest
  cartwheel check --model cas-register --report etcd-report etcd.edn
  cartwheel check --model set --json --independent a.edn b.edn
  cartwheel check --model txn-list-append --promises snapshot-isolation history.edn
  jq -c .op log.json | cartwheel check --model register -`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || m.Model == "" && len(args) != 1 {
				return fmt.Errorf("%w: check takes one run's folder or history file, such as results/latest, and more only with --model; got %d", errUsage, len(args))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) (err error) {
			defer func() { err = errors.Join(err, a.writeCIFiles()) }()
			if memory <= 0 {
				return fmt.Errorf("%w: --memory %d: want 1 MiB or more", errUsage, memory)
			}

			m.Search = searchLimits(memory << 20)
			ctx := batch.WithProgressFunc(c.Context(), func(message string) { _, _ = fmt.Fprintln(a.err, message) })
			if c.Flags().Changed("total") {
				m.Total = &total
			}

			promise, _ := harness.ParseConsistencyModel(m.Isolation)
			if m.Model == "" && m.Isolation != "" && !promise.HasQuorum() {
				return fmt.Errorf("%w: a stored run takes only --promises quorum; for another consistency "+
					"model, repeat the run with it, or pass --model", errUsage)
			}
			if m.Model == "" && (m.Total != nil || m.Overdrafts) {
				return fmt.Errorf("%w: --total and --allow-negative-balances need --model", errUsage)
			}
			if m.report.Dir != "" {
				m.report.History, m.report.Imported = args[0], m.Model != ""
				if err := m.report.Check(); err != nil {
					return err
				}
			}
			if m.Model != "" {
				m.Budget = budget
				return a.checkFilesAgainstModel(ctx, m, args)
			}

			res, h, err := checkStoredRun(ctx, args[0], workload, promise, budget, m.Search)
			defer h.Close()

			if errors.Is(err, runner.ErrStored) && imported.IsJepsenHistory(args[0]) {
				return fmt.Errorf("%w: %s is a history in Jepsen's format, which needs --model to say what to "+
					"check, such as --model register", errUsage, args[0])
			}
			if errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			if err != nil {
				return err
			}

			a.verdict = res.Verdict
			if res.Dir = m.report.Dir; res.Dir != "" { // else a page in the folder would show the old verdict
				if err := m.report.Write(res, h); err != nil {
					return err
				}
			}
			return a.printAndRecordResult(res)
		},
	}

	c.Flags().StringVar(&workload, "workload", "",
		"use the checkers of this workload, or execute this workload program (default: that of the run)")
	c.Flags().DurationVar(&budget, "budget", time.Minute, "time limit for each checker, per million operations")
	c.Flags().Int64Var(&memory, "memory", 1024, "memory limit for the search on each register, in MiB")
	c.Flags().StringVar(&m.report.Dir, "report", "",
		"write a report (index.html and its files) into this folder, which may be the run's own")
	c.Flags().StringVar(&m.Model, "model", "",
		"data type and consistency model of a history from another tool; see above")
	c.Flags().BoolVar(&m.json, "json", false, "with --model: print the results as JSON, one object for each file")
	c.Flags().BoolVar(&m.Independent, "independent", false, "with --model: EDN values are [key value] pairs")
	c.Flags().StringVar(&m.Initial, "initial", "", "with --model: the value that every register had before the history")
	c.Flags().StringVar(&m.Order, "order", imported.OrderAuto,
		"with --model: what gives the order of events: lines, time, or auto (time for concatenated logs, otherwise lines)")
	c.Flags().StringVar(&m.Isolation, "promises", "",
		"quorum, quorum+lww or quorum+siblings for single keys; or, with --model, "+
			"the isolation of transactions: strict-serializable (default), "+
			"serializable, snapshot-isolation, repeatable-read, read-committed, read-uncommitted, "+
			"or a strong- or strong-session- variant; see docs/reference/TRANSACTIONS.md#isolation-models")

	c.Flags().Int64Var(&total, "total", 0,
		"with --model bank: the sum of all balances (default: that of the first read)")
	c.Flags().BoolVar(&m.Overdrafts, "allow-negative-balances", false, "with --model bank: accounts may be overdrawn")
	a.addVerboseFlag(c.Flags(), "")
	a.ci.addFlags(c.Flags())
	return c
}

// checkStoredRun checks a stored run against its own model, or against a quorum model if one is
// given.
func checkStoredRun(
	ctx context.Context, path, workload string, quorum harness.ConsistencyModel, budget time.Duration,
	search register.Limits,
) (harness.Result, *batch.History, error) {
	find := launch.StoredWorkload(ctx, path, workload)
	if quorum != "" {
		find = quorumWorkloadFunc(workload, quorum)
	}
	return runner.CheckDir(ctx, path, func(p harness.Plan) (harness.Workload, error) {
		w, err := find(p)
		w.Checkers = search.Apply(w.Checkers)
		return w, err
	}, budget)
}

// quorumWorkloadFunc returns a function that finds a stored run's workload under a quorum model.
func quorumWorkloadFunc(workload string, quorum harness.ConsistencyModel) func(harness.Plan) (harness.Workload, error) {
	return func(p harness.Plan) (harness.Workload, error) {
		siblings := p.Terms.Model.Base() == harness.SiblingsKept
		if siblings && quorum == harness.Quorum {
			quorum = harness.QuorumSiblings
		}
		if !p.ThirdParty() || siblings != (quorum == harness.QuorumSiblings) {
			return harness.Workload{}, fmt.Errorf("%w: --promises %s needs --model, or the run of a "+
				"third-party store that treats siblings alike", errUsage, quorum)
		}
		p.Terms.Model = quorum
		return thirdparty.Store{}.WorkloadForStoredRun(cmp.Or(workload, p.Workload), p)
	}
}
