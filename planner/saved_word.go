package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// Overrides returns the flags by which the operator allowed something that quorate otherwise refuses or waits for, sorted:
// overwriting values that others have set, losing a disk with its data, replacing an authority that every client trusts,
// writing to another cluster than the recorded one, repeating an upgrade that was taken back, restarting replicas without a
// node for them or for their volumes to grow, moving to new disks, and leaving a disk where a pod could find it. Whoever runs the saved
// plan has to give these flags again: the file alone does not prove that they meant it, since somebody may have replaced it.
func (b Basis) Overrides() []string {
	var out []string
	for flag, given := range map[string]bool{
		"--again": b.Again, "--expect-nodes": b.ExpectNodes, "--leave-claims": b.LeaveClaims, "--new-ca": b.NewCA,
		"--new-disks": b.NewDisks, "--restart-to-grow": b.RestartToGrow,
	} {
		if given {
			out = append(out, flag)
		}
	}
	for _, manager := range b.ForceManagers {
		out = append(out, "--force-manager "+shellWord(manager))
	}
	if b.LoseDisk != (regions.ReplicaID{}) {
		out = append(out, "--lose-disk "+shellWord(b.LoseDisk.String()))
	}
	for _, cluster := range slices.Sorted(maps.Keys(b.Rebuilt)) {
		out = append(out, "--rebuilt "+shellWord(cluster))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
