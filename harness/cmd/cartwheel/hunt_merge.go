package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
)

func (a *app) mergeCommand() *cobra.Command {
	var unknownOK bool
	c := &cobra.Command{
		Use:   "merge FOLDER",
		Short: "Merge the parts of a hunt into one verdict and one page",
		Long: `Reads all files part-*.json in the folder and below it, also while they are running,
and writes hunt.html. It names parts that are missing, unfinished, duplicated, damaged, or from
other flags or another build. With any of these the hunt is not valid.`,
		Example: `  cartwheel hunt merge parts`,
		Args:    withUsageError(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := page.CheckPage(args[0]); err != nil {
				return err
			}
			err := a.mergeHuntParts(args[0], unknownOK)
			if errors.Is(err, result.ErrNoParts) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			return err
		},
	}

	c.Flags().BoolVar(&unknownOK, "allow-unknown", false, "ignore unknown seeds in the verdict")
	a.addVerboseFlag(c.Flags(), "")
	a.ci.addFlags(c.Flags())
	return c
}

func (a *app) mergeHuntParts(folder string, unknownOK bool) error {
	r, err := result.Merge(folder, unknownOK)
	if err != nil {
		return err
	}
	a.verdict, r.Folder, r.Program = r.Verdict, folder, programName(os.Args[0])
	pageErr := page.WritePage(folder, r)
	return errors.Join(pageErr, interrupt.IgnoreClosedOutput(a.printHuntResult(r)), a.setVerdictAndWriteCIFiles(&r))
}
