package architecture

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// A token that quorate requests expires, so `quorate tokens renew` must know it. If this test fails, add the new kind of token to
// components in cmd/internal/tokens, and then add its file here.
func TestTokensAreRequestedOnlyForKnownKinds(t *testing.T) {
	t.Parallel()
	var files []string
	for _, s := range mustScanRepo(t, func(file string) bool {
		return !strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "cmd/sandbox/")
	}) {
		if slices.ContainsFunc([]string{"CreateToken", "requestToken", "IssueToken"}, func(name string) bool {
			return slices.Contains(s.tokens, name)
		}) {
			files = append(files, s.file)
		}
	}
	assert.DeepEqual(t, files, []string{
		"cmd/internal/session/dns_credentials.go", "regions/kube/dns_token_renewal.go",
		"regions/kube/dns_tokens.go", "regions/kube/token_holders.go",
	})
}
