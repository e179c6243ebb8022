package docker

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"cartwheel/internal/testmark"
)

func folderWith(t *testing.T, modified time.Time, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		mustSucceed(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		mustSucceed(t, os.Chtimes(filepath.Join(dir, name), modified, modified))
	}
	return dir
}

func TestOnlyAChangedSourceChangesTheContentsOfAnImage(t *testing.T) {
	needEngine(t)
	testmark.Slow(t)

	t.Setenv("GOFLAGS", "") // with -trimpath, the folder would make no difference anyway
	fromDockerfile := func(at time.Time, class, file, command string) (string, error) {
		var jar bytes.Buffer
		archive := zip.NewWriter(&jar)
		entry, err := archive.CreateHeader(&zip.FileHeader{Name: "A.class", Modified: at})
		mustSucceed(t, err)
		_, _ = entry.Write([]byte(class))
		mustSucceed(t, archive.Close())
		return DockerfileImage(t.Context(), Dockerfile{Context: folderWith(t, at, map[string]string{
			"Dockerfile": "FROM scratch\nCOPY a.* /app/\nCOPY log /var/log/\nVOLUME /app\nCMD " + command,
			"a.jar":      jar.String(), "a.py": file, "log": at.String(),
		})})
	}

	for name, build := range map[string]func(time.Time, string) (string, error){
		"class":   func(at time.Time, v string) (string, error) { return fromDockerfile(at, v, "", "a") },
		"file":    func(at time.Time, v string) (string, error) { return fromDockerfile(at, "", v, "a") },
		"command": func(at time.Time, v string) (string, error) { return fromDockerfile(at, "", "", v) },
		"Go": func(at time.Time, v string) (string, error) {
			return LocalImage(t.Context(), Local{Program: "kv", Path: folderWith(t, at, map[string]string{
				"go.mod": "module kv", "main.go": "package main\nfunc main() { print(" + v + ") }",
			})})
		},
	} {
		var hashes []string
		for day, version := range []string{"1", "1", "2"} {
			ref, err := build(time.Now().AddDate(0, 0, -day), version)
			mustSucceed(t, err)
			t.Cleanup(func() { _ = exec.Command("docker", "rmi", ref).Run() }) // builds may share it
			hash, err := ImageContents(t.Context(), ref)
			mustSucceed(t, err)
			hashes = append(hashes, hash)
		}
		if hashes[0] != hashes[1] || hashes[1] == hashes[2] {
			t.Errorf("%s: got %q, want only the last one to differ", name, hashes)
		}
	}
}

func TestIsFromRegistryDistrustsTheDigestsOfContainerd(t *testing.T) {
	for status, want := range map[[2]string]bool{
		{"Backing Filesystem", "extfs"}: true, {"driver-type", "io.containerd.snapshotter.v1"}: false,
	} {
		if got := isFromRegistry([]string{"shop@sha256:12ab"}, [][2]string{status}); got != want {
			t.Errorf("%q: got %v, want %v", status, got, want)
		}
	}
}
