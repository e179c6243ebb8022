package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/internal/ctxtime"
	"cartwheel/store/rpc"
)

// clockTick is the unit in which Linux counts the CPU time of processes (USER_HZ).
const clockTick = 10 * time.Millisecond

// A Cluster is several nodes on this machine, each a process.
type Cluster struct {
	Addresses []string
	args      [][]string // command line of each node
	dirs      []string
	daemons   []*exec.Cmd
	env       []string // environment of the nodes, without GOMAXPROCS
	pinned    bool     // each node is pinned to its own CPUs
	// CPU time of the processes that Stop has ended
	stoppedCPU time.Duration
}

// StartCluster starts the nodes with their data and logs below dir, and with additional flags. It
// returns when all serve requests. From then on this process, which runs the clients, uses only
// the processors that the nodes do not use. The caller must close the cluster.
func StartCluster(ctx context.Context, binary, dir string, nodes int, flags ...string) (*Cluster, error) {
	c, err := newCluster(binary, dir, nodes, append([]string{"--durability", "one"}, flags...))
	if err != nil {
		return nil, err
	}
	c.pinned = true
	if err := pinSelf(ctx, c.cpusOf(nodes)); err != nil {
		return nil, err
	}
	return c, c.startAll(ctx)
}

// StartUntuned is like StartCluster but adds no flags and pins no CPUs, as in a default
// installation.
func StartUntuned(ctx context.Context, binary, dir string, nodes int, flags ...string) (*Cluster, error) {
	c, err := newCluster(binary, dir, nodes, flags)
	if err != nil {
		return nil, err
	}
	return c, c.startAll(ctx)
}

// newCluster chooses the addresses and command lines of the nodes.
func newCluster(binary, dir string, nodes int, flags []string) (*Cluster, error) {
	c := &Cluster{env: os.Environ()}
	var members []string
	for i := range nodes {
		if err := c.addNode(binary, dir, flags...); err != nil {
			return nil, err
		}
		members = append(members, fmt.Sprintf("n%d=%s", i+1, c.Addresses[i]))
	}

	for i := range c.args {
		c.args[i] = append(c.args[i], "--members", strings.Join(members, ","))
	}
	return c, nil
}

// addNode chooses the address and the command line of one more node, and does not start it.
func (c *Cluster) addNode(binary, dir string, flags ...string) error {
	address, err := freeAddress()
	if err != nil {
		return err
	}

	id := fmt.Sprintf("n%d", len(c.daemons)+1)
	c.Addresses = append(c.Addresses, address)
	c.dirs = append(c.dirs, filepath.Join(dir, id))
	c.daemons = append(c.daemons, nil)
	c.args = append(c.args, append([]string{
		binary, "--id", id, "--listen", address, "--log-level", "warn", "--data", filepath.Join(dir, id, "data"),
	}, flags...))
	return nil
}

// startAll starts all nodes and returns when they serve requests. After an error none is running.
func (c *Cluster) startAll(ctx context.Context) error {
	for i := range c.daemons {
		if err := c.startNode(ctx, i); err != nil {
			return errors.Join(err, c.Close())
		}
	}
	for _, address := range c.Addresses {
		if err := waitUntilServing(ctx, address); err != nil {
			return errors.Join(err, c.Close())
		}
	}
	return nil
}

// startNode starts a node on its existing data. Nodes are counted from 0.
func (c *Cluster) startNode(ctx context.Context, node int) (err error) {
	if err := os.MkdirAll(c.dirs[node], 0o700); err != nil {
		return err
	}

	log, err := os.OpenFile(filepath.Join(c.dirs[node], "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }() // the daemon has its own handle

	args, env := c.args[node], c.env
	if c.pinned {
		own := c.cpusOf(node)
		args = pinnedCommand(args, own)
		env = append(slices.Clone(env), "GOMAXPROCS="+strconv.Itoa(len(own)))
	}

	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, env
	if err := cmd.Start(); err != nil {
		return err
	}
	c.daemons[node] = cmd
	return nil
}

// cpusOf returns the CPUs of a node. The index after the last node stands for the clients.
func (c *Cluster) cpusOf(node int) []int { return cpusForProcess(allowedCPUs(), node, len(c.daemons)) }

// Stop ends a node. Nodes are counted from 0.
func (c *Cluster) Stop(node int) error {
	d := c.daemons[node]
	c.daemons[node] = nil
	err := errors.Join(d.Process.Signal(syscall.SIGTERM), d.Wait())
	c.stoppedCPU += d.ProcessState.UserTime() + d.ProcessState.SystemTime()
	return err
}

// Start starts a stopped node again and returns when it serves requests.
func (c *Cluster) Start(ctx context.Context, node int) error {
	if err := c.startNode(ctx, node); err != nil {
		return err
	}
	return waitUntilServing(ctx, c.Addresses[node])
}

// waitUntilServing waits until a node serves requests, at most a minute.
func waitUntilServing(ctx context.Context, address string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	conn, err := rpc.Dial(address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()

	for {
		reply, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		if err == nil && reply.GetStatus() == grpc_health_v1.HealthCheckResponse_SERVING {
			return nil
		}
		if !ctxtime.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("%s does not serve: %w", address, err)
		}
	}
}

// CPU returns the CPU time that all nodes have used.
func (c *Cluster) CPU() (time.Duration, error) {
	sum := c.stoppedCPU
	for _, d := range c.runningDaemons() {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", d.Process.Pid))
		if err != nil {
			return 0, fmt.Errorf("processor time of a daemon: %w", err)
		}
		used, err := parseCPUTime(stat)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// parseCPUTime returns the sum of utime and stime, see proc_pid_stat(5). The second field, the
// program's name, may contain anything. So fields are counted from the bracket that ends it.
func parseCPUTime(stat []byte) (sum time.Duration, err error) {
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("a process's stat has %d fields after its name, want 13 or more", len(fields))
	}
	for _, f := range fields[11:13] {
		ticks, err := strconv.ParseInt(string(f), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("processor time: %w", err)
		}
		sum += time.Duration(ticks) * clockTick
	}
	return sum, nil
}

func (c *Cluster) runningDaemons() []*exec.Cmd {
	return slices.DeleteFunc(slices.Clone(c.daemons), func(d *exec.Cmd) bool { return d == nil })
}

// Close ends all nodes and waits for them.
func (c *Cluster) Close() (err error) {
	running := c.runningDaemons()
	for _, d := range running {
		err = errors.Join(err, d.Process.Signal(syscall.SIGTERM))
	}
	for _, d := range running {
		err = errors.Join(err, d.Wait())
	}
	return err
}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}
