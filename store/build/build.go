package build

import (
	"cmp"
	_ "embed"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// shortCommitLength is the number of characters of a commit id that we print.
const shortCommitLength = 12

// Template is the version template of all cobra commands: one line.
const Template = "{{.Name}} {{.Version}}\n"

// buildCommit is the commit for builds in linked worktrees and submodules, where the toolchain
// records none. The Makefile sets it.
var buildCommit string

// archiveCommit names the commit in a source archive, where "git archive" writes it.
//
//go:embed commit.txt
var archiveCommit string

// Version returns the module's version, the commit, the toolchain and the platform.
func Version() string {
	info, _ := debug.ReadBuildInfo() // nil if the program was built without modules
	if strings.HasPrefix(archiveCommit, "$") {
		// The placeholder is unexpanded, so this is not a source archive.
		return formatVersion(info, buildCommit)
	}
	return formatVersion(info, cmp.Or(buildCommit, strings.TrimSpace(archiveCommit)))
}

// formatVersion formats the version. known is the commit to use if the build info has none.
func formatVersion(info *debug.BuildInfo, known string) string {
	version, commit := "(devel)", ", no commit known"
	if info != nil {
		setting := make(map[string]string)
		for _, s := range info.Settings {
			setting[s.Key] = s.Value
		}

		version = cmp.Or(info.Main.Version, version)
		revision := setting["vcs.revision"]
		revision = revision[:min(len(revision), shortCommitLength)]
		switch {
		case revision == "" && known != "":
			commit = ", commit " + known
		case revision == "":
		// the version already contains the commit
		case strings.Contains(version, revision):
			commit = ""
		default:
			commit = ", commit " + revision + " of " + setting["vcs.time"]
			if setting["vcs.modified"] == "true" {
				commit += " with changes"
			}
		}
	}
	return fmt.Sprintf("%s%s, %s %s/%s", version, commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
