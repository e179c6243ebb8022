package compose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/cluster/docker"
)

type observations = map[string]docker.Observation

func servingObservation(port int, written ...string) docker.Observation {
	return docker.Observation{Ports: []int{port}, Written: written}
}

// notesAfterTrial returns the notes of a file after a trial, or its error.
func notesAfterTrial(t *testing.T, o Options, observe func(*docker.Project) (observations, error)) string {
	t.Helper()
	f, err := Load(t.Context(), o)
	if err == nil && f.NeedsTrialStart() {
		if err = f.RunTrialStart(nil, observe); err == nil {
			f, err = Load(t.Context(), o)
		}
	}
	if err != nil {
		return err.Error()
	}

	p, err := f.PrivateCopy(nil)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s; %v", strings.Join(p.Notes, "; "), p.NoData)
}

func TestTrialDecidesWhatTheFileLeavesOpen(t *testing.T) {
	const a = "a: {image: s, expose: [1]}, "
	mounts := func(list string) string { return "a: {image: s, expose: [1], volumes: [" + list + "]}" }
	wrote := func(names ...string) observations { return observations{"a": servingObservation(1, names...)} }
	exited, usual := docker.Observation{Exited: true}, Options{UsualPort: 6379}
	for name, c := range map[string]struct {
		services, files string
		opts            Options
		seen            observations // nil: there must be no trial
		want            string
	}{
		"equal nodes": {services: a + "b: {image: s, expose: [1]}", want: "b is n2"},
		"late node": {
			services: a + "b: {image: s, command: sh -c x, depends_on: [a]}",
			seen:     observations{"a": servingObservation(1), "b": servingObservation(2)}, want: "b is n2: port 2",
		},
		"job that inherits a port": {
			services: a + "b: {image: s, expose: [1], environment: [INIT=1]}",
			seen:     observations{"a": servingObservation(1), "b": exited}, want: "b is a set-up container",
		},
		"more jobs than nodes": {
			services: a + "b: {image: tool}, c: {image: tool}",
			seen:     observations{"b": exited, "c": exited}, want: "a is n1",
		},
		"console": {
			services: a + "b: {image: tool}",
			seen:     observations{"a": servingObservation(1), "b": {}}, want: "b is not a node",
		},
		"two servers": {
			services: a + "b: {image: other}",
			seen:     observations{"a": servingObservation(1), "b": servingObservation(2)}, want: "--service (a, b)",
		},
		"the port tells them apart": {
			services: a + "b: {image: other, expose: [6379]}", opts: usual, want: "b is n1",
		},
		"nothing listens": {services: "a: {image: s}", seen: observations{"a": exited}, want: "no service listens"},
		"no port":         {services: "a: {image: s}", seen: wrote(), want: "port 1,"},
		"own port":        {services: a, opts: usual, seen: wrote(), want: "port 1,"},
		"port for metrics": {
			services: a, opts: usual, seen: observations{"a": {Ports: []int{1, 6379}}},
			want: "port 6379,",
		},
		"all flags": {
			services: mounts("/x") + ", b: {image: s}",
			opts:     Options{Services: []string{"a", "b"}, Port: 1, Data: "/y"}, want: "data in /y",
		},
		"libraries": {services: mounts("/app/node_modules"), want: "with --data"},
		"unwritten volume": {
			services: mounts("/assets"), seen: wrote("/kv/log1"), want: "wrote /kv/log1: name its",
		},
		"nothing written yet":  {services: mounts("/x"), seen: wrote("/a.pid"), want: "data in /x"},
		"one of two":           {services: mounts("/data, /x"), seen: wrote("/x/1"), want: "data in /x"},
		"both":                 {services: mounts("/x, /y"), seen: wrote("/x/1", "/y/1"), want: "[/x /y]"},
		"the project's folder": {services: mounts("'.:/data'"), want: "an unknown directory"},
		"code":                 {services: mounts("'./src:/opt/db'"), files: "src/a.py", want: "an unknown directory"},
		"first start":          {services: mounts("'./n1:/x'"), seen: wrote("/x/1"), want: "data in /x;"},
		"old data": {
			services: mounts("'./n1:/x'"), files: "n1/1 n1/nodes.conf", seen: wrote("/x/nodes.conf"),
			want: "data in /x; /x starts empty",
		},
		"old data beside configuration": {
			services: mounts("'./n1:/x'"), files: "n1/1 n1/a.toml", seen: wrote("/x/1"),
			want: "/x is copied with its files",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.opts.Files = composeFolder(t, "services: {"+c.services+"}", strings.Fields(c.files)...)
			got := notesAfterTrial(t, c.opts, func(*docker.Project) (observations, error) {
				if c.seen == nil {
					t.Error("a trial was started")
				}
				return c.seen, nil
			})
			if !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestBindMountThatANodeNeedsIsNotEmptied(t *testing.T) {
	files := composeFolder(t, "services: {a: {image: s, expose: [1], volumes: ['./i:/id', './d:/data']}}",
		"i/myid", "d/old")
	got := notesAfterTrial(t, Options{Files: files}, func(p *docker.Project) (observations, error) {
		emptied := func(c docker.Copy) bool { return c.EmptyDir == "/id" }
		if slices.ContainsFunc(p.Services[0].Copies, emptied) {
			return nil, errors.New("no id")
		}
		return observations{"a": servingObservation(1, "/id/lock", "/data/new")}, nil
	})
	if want := "a is n1: port 1, data in /data; /data starts empty; <nil>"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
