package exits

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// EnableAccounting turns on process accounting for the PID namespace of this process.
func EnableAccounting(file string) error {
	if err := unix.Acct(file); err != nil {
		return fmt.Errorf("process accounting: %w", err)
	}
	return nil
}

// runInPIDNamespaceOf runs a command in the PID namespace whose first process is init.
func runInPIDNamespaceOf(init int, command []string) error {
	return procfs.RunOnOwnThread(func() error {
		if init != 1 {
			if err := enterPIDNamespaceOf(init); err != nil {
				return fmt.Errorf("enter the node's PID namespace: %w", err)
			}
		}

		if output, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(output)))
		}
		return nil
	})
}

// enterPIDNamespaceOf makes the calling thread start its children in the namespace of a process.
func enterPIDNamespaceOf(pid int) error {
	namespace, err := os.Open(procfs.Path(pid, "ns/pid"))
	if err != nil {
		return err
	}
	defer func() { _ = namespace.Close() }()

	// If the id has been reused, the command could replace the accounting of the whole machine.
	theirs, err := namespace.Stat()
	ours, ourErr := os.Stat("/proc/self/ns/pid")
	if err := errors.Join(err, ourErr); err != nil {
		return err
	} else if os.SameFile(theirs, ours) {
		return errors.New("it has none of its own")
	}
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWPID)
}
