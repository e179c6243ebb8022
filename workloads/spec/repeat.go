package spec

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/internal/plaintext"
	"cartwheel/workloads/spec/mark"
)

// repeatCommand returns a command that runs the current spec again. Unlike a call of bin/cartwheel,
// it builds the store from today's source.
func repeatCommand(lookup func(string) (string, bool), s Settings, run string) string {
	variables := repeatVariables(lookup, s)
	current := ginkgo.CurrentSpecReport()
	focus := current.FullText()
	if target, _ := lookup(mark.MakeTarget); target != "" {
		if strings.HasPrefix(current.LeafNodeText, run+": ") {
			focus = run
		}
		return fmt.Sprintf("make %s FOCUS=%s %s", target, plaintext.ShellWord(focus), variables)
	}

	dir, _ := os.Getwd() // if it is unknown, the command works in the suite's folder
	command := fmt.Sprintf("%s go test %s -count=1 -ginkgo.focus=%s",
		variables, plaintext.ShellWord(cmp.Or(dir, ".")), plaintext.ShellWord(regexp.QuoteMeta(focus)+"$"))
	if labels := ginkgo.GinkgoLabelFilter(); labels != "" {
		command += " -ginkgo.label-filter=" + plaintext.ShellWord(labels)
	}
	return command
}

func repeatVariables(lookup func(string) (string, bool), s Settings) string {
	var variables strings.Builder
	variables.WriteString(fmt.Sprint("SEED=", s.Seed))
	if !s.isPlainTest() {
		variables.WriteString(" CLUSTER=" + s.Cluster)
	}
	for _, name := range []string{"N", "R", "W", "TIME", "STORES"} {
		if value, _ := lookup(name); value != "" {
			variables.WriteString(" " + name + "=" + plaintext.ShellWord(value))
		}
	}
	return variables.String()
}
