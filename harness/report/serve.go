package report

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/legacy"
)

// revalidateCacheControl is the Cache-Control value that makes a browser revalidate on every
// request.
const revalidateCacheControl = "no-cache"

// Handler serves a results folder: an index of its runs at the root, and their files below. It
// rereads the folder on each request, follows no symbolic link out of it, and is safe for
// concurrent use.
func Handler(results string) (http.Handler, error) {
	root, err := os.OpenRoot(results)
	if err != nil {
		return nil, fmt.Errorf("open results: %w", err)
	}

	files := http.FileServerFS(root.FS())
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		runs, err := listRuns(root.FS())
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}

		list := newRunListPage(results, readCurrentJob(root.FS(), runs), runs, r.FormValue("verdict"))
		page, err := RenderPage(templateFiles, "runs.html", list)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Cache-Control", revalidateCacheControl)
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write(page) // the browser may be gone
	})

	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", revalidateCacheControl)
		if dir, isDir := strings.CutSuffix(r.URL.Path, "/"); isDir {
			if res, ops, ok := readRunInProgress(r.Context(), root.FS(), strings.TrimPrefix(dir, "/")); ok {
				defer ops.Close()
				if err := serveRunInProgress(w, res, ops, r.URL.Query().Has("playback")); err != nil {
					http.Error(w, err.Error(), http.StatusInternalServerError)
				}
				return
			}
		}
		if strings.HasSuffix(r.URL.Path, ".jsonl") || strings.HasSuffix(r.URL.Path, ".log") {
			// Make the browser display the file and not download it.
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		}
		files.ServeHTTP(w, r)
	})
	return mux, nil
}

// readRunInProgress reads the result and the history so far of a run that has no report yet.
func readRunInProgress(
	ctx context.Context, results fs.FS, dir string,
) (res harness.Result, ops *batch.History, ok bool) {
	if _, err := fs.Stat(results, path.Join(dir, IndexFile)); dir == "" || err == nil {
		return res, nil, false
	}
	text, err := fs.ReadFile(results, path.Join(dir, "verdict.json"))
	if err == nil {
		res, err = legacy.DecodeResult(text)
	}
	if err != nil {
		return res, nil, false
	}
	file, err := results.Open(path.Join(dir, historyFile))
	if err != nil {
		return res, nil, false
	}
	defer func() { _ = file.Close() }() // the file was only read

	ops, err = batch.Read(ctx, history.NewReader(file), batch.Options{})
	if errors.Is(err, history.ErrCut) { // the first line is half written
		return res, batch.Of(nil), true
	}
	return res, ops, err == nil
}

// serveRunInProgress serves the page of a run in progress or, if playback is set, only the JSON
// that the page polls every second.
func serveRunInProgress(w http.ResponseWriter, res harness.Result, ops *batch.History, playback bool) error {
	if playback {
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(newAnalysis(res, ops).newPlayback())
	}

	p, err := newPage(newAnalysis(res, ops), nil)
	if err != nil {
		return err
	}

	page, err := RenderPage(templateFiles, "page.html", p)
	if err != nil {
		return err
	}
	if p.Playback == nil { // the nodes are starting, so the page has no polling script yet
		w.Header().Set("Refresh", "2")
	}

	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, err = w.Write(page)
	return err
}
