package hooks_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/hooks"
)

func TestVerifiesMembership(t *testing.T) {
	t.Parallel()
	verifies := func(members hooks.Members, table hooks.HealthTable) bool {
		commands := hooks.Hooks{Gate: &hooks.HealthCheck{Tables: []hooks.HealthTable{table}}}
		return hooks.Definition[any, any, any]{Members: members, Hooks: commands}.VerifiesMembership()
	}
	assert.Check(t, verifies(hooks.Members{}, hooks.HealthTable{KeyValue: "{host}"}))
	assert.Check(t, verifies(hooks.Members{List: &hooks.MemberTable{}, StartupState: true}, hooks.HealthTable{}))
	assert.Check(t, !verifies(hooks.Members{List: &hooks.MemberTable{}}, hooks.HealthTable{}))
	assert.Check(t, !verifies(hooks.Members{}, hooks.HealthTable{KeyValue: "{host}", Partial: true}))
}
