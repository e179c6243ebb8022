package polls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"net/rpc/jsonrpc"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/moby/sys/user"

	"cartwheel/nemesis/inject/procfs"
)

// Serve answers the requests of a [Client] concurrently, until in is closed.
func Serve(in io.Reader, out io.Writer) error {
	server := rpc.NewServer()
	if err := server.RegisterName(serviceName, service{}); err != nil {
		return err
	}

	server.ServeCodec(jsonrpc.NewServerCodec(struct {
		io.ReadCloser
		io.Writer
	}{io.NopCloser(in), out}))
	return nil
}

type service struct{}

// Run implements [Client.Run].
func (service) Run(q Request, reply *Reply) error {
	ctx, cancel := context.WithTimeout(context.Background(), q.Timeout)
	defer cancel()

	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }()

	// The thread ends as soon as the command has started, so that it keeps no volume mounted.
	var command *exec.Cmd
	err = procfs.RunOnOwnThread(func() (err error) {
		if err = enterContainer(q.Container, q.Init); err != nil {
			return err
		}
		if command, err = newCommand(ctx, q, to); err != nil {
			return err
		}
		return command.Start()
	})
	if _ = to.Close(); err != nil {
		return err
	}

	var output []byte
	var reading sync.WaitGroup
	reading.Go(func() { output, _ = io.ReadAll(from) }) // at the deadline it has what has come
	err = command.Wait()
	_ = from.SetReadDeadline(time.Now().Add(time.Second)) // its children may hold the pipe open
	reading.Wait()

	if command.ProcessState == nil || !command.ProcessState.Exited() {
		return err
	}
	*reply = Reply{output, command.ProcessState.ExitCode()}
	return nil
}

// newCommand returns the command as runc would start it. The calling thread must be in the
// container.
func newCommand(ctx context.Context, q Request, output *os.File) (*exec.Cmd, error) {
	account, err := user.GetExecUserPath(q.User, &user.ExecUser{Home: "/"}, "/etc/passwd", "/etc/group")
	if err != nil {
		return nil, err
	}
	if err := output.Chown(account.Uid, account.Gid); err != nil { // so that it can open /dev/stdout
		return nil, err
	}

	credential := &syscall.Credential{Uid: uint32(account.Uid), Gid: uint32(account.Gid)}
	for _, group := range append(account.Sgids, account.Gid) {
		credential.Groups = append(credential.Groups, uint32(group))
	}

	program, err := findProgram(q.Command[0], q.Env)
	if err != nil {
		return nil, err
	}

	c := exec.CommandContext(ctx, program)
	c.Args, c.Dir = q.Command, cmp.Or(q.Dir, "/")
	c.Env = append([]string{"HOME=" + account.Home}, q.Env...) // the last value of a name counts
	c.SysProcAttr = &syscall.SysProcAttr{Credential: credential, Setsid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	c.Stdout, c.Stderr = output, output
	return c, nil
}

// findProgram is [exec.LookPath] for another environment than our own.
func findProgram(name string, env []string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}

	for _, variable := range slices.Backward(env) {
		dirs, isPath := strings.CutPrefix(variable, "PATH=")
		if !isPath {
			continue
		}
		for _, dir := range filepath.SplitList(dirs) {
			if program, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return program, nil
			}
		}
		return "", fmt.Errorf("%s: %w", name, exec.ErrNotFound)
	}
	return "", errors.New("the container has no PATH")
}
