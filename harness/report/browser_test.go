//go:build !race

package report

import (
	"context"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	// browserTestLimit ends a test that hangs. A busy machine may be very slow to start a browser.
	browserTestLimit = 5 * time.Minute
	windowWidth      = 1280
)

// startBrowser starts headless Chromium, or skips the test.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("the test needs the package chromium")
	}

	ctx, cancel := context.WithTimeout(context.Background(), browserTestLimit)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)

	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	return ctx
}

// A tab shows a page for one test.
type tab struct {
	t   *testing.T
	ctx context.Context
}

// openTab opens a page. When the test ends, the page that the tab then shows must pass
// [tab.expectSoundPage], and the console must be empty.
func openTab(browser context.Context, t *testing.T, url string) tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)

	page, messages := tab{t, ctx}, chromedp.Console(ctx)
	page.do(chromedp.EmulateViewport(windowWidth, 900), chromedp.Navigate(url))
	t.Cleanup(func() {
		page.expectSoundPage()

		const last = "the test has ended"
		page.run(`console.log("` + last + `")`)
		for m, err := range messages {
			if err != nil || m.Text == last {
				break
			}
			t.Errorf("the console has %v", m)
		}
	})
	return page
}

func (b tab) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// run runs JavaScript, and returns its value as text. It may use all(selector), which returns the
// visible elements, and text(selector), which joins their texts.
func (b tab) run(expression string) string {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](withHelpers("String("+expression+")")))
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

func withHelpers(expression string) string {
	return `((all, text = s => all(s).map(e => e.textContent).join("|")) => ` + expression +
		`)(s => [...document.querySelectorAll(s)].filter(e => e.checkVisibility()))`
}

func (b tab) expect(expression, want string) {
	b.t.Helper()
	if got := b.run(expression); got != want {
		b.t.Errorf("%s: got %q, want %q", expression, got, want)
	}
}

// await waits until a condition holds. The page may load again meanwhile.
func (b tab) await(condition string) {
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

// expectSoundPage unfolds the page. Nothing may be cut off, and no markup of a store may have become
// an element. Commands and traces of messages may scroll sideways.
func (b tab) expectSoundPage() {
	b.t.Helper()
	b.run(`document.querySelectorAll("details").forEach(d => d.open = true)`)
	b.expect(`all("html, .scroll").filter(e => e.scrollWidth > e.clientWidth + 1).
		map(e => e.scrollWidth + " pixels: " + e.outerHTML.slice(0, 120))`, "")
	b.expect(`document.querySelectorAll("img[onerror]").length`, "0")
}
