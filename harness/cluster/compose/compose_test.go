package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"cartwheel/harness/cluster/docker"
)

// composeFolder returns a directory with a compose file, and further files that contain "{}".
func composeFolder(t *testing.T, text string, others ...string) []string {
	t.Helper()
	dir, files := t.TempDir(), fstest.MapFS{"compose.yaml": {Data: []byte(text)}}
	for _, name := range others {
		files[name] = &fstest.MapFile{Data: []byte("{}")}
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return []string{dir}
}

func loadPrivateCopy(t *testing.T, text string, o Options) (*File, *docker.Project, error) {
	t.Helper()
	o.Files = composeFolder(t, text, "profile.json")
	f, err := Load(t.Context(), o)
	if err != nil {
		return nil, nil, err
	}
	p, err := f.PrivateCopy(nil)
	return f, p, err
}

func TestRolesAndRefusals(t *testing.T) {
	const db = "services:\n  db: {image: s, scale: 2, expose: [1], volumes: [/data]}\n"
	const nodes = "db-1 is n1: port 1, data in /data; db-2 is n2: port 1, data in /data"
	for _, c := range []struct {
		name, text string
		opts       Options
		want       string
	}{
		{"BOM and CRLF", "\ufeff" + strings.ReplaceAll(db, "\n", "\r\n"), Options{}, nodes},
		{"set-up", db + "  init: {image: t, command: cli}", Options{}, nodes + "; init is not a node"},
		{"harmless", db + "  ui: {image: u, network_mode: bridge, ipc: private, devices: []}", Options{}, nodes},
		{"host network", db + "  ui: {image: u, network_mode: host}", Options{}, "have network_mode"},
		{"sidecar", db + "  ui: {image: s, network_mode: 'service:db'}", Options{}, "ui is not a node"},
		{
			"this machine", db + "  ui: {image: u, extra_hosts: ['me:host-gateway'], command: 'me:80'}",
			Options{},
			"cannot have me",
		},
		{"companion", db + "  ui: {image: u, ports: ['80:80']}", Options{}, nodes + "; ui runs beside"},
		{"left out", db + "  ui: {image: u, pid: host}", Options{Without: []string{"ui"}}, nodes},
		{"refused", db + "  ui: {image: u, pid: host}", Options{}, "service ui: a private copy cannot have pid"},
		{"socket", db + "  ui: {image: u, volumes: ['./a.sock:/a.sock']}", Options{}, "cannot have the bind mount"},
		{"unknown service", db, Options{Services: []string{"x"}}, `no service "x", only db`},
		{"tie", "services: {a: {image: a, expose: [1]}, b: {image: b, expose: [2]}}", Options{}, "--service (a, b)"},
		{"two ports", "services: {a: {image: a, expose: [1, 2]}}", Options{}, "ports [1 2]"},
		{
			"ports by position", "services: {a: {image: s, expose: [1, 2]}, b: {image: s, expose: [3, 4]}}",
			Options{Port: 2},
			"b is n2: port 4, data in an unknown",
		},
		{"named like its node", "services: {n1: {image: s, expose: [1]}}", Options{}, "n1 is a node: port 1"},
		{"unset variable", "services: {a: {image: 's${NOT_SET_}', expose: [1]}}", Options{}, "NOT_SET_ is not set"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, p, err := loadPrivateCopy(t, c.text, c.opts)
			got := fmt.Sprint(err)
			if err == nil {
				got = strings.Join(p.Notes, "; ")
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestFieldsMeanWhatTheyDoInCompose(t *testing.T) {
	f, p, err := loadPrivateCopy(t, `
services:
  a:
    image: s
    expose: [1]
    platform: linux/arm64
    pull_policy: daily
    deploy: {restart_policy: {condition: on-failure}}
    security_opt: ["seccomp:profile.json"]
    extra_hosts: ["host.docker.internal:host-gateway"]
    configs: [{source: c, mode: 0755, uid: "999"}]
configs: {c: {content: x}}`, Options{})
	if err != nil {
		t.Fatal(err)
	}

	a := p.Services[0]
	got := fmt.Sprintln(a.Restart, a.Platform, a.Host.SecurityOpt, a.Network.ExtraHosts,
		a.Copies[0].Mode, a.Copies[0].UID)
	if want := "true linux/arm64 [seccomp={}] [] -rwxr-xr-x 999\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	policy, err := pullPolicy(f.project.Services["a"])
	if policy != (docker.PullPolicy{MaxAge: 24 * time.Hour, Platform: "linux/arm64"}) {
		t.Errorf("got %+v, %v; want a maximum age of 24h on linux/arm64", policy, err)
	}
}

func TestOtherFilesThatComposeWouldRead(t *testing.T) {
	const text = "services: {a: {image: s, expose: [1]}}"
	file := filepath.Join(composeFolder(t, text, "compose.override.yaml")[0], "compose.yaml")
	got := notesAfterTrial(t, Options{Files: []string{file}}, nil)
	if !strings.Contains(got, "compose.override.yaml is not used") {
		t.Errorf("got %q, want a note about the override", got)
	}
	t.Setenv("COMPOSE_FILE", "compose.yaml:"+file)
	got = notesAfterTrial(t, Options{Files: composeFolder(t, "services: {a: {scale: 2}}")}, nil)
	if !strings.Contains(got, "a-2 is n2") {
		t.Errorf("got %q, want both files merged", got)
	}
}

func TestNothingOfTheUsersIsMounted(t *testing.T) {
	t.Setenv("DB_PASSWORD", "hunter2")
	f, p, err := loadPrivateCopy(t, `
services:
  a: {image: s, expose: [1], command: "${DB_PASSWORD}", volumes: ["live:/data", ".:/app"]}
volumes: {live: {external: true}}`, Options{})
	if err != nil {
		t.Fatal(err)
	}

	a := p.Services[0]
	if len(a.Host.Binds)+len(a.Host.Mounts) > 0 || strings.Contains(fmt.Sprint(a.Volumes), "live") ||
		a.Data != "/data" || len(a.Copies) != 1 || a.Copies[0].Target != "/app" {
		t.Errorf("got %+v, want private volumes and a copy of /app", a)
	}
	if !slices.Contains(f.Secrets, "hunter2") {
		t.Errorf("the secrets %q lack the variable's value", f.Secrets)
	}
}
