package ssh

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis/inject"
)

//go:embed host.sh
var hostScript string

const (
	heartbeatInterval = 2 * time.Second // the guard times out after ten missed heartbeats
	connectTimeout    = time.Minute
	dialTimeout       = 10 * time.Second
	undoTimeout       = 90 * time.Second
)

// A host is a connection to one node's machine.
type host struct {
	Destination
	config, socket string // ssh's configuration file and control socket

	guard *session
	hostInfo
	network    inject.Node
	storeShell inject.Shell // a separate shell, because store commands can be slow
	clock      *inject.Clock
}

// hostInfo describe a host, as reported by its guard.
type hostInfo struct {
	arch          string       // a GOARCH value
	sshClientAddr netip.Addr   // source address of the SSH connection
	sshServerAddr netip.Addr   // destination address of the SSH connection
	sshPort       int          // destination port of the SSH connection
	addresses     []netip.Addr // IPv4 first, without loopback
}

// parseHostInfo reads the guard's first line: the machine, $SSH_CONNECTION, and addresses.
func parseHostInfo(line string) (h hostInfo, err error) {
	words := strings.Fields(line)
	if len(words) < 5 {
		return h, fmt.Errorf("unexpected answer %q", line)
	}
	if h.sshPort, err = strconv.Atoi(words[4]); err != nil {
		return h, errors.New("its SSH server does not set SSH_CONNECTION, so faults could cut " +
			"the connection")
	}

	h.arch = strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(words[0])
	h.sshClientAddr, _ = netip.ParseAddr(words[1])
	h.sshServerAddr, _ = netip.ParseAddr(words[3])
	for _, word := range words[5:] {
		if a, err := netip.ParseAddr(word); err == nil && !a.IsLoopback() {
			h.addresses = append(h.addresses, a)
		}
	}

	slices.SortFunc(h.addresses, netip.Addr.Compare)
	h.addresses = slices.Compact(h.addresses) // interfaces may share a link-local address
	return h, nil
}

// connect starts the guard.
func (h *host) connect(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()

	guard, line, err := h.startScript(ctx, true, "guard", inject.RemoveRulesScript())
	if err != nil {
		return err
	}

	h.guard = guard
	guard.running.Go(func() {
		for beat := time.Tick(heartbeatInterval); ; {
			select {
			case <-beat:
				_, _ = io.WriteString(guard, "\n")
			case <-guard.ended:
				return
			}
		}
	})

	h.network.Shell, h.storeShell = inject.NewShell(h.openCommand, nil), inject.NewShell(h.openCommand, nil)
	h.clock = inject.NewClock(h.openShaper, h.storePIDs)
	h.hostInfo, err = parseHostInfo(line)
	return err
}

// disconnect returns when the host has undone all faults. After a run, the host also checks that
// the store is running.
func (h *host) disconnect() error {
	if h.guard == nil {
		return nil
	}
	_ = h.guard.in.Close()
	defer time.AfterFunc(undoTimeout, func() { _ = h.guard.Close() }).Stop()

	h.clock.Close()
	line, _ := h.guard.readLine()
	_ = h.guard.Close() // this closes the connection, which unblocks busy shells
	h.network.Shell.Close()
	h.storeShell.Close()
	if line != "undone" {
		return fmt.Errorf("the host was not restored: %w", h.guard.exitError())
	}
	return nil
}

// guardExitError returns the reason if the guard has exited, and otherwise nil.
func (h *host) guardExitError() error {
	select {
	case <-h.guard.ended:
		return fmt.Errorf("the SSH connection was lost: %w", h.guard.exitError())
	default:
		return nil
	}
}

// openCommand is the host's [inject.Opener].
func (h *host) openCommand(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
	if err := h.guardExitError(); err != nil {
		return nil, err
	}
	s, _, err := h.startScript(ctx, false, append([]string{"enter"}, command...)...)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (h *host) openShaper(ctx context.Context, args ...string) (io.ReadWriteCloser, error) {
	const script = `touch "$CARTWHEEL_DIR/clock"; exec "$CARTWHEEL_SHAPER" "$@" 2>&1`
	return h.openCommand(ctx, append([]string{"bash", "-c", script, "shaper"}, args...)...)
}

// uploadShaper copies the shaper to the host, and tries to run it.
func (h *host) uploadShaper(ctx context.Context, shaper []byte) error {
	s, _, err := h.startScript(ctx, false, "enter",
		"bash", "-c", hostScript, "host.sh", "receive", strconv.Itoa(len(shaper)))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	_, _ = s.Write(shaper) // a failed write shows as a missing version line
	version, _ := s.readLine()
	if _ = s.Close(); version == "" {
		return fmt.Errorf("the shaper does not run in /var/tmp: %w", s.exitError())
	}
	return nil
}

// runScript runs a command of host.sh. [host.uploadServiceScripts] must have stored the script on
// the host.
func (h *host) runScript(ctx context.Context, args ...string) (string, error) {
	out, err := h.storeShell.Script(ctx, `. "$CARTWHEEL_DIR/host.sh"`, args...)
	if exit, ok := errors.AsType[*inject.ExitError](err); ok {
		return "", errors.New(strings.TrimSpace(exit.Stderr))
	}
	return out, err
}

// uploadServiceScripts stores host.sh and the store's commands on the host.
func (h *host) uploadServiceScripts(ctx context.Context, s Service) error {
	text := fmt.Sprintf("store_find() { command %s; }\n", plaintext.ShellQuote(s.Find...))
	if len(s.Stop) > 0 {
		text += fmt.Sprintf("store_stop() { command %s; }\n", plaintext.ShellQuote(s.Stop...))
	}
	if len(s.Start) > 0 {
		text += fmt.Sprintf("store_start() { exec \"$@\" %s; }\n", plaintext.ShellQuote(s.Start...))
		text += fmt.Sprintf("start_line=%s\n", plaintext.ShellQuote(commandLine(s.Start)))
	}
	if units := systemdUnits(s.Start); len(units) > 0 {
		text += fmt.Sprintf("store_reset() { systemctl reset-failed %s; }\n", plaintext.ShellQuote(units...))
	}
	_, err := h.storeShell.Script(ctx,
		`cd "$CARTWHEEL_DIR" && echo "$1" >host.sh && echo "$2" >commands`, hostScript, text)
	return err
}

var unitStart = regexp.MustCompile(
	`\bsystemctl(?: --\S+)* (?:re)?start((?: [\w@:.\\-]+)+)|\bservice ([\w@:.-]+) (?:re)?start\b`)

// systemdUnits returns the units that a command starts. systemd's start limit also counts manual
// starts, and "systemctl reset-failed" resets that counter (systemd.unit(5), StartLimitBurst).
func systemdUnits(command []string) (units []string) {
	for _, m := range unitStart.FindAllStringSubmatch(strings.Join(command, " "), -1) {
		units = append(units, strings.Fields(m[1]+m[2])...)
	}
	return slices.DeleteFunc(units, func(word string) bool { return word[0] == '-' })
}

// storePIDs lists the store's processes.
func (h *host) storePIDs(ctx context.Context) (pids []int, err error) {
	out, err := h.runScript(ctx, "pids")
	for word := range strings.FieldsSeq(out) {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	if err == nil && len(pids) == 0 {
		err = inject.ErrNoProcess
	}
	return pids, err
}

// probeClockSkew checks that clock skew works on the host. It skews only a child process of the
// shaper.
func (h *host) probeClockSkew(ctx context.Context) error {
	clock := inject.NewClock(func(ctx context.Context, args ...string) (io.ReadWriteCloser, error) {
		return h.openCommand(ctx, "bash", "-c", `exec "$CARTWHEEL_SHAPER" "$0" 2>&1`, args[0])
	}, nil)
	defer clock.Close()
	return clock.CheckSkewSupport(ctx)
}

// setHostLocations sets each host's location. It omits addresses that several hosts have, such as
// that of a container bridge. The first address is IPv4: the one that SSH connects to, if possible.
func setHostLocations(hosts []*host, endpoint func(harness.NodeID) string, port int) error {
	owners := map[netip.Addr]int{}
	for _, h := range hosts {
		for _, a := range h.addresses {
			owners[a]++
		}
	}

	for _, h := range hosts {
		at := &inject.Location{Endpoint: endpoint(h.Node), Clients: inject.ClientPath{Port: port}}
		for _, a := range h.addresses {
			if owners[a] > 1 {
				continue
			}
			if at.Addresses = append(at.Addresses, inject.Address{IP: a}); a == h.sshServerAddr && a.Is4() {
				last := len(at.Addresses) - 1
				at.Addresses[0], at.Addresses[last] = at.Addresses[last], at.Addresses[0]
			}
		}

		if len(at.Addresses) == 0 || !at.Addresses[0].IP.Is4() {
			return fmt.Errorf("%s (%s) has no unique IPv4 address, or lacks both ip and hostname",
				h.Node, h.Destination)
		}

		// If the connection comes from a node (a jump host), rules cannot identify client traffic.
		if h.sshClientAddr.Is4() && !h.sshClientAddr.IsLoopback() && owners[h.sshClientAddr] == 0 {
			at.Clients.SourceAddrs = []netip.Addr{h.sshClientAddr}
		}
		h.network.Location.Store(at)
	}
	return nil
}
