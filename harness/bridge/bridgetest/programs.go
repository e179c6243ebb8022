package bridgetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// Need skips a test if one of these programs is not installed.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Skipf("this machine has no %s", p)
		}
	}
}

// Python skips a test if Python 3 is not installed. It returns a PATH that starts the real
// interpreter directly. The command python3 may be a wrapper script that takes longer to find the
// interpreter than the interpreter takes to start.
func Python(t testing.TB) string {
	t.Helper()
	Need(t, "python3")
	const tell = `import os, sys
print(os.path.dirname(sys.executable), os.environ["PATH"], sep=":", end="")`
	path, err := exec.Command("python3", "-c", tell).Output()
	if err != nil {
		t.Skipf("this machine's python3 does not run: %v", err)
	}
	return "PATH=" + string(path)
}

// WriteScript creates an executable file. No parallel test can start a process meanwhile. That
// process would inherit the open file, and running the script would then fail with "text file busy"
// (https://go.dev/issue/22315).
func WriteScript(t testing.TB, name, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

// Build compiles a program from one Go file and returns its path.
func Build(t testing.TB, source string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "client")
	if out, err := exec.Command("go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", source, err, out)
	}
	return program
}
