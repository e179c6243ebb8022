package report

import (
	"fmt"
	"net/http"
	"os"
	"strings"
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

	files, live := http.FileServerFS(root.FS()), newLivePages(root)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		runs, err := listRuns(root.FS())
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}

		list := newRunListPage(results, root.FS(), runs, r.FormValue("verdict"))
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
		if dir, isDir := strings.CutSuffix(r.URL.Path, "/"); isDir && live.serve(w, r, strings.TrimPrefix(dir, "/")) {
			return
		}
		if strings.HasSuffix(r.URL.Path, ".jsonl") || strings.HasSuffix(r.URL.Path, ".log") {
			// Make the browser display the file and not download it.
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		}
		files.ServeHTTP(w, r)
	})
	return mux, nil
}
