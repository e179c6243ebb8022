package guide

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartwheel/internal/testmark"
)

// outputTimeout is how long a cluster may take to produce the output that a page shows.
const outputTimeout = time.Minute

// A block is a fenced block of a page: commands or output.
type block struct {
	text string
	// next is the expected output: the following block, if at most one blank line separates them.
	// Output that depends on timing or on the machine is fenced as ```text, and is not compared.
	next string
}

var fence = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```\n")

// blocks returns the blocks of a page.
func blocks(t *testing.T, page string) (out []block) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "store", "guide", page))
	if err != nil {
		t.Fatal(err)
	}
	at := fence.FindAllSubmatchIndex(text, -1)
	for i, m := range at {
		b := block{text: string(text[m[4]:m[5]])}
		if i+1 < len(at) && at[i+1][0]-m[1] <= 1 && at[i+1][2] == at[i+1][3] {
			b.next = string(text[at[i+1][4]:at[i+1][5]])
		}
		out = append(out, b)
	}
	return out
}

// programs builds the commands into bin/ of a new temporary folder.
func programs(t *testing.T) (folder string) {
	t.Helper()
	folder = t.TempDir()
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o",
		filepath.Join(folder, "bin")+"/", "./store/cmd/...", "./harness/cmd/cartwheel")
	build.Dir = filepath.Join("..", "..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"store", "docs"} { // as in a checkout
		from, err := filepath.Abs(filepath.Join("..", "..", "..", name))
		if err == nil {
			err = os.Symlink(from, filepath.Join(folder, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// shell runs commands as a reader would type them, and returns what they print.
func shell(t *testing.T, folder, commands string, env ...string) (out string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", commands)
	cmd.Dir, cmd.Env = folder, append(os.Environ(), env...)
	text, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(text), cmd.ProcessState.ExitCode()
}

// random matches what differs between clusters: vectors and hashes of records, times, and the
// width of their columns.
var random = regexp.MustCompile(
	`\{[0-9a-f.: ]*\}|\b[0-9a-f]{8}\b|\b(\d+m)?[\d.]+[mµ]?s\b|[ \t]{2,}`)

// missing returns the first expected line that does not appear in the output in order, or "".
// "..." matches any text.
func missing(shown, printed string) string {
	shown, printed = random.ReplaceAllString(shown, " # "), random.ReplaceAllString(printed, " # ")
	for line := range strings.Lines(shown) {
		parts := strings.Split(strings.TrimSpace(line), "...")
		for i, p := range parts {
			parts[i] = regexp.QuoteMeta(p)
		}
		whole := regexp.MustCompile(`(?m)^\s*` + strings.Join(parts, ".*") + `\s*$`)
		at := whole.FindStringIndex(printed)
		if at == nil {
			return line
		}
		printed = printed[at[1]:]
	}
	return ""
}

// simulated matches a command that runs a simulated test. It captures the verdict and two kinds of
// anomalies, if a trailing comment gives them.
var simulated = regexp.MustCompile(`(?m)^bin/cartwheel test --cluster sim [^#\n]*(?:# (\w+)(?:: ([\w-]+, [\w-]+))?.*)?$`)

// The pages that need Docker or take minutes are covered by TestEveryGuideWorksAsItIsTyped.
func TestGuidesShowWhatTheirCommandsPrint(t *testing.T) {
	testmark.Slow(t)
	folder := programs(t)
	for _, page := range []string{"siblings.md", "quorums.md", "sessions.md"} {
		t.Run(page, func(t *testing.T) { t.Parallel(); simulate(t, folder, page) })
	}
	for _, page := range []string{"deletes.md", "keys.md", "languages.md"} {
		t.Run(page, func(t *testing.T) { t.Parallel(); operate(t, folder, page) })
	}
}

// simulate runs the simulated tests of a page, and compares each result with its trailing comment
// or the next block.
func simulate(t *testing.T, folder, page string) {
	ran := 0
	for _, b := range blocks(t, page) {
		for _, m := range simulated.FindAllStringSubmatch(b.text, -1) {
			ran++
			seeded := m[0]
			if !strings.Contains(seeded, "--seed") { // so that a failure repeats
				seeded = strings.Replace(seeded, "--cluster sim", "--cluster sim --seed 1", 1)
			}
			out, code := shell(t, folder, seeded)
			if want, said := map[string]int{"valid": 0, "invalid": 1}[m[1]]; said && code != want {
				t.Errorf("%s\nends with code %d", m[0], code)
			}
			for kind := range strings.SplitSeq(m[2], ", ") {
				if !strings.Contains(out, kind) {
					t.Errorf("%s\ndoes not report %s", m[0], kind)
				}
			}
			if line := missing(b.next, out); m[1] == "" && (line != "" || b.next == "") {
				t.Errorf("%s\nshould print\n%s\nand prints\n%s", m[0], line, out)
			}
		}
	}
	if ran == 0 {
		t.Error("no command was found")
	}
}

// tools maps each command whose blocks are run to a command that tests whether it is available.
var tools = map[string]string{
	"bin/cartwheel":    "true",
	"bin/cartwheelctl": "true",
	"-bench":           "test -f go.mod", // only a copy of the checkout has the source
	"kill":             "true",
	"grpcurl":          "grpcurl -version",
	"curl":             "curl --help all | grep -e --json",
	"python3":          "python3 -c 'import grpc, grpc_tools'",
}

// runs reports whether a block has commands, and this machine can run them all.
func runs(t *testing.T, folder, commands string) bool {
	found := false
	words := strings.Fields(commands)
	for tool, works := range tools {
		if !slices.Contains(words, tool) {
			continue
		}
		if out, code := shell(t, folder, works); code != 0 {
			t.Logf("left out, because %s does not run here:\n%s%s", tool, commands, out)
			return false
		}
		found = true
	}
	return found
}

// operate runs the commands of a page that needs only a healthy cluster of five nodes.
func operate(t *testing.T, folder, page string) {
	address, web := cluster(t, folder)
	open(t, folder, "CARTWHEELCTL_SERVER="+address, "API=http://"+web+"/v1").walk(t, folder, page)
}

// cluster starts the five nodes of the guides on free ports. It returns n1's gRPC and HTTP
// addresses.
func cluster(t *testing.T, folder string) (address, web string) {
	t.Helper()
	data := t.TempDir()
	var addresses, members []string
	var taken []net.Listener
	for i := range 6 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		taken = append(taken, l)
		if i == 5 {
			web = l.Addr().String()
			break
		}
		addresses = append(addresses, l.Addr().String())
		members = append(members, fmt.Sprintf("n%d=%s", i+1, l.Addr()))
	}
	for _, l := range taken {
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range addresses {
		id := fmt.Sprintf("n%d", i+1)
		node := exec.Command(filepath.Join(folder, "bin", "cartwheeld"), "--id", id, "--listen",
			addresses[i], "--members", strings.Join(members, ","), "--data",
			filepath.Join(data, id))
		if i == 0 {
			node.Args = append(node.Args, "--http-listen", web)
		}
		node.Dir = folder
		if err := node.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := errors.Join(node.Process.Signal(syscall.SIGTERM), node.Wait()); err != nil {
				t.Error(err)
			}
		})
	}
	for deadline := time.Now().Add(outputTimeout); ; {
		out, code := shell(t, folder, "bin/cartwheelctl status --server "+addresses[0])
		if code == 0 {
			return addresses[0], web
		}
		if time.Now().After(deadline) {
			t.Fatalf("the nodes do not start:\n%s", out)
		}
	}
}
