package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// OverrideFlags returns the flags with which the user allowed something that quorate otherwise refuses or waits for, sorted. They must be
// repeated when the saved plan is applied, so that a tampered plan file cannot set them.
func (b Baseline) OverrideFlags() []string {
	out := allowRemovalFlags(b.AllowRemoval)
	for flag, given := range map[string]bool{
		"--reapply": b.Reapply, "--expect-nodes": b.ExpectNodes, "--keep-pvc-names": b.KeepPVCNames, "--new-ca": b.NewCA,
		"--new-volumes-only": b.NewVolumesOnly, "--restart-to-expand": b.RestartToExpand, "--gitops-suspended": b.GitOpsSuspended,
		"--skip-data-volume-checks": b.SkipDataVolumeChecks, "--allow-voting-change": b.AllowVotingChange,
	} {
		if given {
			out = append(out, flag)
		}
	}
	for _, manager := range b.ForceManagers {
		out = append(out, "--force-manager "+ShellQuote(manager))
	}
	if b.DiscardVolume != (regions.ReplicaID{}) {
		out = append(out, "--discard-volume "+ShellQuote(b.DiscardVolume.String()))
	}
	for _, cluster := range slices.Sorted(maps.Keys(b.Rebuilt)) {
		out = append(out, "--rebuilt "+ShellQuote(cluster))
	}
	for flag, clusters := range map[string][]string{"--clean-up ": b.CleanUp, "--drop-tombstone ": b.DropTombstones} {
		for _, cluster := range clusters {
			out = append(out, flag+ShellQuote(cluster))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
