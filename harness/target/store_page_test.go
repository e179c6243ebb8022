package target_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report"
	"cartwheel/harness/target"
)

func TestARunLinksThePageOfItsStore(t *testing.T) {
	store, err := target.Named("etcd")
	if err != nil {
		t.Fatal(err)
	}
	store.Doc = "<script>"
	terms := harness.Terms{
		Model: harness.Linearizable, Version: "3.5.1",
		Settings: map[string]string{"reads": "serializable"},
	}
	res := harness.Result{Plan: harness.Plan{Target: "etcd", Terms: terms}}
	with, without := t.TempDir(), t.TempDir()
	if err := errors.Join(report.WriteStorePage(with, store, "etcd:3.5", terms), report.Write(with, res, batch.Of(nil)),
		report.Write(without, res, batch.Of(nil))); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dir, file, text string
		there           bool
	}{
		{with, report.IndexFile, `<a href="store.html">About etcd</a>`, true},
		{without, report.IndexFile, "store.html", false},
		{with, "store.html", "etcd 3.5.1", true},
		{with, "store.html", "--set reads=serializable</code></td><td>eventual", true},
		{with, "store.html", "<b>serializable</b>", true},
		{with, "store.html", `href="https://jepsen.io/analyses/etcd-3.4.3">Kyle Kingsbury`, true},
		{with, "store.html", "cartwheel test --target etcd:3.5 --set reads=serializable", true},
		{with, "store.html", "<script>", false},
	} {
		page, err := os.ReadFile(filepath.Join(c.dir, c.file))
		if err != nil || strings.Contains(string(page), c.text) != c.there {
			t.Errorf("%s: want %q there: %t; %v", c.file, c.text, c.there, err)
		}
	}
}
