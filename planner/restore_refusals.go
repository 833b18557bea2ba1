package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

const (
	codeRestoreUnfinished = "restore-unfinished"
	codeCannotRestore     = "cannot-restore"
	codeHasQuorum         = "has-quorum"
)

// refuseDuringRestore refuses every other plan while a cluster's volumes may belong to two databases.
func refuseDuringRestore(ps *planState, b *planBuilder) {
	for _, state := range ps.reachableStates() {
		if record := state.Stored.Restore; record.IsUnfinished() {
			b.plan.Refusals = []Refusal{UnfinishedRestoreRefusal(state.Cluster, *record)} // the others are only its symptoms
			return
		}
	}
}

// UnfinishedRestoreRefusal returns the refusal for a cluster with this unfinished restore.
func UnfinishedRestoreRefusal(cluster string, record regions.RestoreRecord) Refusal {
	refusal := Refusal{Code: codeRestoreUnfinished, Cluster: cluster}
	what, command := "restore", "quorate backup restore FILE"
	switch {
	case record.Phase == regions.RestoreFenced:
		refusal.Message = fmt.Sprintf("cluster %s was declared lost and fenced by run %s, so its replicas must not start again", cluster,
			texts.SafeValue(record.Run))
		refusal.Hint = "if that run did not finish, re-run its command. Otherwise, use a topology file with the surviving clusters, and " +
			"run `quorate apply --clean-up " + cluster + "`"
		return refusal
	case record.Undone:
		what, command = "undo of a restore", undoRestore
	case record.Snapshot == "":
		what, command = "recovery", "quorate recover"
	}
	refusal.Message = fmt.Sprintf("%s: the %s that run %s started is unfinished", cluster, what, texts.SafeValue(record.Run))
	refusal.Hint = "to finish it, re-run `" + command + "` with the same arguments"
	if !record.Undone {
		refusal.Hint += ". To return to the previous volumes, run `" + undoRestore + "`"
	}
	return refusal
}

// refuseUnusableClusters requires that every cluster is either usable or declared lost.
func (r *recoveryPlanner) refuseUnusableClusters(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if s.isUnavailable() {
			hint := b.plan.availabilityHint() + ". Only if region " + s.region + " is permanently lost, add it to --lost"
			if s.spec.HasOnlyReadReplicas() {
				hint = "add " + s.name + " to --lost. It has only read replicas, and you can add it again afterwards"
			}
			b.addRefusal(Refusal{
				Code: "silent-cluster", Cluster: s.name, Hint: hint,
				Message: "every cluster must be available or declared lost, but " + b.plan.describeUnavailable(),
			})
			return
		}
	}
	for _, l := range r.lost {
		if !slices.Contains(r.Lost, l.Name) {
			b.addRefusal(Refusal{
				Code: codeDroppedCluster, Cluster: l.Name,
				Message: fmt.Sprintf("cluster %q is part of deployment %s, but is missing from the topology", l.Name, b.plan.Deployment),
				Hint:    addBackToTopologyHint(l.Name) + ". If it is lost, add " + l.Region + " to --lost",
			})
		}
	}
	whole := *ps
	whole.fullTopology = r.fullTopology
	refuseUnknownClusters(&whole, b)
	for i, refusal := range b.plan.Refusals {
		if refusal.Stranger != nil && refusal.Stranger.Empty { // `apply --rebuilt` needs a quorum
			b.plan.Refusals[i].Hint = correctContextHint + ". If the cluster was rebuilt, add " + refusal.Cluster + " to --lost, and add " +
				"it again with `quorate apply` afterwards"
		}
	}
}

// refuseUnrestorable runs the checks of an apply that still matter if all replicas stop and their volumes are replaced.
func refuseUnrestorable(ps *planState, b *planBuilder) {
	switch {
	case ps.Profile.Snapshots == nil && !ps.promotesSurvivor():
		b.addRefusal(Refusal{
			Code:    codeCannotRestore,
			Message: fmt.Sprintf("profile \"%s\" has no commands to restore or rebuild the database", ps.Profile.Name),
			Hint: "restore or repair the database with its own tools (see `quorate explain guides/disaster-recovery`). Then run " +
				"`quorate recover` with --lost or --accept-database-id",
		})
		return
	case !ps.Topology.HasDynamicMembership():
		b.addRefusal(Refusal{
			Code: codeCannotRestore, Message: "a restore needs " + dynamicMembershipSetting + ", so that quorate knows the members' names",
			Hint: enableDynamicMembershipHint(ps.Topology),
		})
		return
	}
	checkPreconditions(effectAppliesTopology)(ps, b)
	compareObjects(ps, b)
}

// refuseUnstageable refuses if no helper pod could prepare a replica's volume.
func refuseUnstageable(ps *planState, b *planBuilder) {
	if ps.Topology.HelperImage() == "" {
		b.addRefusal(Refusal{
			Code:    codeCannotRestore,
			Message: "quorate needs its own container image to copy files into the clusters, but the topology has none",
			Hint:    "set spec.helperImage to an image of this quorate version",
		})
	}
	for _, p := range ps.allPools() {
		if _, err := p.dataVolume(ps); err != nil && p.want > 0 {
			b.addRefusal(Refusal{
				Code: codeCannotRestore, Cluster: p.cluster.name,
				Message: fmt.Sprintf("%s: cannot restore the volumes of StatefulSet %s: %v", p.cluster.name, p.name, err),
				Hint: "keep all data in one data directory on a PVC. Alternatively, restore manually, and then run `quorate recover " +
					"--accept-database-id`",
			})
		}
	}
}

func (p *pool) dataVolume(ps *planState) (manifest.DataVolume, error) {
	workload := manifest.NewWorkload(ps.Topology, p.cluster.spec, p.cluster.desiredStatefulSet(p.name), ps.desiredObjects(p.cluster))
	return workload.DataVolume()
}
