package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

// A method is one way to install cartwheel.
type method struct {
	name    string
	install string // for sh, at the root of the checkout; $into is an empty folder
	bin     string // where the programs are then, below that folder
	// Whether it compiles only what "make build" does. The others need further compiler flags or
	// platforms, which takes minutes.
	short bool
}

var methods = []method{
	// The flags undo those of Make. Without its own path, the program could not find the checkout.
	{
		"go install", `GOBIN=$into go install -buildvcs=auto -trimpath=false ./harness/cmd/cartwheel ./store/cmd/...`,
		"", false,
	},
	{"make install", `make install DESTDIR=$into PREFIX=/usr`, "usr/bin", true},
	{"archive", `tar -xzf $made/*.tar.gz -C $into --strip-components=1`, "bin", false},
	{"Debian package", `dpkg-deb -x $made/*.deb $into`, "usr/bin", false},
}

// TestInstalledProgramsNeedNoCheckout installs cartwheel in every way and uses it elsewhere.
func TestInstalledProgramsNeedNoCheckout(t *testing.T) {
	testmark.NeedsDocker(t)
	made := t.TempDir()
	if !testing.Short() {
		command(t, "../../..", nil, "sh", "-c",
			"make build && harness/dev/packaging/dist.sh "+made+" "+runtime.GOOS+"/"+runtime.GOARCH)
		command(t, made, nil, "sh", "-c", "sha256sum -c SHA256SUMS || shasum -a 256 -c SHA256SUMS")
	}
	for _, w := range methods {
		t.Run(w.name, func(t *testing.T) {
			if !w.short {
				testmark.Slow(t)
			}
			if _, err := exec.LookPath("dpkg-deb"); strings.Contains(w.install, "dpkg") && err != nil {
				t.Skip("SKIPPED: needs dpkg-deb")
			}
			into, elsewhere := t.TempDir(), t.TempDir()
			command(t, "../../..", []string{"into=" + into, "made=" + made}, "sh", "-c", w.install)
			example := filepath.Join(into, w.bin, "../share/doc/cartwheel/docs/examples/dynamo/store.py")
			if _, err := os.Stat(example); err != nil && w.name != "go install" {
				t.Errorf("the tutorial's store is not installed: %v", err)
			}
			if got, _ := filepath.Glob(filepath.Join(into, w.bin, "*")); len(got) != 3 {
				t.Errorf("got the programs %q, want cartwheel, cartwheelctl and cartwheeld", got)
			}
			_, linked := os.Stat("../../../.git/HEAD")
			use(t, filepath.Join(into, w.bin), elsewhere, w.name != "go install" || linked == nil)
		})
	}
}

// use runs the programs in bin from the folder elsewhere. If commit is set, their version must name
// a commit. "go install" finds none in a linked worktree.
func use(t *testing.T, bin, elsewhere string, commit bool) {
	t.Helper()
	for _, program := range []string{"cartwheel", "cartwheeld", "cartwheelctl"} {
		output := command(t, elsewhere, nil, filepath.Join(bin, program), "--version")
		if !strings.HasPrefix(output, program+" ") || commit && strings.Contains(output, "no commit") {
			t.Errorf("got version %q, want the commit in it", output)
		}
	}
	cartwheel := filepath.Join(bin, "cartwheel")
	// Each required event must occur in some seed, and half of these short runs lack a read repair.
	output := command(t, elsewhere, nil, cartwheel, "sim", "--seeds", "30", "--time", "10s",
		"--allow-unknown")
	t.Logf("cartwheel sim:\n%s", output)
	output = command(t, elsewhere, nil, cartwheel, "test", "--nemesis", "pause", "--time", "10s", "--seed",
		"7")
	t.Logf("cartwheel test:\n%s", output)
	if _, err := os.Stat(filepath.Join(elsewhere, "results", "latest", "index.html")); err != nil {
		t.Error(err)
	}
}

// command runs a command in a folder and returns what it prints.
func command(t *testing.T, folder string, env []string, name string, args ...string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), name, args...)
	c.Dir = folder
	c.Env = append(c.Environ(), env...)
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(c.Args, " "), err, out)
	}
	return string(out)
}
