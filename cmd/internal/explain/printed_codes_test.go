package explain

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// codePatterns match the ways in which the sources declare or print a code, by file extension.
var codePatterns = map[string]*regexp.Regexp{
	".go": regexp.MustCompile(`(?:\b[cC]ode(?:[A-Z]\w*)?(?: +\w+)? *[:=] *(?:"[a-z]+", )?|Drift\{+)"([a-z][a-z0-9-]*[a-z0-9])"|` +
		`[ "]\[([a-z]+(?:-[a-z]+)+)\]"`),
	".py": regexp.MustCompile(`(?m)(?:(?:finding|obstacle|Refusal|report_failure|\.refuse|found\.add)\(|"code": )"([a-z-]+)"|` +
		`^    \("([a-z-]+)", (?:f?"select|[A-Z_]+,)|(?:STALLED|UNCONFIRMED) = "([a-z-]+)", "([a-z-]+)", "([a-z-]+)", "([a-z-]+)"`),
}

func TestEveryPrintedCodeHasAnEntry(t *testing.T) {
	t.Parallel()
	all, err := Load()
	assert.NilError(t, err)
	root, found := os.DirFS("../../.."), map[string]string{"dropped-statefulset": "planner/plan_refusals.go"}
	assert.NilError(t, fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && slices.Contains([]string{".git", "bin", "dist", "testdata", "sandbox", "devtools", "e2e"}, d.Name()) {
			return fs.SkipDir
		}
		pattern := codePatterns[path.Ext(file)]
		if err != nil || pattern == nil || strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(root, file)
		for _, match := range pattern.FindAllStringSubmatch(string(text), -1) {
			for _, code := range match[1:] {
				found[code] = file
			}
		}
		return err
	}))
	delete(found, "")
	for _, code := range []string{"breaks-promise", "proxies-restart", "no-standby", "volume-full", "slot-lost", "replica-identity"} {
		assert.Check(t, found[code] != "", "the patterns miss %s", code)
	}
	for code, file := range found {
		assert.Check(t, slices.ContainsFunc(all.Find(code), func(e Entry) bool { return e.Kind != kindField }), "%s in %s", code, file)
	}
}
