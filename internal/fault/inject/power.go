package inject

import _ "embed"

//go:embed power.sh
var powerScript string

// PowerCommand returns a command of power.sh, which manages a disk on a loop device and simulates
// power loss. The script's header lists the commands.
func PowerCommand(args ...string) []string { return bash(powerScript, "power.sh", args...) }
