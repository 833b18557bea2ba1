package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// enablesDataChecks reports whether the plan enables spec.dataChecks for members that have run without them. If their data differs, the
// checks stop all writes.
func (ps *planState) enablesDataChecks() bool {
	isPending := func(d profiles.PodDefault) bool {
		return d.Setting == regions.SettingDataChecks && ps.rollsOut(d.Marker)
	}
	return ps.stage.IsInstalled() && !ps.restoring && slices.ContainsFunc(ps.Topology.ProfileFacts().Topology.PodDefaults, isPending)
}

// explicitHashesEvidence is for `dataChecks: enabled`. For the default, podDefaultsObstacle judges the hashes.
func explicitHashesEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Topology.Spec.DataChecks != "" && ps.enablesDataChecks(), evidence.Hashes)
}

// describeDivergedData returns "" unless the members' hashes differ.
func (ps *planState) describeDivergedData() string {
	byHash := map[string][]regions.ReplicaID{}
	for _, id := range slices.SortedFunc(maps.Keys(ps.Hashes), regions.ReplicaID.Compare) {
		byHash[ps.Hashes[id]] = append(byHash[ps.Hashes[id]], id)
	}
	if len(byHash) < 2 {
		return ""
	}
	groups := lists.Map(slices.Sorted(maps.Keys(byHash)), func(hash string) string { return hash + " in " + joinIDs(byHash[hash]) })
	return "the members' data differs (hash " + strings.Join(groups, "; ") + "), so data checks would stop all writes. " +
		"Take a backup. If the membership is static, apply " + dynamicMembershipSetting + ". Then run `quorate replace` for each member " +
		"that differs from the majority"
}

func refuseDataChecksOnDivergedData(ps *planState, b *planBuilder) {
	if message := ps.describeDivergedData(); message != "" && ps.Topology.Spec.DataChecks != "" && ps.enablesDataChecks() {
		b.addRefusal(Refusal{
			Code: "data-differs", Message: message, Hint: "remove `dataChecks: enabled` from the topology until those members are replaced",
		})
	}
}
