package docker

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/harness"
)

func TestOnlyProcessesWithoutFurtherStepsAreEndless(t *testing.T) {
	for chain, want := range map[string]processActivity{ // each process is the parent of the next
		"sleep infinity": activityEndless,
		"sleep 600":      activityEndless,
		"/bin/bash":      activityEndless,
		"/sbin/docker-init -- x > tail -f /dev/null":                  activityEndless,
		"sh -c join; sleep 1d > sleep 1d":                             activityEndless,
		"sh -c join; sleep 1d > join":                                 activityBusy,
		"sh -c while true; do sleep 5; done > sleep 5":                activityEndless,
		"sh -c sleep 9; join; while :; do sleep 5; done > sleep 9":    activityDelayed,
		"sh -c while true; do join && break; sleep 1; done > sleep 1": activityDelayed,
		"sh -c sleep 30; exec store > sleep 30":                       activityDelayed,
		"tail -f /dev/null > store":                                   activityBusy,
		"sh /join.sh":                                                 activityBusy,
	} {
		var processes [][]string
		for i, command := range strings.Split(chain, " > ") {
			processes = append(processes, []string{strconv.Itoa(i + 1), strconv.Itoa(i), command})
		}
		if got := classifyProcesses(processes); got != want {
			t.Errorf("%s: got %d, want %d", chain, got, want)
		}
	}
}

func TestMissingProgramIsNotAMissingPage(t *testing.T) {
	for output, want := range map[string]bool{
		"/bin/sh: 1: curl: not found":                              true,
		"/bin/sh: curl: not found":                                 true,
		"/bin/sh: line 1: curl: command not found":                 true,
		`exec: "curl": executable file not found in $PATH`:         true,
		`exec: "/bin/sh": stat /bin/sh: no such file or directory`: true,
		"404 page not found":                                       false,
		"error: leader: not found":                                 false,
	} {
		if commandNotFoundPattern.MatchString(output) != want {
			t.Errorf("%q: want %v", output, want)
		}
	}
}

func TestPolicyDecidesWhetherAPresentImageIsPulled(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			http.Error(w, "pulled:"+r.FormValue("platform"), http.StatusTeapot)
			return
		}
		_, _ = fmt.Fprintf(w, `{"Architecture": "amd64", "Metadata": {"LastTagTime": %q}}`,
			time.Now().Add(-time.Hour).Format(time.RFC3339))
	}))
	defer engine.Close()

	cli, err := client.NewClientWithOpts(client.WithHost("tcp://" + engine.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()

	for policy, want := range map[PullPolicy]string{
		{}:                                     "<nil>",
		{MaxAge: 24 * time.Hour}:               "<nil>",
		{MaxAge: time.Nanosecond}:              "pulled:",
		{Platform: "linux/x86_64"}:             "<nil>",
		{Platform: "linux/arm64"}:              "pulled:linux/arm64",
		{Platform: "linux/arm64", Never: true}: "<nil>",
	} {
		got := fmt.Sprint(policy.pullIfNeeded(t.Context(), cli, "s", registryTimeout))
		if !strings.HasSuffix(got, want) {
			t.Errorf("%+v: got %q, want %q", policy, got, want)
		}
	}
}

func TestCopiesCanBeUsedByTheirRecipient(t *testing.T) {
	for _, c := range []struct {
		copy Copy
		to   fileOwner
		want string
	}{
		{Copy{Content: "x"}, fileOwner{uid: 7}, "0 444"},
		{Copy{Content: "x", Mode: 0o755, UID: 999}, fileOwner{}, "999 755"},
		{Copy{Mode: fs.ModeDir | 0o755}, fileOwner{uid: 7}, "7 755"},
		{Copy{Source: t.TempDir()}, fileOwner{uid: 7}, "7 7"},
		{Copy{Source: t.TempDir()}, fileOwner{worldWritableDirs: true}, " 777"},
	} {
		var archive bytes.Buffer
		c.copy.Target = "/a"
		if err := c.copy.write(tar.NewWriter(&archive), c.to); err != nil {
			t.Fatal(err)
		}
		h, err := tar.NewReader(&archive).Next()
		if err != nil || !strings.Contains(fmt.Sprintf("%d %o", h.Uid, h.Mode&0o777), c.want) {
			t.Errorf("%+v: got %+v, %v; want owner and mode %q", c, h, err, c.want)
		}
	}
}

func TestNodesStartInAnyOrderUnlessOneMayNeedAnother(t *testing.T) {
	needs := func(name string) map[string]Condition { return map[string]Condition{name: Started} }
	first := Service{Name: "first", Node: "n1"}
	for name, tt := range map[string]struct {
		others []Service
		want   bool
	}{
		"no needs":       {[]Service{{Name: "second", Node: "n2"}}, true},
		"a set-up after": {[]Service{{Name: "init", Needs: needs("first")}}, true},
		"a shared proxy": {[]Service{{Name: "proxy"}, {Name: "second", Node: "n2", Needs: needs("proxy")}}, true},
		"a seed node":    {[]Service{{Name: "second", Node: "n2", Needs: needs("first")}}, false},
		"a set-up between": {[]Service{
			{Name: "init", Needs: needs("first")}, {Name: "second", Node: "n2", Needs: needs("init")},
		}, false},
	} {
		c := newCluster(Options{Project: &Project{Services: append(tt.others, first)}}, harness.Layout{})
		if got := c.StartsInAnyOrder(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
