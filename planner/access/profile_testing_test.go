package access

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

func TestProfileTestCoversItsRunsInAnyNamespace(t *testing.T) {
	t.Parallel()
	s := newTestCluster()
	s.Objects, s.Owned = nil, nil // other kinds of objects are dropped from the scratch deployment
	s.Inside, s.Secure, s.KeepsCA, s.ListsMembers, s.Execs, s.CreatesNamespace = true, true, true, true, true, true
	granted := PermissionsOf(Requirements(ProfileTest, s))
	for _, n := range slices.Concat(Requirements(Apply, s), Requirements(Volumes, s), Requirements(Backup, s)) {
		n.Namespace, n.Name = "", ""
		assert.Check(t, n.Optional || slices.Contains(granted, n.Permission), n)
	}
}
