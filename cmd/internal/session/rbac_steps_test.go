package session

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
)

func withStateConfigMap(target access.TargetCluster) access.TargetCluster {
	target.Recorded = true
	return target
}

func TestStepPermissionsMapToRBACModes(t *testing.T) {
	t.Parallel()
	for _, kind := range planner.AllTraits() {
		if mode := access.Mode(kind.RBACMode); mode != "" && !slices.Contains(access.Modes(), mode) {
			t.Errorf("steps of kind %s need the permissions of mode %q, which does not exist", kind.Kind, mode)
		}
	}
}
