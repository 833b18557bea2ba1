package profiles_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestVerifiesMembership(t *testing.T) {
	t.Parallel()
	verifies := func(members profiles.Members, table profiles.HealthTable) bool {
		commands := profiles.Hooks{HealthCheck: &profiles.HealthCheck{Tables: []profiles.HealthTable{table}}}
		return profiles.Profile{Members: members, Hooks: commands}.VerifiesMembership()
	}
	assert.Check(t, verifies(profiles.Members{}, profiles.HealthTable{KeyValue: "{host}"}))
	assert.Check(t, verifies(profiles.Members{List: &profiles.MemberTable{}, StartupState: true}, profiles.HealthTable{}))
	assert.Check(t, !verifies(profiles.Members{List: &profiles.MemberTable{}}, profiles.HealthTable{}))
	assert.Check(t, !verifies(profiles.Members{}, profiles.HealthTable{KeyValue: "{host}", Partial: true}))
}
