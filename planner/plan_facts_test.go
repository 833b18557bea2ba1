package planner

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/lifecycle"
)

func TestLifecycleOfPlansFromGoPrograms(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stage   lifecycle.Stage
		inForce bool
		isBuilt bool
		want    lifecycle.Stage
	}{
		"installed":                   {lifecycle.Installed, true, true, lifecycle.Installed},
		"new":                         {lifecycle.CannotServe, false, true, lifecycle.CannotServe},
		"decoded, installed":          {lifecycle.Unknown, true, true, lifecycle.Unknown},
		"decoded, new":                {lifecycle.Unknown, false, true, lifecycle.CannotServe},
		"a literal with only steps":   {lifecycle.Unknown, false, false, lifecycle.MayServe},
		"a literal that sets InForce": {lifecycle.Unknown, true, false, lifecycle.Unknown},
	} {
		p := Plan{Stage: c.stage}
		if p.Goal.Applies = c.inForce; c.isBuilt {
			p.Goal.Source = "voters"
		}
		assert.Equal(t, p.Lifecycle(), c.want, name)
	}
}
