package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"cartwheel/internal/ctxtime"
)

// A lease is a locked file. The kernel releases the lock when its process exits, even by SIGKILL,
// and children do not inherit it. So if the lock can be taken, its previous holder is dead.
type lease struct {
	path string
	file *os.File
}

var errLeaseHeld = errors.New("held by a live process")

// leaseDir holds this user's leases. It is shared by all runs on the machine.
func leaseDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("cartwheel-%d", os.Getuid()))
}

// acquireLease takes the lease of that name, or returns errLeaseHeld.
func acquireLease(name string) (*lease, error) {
	if err := os.MkdirAll(leaseDir(), 0o700); err != nil {
		return nil, fmt.Errorf("lease %s: %w", name, err)
	}
	path := filepath.Join(leaseDir(), name+".lock")

	// A holder removes the file before it unlocks it, so we may have locked a removed file. In
	// that case, try again.
	for range 100 {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return nil, fmt.Errorf("lease %s: %w", name, err)
		}
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil && sameFile(f, path) {
			return &lease{path: path, file: f}, nil
		}
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("lease %s: %w", name, errLeaseHeld)
		}
		if err != nil {
			return nil, fmt.Errorf("lease %s: %w", name, err)
		}
	}
	return nil, fmt.Errorf("lease %s: its file keeps vanishing", name)
}

// awaitLease waits until it can acquire the named lease.
func awaitLease(ctx context.Context, name string) (*lease, error) {
	for {
		l, err := acquireLease(name)
		if !errors.Is(err, errLeaseHeld) {
			return l, err
		}
		if !ctxtime.Sleep(ctx, 100*time.Millisecond) {
			return nil, errors.Join(err, ctx.Err())
		}
	}
}

// release releases the lease. It is idempotent.
func (l *lease) release() {
	if l == nil || l.file == nil {
		return
	}
	// Failure to tidy up costs an empty file in a temporary directory.
	_ = os.Remove(l.path)
	_ = l.file.Close()
	l.file = nil
}

// removeStaleLease removes the lock file of a killed process, if it belongs to this user and is
// unlocked.
func removeStaleLease(path string) {
	name, ok := strings.CutSuffix(filepath.Base(path), ".lock")
	if !ok || filepath.Dir(path) != leaseDir() {
		return
	}
	if l, err := acquireLease(name); err == nil {
		l.release()
	}
}

func sameFile(f *os.File, path string) bool {
	a, err := f.Stat()
	if err != nil {
		return false
	}
	b, err := os.Stat(path)
	return err == nil && os.SameFile(a, b)
}

// A leaseState is what a lock file shows about its holder.
type leaseState int

const (
	leaseUnknown   leaseState = iota // the file is missing, or belongs to another user
	leaseHeld                        // the holder lives
	leaseAbandoned                   // the holder has exited without releasing it
)

// inspectLease returns the state of the lease at path. It changes nothing.
func inspectLease(path string) leaseState {
	f, err := os.Open(path)
	if err != nil {
		return leaseUnknown
	}
	defer func() { _ = f.Close() }()

	// A shared lock does not block concurrent checks.
	switch err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); {
	case err == nil:
		return leaseAbandoned
	case errors.Is(err, syscall.EWOULDBLOCK):
		return leaseHeld
	}
	return leaseUnknown
}
