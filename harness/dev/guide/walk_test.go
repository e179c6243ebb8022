package guide

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartwheel/internal/testmark"
)

// A terminal is one shell, so that variables and jobs persist from block to block.
type terminal struct {
	in  io.Writer
	out *bufio.Reader
}

// open starts a shell. It ends with the test, and so do its jobs.
func open(t *testing.T, folder string, env ...string) terminal {
	t.Helper()
	sh := exec.Command("bash")
	sh.Dir, sh.Env = folder, append(append(os.Environ(), "TMPDIR="+t.TempDir()), env...)
	sh.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that "kill 0" hits only its own jobs
	in, err := sh.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := sh.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	sh.Stderr = sh.Stdout
	if err := sh.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		_, _ = io.Copy(io.Discard, out) // until the last job is gone
		_ = sh.Wait()
	})
	term := terminal{in, bufio.NewReader(out)}
	term.enter(t, `trap 'echo "exit code $?: $BASH_COMMAND"' ERR; trap 'kill -9 0' EXIT`)
	return term
}

// enter types commands and returns what they print.
func (term terminal) enter(t *testing.T, commands string) (printed string) {
	t.Helper()
	if _, err := fmt.Fprintf(term.in, "{ %s\n} </dev/null; printf '\\0'\n", commands); err != nil {
		t.Fatal(err)
	}
	printed, err := term.out.ReadString(0)
	if err != nil {
		t.Fatalf("%s\nends the shell:\n%s", commands, printed)
	}
	return strings.TrimSuffix(printed, "\x00")
}

var (
	// failure and misuse match what the terminal prints for a command that fails.
	failure = regexp.MustCompile(`(?m)^exit code \d+: .*`)
	misuse  = regexp.MustCompile(`(?m)^exit code \d{3}: .*`)
	// announced matches the words by which a page says that a command fails.
	announced = regexp.MustCompile(`INVALID|FOUND|# invalid|# refused|cartwheelctl: `)
	// readOnly matches the commands that are safe to repeat.
	readOnly = regexp.MustCompile(
		`(?m)^bin/cartwheelctl (get|hints|list|members|replicas|siblings|status|trees)\b.*\n`)
)

// walk types all commands of a page, and compares what they print.
func (term terminal) walk(t *testing.T, folder, page string) {
	ran := 0
	for _, b := range blocks(t, page) {
		if !runs(t, folder, b.text) {
			continue
		}
		ran++
		out := term.enter(t, b.text)
		if misuse.MatchString(out) ||
			failure.MatchString(out) && !announced.MatchString(b.text+b.next) {
			t.Fatalf("%s\nfails:\n%s", b.text, out)
		}
		// Replicas catch up after the reply, so repeat the read-only commands until the output
		// matches.
		again := strings.Join(readOnly.FindAllString(b.text, -1), "")
		later := ""
		for end := time.Now().Add(outputTimeout); missing(b.next, out+later) != ""; {
			if again == "" || time.Now().After(end) {
				t.Errorf("%s\nshould print\n%s\nand prints\n%s", b.text, missing(b.next, out+later),
					out+later)
				break
			}
			later = term.enter(t, again)
		}
	}
	if ran == 0 {
		t.Error("no command was found")
	}
}

// The test runs every page in a copy of the checkout, with the ports and containers that the page
// names.
func TestEveryGuideWorksAsItIsTyped(t *testing.T) {
	testmark.NeedsDocker(t)
	folder := t.TempDir()
	must := func(t *testing.T, in, commands string) string {
		out, code := shell(t, in, commands, "COPY="+folder)
		if code != 0 {
			t.Fatalf("%s, want exit code 0, got %d\n%s", commands, code, out)
		}
		return out
	}
	if must(t, folder, "docker volume ls -qf label=com.docker.compose.project=cartwheel-hand") != "" {
		t.Fatal("the cluster of 'make up' exists, and the guides would remove its data: 'make down'")
	}
	must(t, "../../..", `git ls-files -co --exclude-standard | tar -cf - -T - | tar -xf - -C "$COPY"`)
	must(t, folder, "make build")
	pages, err := filepath.Glob(filepath.Join(folder, "docs", "store", "guide", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	for _, page := range pages {
		page = filepath.Base(page)
		t.Run(page, func(t *testing.T) {
			switch page { // set up what the page's introduction requires
			case "deletes.md", "durability.md", "keys.md", "languages.md":
				operate(t, folder, page)
				return
			case "quorums.md", "sessions.md":
				must(t, folder, "make up")
				fallthrough
			case "siblings.md":
				defer must(t, folder, "make down")
			}
			term := open(t, folder)
			if page == "hints.md" {
				term.enter(t, blocks(t, "merkle.md")[0].text)
			}
			term.walk(t, folder, page)
		})
	}
}
