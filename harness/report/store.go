package report

import (
	"path/filepath"

	"cartwheel/harness"
)

// storePageFile is the page about the store, in a run's folder.
const storePageFile = "store.html"

// WriteStorePage writes the page about a store into a run's folder. s is a target.Store; it is
// passed as any, because importing that package would link every driver.
func WriteStorePage(dir string, s any, name string, terms harness.Terms) error {
	meanings := make(map[harness.ConsistencyModel]string)
	for _, c := range harness.Claims() {
		meanings[c.Promise] = c.Doc
	}
	return WritePage(filepath.Join(dir, storePageFile), templateFiles, storePageFile, struct {
		Store    any
		Called   string
		Terms    harness.Terms
		Meanings map[harness.ConsistencyModel]string
	}{s, name, terms, meanings})
}
