package compat

//cartwheel:test slow

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// commit matches the name of a release's folder.
var commit = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// eachRelease runs a test for every release that has a file of that name. If several releases have
// the same bytes in that file, only one of them is tested.
func eachRelease(t *testing.T, file string, test func(t *testing.T, path string)) {
	t.Helper()
	entries, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	tested := map[string]bool{}
	for _, e := range entries {
		path := filepath.Join("testdata", e.Name(), file)
		data, err := os.ReadFile(path)
		if err != nil || !commit.MatchString(e.Name()) || tested[string(data)] {
			continue
		}
		tested[string(data)] = true
		t.Run(e.Name(), func(t *testing.T) { test(t, path) })
	}
	if len(tested) == 0 {
		t.Errorf("no release has a %s: nothing was compared", file)
	}
}

// isSampled reports whether new runs are made with a release's archive. With -short that is so only
// for the last release. Data, runs and the logs of hunts are always read.
func isSampled(t *testing.T, archive string) bool {
	t.Helper()
	snapshots, _ := filepath.Glob("testdata/*/commands.txt") // only the last release has one
	if len(snapshots) != 1 {
		t.Fatalf("got the snapshots %q, want that of one release", snapshots)
	}

	// Of equal archives, eachRelease may have chosen that of an earlier release.
	own, ownErr := os.ReadFile(archive)
	last, lastErr := os.ReadFile(filepath.Join(filepath.Dir(snapshots[0]), filepath.Base(archive)))
	if err := errors.Join(ownErr, lastErr); err != nil {
		t.Fatal(err)
	}
	return !testing.Short() || bytes.Equal(own, last)
}

func skipUnlessSampled(t *testing.T, archive string) {
	t.Helper()
	if !isSampled(t, archive) {
		t.Skip("SKIPPED: makes new runs with the files of an earlier release; '.ci/run full' runs it")
	}
}

// unpack returns a new folder with the files of an archive.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // it is only read
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		if !filepath.IsLocal(h.Name) {
			t.Fatalf("%s has %s, which would be outside of it", archive, h.Name)
		}
		if h.Typeflag == tar.TypeDir {
			continue
		}
		if h.Typeflag != tar.TypeReg {
			t.Fatalf("%s has %s as a link; record.sh makes files of those", archive, h.Name)
		}
		path := filepath.Join(dir, h.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o644|os.FileMode(h.Mode)&0o111); err != nil {
			t.Fatal(err)
		}
	}
}
