package manual

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"cartwheel/internal/output"
)

// Add gives a program the hidden command "man FOLDER", which writes a page for each of its
// commands into that folder. The distribution packages are built with it. SOURCE_DATE_EPOCH sets
// the date of the pages.
func Add(root *cobra.Command) {
	root.AddCommand(&cobra.Command{
		Use:    "man FOLDER",
		Short:  "Write the man pages",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkPages(root, args[0]); err != nil {
				return err
			}
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return fmt.Errorf("man pages: %w", err)
			}
			convertHelpToMarkdown(root)
			header := &doc.GenManHeader{Source: root.Name(), Manual: "cartwheel"}
			if err := doc.GenManTree(root, header, args[0]); err != nil {
				return fmt.Errorf("man pages: %w", err)
			}
			return nil
		},
	})
}

var pageKind = output.NewKind("a man page of cartwheel", `\.nh\n\.TH .*"cartwheel"\n`)

// checkPages refuses a folder in which the page of a command or of a subcommand would replace
// another file.
func checkPages(c *cobra.Command, dir string) error {
	errs := []error{pageKind.Check(filepath.Join(dir, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"))}
	for _, below := range c.Commands() {
		errs = append(errs, checkPages(below, dir))
	}
	return errors.Join(errs...)
}

// convertHelpToMarkdown converts the help of a command and its subcommands to the Markdown that
// cobra's package doc expects.
func convertHelpToMarkdown(c *cobra.Command) {
	c.DisableAutoGenTag = true
	c.Long = helpToMarkdown(c.Long)
	for _, below := range c.Commands() {
		convertHelpToMarkdown(below)
	}
}

var (
	markdownSpecial = regexp.MustCompile("[\\\\`*_<>\\[\\]]")
	indentedBlock   = regexp.MustCompile(`(?m)(^  .*\n?)+`)
)

// helpToMarkdown converts a help text to Markdown. Indented lines (tables and lists) become code
// blocks, and special characters elsewhere are escaped.
func helpToMarkdown(help string) string {
	var b strings.Builder
	for help != "" {
		at := indentedBlock.FindStringIndex(help)
		if at == nil {
			at = []int{len(help), len(help)}
		}
		b.WriteString(markdownSpecial.ReplaceAllString(help[:at[0]], `\$0`))
		if at[0] < at[1] {
			fmt.Fprintf(&b, "\n```\n%s\n```\n\n", strings.TrimRight(help[at[0]:at[1]], "\n"))
		}
		help = help[at[1]:]
	}
	return b.String()
}
