package main

import (
	"flag"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"cartwheel/internal/manualtest"
)

var rewrite = flag.Bool("rewrite", false, "update the table of commands in the manual")

func TestGoldenTableOfCommands(t *testing.T) {
	table := manualtest.Table{
		Page: "../../../docs/reference/COMMANDS.md", Heading: "Commands",
		Columns: []string{"command", "what it does"},
	}

	var addRows func(parent *cobra.Command)
	addRows = func(parent *cobra.Command) {
		for _, c := range parent.Commands() {
			if !c.IsAvailableCommand() {
				continue
			}
			if c.Name() != "client" { // it only holds its subcommand
				c.DisableFlagsInUseLine = true
				table.AddRow("`"+strings.TrimPrefix(c.UseLine(), "cartwheel ")+"`", c.Short+".")
			}
			addRows(c)
		}
	}
	addRows(new(app).rootCommand())

	table.Check(t, *rewrite)
}
