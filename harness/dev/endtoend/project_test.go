package endtoend

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/internal/testmark"
)

// Flags for the store in testdata/store.py. Later flags override them.
const (
	testStandIn = "test --client ./client.py --promises linearizable --rate 40 --nemesis none " +
		"--time 3s --startup 90s --seed 1"
	fastFaults = "--fault-time 300ms --gap-time 700ms"
)

// Exit codes of the command.
const valid, invalid, unknown, refused = 0, 1, 2, 254

var (
	// prefix is where cartwheel is installed for the tests.
	prefix string
	// standIn is an image that runs testdata/store.py. Compose files and target files name it as
	// ${STAND_IN}.
	standIn = fmt.Sprint("cartwheel-stand-in:", os.Getpid())
)

func TestMain(m *testing.M) {
	m.Run()
	if prefix != "" {
		_ = os.RemoveAll(prefix)
		_ = exec.Command("docker", "rmi", standIn).Run()
	}
}

var install = sync.OnceValue(func() (err error) {
	if prefix, err = os.MkdirTemp(os.Getenv("GOTMPDIR"), "cartwheel-endtoend-"); err != nil {
		return err
	}
	for _, c := range []*exec.Cmd{
		goBuild(prefix+"/bin/", "cartwheel/harness/cmd/cartwheel"),
		goBuild(prefix+"/lib/cartwheel/linux-"+runtime.GOARCH+"/", "cartwheel/harness/cmd/shaper"),
		exec.Command("testdata/image.sh", standIn),
	} {
		if out, err := c.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", c, err, out)
		}
	}
	return nil
})

// goBuild returns a command that builds a static program.
func goBuild(output, pkg string) *exec.Cmd {
	c := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", output, pkg)
	c.Env = append(c.Environ(), "CGO_ENABLED=0")
	return c
}

// A project is a user's directory.
type project struct {
	t   *testing.T
	dir string
	env []string // further variables for the command

	limit time.Duration // for one command; default 10 minutes
}

// newProject returns a directory with the given files and the client that "init" writes. It makes
// the test parallel, or skips it if tests on Docker were not asked for.
func newProject(t *testing.T, files map[string]string) project {
	t.Helper()
	testmark.NeedsDocker(t)
	t.Parallel()
	client, err := os.ReadFile("../../target/scaffold/client.py")
	if err == nil {
		err = install()
	}
	if err != nil {
		t.Fatal(err)
	}
	p := project{t: t, dir: t.TempDir(), env: []string{"STAND_IN=" + standIn}}
	p.write("client.py", string(client))
	for name, text := range files {
		p.write(name, text)
	}
	return p
}

// write creates an executable file.
func (p project) write(name, text string) {
	p.t.Helper()
	name = filepath.Join(p.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		p.t.Fatal(err)
	}
	bridgetest.WriteScript(p.t, name, text)
}

// expect runs cartwheel with arguments in shell syntax, and returns its output. The command must
// exit with the code and print the phrases, however it wraps its lines.
func (p project) expect(code int, args string, phrases ...string) string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), cmp.Or(p.limit, 10*time.Minute))
	defer cancel()
	c := exec.CommandContext(ctx, "sh", "-c", `exec "$0" `+args, prefix+"/bin/cartwheel")
	c.Dir, c.WaitDelay = p.dir, time.Minute
	c.Env = append(c.Environ(), p.env...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it cleans up
	out, err := c.CombinedOutput()
	if c.ProcessState.ExitCode() != code {
		p.t.Fatalf("cartwheel %s: %v, want exit status %d:\n%s", args, err, code, out)
	}
	unwrapped := strings.Join(strings.Fields(string(out)), " ")
	for _, phrase := range phrases {
		if !strings.Contains(unwrapped, phrase) {
			p.t.Fatalf("cartwheel %s does not print %q:\n%s", args, phrase, out)
		}
	}
	return string(out)
}
