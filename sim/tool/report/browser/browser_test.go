// Package browser tests the HTML pages of package report in a headless browser. It is a separate module, so that
// the main module does not depend on chromedp.
//
//	go test                      skips everything if no Chromium is installed
//	SHOTS=DIR go test            also writes a screenshot of each page
//	go test -bench . -run '^$'   draws a run of 10,000 events
package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// browser is shared by all tests. It is nil if no browser is installed.
var browser context.Context

func TestMain(m *testing.M) {
	faulty.ShrinkSteps = 200_000 // any short run will do
	if !slices.ContainsFunc([]string{"chromium", "google-chrome"}, installed) {
		fmt.Println("no browser is installed: the tests of the pages are skipped (Debian's package is chromium)")
		os.Exit(m.Run())
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox)
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	browser, _ = chromedp.NewContext(allocator)
	if err := chromedp.Do(browser); err != nil {
		panic(err)
	}
	status := m.Run()
	stop()
	os.Exit(status)
}

func installed(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}

// A tab is a browser tab that shows a page. The test fails if the page writes to the console.
type tab struct {
	testing.TB
	context.Context
}

// open writes a page to a file and opens it.
func open(t testing.TB, text []byte, width, height int64, scheme string) *tab {
	if browser == nil {
		t.Skip("no browser is installed")
	}
	file := filepath.Join(t.TempDir(), "page.html")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	ctx, end := chromedp.NewContext(browser)
	require.NoError(t, chromedp.Do(ctx))
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	messages := chromedp.Console(ctx)
	t.Cleanup(func() {
		require.NoError(t, chromedp.Do(ctx, chromedp.Evaluate[chromedp.Void](`console.log("end")`)))
		for m, err := range messages {
			require.NoError(t, err)
			if m.Text == "end" {
				break
			}
			t.Errorf("the page writes to the console: %v", m)
		}
		cancel()
		end()
	})
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}}}
	_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media)
	require.NoError(t, err)
	require.NoError(t, chromedp.Do(ctx, chromedp.EmulateViewport(width, height), chromedp.Navigate("file://"+file)))
	_, err = chromedp.Run(ctx, chromedp.Poll[bool](`document.querySelector('h1') !== null`))
	require.NoError(t, err)
	return &tab{TB: t, Context: ctx}
}

// eval evaluates a JavaScript expression.
func eval[T any](t *tab, expression string) T {
	v, err := chromedp.Run(t, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	require.NoError(t, err)
	return v
}

// press presses the keys in order.
func (t *tab) press(keys ...string) {
	for _, key := range keys {
		require.NoError(t, chromedp.Do(t, chromedp.KeyEvent(key)))
	}
}

// click clicks the first button whose label starts with text.
func (t *tab) click(text string) {
	found := eval[bool](t, fmt.Sprintf(`(b => (b?.click(), !!b))([...document.querySelectorAll('button')]
		.find(b => b.textContent.startsWith(%q)))`, text))
	require.True(t, found, "there is no button %q", text)
}

// screenshot saves a screenshot in the directory $SHOTS, if that is set.
func (t *tab) screenshot(name string) {
	if dir := os.Getenv("SHOTS"); dir != "" {
		png, err := chromedp.Run(t, chromedp.FullScreenshot(100))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600))
	}
}

// lowContrast is a script that lists the texts whose contrast ratio is below 4.5, the minimum of WCAG level AA.
const lowContrast = `(() => {
	const pixel = new OffscreenCanvas(1, 1).getContext('2d', {willReadFrequently: true});
	const rgb = color => { // the canvas converts any CSS color notation
		pixel.clearRect(0, 0, 1, 1);
		pixel.fillStyle = color;
		pixel.fillRect(0, 0, 1, 1);
		return [...pixel.getImageData(0, 0, 1, 1).data];
	};
	const linear = v => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4;
	const light = ([r, g, b]) => .2126 * linear(r / 255) + .7152 * linear(g / 255) + .0722 * linear(b / 255);
	const behind = e => {
		for (; e; e = e.parentElement) {
			const c = rgb(getComputedStyle(e).backgroundColor);
			if (c[3] > 0) return c;
		}
		return [255, 255, 255];
	};
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), found = [];
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement, style = getComputedStyle(e);
		if (!texts.currentNode.data.trim() || !e.checkVisibility({checkOpacity: true})) continue;
		if (e.closest('script, noscript, .band, text.badge')) continue; // the last two are drawn on SVG shapes
		const [a, b] = [light(rgb(e.closest('svg') ? style.fill : style.color)), light(behind(e))];
		const contrast = (Math.max(a, b) + .05) / (Math.min(a, b) + .05);
		if (contrast < 4.5) found.push(contrast.toFixed(1) + ' ' + texts.currentNode.data.slice(0, 40));
	}
	return found;
})()`

// requireReadable checks that the page fits its window and that all texts can be read.
func (t *tab) requireReadable() {
	require.NotRegexp(t, `undefined|NaN`, eval[string](t, `document.body.innerText`), "a script reads a missing field")
	require.Empty(t, eval[[]string](t, lowContrast))
	require.LessOrEqual(t, eval[int](t, `document.documentElement.scrollWidth`), eval[int](t, `innerWidth`))
}
