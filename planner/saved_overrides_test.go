package planner_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Override flags must be repeated verbatim at apply time, so a plan file alone cannot set them.
func TestSavedPlanListsOverrideFlags(t *testing.T) {
	t.Parallel()
	all := planner.Baseline{
		Reapply: true, ExpectNodes: true, KeepPVCNames: true,
		ForceManagers: []string{"helm", "a; reboot", "helm"}, NewCA: true, Rebuilt: map[string]string{"use1": "uid", "euw1": ""},
		DiscardVolume: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2},
	}
	assert.DeepEqual(t, all.OverrideFlags(), []string{
		"--discard-volume use1/bank-2", "--expect-nodes", "--force-manager 'a; reboot'", "--force-manager helm", "--keep-pvc-names",
		"--new-ca", "--reapply", "--rebuilt euw1", "--rebuilt use1",
	})
}

func TestSavedPlanStoresInstalledValues(t *testing.T) {
	t.Parallel()
	var basis planner.Baseline
	assert.NilError(t, json.Unmarshal([]byte(`{"installed":{"membership":"static","dataChecks":"disabled"}}`), &basis))
	assert.DeepEqual(t, basis.Installed, regions.InstalledValues{
		regions.SettingMembership: regions.MembershipStatic, regions.SettingDataChecks: regions.DataChecksDisabled,
	})
}

// Every field of a saved plan's baseline is either a fact, which is verified against the files and clusters, or an override flag.
func TestEverySavedOverrideMustBeRepeated(t *testing.T) {
	t.Parallel()
	facts := []string{"Topology", "Profile", "Offline", "DatabaseID", "Applied", "Installed", "Clusters"}
	overrides := reflect.ValueOf(planner.Baseline{
		ForceManagers: []string{"helm"}, Reapply: true, NewCA: true, ExpectNodes: true, Rebuilt: map[string]string{"use1": ""},
		DiscardVolume: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, KeepPVCNames: true, NewVolumesOnly: true, RestartToExpand: true,
		GitOpsSuspended: true, AllowRemoval: []string{"use1"}, SkipDataVolumeChecks: true,
		CleanUp: []string{"use1"}, DropTombstones: []string{"use1"}, AllowVotingChange: true,
	})
	for i := range overrides.NumField() {
		var one planner.Baseline
		reflect.ValueOf(&one).Elem().Field(i).Set(overrides.Field(i))
		name := overrides.Type().Field(i).Name
		assert.Equal(t, len(one.OverrideFlags()) == 1, !slices.Contains(facts, name), name)
	}
}
