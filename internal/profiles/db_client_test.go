package profiles_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestClientUsageSuggestsSQLOnlyForStatements(t *testing.T) {
	t.Parallel()
	for want, client := range map[string]profiles.Client{
		"quorate sql":              {Shell: true, Statement: "--execute="},
		"quorate client":           {Shell: true},
		"quorate client -- ls /":   {Shell: true, Example: "ls /"},
		"quorate client -- get id": {Example: "get id"},
	} {
		assert.Check(t, client.Usage() == want, "%+v: %s", client, client.Usage())
	}
}
