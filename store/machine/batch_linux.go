package machine

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// setBatchScheduling turns SCHED_BATCH on or off for all threads; new threads inherit it. With it,
// a thread that is woken by a message does not preempt the sender, which may have more to send.
// Other policies and the nice value are unchanged. See sched(7).
func setBatchScheduling(on bool) error {
	from, to := uint32(unix.SCHED_NORMAL), uint32(unix.SCHED_BATCH)
	if !on {
		from, to = to, from
	}

	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}

	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err != nil {
			return err
		}
		attr, err := unix.SchedGetAttr(id, 0)
		if err == nil && attr.Policy == from {
			attr.Policy = to
			err = unix.SchedSetAttr(id, attr, 0)
		}
		if err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH: the thread has ended
			return err
		}
	}
	return nil
}
