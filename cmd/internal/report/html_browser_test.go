package report

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"
	"gotest.tools/v3/assert"
)

// browserFindings is the result of axeInspectionScript.
type browserFindings struct {
	Violations []struct {
		ID, Help string
		Nodes    []struct{ HTML string }
	}
	Width, Screen int
	Refused       []string // blocked by the content security policy
}

// axeInspectionScript runs axe-core and posts the result to the parent frame. It is inserted before the content security policy.
const axeInspectionScript = `<script>%s</script><script>
const refused = [];
addEventListener("securitypolicyviolation", e => refused.push(e.violatedDirective + " " + e.blockedURI));
addEventListener("load", async () => {
  const found = await axe.run();
  parent.postMessage(JSON.stringify({
    violations: found.violations, refused, width: document.documentElement.scrollWidth, screen: innerWidth,
  }), "*");
});
</script>`

// viewportFrameHTML shows a page at any width, because browser windows are at least 500 pixels wide.
const viewportFrameHTML = `<!DOCTYPE html><title>screen</title><script>
addEventListener("message", e => { document.documentElement.dataset.findings = e.data; });
</script><iframe src="page.html" style="border:0;width:%dpx;height:800px"></iframe>`

// Every page fits on a phone in dark mode and on a desktop in light mode, is accessible, makes no requests and reports no errors.
func TestHTMLReportInBrowser(t *testing.T) {
	browser, axe := os.Getenv("QUORATE_BROWSER"), os.Getenv("QUORATE_AXE")
	if browser == "" || axe == "" {
		t.Skip("needs a browser: make test-browser")
	}
	script, err := os.ReadFile(axe)
	assert.NilError(t, err)
	for name, r := range sampleReports(t) {
		plain := string(mustWriteReport(t, r, ".html"))
		inspected := strings.Replace(plain, "<head>", "<head>"+fmt.Sprintf(axeInspectionScript, script), 1)
		for scheme, width := range map[string]int{"dark": 390, "light": 1280} {
			t.Run(fmt.Sprintf("%s/%s/%d", name, scheme, width), func(t *testing.T) {
				t.Parallel()
				assertPageInBrowser(t, browser, plain, inspected, width, scheme)
			})
		}
	}
}

func assertPageInBrowser(t *testing.T, browser, plain, inspected string, width int, scheme string) {
	t.Helper()
	_, browserLog := loadPageInBrowser(t, browser, plain, width, scheme)
	for line := range strings.Lines(browserLog) {
		assert.Check(t, !strings.Contains(line, "CONSOLE"), line)
	}
	text, browserLog := loadPageInBrowser(t, browser, inspected, width, scheme)
	document, err := html.Parse(strings.NewReader(text))
	assert.NilError(t, err)
	var found browserFindings
	for n := range document.ChildNodes() {
		for _, a := range n.Attr {
			if a.Key == "data-findings" {
				assert.NilError(t, json.Unmarshal([]byte(a.Val), &found))
			}
		}
	}
	assert.Equal(t, found.Screen, width, "the page reported no measurements: %s", browserLog)
	assert.Assert(t, found.Width <= found.Screen, "page width %d exceeds the screen width %d", found.Width, found.Screen)
	assert.Equal(t, len(found.Refused), 0, "%v", found.Refused)
	for _, v := range found.Violations {
		t.Errorf("%s: %s: %s", v.ID, v.Help, v.Nodes[0].HTML)
	}
}

// loadPageInBrowser returns a page's final DOM and the browser's log. It checks only that the samples' one external address is not
// requested, because the browser makes requests of its own.
func loadPageInBrowser(t *testing.T, browser, text string, width int, scheme string) (document, browserLog string) {
	t.Helper()
	dir := t.TempDir()
	file, requests := filepath.Join(dir, "screen.html"), filepath.Join(dir, "requests.json")
	assert.NilError(t, os.WriteFile(filepath.Join(dir, "page.html"), []byte(text), 0o600))
	assert.NilError(t, os.WriteFile(file, fmt.Appendf(nil, viewportFrameHTML, width), 0o600))
	preferred := map[string]string{"dark": "0", "light": "1"}[scheme]
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--enable-logging=stderr", "--log-net-log=" + requests, "--blink-settings=preferredColorScheme=" + preferred,
		"--window-size=1400,900", "--virtual-time-budget=20000", "--dump-dom",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // required when running as root
	}
	document, browserLog = runBrowserWithRetry(t, browser, append(args, (&url.URL{Scheme: "file", Path: file}).String()))
	log, err := os.ReadFile(requests)
	assert.NilError(t, err)
	assert.Assert(t, !strings.Contains(string(log), `other.example`), "the page makes external requests")
	return document, browserLog
}

// runBrowserWithRetry retries if the browser is killed by a signal, because Chromium sometimes crashes at start-up. A crash that the page
// causes recurs.
func runBrowserWithRetry(t *testing.T, browser string, args []string) (stdout, browserLog string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for attempt := 1; ; attempt++ {
		cmd := exec.CommandContext(ctx, browser, append([]string{"--user-data-dir=" + t.TempDir()}, args...)...)
		var out, errs strings.Builder
		cmd.Stdout, cmd.Stderr = &out, &errs
		err := cmd.Run()
		if err == nil {
			return out.String(), errs.String()
		}
		if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != -1 || ctx.Err() != nil || attempt == 3 {
			t.Fatalf("attempt %d: %v: %s", attempt, err, errs.String())
		}
		t.Logf("attempt %d: %v", attempt, err)
	}
}
