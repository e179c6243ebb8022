package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mattn/go-shellwords"
)

// The commands for CI systems are not run here, but their flags must parse.
func TestCommandsForCIParse(t *testing.T) {
	command := regexp.MustCompile(`(?m)^[ $-]*(?:exec )?(cartwheel (?:.*\\\n)*.*)$`)
	for _, file := range []string{"action.yml", "docs/guides/CI.md", "docs/examples/gitlab-ci.yml"} {
		text, err := os.ReadFile("../../../" + file)
		if err != nil {
			t.Fatal(err)
		}

		found := command.FindAllSubmatch(text, -1)
		if len(found) == 0 {
			t.Errorf("%s: got no commands", file)
		}

		for _, m := range found {
			line := strings.ReplaceAll(string(m[1]), "\\\n", " ")
			args, err := shellwords.Parse(strings.ReplaceAll(line, `"${arguments[@]}"`, ""))
			if err != nil {
				t.Errorf("%s: %s: %v", file, line, err)
				continue
			}
			c, rest, err := (&app{}).rootCommand().Find(args[1:])
			if err == nil {
				err = c.ParseFlags(rest)
			}
			if err != nil || c.Name() == "cartwheel" {
				t.Errorf("%s: %s: %v, want a valid subcommand", file, line, err)
			}
		}
	}
}
