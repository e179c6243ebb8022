package target

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestCommandIsNotSplitInsideATemplate(t *testing.T) {
	arguments := [][2]string{
		{`serve`, `serve`},
		{`'a b'`, `a b`},
		{`{{list "ADDRESS:7000"}}`, `{{list "ADDRESS:7000"}}`},
		{`--id={{ .Number }}`, `--id={{ .Number }}`},
		{`"to {{peers "NODE" "; }}"}}"`, `to {{peers "NODE" "; }}"}}`},
		{`'{{list "NODE"}}'`, `{{list "NODE"}}`},
		{`{{if (eq .Number 1)}}--first{{end}}`, `{{if (eq .Number 1)}}--first{{end}}`},
		{`{{.Node|print}}`, `{{.Node|print}}`},
	}

	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var line string
		var got, want commandWords
		for range 1 + r.IntN(9) {
			argument := arguments[r.IntN(len(arguments))]
			line, want = line+" "+argument[0], append(want, argument[1])
		}
		if err := got.UnmarshalText([]byte(line)); err != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: %s gives %q, %v; want %q", seed, line, got, err, want)
		}
	}

	for line, want := range map[string]string{
		`a "{{list \"NODE\"}}"`:            `[a {{list "NODE"}}] <nil>`,
		`a {{if .Joining}}--join b{{end}}`: "write the command as a list",
		"a {{list\n\"NODE\"}}\n":           `[a {{list` + "\n" + `"NODE"}}] <nil>`,
		"a {{ .Node }}\nb {{ .Node }}\n":   "it cannot have several lines",
		`a {{ .Node }} > log`:              "it runs without a shell",
	} {
		var w commandWords
		if err := w.UnmarshalText([]byte(line)); !strings.Contains(fmt.Sprint(w, err), want) {
			t.Errorf("%s: got %q, %v; want %q", line, w, err, want)
		}
	}
}
