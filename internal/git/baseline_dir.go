package git

import (
	"fmt"
	"os"
	"regexp"
)

// MakeBaselineDir creates a temporary directory for the files of a commit, given its full hash.
func MakeBaselineDir(commit string) (string, error) {
	return os.MkdirTemp("", fmt.Sprintf("cartwheel-baseline-%.12s-", commit))
}

var baselineDirName = regexp.MustCompile(`cartwheel-baseline-[0-9a-f]{12}`)

// BaselineOf returns a name for the commit if a path is in a directory from [MakeBaselineDir], and
// otherwise "".
func BaselineOf(path string) string { return baselineDirName.FindString(path) }
