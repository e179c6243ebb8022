package browsertest

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// HostileText would become an element, and write to the console, if a page did not escape it.
const HostileText = `"></script><img src=x onerror="console.error('markup')">`

const (
	// browserTestLimit ends a test that hangs. A busy machine may be very slow to start a browser.
	browserTestLimit = 5 * time.Minute
	windowWidth      = 1280
)

// Start starts headless Chromium, or skips the test.
func Start(t *testing.T) context.Context {
	t.Helper()
	program, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("the test needs the package chromium")
	}

	ctx, cancel := context.WithTimeout(context.Background(), browserTestLimit)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)

	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	return ctx
}

// ServeFiles returns the URL of a folder. A file URL would not do: on Ubuntu, Chromium is a snap,
// which has a /tmp of its own.
func ServeFiles(t *testing.T, dir string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Clean(r.URL.Path)
		contents, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil && name != "/favicon.ico" { // a browser asks every server for that
			http.NotFound(w, r)
			return
		}
		// A FileServer would redirect from index.html to its folder.
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(contents))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A Tab shows a page for one test.
type Tab struct {
	t   *testing.T
	ctx context.Context
}

// Open opens a page. When the test ends, the page that the tab then shows must pass
// [Tab.ExpectIntactPage], and the console must be empty.
func Open(browser context.Context, t *testing.T, url string) Tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)

	page, messages := Tab{t, ctx}, chromedp.Console(ctx)
	page.Do(chromedp.EmulateViewport(windowWidth, 900), chromedp.Navigate(url))
	t.Cleanup(func() {
		page.ExpectIntactPage()

		const last = "the test has ended"
		page.Run(`console.log("` + last + `")`)
		for m, err := range messages {
			if err != nil || m.Text == last {
				break
			}
			t.Errorf("the console has %v", m)
		}
	})
	return page
}

// Do runs actions in the tab.
func (b Tab) Do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// Run runs JavaScript, and returns its value as text. It may use all(selector), which returns the
// visible elements, and text(selector), which joins their texts.
func (b Tab) Run(expression string) string {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](withHelpers("String("+expression+")")))
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

// ExpectHostileText checks that the page shows [HostileText] as text.
func (b Tab) ExpectHostileText() {
	b.t.Helper()
	b.Expect("document.body.textContent.includes("+strconv.Quote(HostileText)+")", "true")
}

func withHelpers(expression string) string {
	return `((all, text = s => all(s).map(e => e.textContent).join("|")) => ` + expression +
		`)(s => [...document.querySelectorAll(s)].filter(e => e.checkVisibility()))`
}

// Expect compares the value of an expression, see [Tab.Run].
func (b Tab) Expect(expression, want string) {
	b.t.Helper()
	if got := b.Run(expression); got != want {
		b.t.Errorf("%s: got %q, want %q", expression, got, want)
	}
}

// Await waits until a condition holds. The page may load again meanwhile.
func (b Tab) Await(condition string) {
	b.t.Helper()
	for {
		_, err := chromedp.Run(b.ctx, chromedp.Poll[bool](withHelpers("Boolean("+condition+")"),
			chromedp.WithPollingInterval(20*time.Millisecond)))
		if err == nil {
			return
		}
		if b.ctx.Err() != nil {
			b.t.Fatalf("%s: %v", condition, err)
		}
	}
}

// ExpectIntactPage unfolds the page. Nothing may be cut off, and no markup of a store may have
// become an element. Commands and traces of messages may scroll sideways.
func (b Tab) ExpectIntactPage() {
	b.t.Helper()
	b.Run(`document.querySelectorAll("details").forEach(d => d.open = true)`)
	b.Expect(`all("html, .scroll").filter(e => e.scrollWidth > e.clientWidth + 1).
		map(e => e.scrollWidth + " pixels: " + e.outerHTML.slice(0, 120))`, "")
	b.Expect(`document.querySelectorAll("img[onerror]").length`, "0")
}
