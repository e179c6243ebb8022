package compat

import (
	"bytes"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startDaemon starts a cluster of one node, which stops when the test ends, and puts "value" under
// "key". It returns a function that runs cartwheelctl against the node.
func startDaemon(t *testing.T, folder string, flags ...string) (ctl func(...string) (string, int)) {
	t.Helper()
	address := freeAddress(t)
	args := "--id n1 --replicas 1 --read-quorum 1 --write-quorum 1 --partitions 8" +
		" --listen " + address + " --members n1=" + address
	cmd := exec.Command(filepath.Join(folder, "cartwheeld"),
		append(strings.Fields(args), flags...)...)
	cmd.Dir = t.TempDir() // the default data directory is below it
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("cartwheeld exited with %v:\n%s", err, log.String())
		}
	})
	ctl = func(args ...string) (string, int) {
		return run(t, folder, []string{"CARTWHEELCTL_SERVER=" + address}, "cartwheelctl", args...)
	}
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		if _, code := ctl("put", "key", "value"); code == 0 {
			return ctl
		}
		if time.Now().After(end) {
			t.Fatal("the node accepts no put")
		}
	}
}

// freeAddress returns a loopback address on which nothing listens.
func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
