package ssh

import (
	"context"
	"io"
	"io/fs"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
	"cartwheel/nemesis/inject"
)

// Scripts for the monitor. Only the end of a log is sent, so that a long one costs little.
const (
	processesScript = `. "$CARTWHEEL_DIR/host.sh"; find_pids
for pid in "${pids[@]}"; do ! fields "$pid" || echo "$pid@${f[19]}"; done`
	logScript  = `set -o pipefail; "${@:2}" 2>&1 8<&- | tail -c "$1"`
	fileScript = `if [ -e "$2" ]; then echo -n + && tail -c "$1" "$2"; fi`
)

// Monitor returns how to observe the nodes for crashes, with the commands of the store.
func (c *Cluster) Monitor() (s monitor.Sources) {
	hc := c.connections.Load()
	if hc == nil {
		return s
	}

	shells := map[harness.NodeID]inject.Shell{} // of their own, so that faults never wait for them
	for _, h := range hc.hosts {
		shells[h.Node] = inject.NewShell(h.openCommand, nil)
	}

	s.Close = func() {
		for _, shell := range shells {
			shell.Close()
		}
	}

	tail := func(ctx context.Context, n harness.NodeID, script string, args ...string) (string, error) {
		return shells[n].Run(ctx, "", append([]string{
			"bash", "-c", script, "log", strconv.Itoa(monitor.PolledTailBytesMax),
		}, args...)...)
	}

	s.File = func(ctx context.Context, n harness.NodeID, path string, w io.Writer) error {
		out, err := tail(ctx, n, fileScript, path)
		if text, exists := strings.CutPrefix(out, "+"); exists {
			_, err = io.WriteString(w, text)
		} else if err == nil {
			err = fs.ErrNotExist
		}
		return err
	}

	service := c.services(hc.hosts[0].Node, hc.members)
	if len(service.Logs) > 0 {
		s.Log = func(ctx context.Context, n harness.NodeID, w io.Writer) error {
			out, err := tail(ctx, n, logScript, c.services(n, hc.members).Logs...)
			if err == nil {
				_, err = io.WriteString(w, out)
			}
			return err
		}
	}

	if s.SeesRestarts = len(service.Find) > 0; s.SeesRestarts {
		s.Process = func(ctx context.Context, n harness.NodeID) (monitor.Process, error) {
			out, err := shells[n].Script(ctx, processesScript)
			return monitor.Process{IDs: strings.Fields(out)}, err
		}
	}
	return s
}
