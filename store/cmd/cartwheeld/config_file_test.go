package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestConfigFileHasLowestPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "n1.yaml")
	const text = `
id: n1
members: [n1=a:1, n2=b:2, n3=c:3]  # or as on the command line: n1=a:1,n2=b:2,n3=c:3
listen: :1
allow-unauthenticated: true
replica-timeout: 3s
read-quorum: 1
admission: off
bucket:
  - carts:r=2,w=2
  - views:last-write-wins
`

	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	var s settings
	cmd := rootCommand(&s, environment(map[string]string{
		"CARTWHEELD_CONFIG": file, "CARTWHEELD_LISTEN": ":2", "CARTWHEELD_READ_QUORUM": "2",
	}), func(*cobra.Command) error { return nil })
	cmd.SetArgs([]string{"--read-quorum", "3"})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}

	got := fmt.Sprint(s.id, s.members, s.listen, s.replicaTimeout, s.readQuorum, s.admissionTarget, len(s.buckets))
	want := fmt.Sprint("n1", []string{"n1=a:1", "n2=b:2", "n3=c:3"}, ":2", 3*time.Second, 3, time.Duration(-1), 2)
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestValueInAFileIsReadLikeTheFlag(t *testing.T) {
	for name, members := range map[string]string{
		"a list": "[n1=a:1, 007=b:2]", "commas": "n1=a:1,007=b:2", "spaces": "n1=a:1, 007=b:2",
		"commas in a list": "\r\n  - n1=a:1,007=b:2",
	} {
		file := filepath.Join(t.TempDir(), "n1.yaml")
		text := "\ufeffid: 007\r\ndata: 1.10\r\nreplicas: 2\r\nbucket: carts:r=2,w=2\r\n" +
			"join: a:1, b:2\r\ntls-peer-names:\r\nmembers: " + members + "\r\n---\r\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var s settings
		cmd := rootCommand(&s, nil, func(*cobra.Command) error { return nil })
		cmd.SetArgs([]string{"--config", file, "--allow-unauthenticated"})
		if err := cmd.Execute(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := fmt.Sprintf("%s %s %q %q %q", s.id, s.data, s.members, s.join, s.bucketFlags)
		if want := `007 1.10 ["n1=a:1" "007=b:2"] ["a:1" "b:2"] ["carts:r=2,w=2"]`; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestWrongFileIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"replica: 1":                          `"replica": there is no such flag: replicas is meant?`,
		"config: other.yaml":                  `"config": there is no such flag for a file`,
		"replicas: many":                      `"replicas": invalid argument`,
		"replicas: [1, 2]":                    `"replicas": it has 2 values, want one`,
		"replicas: {n: 1}":                    `line 1: "replicas": want a value or a list of values`,
		"id: n1\nid: n2":                      `line 2: "id" is already defined in line 1`,
		"id: n1\n---\ndata: d":                "line 2: a second document",
		"id: n1\ndata:":                       `line 2: "data": it has no value`,
		"data: null":                          `line 1: "data": it has no value: remove the line, or write "null"`,
		"join: [[a:1]]":                       `line 1: "join": want a value or a list of values`,
		"id: " + strings.Repeat("[", 400_000): "line 1: exceeded max depth of 32",
		"--replicas 1":                        "--config",
		"listen: :1\n  - : [":                 "--config",
	} {
		file := filepath.Join(t.TempDir(), "n1.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out syncBuffer
		err := run(t.Context(), []string{"--config", file}, nil, &out, &out)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want it to say %q", text, err, want)
		}
	}
}
