package docker_test

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/launch"
)

// serveImage starts a registry on loopback, which engines use without TLS, and returns the name of
// its image. It sends the image's layer in ten parts, and calls pause before each.
func serveImage(t *testing.T, pause func()) string {
	t.Helper()
	var layer bytes.Buffer
	content := strings.Repeat(rand.Text(), 1<<18) // an engine reports each 512 KB
	archive := tar.NewWriter(&layer)
	_ = archive.WriteHeader(&tar.Header{Name: "file", Size: int64(len(content))})
	_, _ = archive.Write([]byte(content))
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}

	digest := func(b []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(b)) }
	const oci = "application/vnd.oci.image."
	layerID := digest(layer.Bytes())
	config := fmt.Appendf(nil, `{"architecture": %q, "os": "linux", "config": {},
		"rootfs": {"type": "layers", "diff_ids": [%q]}}`, runtime.GOARCH, layerID)
	manifest := fmt.Appendf(nil, `{"schemaVersion": 2,
		"config": {"mediaType": %q, "digest": %q, "size": %d},
		"layers": [{"mediaType": %q, "digest": %q, "size": %d}]}`,
		oci+"config.v1+json", digest(config), len(config), oci+"layer.v1.tar", layerID, layer.Len())

	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "1", digest(manifest):
			w.Header().Set("Content-Type", oci+"manifest.v1+json")
			w.Header().Set("Docker-Content-Digest", digest(manifest))
			_, _ = w.Write(manifest)
		case digest(config):
			_, _ = w.Write(config)
		case layerID:
			w.Header().Set("Content-Length", fmt.Sprint(layer.Len()))
			for part := range slices.Chunk(layer.Bytes(), layer.Len()/10+1) {
				pause()
				if t.Context().Err() != nil {
					return
				}
				_, _ = w.Write(part)
			}
		}
	}))

	ref := registry.Listener.Addr().String() + "/store:1"
	t.Cleanup(func() {
		registry.Close()
		_ = exec.Command("docker", "rmi", ref).Run() // it is not there after a failed pull
	})
	return ref
}

func TestRunPullsTheImageThatItIsGiven(t *testing.T) {
	docker.NeedEngine(t)
	ref := serveImage(t, func() {})
	_, ended := launch.Run(t.Context(), launch.Job{
		Target: "etcd", Nodes: 1, Nemesis: "none", Image: ref,
	}) // the image has no store to start
	if _, err := docker.ImageContents(t.Context(), ref); err != nil {
		t.Errorf("%v; the run ended with %v", err, ended)
	}
}

func TestPullEndsOnlyWithoutProgress(t *testing.T) {
	docker.NeedEngine(t)
	const stall = 5 * time.Second
	slow := serveImage(t, func() { time.Sleep(stall / 8) })
	if err := docker.PullUnlessStalled(t.Context(), slow, stall); err != nil {
		t.Errorf("a slow registry: %v", err)
	}
	// An engine may keep the request of a cancelled pull open, and repeat it if that is cut off.
	stuck := serveImage(t, func() { <-t.Context().Done() })
	err := docker.PullUnlessStalled(t.Context(), stuck, time.Second)
	if err == nil || !strings.Contains(err.Error(), "no progress for 1s") {
		t.Errorf("a registry that sends no layer: %v", err)
	}
}
