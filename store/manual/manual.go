package manual

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// Add gives a program the hidden command "man FOLDER", which writes a page for each of its
// commands into that folder. The distribution packages are built with it. SOURCE_DATE_EPOCH sets
// the date of the pages.
func Add(root *cobra.Command) {
	root.AddCommand(&cobra.Command{
		Use: "man FOLDER", Short: "Write the man pages", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return fmt.Errorf("man pages: %w", err)
			}
			prepare(root)
			header := &doc.GenManHeader{Source: root.Name(), Manual: "cartwheel"}
			if err := doc.GenManTree(root, header, args[0]); err != nil {
				return fmt.Errorf("man pages: %w", err)
			}
			return nil
		},
	})
}

// prepare converts the help of a command and its subcommands to the Markdown that cobra's package
// doc expects.
func prepare(c *cobra.Command) {
	c.DisableAutoGenTag = true
	c.Long = markdown(c.Long)
	for _, below := range c.Commands() {
		prepare(below)
	}
}

var (
	special = regexp.MustCompile("[\\\\`*_<>\\[\\]]")
	table   = regexp.MustCompile(`(?m)(^  .*\n?)+`)
)

// markdown converts a help text to Markdown. Indented lines (tables and lists) become code blocks,
// and special characters elsewhere are escaped.
func markdown(help string) string {
	var b strings.Builder
	for help != "" {
		at := table.FindStringIndex(help)
		if at == nil {
			at = []int{len(help), len(help)}
		}
		b.WriteString(special.ReplaceAllString(help[:at[0]], `\$0`))
		if at[0] < at[1] {
			fmt.Fprintf(&b, "\n```\n%s\n```\n\n", strings.TrimRight(help[at[0]:at[1]], "\n"))
		}
		help = help[at[1]:]
	}
	return b.String()
}
