package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/cluster/docker"
)

func copyOf(t *testing.T, text string, o Options) (*File, *docker.Project, error) {
	t.Helper()
	o.Files = []string{t.TempDir()}
	if err := os.WriteFile(filepath.Join(o.Files[0], "compose.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Load(t.Context(), o)
	if err != nil {
		return nil, nil, err
	}
	p, err := f.Project(nil)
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
		{"set-up", db + "  init: {image: s, command: cli, depends_on: [db]}", Options{}, nodes + "; init is a set-up"},
		{"companion", db + "  ui: {image: u, ports: ['80:80']}", Options{}, nodes + "; ui runs beside"},
		{"left out", db + "  ui: {image: u, pid: host}", Options{Without: []string{"ui"}}, nodes},
		{"refused", db + "  ui: {image: u, pid: host}", Options{}, "service ui: a private copy cannot have pid"},
		{"socket", db + "  ui: {image: u, volumes: ['./a.sock:/a.sock']}", Options{}, "cannot have the bind mount"},
		{"unknown service", db, Options{Services: []string{"x"}}, `no service "x", only db`},
		{"tie", "services: {a: {image: a}, b: {image: b}}", Options{}, "--service (a, b)"},
		{"two ports", "services: {a: {image: a, expose: [1, 2]}}", Options{}, "ports [1 2]"},
		{
			"ports by position", "services: {a: {image: s, expose: [1, 2]}, b: {image: s, expose: [3, 4]}}",
			Options{Port: 2},
			"b is n2: port 4, data in an unknown",
		},
		{"unset variable", "services: {a: {image: 's${NOT_SET_}', expose: [1]}}", Options{}, "NOT_SET_ is not set"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, p, err := copyOf(t, c.text, c.opts)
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

func TestNothingOfTheUsersIsMounted(t *testing.T) {
	t.Setenv("DB_PASSWORD", "hunter2")
	f, p, err := copyOf(t, `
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
