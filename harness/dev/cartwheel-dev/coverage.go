package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"cartwheel/harness/report"
)

func coverageCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "coverage [FOLDER]",
		Short: "Show which faults were tested with which workloads",
		Long: `Reads all runs in a results folder and prints a table of faults, workloads and clusters (docker,
sim). For each combination it counts the faults that were verified (installed), those that were not
(indeterminate), and the runs that had to leave the fault out (skipped). Rows of third-party stores
have the store's name. The table is also written to coverage.txt and coverage.json in the folder.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir := "results"
			if len(args) > 0 {
				dir = args[0]
			}
			return printFaultCoverage(c.OutOrStdout(), dir)
		},
	}
}

func printFaultCoverage(out io.Writer, dir string) error {
	runs, err := report.ReadStoredResults(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(`there is no folder %s: "cartwheel test" makes results, and another folder can be named`, dir)
	}
	if err != nil {
		return err
	}

	rows := report.CountFaultCoverage(runs)
	if len(rows) == 0 {
		return fmt.Errorf("no run in %s had a fault", dir)
	}

	var table bytes.Buffer
	err = report.WriteFaultCoverage(&table, rows)
	data, jerr := json.MarshalIndent(rows, "", "  ")
	if err := errors.Join(err, jerr); err != nil {
		return err
	}

	_, err = out.Write(table.Bytes())
	return errors.Join(err,
		os.WriteFile(filepath.Join(dir, "coverage.txt"), table.Bytes(), 0o644),
		os.WriteFile(filepath.Join(dir, "coverage.json"), append(data, '\n'), 0o644))
}
