package output

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

var testKind = NewKind("a note", `note: `)

// enterFolder changes into a new folder with these files.
func enterFolder(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestKindAcceptsOnlyWhatMayBeReplaced(t *testing.T) {
	enterFolder(t, map[string]string{"empty": "", "ours": "note: a", "dir/other": "my note: a"})
	if err := errors.Join(os.Symlink("ours", "to-ours"), os.Symlink("dir/other", "to-other")); err != nil {
		t.Fatal(err)
	}

	for path, refused := range map[string]struct{ inFolder, named bool }{
		"absent": {}, "empty": {}, "ours": {},
		"dir": {true, true}, "dir/other": {true, true}, "to-other": {true, true},
		"to-ours": {inFolder: true}, os.DevNull: {inFolder: true},
	} {
		if err := testKind.Check(path); errors.Is(err, ErrRefused) != refused.inFolder {
			t.Errorf("Check(%s): got %v, want refused = %v", path, err, refused.inFolder)
		}
		if err := testKind.WriteNamed(path, []byte("note: b")); errors.Is(err, ErrRefused) != refused.named {
			t.Errorf("WriteNamed(%s): got %v, want refused = %v", path, err, refused.named)
		}
	}
}

func TestWriteNamedAddsToRedirectedStandardOutput(t *testing.T) {
	enterFolder(t, map[string]string{"log": "before\n"})
	log, err := os.OpenFile("log", os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}

	stdout := os.Stdout
	os.Stdout = log
	err = testKind.WriteNamed("log", []byte("note: a"))
	os.Stdout = stdout

	got, readErr := os.ReadFile("log")
	if err := errors.Join(err, readErr, log.Close()); err != nil || string(got) != "before\nnote: a" {
		t.Errorf("got %q, %v; want the log and then the note", got, err)
	}
}

func TestCheckFolderRefusesOtherNames(t *testing.T) {
	enterFolder(t, map[string]string{"ours/1": "", "mixed/1": "", "mixed/notes": ""})
	if err := os.Symlink("ours", "link"); err != nil {
		t.Fatal(err)
	}

	for path, refused := range map[string]bool{
		"absent": false, "ours": false, "mixed": true, "ours/1": true, "link": true,
	} {
		if err := CheckFolder(path, regexp.MustCompile(`^\d$`)); errors.Is(err, ErrRefused) != refused {
			t.Errorf("%s: got %v, want refused = %v", path, err, refused)
		}
	}
}

func TestNewFolderIsNewInTheSameSecond(t *testing.T) {
	enterFolder(t, nil)
	for _, want := range []string{"19700101T000000Z-paper", "19700101T000000Z-paper-2"} {
		got, err := NewFolder("results", time.Unix(0, 0), "paper")
		if err != nil || got != filepath.Join("results", want) || !HasTimestamp(want) {
			t.Errorf("got %q, %v; want %s in results", got, err, want)
		}
	}
}
