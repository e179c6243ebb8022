package suite

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness/target"
	"cartwheel/internal/engine"
	"cartwheel/internal/target/reference"
	"cartwheel/internal/target/thirdparty"
	"cartwheel/internal/text/plaintext"
	"cartwheel/nemesis/schedule"
)

// Command returns the command line that repeats the run from the same working directory. A run that
// a program built from Go values has none.
func (k Knobs) Command() string { return k.job().command() }

// Arguments returns the command line of the run without the program's name. For brevity it omits
// defaults and the results directory.
func (k Knobs) Arguments() []string { return k.job().arguments() }

// program is how a command line calls this program from a folder: what "make build" makes, unless
// it was called by another name.
func program(name, dir string) string {
	if dir != "" && strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = filepath.Join(here(), name)
	}
	return Quoted(cmp.Or(name, "bin/cartwheel"))
}

func (j job) command() string {
	if j.Store != nil || j.There != nil {
		return ""
	}
	var words []string
	if j.Dir == here() {
		j.Dir = ""
	} else if j.Dir != "" {
		words = []string{"cd", Quoted(j.Dir), "&&"}
	}
	words = append(words, program(j.program, j.Dir))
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
	usual := thirdparty.Store{}.Info() // only its file knows the rest
	var flagged []referenceFlag
	if j.ofReference() {
		usual = engine.Info{Workload: reference.DefaultWorkload, Nodes: target.Own().Nodes}
		flagged = Knobs{}.referenceFlags()
	}
	t := j.WithDefaults(usual)
	words := []string{
		"test", "--workload", t.Workload, "--nemesis", t.Nemesis, "--time", t.Time.String(),
		"--seed", strconv.FormatUint(t.Seed, 10),
	}
	add := func(flag, value string, defaults ...string) {
		if value != "" && !slices.Contains(defaults, value) {
			words = append(words, flag, value)
		}
	}
	add("--gaps", t.Gaps, schedule.GapsUniform)
	add("--cluster", t.Cluster, "docker")
	if !j.startsReference() {
		add("--target", t.Target)
	}
	for _, at := range t.Attach {
		add("--attach", at)
	}
	add("--ssh", t.SSH)
	add("--ssh-config", t.SSHConfig)
	add("--nodes-at", t.NodesAt)
	add("--port", strconv.Itoa(t.Port), "0")
	add("--allow-damage", t.AllowDamage)
	add("--client", t.Client)
	add("--promises", string(t.Model))
	for _, f := range engine.TimeFlags(&t.Pace) {
		add(f.Name, f.Value.String(), "0s")
	}
	add("--ready", t.Ready)
	add("--quiescent", t.Quiescent)
	if !j.external() {
		add("--nodes", strconv.Itoa(t.Nodes), strconv.Itoa(usual.Nodes))
	}
	if t.Concurrency != usual.Concurrency(t) {
		add("--concurrency", strconv.Itoa(t.Concurrency))
	}
	add("--rate", strconv.FormatFloat(t.Rate, 'g', -1, 64), "0")
	for _, setting := range t.Settings {
		name, value, _ := strings.Cut(setting, "=")
		i := slices.IndexFunc(flagged, func(f referenceFlag) bool { return f.name == name })
		switch {
		case i < 0 || value == fmt.Sprint(flagged[i].value): // to a flag, zero means "not set"
			add("--set", setting)
		case value == "true":
			words = append(words, "--"+name)
		default:
			add("--"+name, value)
		}
	}
	add("--schedule", t.Schedule)
	add("--image", t.Image)
	add("--upgrade-from", t.UpgradeFrom)
	add("--overlay", t.Overlay)
	if t.Capture == CaptureAll {
		words = append(words, "--capture")
	} else if t.Capture != "" {
		words = append(words, "--capture="+t.Capture)
	}
	return words
}

// Quoted quotes a word for a shell.
func Quoted(s string) string { return plaintext.ShellWord(s) }
