package logs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func writePage(t *testing.T, files map[string]string, marks ...EventMarker) (dir string, written bool) {
	dir = t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, logsDir), 0o755); err != nil {
		t.Fatal(err)
	}

	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, logsDir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	written, err := WritePage(dir, Page{Title: "<b>", Marks: marks})
	if err != nil {
		t.Fatal(err)
	}
	return dir, written
}

func TestLogsAndMarksAreMergedAndEscaped(t *testing.T) {
	dir, _ := writePage(t, map[string]string{
		"n1.log": "a\n</script>\n", "n1.log.times": "-5\n30\n",
		"n2.log": "\x1b[1mb\r\nc", "n2.log.times": "10\n", "clients.log": "no times\n",
	}, EventMarker{20 * time.Millisecond, "fault", "f1"})
	got, _ := os.ReadFile(filepath.Join(dir, partsDir, "0.js"))
	const want = `part(0,[[-5,0,1,"a"],[10,1,1,"b"],[10,1,2,"c"],[20,"fault",0,"f1"],` +
		`[30,0,2,"\u003c/script\u003e"],]);`
	if strings.ReplaceAll(string(got), "\n", "") != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if page, _ := os.ReadFile(filepath.Join(dir, PageFile)); !strings.Contains(string(page), "Logs: &lt;b&gt;") {
		t.Error("the title is not escaped")
	}
}

func TestLongLogIsSplitAndStaysOutOfThePage(t *testing.T) {
	dir, _ := writePage(t, map[string]string{
		"n1.log":       strings.Repeat(strings.Repeat("x", 2*lineBytesMax)+"\n", 100),
		"n1.log.times": strings.Repeat("1\n", 100),
	})
	page, _ := os.ReadFile(filepath.Join(dir, PageFile))
	const want = `"parts":[{"end":1,"lines":[64]},{"end":1,"lines":[100]}]`
	if len(page) > 20_000 || !strings.Contains(string(page), want) {
		t.Errorf("the page has %d bytes, or lacks %s", len(page), want)
	}
}

func TestThereIsNoPageWithoutTimes(t *testing.T) {
	if _, written := writePage(t, map[string]string{"n1.log": "a\n"}); written {
		t.Error("a page was written")
	}
}
