package scaffold

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

type files = map[string]string

// newRepository returns the root of a new repository, called kv, with the files.
func newRepository(t *testing.T, has files) string {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	root = filepath.Join(root, "kv")
	if err := os.MkdirAll(filepath.Join(root, ".git"), 0o700); err != nil {
		t.Fatal(err)
	}

	for name, text := range has {
		if err := createIfAbsent(filepath.Join(root, name), text, 0o700, func(string, bool) {}); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func writeScaffold(t *testing.T, root, dir string) (Result, []string) {
	t.Helper()
	return writeScaffoldWith(t, Options{ClientProgram: !exists(filepath.Join(root, dir, TargetFile))}, root, dir)
}

// writeScaffoldWith calls Write for a directory of a repository, and returns the files that it created.
func writeScaffoldWith(t *testing.T, o Options, root, dir string) (r Result, created []string) {
	t.Helper()
	r, err := Write(t.Context(), filepath.Join(root, dir), o, func(path string, kept bool) {
		if !kept {
			created = append(created, strings.TrimPrefix(path, root+"/"))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return r, created
}

func TestOnlyFilesOfAnEarlierCallStandForNewOnes(t *testing.T) {
	const usual = ".github/workflows/cartwheel.yml"
	for name, c := range map[string]struct {
		has     files
		client  string
		created []string
	}{
		"nothing": {nil, "./client.py", []string{"cartwheel.yaml", "client.py", usual}},
		"the store's own": {
			files{"client.py": "import sys", "cartwheel_client.py": "", usual: "name: release"},
			"./cartwheel_client2.py",
			[]string{"cartwheel.yaml", "cartwheel_client2.py", ".github/workflows/cartwheel-kv.yml"},
		},
		"a changed client": {
			files{"client.py": python.text[strings.Index(python.text, "import "):]},
			"./client.py",
			[]string{"cartwheel.yaml", usual},
		},
		"a Go module": {
			files{"go.mod": "module kv", "client.go": "package kv"},
			"go run ./cartwheel_client.go",
			[]string{"cartwheel.yaml", "cartwheel_client.go", usual},
		},
		"a Go module with a client in Python": {
			files{"go.mod": "module kv", "client.py": python.text},
			"./client.py",
			[]string{"cartwheel.yaml", usual},
		},
		"a target with another client": {
			files{"cartwheel.yaml": "{name: kv, image: kv, port: 1, client: ./kv.sh}", "kv.sh": ""},
			"./kv.sh",
			[]string{usual},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := newRepository(t, c.has)
			r, created := writeScaffold(t, root, ".")
			if !slices.Equal(created, c.created) {
				t.Errorf("created %q, want %q", created, c.created)
			}
			if text := readFileOrEmpty(r.Target); !strings.Contains(text, "client: "+c.client) {
				t.Errorf("the client is not %s:\n%s", c.client, text)
			}
			if _, again := writeScaffold(t, root, "."); again != nil {
				t.Errorf("a second call created %q", again)
			}
			for name, text := range c.has {
				if readFileOrEmpty(filepath.Join(root, name)) != text {
					t.Errorf("%s has changed", name)
				}
			}
		})
	}
}

func TestEachTargetHasAWorkflowAtTheRoot(t *testing.T) {
	root := newRepository(t, nil)
	for _, c := range []struct{ dir, workflow, arguments string }{
		{"docker", "cartwheel", "--target docker/cartwheel.yaml"},
		{".", "cartwheel-kv", "--target cartwheel.yaml"},
		{"a #b", "cartwheel-a-b", `"--target 'a #b/cartwheel.yaml'"`},
	} {
		writeScaffold(t, root, c.dir)
		text := readFileOrEmpty(filepath.Join(root, ".github/workflows", c.workflow+".yml"))
		if !strings.Contains(text, "arguments: "+c.arguments+"\n") ||
			!strings.Contains(text, "artifact: "+c.workflow+"\n") {
			t.Errorf("%s has the workflow:\n%s\nwant the arguments %q and the artifact %q",
				c.dir, text, c.arguments, c.workflow)
		}
		if _, again := writeScaffold(t, root, c.dir); again != nil {
			t.Errorf("a second call created %q", again)
		}
	}
}

func TestTargetFileIncludesTheOverrideFile(t *testing.T) {
	r, _ := writeScaffold(t, newRepository(t, files{
		"compose.yaml":          "services: {db: {image: store}}",
		"compose.override.yaml": "services: {db: {scale: 4}}",
	}), ".")
	if s, err := readFilledIn(t, r); err != nil || s.Nodes != 4 {
		t.Errorf("got %d nodes, want 4: %v", s.Nodes, err)
	}
}

func TestClientsAreThoseOfTheManual(t *testing.T) {
	for _, l := range []clientLanguage{python, golang} {
		if l.text != readFileOrEmpty("../../../docs/examples/"+l.file) {
			t.Errorf("copy docs/examples/%s to this package", l.file)
		}
	}
}
