package launch

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch/option"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
	"cartwheel/nemesis"
)

// ProgramPathFrom returns the program's name for a command line that runs in dir. The default is
// bin/cartwheel, which "make build" creates.
func ProgramPathFrom(name, dir string) string {
	if dir != "" && strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = filepath.Join(workingDir(), name)
	}
	return plaintext.ShellWord(cmp.Or(name, "bin/cartwheel"))
}

// CommandLine returns the command line that repeats a run from the same working directory. A run
// that a program built from Go values has none.
func (j Job) CommandLine() string {
	if j.Store != nil || j.ExternalNodes != nil {
		return ""
	}

	var words []string
	if j.Dir == workingDir() {
		j.Dir = ""
	} else if j.Dir != "" {
		words = []string{"cd", plaintext.ShellWord(j.Dir), "&&"}
	}

	words = append(words, ProgramPathFrom(j.Program, j.Dir))
	if j.Mutant != "" {
		j.Overlay = "" // a temporary file
	}

	for _, word := range j.Arguments() {
		words = append(words, plaintext.ShellWord(word))
	}
	if j.Mutant != "" {
		words = append(words, "--mutant", plaintext.ShellWord(j.Mutant))
	}
	return strings.Join(words, " ")
}

// Arguments returns the command line of a run without the program's name, its defaults and the
// results directory.
func (j Job) Arguments() []string {
	usual := j.placeholderStore().Info() // defaults known without reading a target file
	t := j.WithDefaults(usual)
	if j.Episode != "" { // it has its own defaults
		t.Workload, t.Nemesis, t.Time = j.Workload, j.Nemesis, j.Time
	}
	if j.hasDefaultTarget() {
		t.Target = ""
		if !Simulated(j.Cluster) && DefaultTargetFile(j.Dir) != "" {
			t.Target = harness.ReferenceStoreName
		}
	}
	if t.Concurrency == usual.DefaultConcurrency(t) {
		t.Concurrency = 0
	}
	if j.hasExternalNodes() || len(j.Compose) > 0 || t.Nodes == usual.Nodes {
		t.Nodes = 0
	}

	words := []string{"test"}
	for _, o := range option.Table {
		for _, value := range o.Values(t) {
			flag := o
			if o.Name == "set" && usual.SettingFlags {
				// A setting's own flag cannot express its zero value; --set can.
				name, given, _ := strings.Cut(value, "=")
				if own, _ := option.Lookup(name); own.Setting && given != own.Unset() {
					flag, value = own, given
				}
			}
			words = append(words, flag.Arguments(value)...)
		}
	}
	return words
}

// CommandRequirements lists what somebody else would need to run the command of a test: local
// files, programs, nodes and secrets.
func CommandRequirements(t engine.Test) (all []string) {
	j := Job{Test: t}
	if j.isFileTarget() {
		all = append(all, j.Target)
	}
	if j.hasWorkloadProgram() {
		all = append(all, j.Workload)
	}

	for name := range engine.ParseNemesisList(j.Nemesis) {
		if nemesis.IsProgram(name) {
			all = append(all, name)
		}
	}

	if j.hasExternalNodes() {
		all = append(all, "running nodes: "+cmp.Or(j.NodesAt, j.SSH, strings.Join(j.Attach, ", ")))
	}
	if strings.Contains(j.CommandLine(), secret.EnvPrefix) {
		all = append(all, "values for the variables in the command")
	}
	return slices.DeleteFunc(append(all, j.Client), func(s string) bool { return s == "" })
}
