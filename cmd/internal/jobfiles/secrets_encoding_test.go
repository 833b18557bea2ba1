package jobfiles

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestEncodingsHideNoSecret(t *testing.T) {
	t.Parallel()
	key := "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat("A", 64)
	for _, text := range []string{strings.Join(strings.Split(key, ""), "\x00"), "kind: Secret\n\ufeffstringData: {a: b}\n"} {
		assert.Check(t, describeSecret([]byte(text)) != "", "%q", text)
	}
}
