package inject

import (
	_ "embed"
	"fmt"
	"strconv"
	"time"
)

//go:embed power.sh
var powerScript string

//go:embed tear.pl
var tearScript string

//go:embed writes.sh
var writesScript string

// PowerLossCommand returns a command of power.sh, which manages a disk on a loop device and
// simulates power loss. The script's header lists the commands.
func PowerLossCommand(args ...string) []string { return bashCommand(powerScript, "power.sh", args...) }

// PowerCutArgs returns the arguments of [PowerLossCommand] for a power loss. Unless tear is 0, it
// is the seed that chooses the unsynced data that is kept. Writes count from since, on the node's
// clock.
func PowerCutArgs(since time.Time, tear uint32) []string {
	if tear == 0 {
		return []string{"cut", unixSeconds(since)}
	}
	return []string{"cut", unixSeconds(since), strconv.FormatUint(uint64(tear), 10), tearScript}
}

// UndroppableWritesCommand returns the command of writes.sh, which lists what a power loss cannot
// drop.
func UndroppableWritesCommand(since time.Time, device string) []string {
	return bashCommand(writesScript, "writes.sh", unixSeconds(since), device)
}

func unixSeconds(t time.Time) string { return fmt.Sprintf("%d.%09d", max(0, t.Unix()), t.Nanosecond()) }
