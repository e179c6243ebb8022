package bench

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Real nodes have their own machines, but here they share one. Each is therefore pinned to its own
// CPUs, if there are enough. Otherwise the scheduler moves processes between CPUs, and each put
// takes a sixth longer.

// cpusForProcess returns the CPUs for the process with the given index. Processes beyond the given
// count share the CPUs of the first ones.
func cpusForProcess(all []int, number, processes int) (own []int) {
	n := max(1, len(all)/processes)
	for i := range n {
		own = append(own, all[(number*n+i)%len(all)])
	}
	return own
}

// allowedCPUs returns the processors that this process may use when it starts.
var allowedCPUs = sync.OnceValue(func() []int {
	status, _ := os.ReadFile("/proc/self/status") // this file exists only on Linux
	if all := parseAllowedCPUs(string(status)); len(all) > 0 {
		return all
	}
	all := make([]int, runtime.NumCPU())
	for i := range all {
		all[i] = i
	}
	return all
})

// parseAllowedCPUs returns the processors in a process's status file, see proc_pid_status(5). It
// returns none if the file does not list them.
func parseAllowedCPUs(status string) (all []int) {
	_, rest, _ := strings.Cut(status, "\nCpus_allowed_list:")
	line, _, _ := strings.Cut(rest, "\n")
	for part := range strings.SplitSeq(strings.TrimSpace(line), ",") {
		from, to, several := strings.Cut(part, "-")
		if !several {
			to = from
		}
		first, err := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		if err != nil || err2 != nil {
			return nil
		}
		for i := first; i <= last; i++ {
			all = append(all, i)
		}
	}
	return all
}

// pinnedCommand returns the command line that runs args on the given CPUs. Without taskset(1) it
// returns args.
func pinnedCommand(args []string, cpus []int) []string {
	taskset, err := exec.LookPath("taskset")
	if err != nil {
		return args
	}
	return slices.Concat([]string{taskset, "--cpu-list", joinInts(cpus)}, args)
}

// pinSelf pins this process, which runs the clients, to the given CPUs. Without taskset(1) it does
// nothing.
func pinSelf(ctx context.Context, cpus []int) error {
	taskset, err := exec.LookPath("taskset")
	if err != nil {
		return nil
	}
	if out, err := exec.CommandContext(ctx, taskset, "--all-tasks", "--cpu-list", "--pid", joinInts(cpus),
		strconv.Itoa(os.Getpid())).CombinedOutput(); err != nil {
		return fmt.Errorf("pin the clients to their CPUs: %w: %s", err, out)
	}
	return nil
}

func joinInts(numbers []int) string {
	var text []string
	for _, n := range numbers {
		text = append(text, strconv.Itoa(n))
	}
	return strings.Join(text, ",")
}
