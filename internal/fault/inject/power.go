package inject

import _ "embed"

//go:embed power.sh
var powerScript string

// PowerCommand returns a command of power.sh, which keeps a disk on a loop device and cuts its
// power. The script's first lines list the commands.
func PowerCommand(args ...string) []string { return bash(powerScript, "power.sh", args...) }
