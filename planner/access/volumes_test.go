package access

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestOnlyOneModeWritesVolumes(t *testing.T) {
	t.Parallel()
	for _, mode := range Modes() {
		writes := slices.ContainsFunc(Needs(mode, site()), func(n Need) bool {
			return n.Resource == "persistentvolumes" && n.Verb != "get" && n.Verb != "list"
		})
		assert.Check(t, writes == (mode == Volumes), mode)
	}
	assert.Equal(t, len(ForDisks(site(), false, false)), 0)
	assert.DeepEqual(t, phrases(ForDisks(site(), true, false)),
		[]string{"delete persistentvolumeclaims in namespace bank", "get persistentvolumeclaims in namespace bank"})
	assert.DeepEqual(t, ForDisks(site(), true, true), Needs(Volumes, site()))
}

// Plan-only users plan for someone else, so their own missing permissions cause no refusal.
func TestDeniesVolumes(t *testing.T) {
	t.Parallel()
	assert.Assert(t, !DeniesVolumes(site(), nil))
	for _, right := range Rights(Needs(Volumes, site())) {
		assert.Check(t, DeniesVolumes(site(), []regions.Right{right}) == (right.Verb != "list"), right)
		assert.Check(t, !DeniesVolumes(site(), []regions.Right{right, Locking(site())}), right)
	}
	assert.Assert(t, slices.Contains(Rights(Needs(Apply, site())), Locking(site())))
}

func TestRightsOnTheListOfMembers(t *testing.T) {
	t.Parallel()
	listing := site()
	listing.ListsMembers = true
	for mode, want := range map[Mode][]string{
		ReadOnly: {"get"}, Plan: {"get"}, Apply: {"get", "update"}, Destroy: {"get"}, DestroyData: {"delete", "get"}, DNSServe: {"get"},
	} {
		var verbs []string
		for _, n := range Needs(mode, listing) {
			if n.Name == regions.MemberListName("bank") {
				verbs = append(verbs, n.Verb)
			}
		}
		assert.Check(t, slices.Equal(verbs, want), "%s: %q", mode, verbs)
	}
}

// Only mode resize patches PVCs. Unlike mode apply it may delete StatefulSets, but only those of the overlay.
func TestRightsToResize(t *testing.T) {
	t.Parallel()
	for _, mode := range Modes() {
		patches := slices.Contains(phrases(Needs(mode, site())), "patch persistentvolumeclaims in namespace bank")
		assert.Check(t, patches == (mode == Resize), mode)
	}
	deleted := func(mode Mode) (names []string) {
		for _, n := range Needs(mode, site()) {
			if n.Resource == "statefulsets" && n.Verb == "delete" {
				names = append(names, n.Name)
			}
		}
		return names
	}
	assert.DeepEqual(t, deleted(Resize), []string{"bank"})
	assert.DeepEqual(t, deleted(Apply), []string(nil))
}
