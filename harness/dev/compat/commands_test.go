package compat

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// record is set by testdata/record/record.sh.
var record = flag.String(
	"record",
	"",
	"release to list, as COMMIT=FOLDER of its programs, instead of comparing it",
)

var built struct {
	once sync.Once
	dir  string
	err  error
}

func TestMain(m *testing.M) {
	flag.Parse()
	code := m.Run()
	if built.dir != "" {
		_ = os.RemoveAll(built.dir)
	}
	os.Exit(code)
}

// programs returns the folder of today's programs, which are built once.
func programs(t *testing.T) string {
	t.Helper()
	built.once.Do(func() {
		if built.dir, built.err = os.MkdirTemp(os.Getenv("GOTMPDIR"), "cartwheel-compat-"); built.err != nil {
			return
		}
		// Use the same flags as the tests, to share their build cache, and omit debug symbols to
		// link faster.
		args := []string{"build", "-buildvcs=false", "-ldflags=-s", "-o", built.dir + "/"}
		cmd := exec.Command("go", append(args, "./store/cmd/...", "./harness/cmd/...")...)
		cmd.Dir = "../../.."
		if out, err := cmd.CombinedOutput(); err != nil {
			built.err = fmt.Errorf("build the commands: %w\n%s", err, out)
		}
	})
	if built.err != nil {
		t.Fatal(built.err)
	}
	return built.dir
}

// run runs a program from a folder, with only the given environment variables, HOME and PATH. It
// returns the output and the exit code.
func run(t *testing.T, folder string, env []string, program string, args ...string) (string, int) {
	t.Helper()
	return runIn(t, t.TempDir(), folder, env, program, args...)
}

// runIn is like run, with dir as the working directory.
func runIn(t *testing.T, dir, folder string, env []string, program string, args ...string,
) (string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(folder, program), args...)
	cmd.Env = append([]string{"HOME=" + os.TempDir(), "PATH=" + os.Getenv("PATH")}, env...)
	cmd.Dir = dir
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s %q: %v", program, args, err)
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// A command is a command as its help text describes it.
type command struct {
	name  string // such as "cartwheelctl get"
	flags []option
	subs  []string
}

// An option is a flag as a help text shows it.
type option struct{ name, short, kind, value string }

func (o option) String() string {
	text := "--" + o.name
	if o.short != "" {
		text += " -" + o.short
	}
	if o.kind != "" {
		text += " " + o.kind
	}
	if o.value != "" {
		text += " = " + o.value
	}
	return text
}

var (
	flagLine = regexp.MustCompile(
		`^ {2,6}(?:-(\w), )?--([\w-]+)(?:\[=\S+\])?(?: (\w+)(?:\[=\S+\])?)?  +\S`,
	)
	flagDefault = regexp.MustCompile(`\(default ("[^"]*"|\[[^\]]*\]|[^ ,:"]+)\)$`)
	subLine     = regexp.MustCompile(`^  ([a-z-]+) +\S`)
)

// help reads the fullest help text of a command.
func help(t *testing.T, folder, name string) (command, bool) {
	t.Helper()
	words := strings.Fields(name)
	var text string
	var code int
	for _, flag := range []string{"--help-dev", "--help-all", "--help"} {
		if text, code = run(t, folder, nil, words[0], slices.Concat(words[1:], []string{flag})...); code == 0 {
			break
		}
	}
	c := command{name: name}
	if code != 0 ||
		!regexp.MustCompile(`(?m)^  `+regexp.QuoteMeta(name)+`( |$)`).MatchString(text) {
		return c, false // an unknown command prints its parent's help
	}
	in := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasSuffix(line, ":") && !strings.HasPrefix(line, " ") {
			in = line
		}
		m := flagLine.FindStringSubmatch(line)
		switch {
		case in == "Available Commands:" && subLine.MatchString(line):
			c.subs = append(c.subs, subLine.FindStringSubmatch(line)[1])
		case !strings.HasSuffix(in, "Flags:"):
			continue
		case m != nil:
			c.flags = append(c.flags, option{name: m[2], short: m[1], kind: m[3]})
		}
		if d := flagDefault.FindStringSubmatch(line); d != nil && len(c.flags) > 0 {
			c.flags[len(c.flags)-1].value = d[1]
		}
	}
	return c, true
}

// listing returns a line for every command and every flag of a release's programs.
func listing(t *testing.T, folder string) (out []string) {
	t.Helper()
	names := []string{"cartwheel", "cartwheeld", "cartwheelctl"}
	for ; len(names) > 0; names = names[1:] {
		c, ok := help(t, folder, names[0])
		if !ok {
			t.Fatalf("%s --help does not describe the command", names[0])
		}
		out = append(out, c.name)
		for _, f := range c.flags {
			out = append(out, c.name+" "+f.String())
		}
		for _, s := range c.subs {
			if s != "help" {
				names = append(names, c.name+" "+s)
			}
		}
	}
	slices.Sort(out)
	return out
}

// Every command and flag of the last release is still accepted, with the same default.
func TestCommandsKeepTheirFlags(t *testing.T) {
	if release, folder, ok := strings.Cut(*record, "="); ok {
		save(t, release, "commands.txt", listing(t, folder))
	}
	folder := programs(t)
	eachRelease(t, "commands.txt", func(t *testing.T, path string) {
		now, exists := map[string]command{}, map[string]bool{}
		for _, line := range lines(t, path) {
			name, rest, isFlag := strings.Cut(line, " --")
			c, known := now[name]
			if !known {
				c, exists[name] = help(t, folder, name)
				now[name] = c
			}
			change := ""
			switch {
			case !exists[name] && !isFlag: // the changelog need not name its flags too
				change = "no such command any more"
			case exists[name] && isFlag:
				change = c.flagChange(t, folder, parse(rest))
				name += " --" + parse(rest).name
			}
			if change != "" {
				expectInChangelog(t, name, line+": "+change)
			}
		}
	})
}

// parse is the inverse of option.String, without the leading dashes.
func parse(text string) (o option) {
	text, o.value, _ = strings.Cut(text, " = ")
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			o.name = word
		case strings.HasPrefix(word, "-"):
			o.short = word[1:]
		default:
			o.kind = word
		}
	}
	return o
}

// samples has a valid value for each type of flag.
var samples = map[string]string{
	"":            "true",
	"int":         "1",
	"uint":        "1",
	"float":       "1",
	"duration":    "1s",
	"string":      "x",
	"strings":     "x",
	"stringArray": "x",
}

// flagChange describes how a released flag has changed, or returns "". A flag that is missing from
// the help may be hidden, so it is tried on the command line.
func (c command) flagChange(t *testing.T, folder string, was option) string {
	t.Helper()
	for _, is := range c.flags {
		switch {
		case is.name != was.name:
		case is.kind != was.kind:
			return fmt.Sprintf("takes %q now", is.kind)
		case is.short != was.short:
			return fmt.Sprintf("its short form is %q now", is.short)
		case is.value == "" && (was.value == "0s" || was.value == "[]"): // help omits a zero value
			return ""
		case is.value != was.value:
			return fmt.Sprintf("its default is %q now", is.value)
		default:
			return ""
		}
	}
	words := strings.Fields(c.name + " --help")
	words = append(words, "--"+was.name+"="+samples[was.kind])
	if was.short != "" {
		words = append(words, "-"+was.short+"="+samples[was.kind])
	}
	if out, code := run(t, folder, nil, words[0], words[1:]...); code != 0 {
		return "not taken any more: " + strings.TrimSpace(strings.Split(out, "\n")[0])
	}
	return ""
}

func lines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func save(t *testing.T, release, file string, lines []string) {
	t.Helper()
	path, text := filepath.Join("testdata", release, file), strings.Join(lines, "\n")+"\n"
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
