package inject

import (
	_ "embed"
	"strconv"
)

//go:embed power.sh
var powerScript string

//go:embed tear.pl
var tearScript string

// PowerCommand returns a command of power.sh, which manages a disk on a loop device and simulates
// power loss. The script's header lists the commands.
func PowerCommand(args ...string) []string { return bash(powerScript, "power.sh", args...) }

// CutArgs returns the arguments of [PowerCommand] for a power loss. Unless tear is 0, it is the
// seed that chooses the unsynced data that is kept.
func CutArgs(tear uint32) []string {
	if tear == 0 {
		return []string{"cut"}
	}
	return []string{"cut", strconv.FormatUint(uint64(tear), 10), tearScript}
}
