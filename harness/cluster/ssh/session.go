package ssh

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"cartwheel/internal/plaintext"
)

// bootstrapCommand is the only command that the login shell sees. It becomes root, and runs the
// script that it reads from standard input. sudo clears SSH_CONNECTION, so that is passed as an
// argument.
const bootstrapCommand = `sh -c 'b=$0; set -- bash --norc -c "$b" cartwheel "$SSH_CONNECTION"; ` +
	`[ "$(id -u)" = 0 ] || exec sudo -n "$@"; exec "$@"' ` +
	`'connection=$1; IFS= read -rd "" script && eval "$script"'`

// outputMarker separates the output of login scripts from that of host.sh.
const outputMarker = "cartwheel begins"

// A session is one run of the ssh program.
type session struct {
	*bufio.Reader
	in      io.WriteCloser
	cmd     *exec.Cmd
	stderr  tailBuffer
	ended   chan struct{}
	running sync.WaitGroup // goroutines that exit with the session
	close   func() error
}

// sshCommand returns the ssh command for a destination. Our options come first, because ssh uses
// the first value that it finds for an option.
func sshCommand(ctx context.Context, config string, d Destination, options []string, command ...string) *exec.Cmd {
	if config != "" {
		options = append(options, "-F", config)
	}
	if d.Port != 0 {
		options = append(options, "-p", strconv.Itoa(d.Port))
	}
	return exec.CommandContext(ctx, "ssh", append(append(options, "--", d.Host), command...)...)
}

// resolveHostName returns the name or address that the user's configuration has for a destination.
func resolveHostName(ctx context.Context, config string, d Destination) (string, error) {
	out, err := sshCommand(ctx, config, d, []string{"-G", "-T"}).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", errors.New(strings.TrimSpace(string(exit.Stderr)))
	} else if err != nil {
		return "", fmt.Errorf("%w; install the OpenSSH client", err)
	}
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(line, "hostname "); ok {
			return strings.TrimSpace(name), nil
		}
	}
	return "", errors.New("ssh -G prints no hostname")
}

// startScript runs host.sh with arguments, and returns the first line that it prints. The session
// outlives ctx.
func (h *host) startScript(ctx context.Context, master bool, args ...string) (*session, string, error) {
	options := []string{"-T"}
	for _, o := range []string{
		"BatchMode=yes", "RemoteCommand=none", "ServerAliveInterval=5", "ServerAliveCountMax=3",
		"ControlPath=" + h.socket, "ControlPersist=no",
	} {
		options = append(options, "-o", o)
	}

	if master {
		options = append(options, "-o", "ControlMaster=yes")
	} else {
		options = append(options, "-o", "ControlMaster=no", "-o", "ClearAllForwardings=yes")
	}

	s, err := startSession(sshCommand(context.WithoutCancel(ctx), h.config, h.Destination, options, bootstrapCommand))
	if err != nil {
		return nil, "", err
	}
	defer context.AfterFunc(ctx, func() { _ = s.cmd.Process.Kill() })()

	_, _ = fmt.Fprintf(s, "printf '\\n%%s\\n' '%s'; set -- %s\n%s\x00",
		outputMarker, plaintext.ShellQuote(args...), hostScript) // if ssh has failed, its output says why
	var line string
	for line != outputMarker && err == nil {
		line, err = s.readLine()
	}

	remedy := " (the login must work without a prompt, and reach bash as root or by sudo -n)"
	if err == nil {
		line, err = s.readLine()
		remedy = ""
	}
	if err != nil {
		_ = s.Close()
		return nil, "", errors.Join(fmt.Errorf("%w%s", s.exitError(), remedy), ctx.Err())
	}
	return s, line, nil
}

func startSession(cmd *exec.Cmd) (*session, error) {
	s := &session{cmd: cmd, ended: make(chan struct{})}

	// The harness heals its faults after Ctrl-C, so that must not reach ssh.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, printed, err := os.Pipe() // cmd.Wait would close a StdoutPipe before it is fully read
	if err != nil {
		return nil, err
	}
	defer func() { _ = printed.Close() }()

	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = printed, &s.stderr, time.Second
	if s.in, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}

	s.Reader = bufio.NewReader(out)
	s.running.Go(func() {
		defer close(s.ended)
		_ = cmd.Wait() // [session.exitError] reports the exit status
	})

	s.close = sync.OnceValue(func() error {
		_ = s.in.Close()
		_ = out.Close()
		select {
		case <-s.ended:
		case <-time.After(time.Second):
			_ = cmd.Process.Kill()
		}
		s.running.Wait()
		return nil
	})
	return s, nil
}

func (s *session) Write(p []byte) (int, error) { return s.in.Write(p) }

// Close ends the input of the remote command, and then the ssh program.
func (s *session) Close() error { return s.close() }

func (s *session) readLine() (string, error) {
	line, err := s.ReadString('\n')
	return strings.TrimSpace(line), err
}

// exitError returns why a closed session ended: its standard error, or else its exit status.
func (s *session) exitError() error {
	if stderr := s.stderr.String(); stderr != "" {
		return errors.New(stderr)
	}
	return fmt.Errorf("ssh: %v", s.cmd.ProcessState)
}

// A tailBuffer keeps the end of what is written to it.
type tailBuffer struct {
	mu   sync.Mutex
	text []byte
}

func (t *tailBuffer) Write(p []byte) (int, error) {
	const size = 4 << 10
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-size):]
	return len(p), nil
}

// String returns the text on one line.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(t.text), "")), " ")
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// commandLine formats a command for the user to copy. It quotes only where a shell needs it.
func commandLine(words []string) string {
	all := make([]string, len(words))
	for i, word := range words {
		if all[i] = word; !plainWord.MatchString(word) {
			all[i] = plaintext.ShellQuote(word)
		}
	}
	return strings.Join(all, " ")
}
