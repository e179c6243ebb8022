package suite

import (
	"os"
	"path/filepath"
	"sync"

	"cartwheel/harness"
	"cartwheel/internal/secret"
)

// clientsLog is where a run keeps what client programs print to standard error.
const clientsLog = "logs/clients.log"

// A clientLog writes into a run's folder once there is one. A file that cannot be written changes
// no verdict.
type clientLog struct {
	mu   sync.Mutex // guards path; a write to a file is short
	path string

	secrets secret.Set
}

// in notes where the run's folder is, before others are told.
func (l *clientLog) in(next func(harness.Plan, string)) func(harness.Plan, string) {
	return func(p harness.Plan, dir string) {
		l.mu.Lock()
		if dir != "" {
			l.path = filepath.Join(dir, filepath.FromSlash(clientsLog))
		}
		l.mu.Unlock()
		if next != nil {
			next(p, dir)
		}
	}
}

func (l *clientLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.path == "" {
		return len(p), nil
	}
	if err := os.MkdirAll(filepath.Dir(l.path), 0o755); err != nil {
		return 0, err
	}
	f, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, err
	}
	_, err = f.WriteString(l.secrets.Mask(string(p)))
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return len(p), err
}
