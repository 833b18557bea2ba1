package access

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestOnlyModesThatMoveVolumesWritePVs(t *testing.T) {
	t.Parallel()
	for _, mode := range Modes() {
		writes := slices.ContainsFunc(Requirements(mode, newTestCluster()), func(n Requirement) bool {
			return n.Resource == "persistentvolumes" && n.Verb != "get" && n.Verb != "list"
		})
		assert.Check(t, writes == slices.Contains([]Mode{
			Volumes, Restore, BackupVerify, RestoreDrill, RestoreDrillInNamespace, ProfileTest,
		}, mode), mode)
	}
	assert.Equal(t, len(VolumeRequirements(newTestCluster(), false, false)), 0)
	assert.DeepEqual(t, formatRequirements(VolumeRequirements(newTestCluster(), true, false)),
		[]string{"delete persistentvolumeclaims in namespace bank", "get persistentvolumeclaims in namespace bank"})
	assert.DeepEqual(t, VolumeRequirements(newTestCluster(), true, true), Requirements(Volumes, newTestCluster()))
}

func TestRestoreIncludesApplyAndVolumes(t *testing.T) {
	t.Parallel()
	granted := PermissionsOf(Requirements(Restore, newTestCluster()))
	for _, n := range slices.Concat(Requirements(Apply, newTestCluster()), Requirements(Volumes, newTestCluster())) {
		assert.Check(t, slices.Contains(granted, n.Permission), n)
	}
	inside := newTestCluster()
	inside.Inside, inside.Others = true, []string{"lost"}
	assert.Assert(t, slices.ContainsFunc(Requirements(Restore, inside), func(n Requirement) bool {
		return n.Verb == "delete" && n.Resource == "rolebindings" && n.Name == regions.PerClusterDNSAccount("bank", "lost")
	}))
	createPods := []regions.Permission{{Verb: "create", Resource: "pods", Namespace: "bank"}}
	assert.Equal(t, len(MissingRequirements(Requirements(Restore, newTestCluster()), createPods)), 1)
}

// `recover --keep` takes a snapshot. Restore roles from earlier versions have no rule for its NetworkPolicies, and must remain sufficient.
func TestRestoreIncludesBackup(t *testing.T) {
	t.Parallel()
	cluster := newTestCluster()
	cluster.Objects = append(cluster.Objects, map[string]any{
		"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": map[string]any{"name": "bank", "namespace": "bank"},
	})
	restore := Requirements(Restore, cluster)
	for _, n := range Requirements(Backup, cluster) {
		assert.Check(t, slices.Contains(PermissionsOf(restore), n.Permission), n)
		if n.Resource == "networkpolicies" && n.Name == "" {
			assert.Check(t, len(MissingRequirements(restore, []regions.Permission{n.Permission})) == 0, n)
		}
	}
}

// Plan-only users plan for someone else, so their own missing permissions cause no refusal.
func TestLacksVolumePermissions(t *testing.T) {
	t.Parallel()
	assert.Assert(t, !LacksVolumePermissions(newTestCluster(), nil))
	for _, permission := range PermissionsOf(Requirements(Volumes, newTestCluster())) {
		assert.Check(t, LacksVolumePermissions(newTestCluster(), []regions.Permission{permission}) == (permission.Verb != "list"),
			permission)
		assert.Check(t, !LacksVolumePermissions(newTestCluster(), []regions.Permission{permission, LockPermission(newTestCluster())}),
			permission)
	}
	assert.Assert(t, slices.Contains(PermissionsOf(Requirements(Apply, newTestCluster())), LockPermission(newTestCluster())))
}

func TestMemberListPermissions(t *testing.T) {
	t.Parallel()
	listing := newTestCluster()
	listing.ListsMembers = true
	for mode, want := range map[Mode][]string{
		ReadOnly: {"get"}, Plan: {"get"}, Apply: {"get", "update"}, Destroy: {"get"}, DestroyData: {"delete", "get"}, DNSServe: {"get"},
	} {
		var verbs []string
		for _, n := range Requirements(mode, listing) {
			if n.Name == regions.MemberListName("bank") {
				verbs = append(verbs, n.Verb)
			}
		}
		assert.Check(t, slices.Equal(verbs, want), "%s: %q", mode, verbs)
	}
}

// Only the modes resize and restore patch PVCs. Unlike mode apply, resize may delete StatefulSets, but only those of the overlay.
func TestResizePermissions(t *testing.T) {
	t.Parallel()
	for _, mode := range Modes() {
		patches := slices.Contains(formatRequirements(Requirements(mode, newTestCluster())),
			"patch persistentvolumeclaims in namespace bank")
		assert.Check(t, patches == (mode == Resize || mode == Restore), mode)
	}
	deleted := func(mode Mode) (names []string) {
		for _, n := range Requirements(mode, newTestCluster()) {
			if n.Resource == "statefulsets" && n.Verb == "delete" {
				names = append(names, n.Name)
			}
		}
		return names
	}
	assert.DeepEqual(t, deleted(Resize), []string{"bank"})
	assert.DeepEqual(t, deleted(Apply), []string(nil))
}
