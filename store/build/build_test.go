package build

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestFormatVersion(t *testing.T) {
	toolchain := ", " + runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH
	commit := []debug.BuildSetting{
		{Key: "vcs.revision", Value: "0123456789abcdef0123"},
		{Key: "vcs.time", Value: "2026-01-02T03:04:05Z"},
	}

	for _, c := range []struct {
		name  string
		info  *debug.BuildInfo
		known string
		want  string
	}{
		{"nothing is known", nil, "", "(devel), no commit known"},
		{
			"a worktree", &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}},
			"0123456 of 2026-01-02", "(devel), commit 0123456 of 2026-01-02",
		},
		{"a release", &debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}}, "", "v1.2.3, no commit known"},
		{
			"between releases", &debug.BuildInfo{
				Main: debug.Module{Version: "v0.0.0-20260102030405-0123456789ab+dirty"}, Settings: commit,
			},
			"", "v0.0.0-20260102030405-0123456789ab+dirty",
		},
		{
			"a commit", &debug.BuildInfo{Settings: commit},
			"another", "(devel), commit 0123456789ab of 2026-01-02T03:04:05Z",
		},
		{
			"a checkout with changes", &debug.BuildInfo{Settings: append(commit,
				debug.BuildSetting{Key: "vcs.modified", Value: "true"})},
			"", "(devel), commit 0123456789ab of 2026-01-02T03:04:05Z with changes",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := formatVersion(c.info, c.known); got != c.want+toolchain {
				t.Errorf("got %q, want %q", got, c.want+toolchain)
			}
		})
	}
}
