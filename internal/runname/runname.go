package runname

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"
)

// issued counts the names, because two runs can begin in the same microsecond.
var issued atomic.Int64

// Unique returns a name that is unique among live runs on this machine: a timestamp, the process ID
// and a serial number.
func Unique() string {
	return fmt.Sprintf("%s-%d-%d", time.Now().UTC().Format("20060102T150405.000000"), os.Getpid(), issued.Add(1))
}
