package architecture

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// inheritsIdleTimeout reports whether net/http would use a server's ReadTimeout as its IdleTimeout. That is a few seconds, so the server
// closes a connection just when a client that retries or polls reuses it.
func inheritsIdleTimeout(s sourceFile) bool {
	has := func(name string) bool { return slices.Contains(s.tokens, name) }
	return slices.Contains(s.importedSymbols, "net/http.Server") && has("ReadTimeout") && !has("IdleTimeout") &&
		!has("SetKeepAlivesEnabled")
}

func TestHTTPServersChooseTheirIdleTimeout(t *testing.T) {
	t.Parallel()
	for _, s := range mustScanRepo(t, func(file string) bool { return !strings.HasSuffix(file, "_test.go") }) {
		assert.Check(t, !inheritsIdleTimeout(s), "%s: set IdleTimeout above the time for which the clients keep an idle connection", s.file)
	}
	own := mustScanSnippet(t, "cmd/server.go", "import \"net/http\"\nvar s = http.Server{ReadTimeout: 1}")
	assert.Assert(t, inheritsIdleTimeout(own[0]))
}
