package inject

import _ "embed"

//go:embed exits.pl
var exitsScript string

// WatchExitsCommand returns the command of exits.pl, which reports the processes of a container
// that fail. It needs CAP_SYS_PACCT, and must not run in the machine's own PID namespace.
func WatchExitsCommand() []string { return []string{"perl", "-e", exitsScript} }
