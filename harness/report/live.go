package report

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/legacy"
)

// livePages serves the pages of runs that have no report yet. Such a page polls every second, on the
// machine that runs the test. So the history of the run that was asked for last stays open, and
// only its new lines are parsed.
type livePages struct {
	results *os.Root
	lock    chan struct{} // guards last
	last    *growingHistory
}

// A growingHistory is an open history file, and the lines that have been read from it.
type growingHistory struct {
	dir   string
	file  *os.File
	in    *history.Reader
	lines *batch.Builder
}

func newLivePages(results *os.Root) *livePages {
	return &livePages{results: results, lock: make(chan struct{}, 1)}
}

// serve answers a request for a folder, if it is that of a run in progress. It reports whether it did.
func (l *livePages) serve(w http.ResponseWriter, r *http.Request, dir string) bool {
	body, isLive, err := l.render(r, dir, w.Header())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	} else if isLive {
		_, _ = w.Write(body) // the browser may be gone
	}
	return isLive
}

// render returns the page of a run in progress, or only the JSON that the page polls.
func (l *livePages) render(r *http.Request, dir string, header http.Header) (body []byte, isLive bool, err error) {
	l.lock <- struct{}{}
	defer func() { <-l.lock }()

	res, ops, isLive := l.readRun(r.Context(), dir)
	if !isLive {
		if l.last != nil && l.last.dir == dir {
			l.closeLast()
		}
		return nil, false, nil
	}

	if r.URL.Query().Has("playback") {
		header.Set("Content-Type", "application/json")
		body, err = json.Marshal(newAnalysis(res, ops).newPlayback())
		return body, true, err
	}

	p, err := newPage(newAnalysis(res, ops), nil)
	if err != nil {
		return nil, true, err
	}
	if p.Playback == nil { // the nodes are starting, so the page has no polling script yet
		header.Set("Refresh", "2")
	}

	header.Set("Content-Type", "text/html; charset=utf-8")
	body, err = RenderPage(templateFiles, "page.html", p)
	return body, true, err
}

// readRun reads the result and the history so far of a run that has no report yet. The history is
// valid until the next call.
func (l *livePages) readRun(ctx context.Context, dir string) (res harness.Result, ops *batch.History, ok bool) {
	if _, err := l.results.Stat(path.Join(dir, IndexFile)); dir == "" || err == nil {
		return res, nil, false
	}
	text, err := l.results.ReadFile(path.Join(dir, "verdict.json"))
	if err == nil {
		res, err = legacy.DecodeResult(text)
	}
	if err != nil || l.openHistory(dir) != nil {
		return res, nil, false
	}

	err = l.last.lines.AddAll(ctx, l.last.in)
	ops = l.last.lines.History()
	return res, ops, cmp.Or(err, ops.Err()) == nil
}

// openHistory makes a folder's history the last one, unless it is that already. It compares files
// and not names, because a link such as "latest" moves on to the next run.
func (l *livePages) openHistory(dir string) error {
	name := path.Join(dir, historyFile)
	wanted, err := l.results.Stat(name)
	if err != nil {
		return err
	}
	if l.last != nil {
		if open, err := l.last.file.Stat(); err == nil && os.SameFile(open, wanted) {
			l.last.dir = dir
			return nil
		}
		l.closeLast()
	}

	file, err := l.results.Open(name)
	if err != nil {
		return err
	}
	l.last = &growingHistory{dir, file, history.NewGrowingReader(file), batch.NewBuilder(batch.Options{})}
	return nil
}

func (l *livePages) closeLast() {
	l.last.lines.History().Close()
	_ = l.last.file.Close() // the file was only read
	l.last = nil
}
