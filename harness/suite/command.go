package suite

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"

	"cartwheel/internal/engine/option"
	"cartwheel/internal/text/plaintext"
)

// Command returns the command line that repeats the run from the same working directory. A run that
// a program built from Go values has none.
func (k Config) Command() string { return k.toJob().commandLine() }

// Arguments returns the command line of the run without the program's name. For brevity it omits
// defaults and the results directory.
func (k Config) Arguments() []string { return k.toJob().arguments() }

// programPathFrom returns the program's name for a command line that runs in dir. The default is
// bin/cartwheel, which "make build" creates.
func programPathFrom(name, dir string) string {
	if dir != "" && strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = filepath.Join(workingDir(), name)
	}
	return Quoted(cmp.Or(name, "bin/cartwheel"))
}

func (j job) commandLine() string {
	if j.Store != nil || j.There != nil {
		return ""
	}

	var words []string
	if j.Dir == workingDir() {
		j.Dir = ""
	} else if j.Dir != "" {
		words = []string{"cd", Quoted(j.Dir), "&&"}
	}

	words = append(words, programPathFrom(j.program, j.Dir))
	if j.Mutant != "" {
		j.Overlay = "" // a temporary file
	}

	for _, word := range j.arguments() {
		words = append(words, Quoted(word))
	}
	if j.Mutant != "" {
		words = append(words, "--mutant", Quoted(j.Mutant))
	}
	return strings.Join(words, " ")
}

func (j job) arguments() []string {
	usual := j.placeholderStore().Info() // defaults known without reading a target file
	t := j.WithDefaults(usual)
	if j.hasDefaultTarget() {
		t.Target = ""
	}
	if t.Concurrency == usual.DefaultConcurrency(t) {
		t.Concurrency = 0
	}
	if j.hasExternalNodes() || len(j.Compose) > 0 || t.Nodes == usual.Nodes {
		t.Nodes = 0
	}

	words := []string{"test"}
	for _, o := range option.Table {
		for _, value := range o.Values(&t) {
			flag, field := o, o.FieldInTest(&t)
			if o.TestField == "Settings" && usual.SettingFlags {
				// A setting's own flag cannot express the zero value, which means "not set"; --set
				// can.
				name, given, _ := strings.Cut(value, "=")
				if own, _ := option.Lookup(name); own.Setting && given != fmt.Sprint(own.FieldInConfig(&Config{})) {
					flag, field, value = own, own.FieldInConfig(&Config{}), given
				}
			}
			words = append(words, flag.Arguments(value, field.Kind() == reflect.Bool)...)
		}
	}
	return words
}

// Quoted quotes a word for a shell.
func Quoted(s string) string { return plaintext.ShellWord(s) }
