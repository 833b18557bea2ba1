package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// CodeRemovalNotAllowed refuses a removal that needs --allow-removal.
const CodeRemovalNotAllowed = "removal-not-allowed"

// isScaleInProtected reports whether scale-in protection applies to this run. It is off only if the topology disables it and a majority
// of the clusters have not stored it, so one edit cannot both disable it and remove replicas.
func (ps *planState) isScaleInProtected() bool {
	protected, total := ps.countScaleInRecords(isProtected)
	if protected > 0 && 2*protected >= total {
		return true
	}
	t := ps.Topology
	if ps.IsRollback {
		t = ps.lastAppliedTopology()
	}
	return t == nil || t.Spec.ScaleInProtection != regions.ScaleInProtectionDisabled
}

// isScaleInProtectionNew reports whether the default protects a deployment that was last applied without protection: the topology omits
// the field, and no cluster has stored it. The next run that applies an overlay, or restarts for a default, stores it.
func (ps *planState) isScaleInProtectionNew() bool {
	protected, total := ps.countScaleInRecords(isProtected)
	return ps.Topology.Spec.ScaleInProtection == "" && !ps.IsRollback && protected == 0 && total > 0
}

func isProtected(r regions.ScaleInRecord) bool { return r.Protected }

// declaredProtection returns spec.scaleInProtection. A rollback ignores the value in the topology that it restores.
func (ps *planState) declaredProtection() string {
	if ps.IsRollback {
		return ""
	}
	return ps.Topology.Spec.ScaleInProtection
}

// countScaleInRecords counts the reachable clusters whose record matches, and all to which a run has applied the deployment.
func (ps *planState) countScaleInRecords(matches func(regions.ScaleInRecord) bool) (matching, total int) {
	for _, state := range ps.clusterStates {
		if len(state.Stored.Clusters) == 0 {
			continue
		}
		total++
		if matches(state.Stored.ScaleIn) {
			matching++
		}
	}
	return matching, total
}

// isApprovedInMajority reports whether a majority of clusters recorded an approval for everything that is removed from one cluster.
// Unreachable clusters count against it.
func (ps *planState) isApprovedInMajority(removal *Removal, cluster string) bool {
	approved, total := ps.countScaleInRecords(func(r regions.ScaleInRecord) bool {
		if slices.Contains(removal.Clusters, cluster) {
			return slices.Contains(r.ApprovedClusters, cluster)
		}
		return !slices.ContainsFunc(removal.Replicas, func(id regions.ReplicaID) bool {
			return id.Cluster == cluster && !slices.Contains(r.ApprovedReplicas, id)
		})
	})
	for _, l := range ps.removedClusters {
		if l.lost {
			total++
		}
	}
	return 2*approved > total+len(ps.unavailableClusters())
}

// requireRemovalApproval refuses a removal from clusters that the user has not named, or leaves them for the caller to prompt for.
func requireRemovalApproval(ps *planState, b *planBuilder) {
	removal := b.plan.Removal
	if removal == nil || !ps.isScaleInProtected() {
		return
	}
	needed := slices.DeleteFunc(removal.AffectedClusters(), func(cluster string) bool {
		return ps.isApprovedInMajority(removal, cluster)
	})
	if len(needed) < len(removal.AffectedClusters()) {
		b.addNote("--allow-removal is not needed, because you approved this removal for an earlier run that did not finish. To withdraw " +
			"the approval, apply a topology that keeps these replicas")
	}
	missing := slices.DeleteFunc(slices.Clone(needed), func(cluster string) bool { return slices.Contains(ps.AllowRemoval, cluster) })
	switch {
	case len(missing) == 0:
	case ps.PromptsForRemoval:
		removal.Unconfirmed = missing
	default:
		b.addRefusal(ps.removalNotAllowedRefusal(removal, missing, needed))
	}
}

func (ps *planState) removalNotAllowedRefusal(removal *Removal, missing, needed []string) Refusal {
	state, hint := "enabled", "if the removal is intended, re-run with "+strings.Join(allowRemovalFlags(needed), " ")
	if ps.declaredProtection() == regions.ScaleInProtectionDisabled {
		state = "still enabled (disabling it takes effect from the next run)"
	}
	if !ps.IsRollback {
		hint = "if the topology file is outdated or incomplete, fix it; " + hint
	}
	return Refusal{
		Code: CodeRemovalNotAllowed, Cluster: missing[0], Hint: hint,
		Message: fmt.Sprintf("scale-in protection is %s, and this plan removes %s", state, removal.describeClusters(missing)),
	}
}

func allowRemovalFlags(clusters []string) []string {
	return lists.Map(clusters, func(cluster string) string { return "--allow-removal " + ShellQuote(cluster) })
}

// recordScaleInState adds the steps that keep the clusters' scale-in records current. An approval is recorded before anything else, and
// cleared before a new replica can get the name of a removed one: it must never cover a later removal.
func recordScaleInState(ps *planState, b *planBuilder) {
	if len(b.blocked) > 0 {
		return // the plan stops early, and an approved removal is still to be resumed
	}
	final := regions.ScaleInUpdate{Protection: ps.declaredProtection()}
	if ps.isScaleInProtectionNew() && ps.restartsForSyncedDefaults(b.plan) {
		final.Protection = regions.ScaleInProtectionEnabled
	}
	var first regions.ScaleInUpdate
	summary := "Clear the approval of an earlier removal"
	if removal := b.plan.Removal; removal != nil && ps.isScaleInProtected() {
		first.Replicas, first.Clusters, summary = removal.Replicas, removal.Clusters, "Record the approval of this removal"
		if final.Protection == regions.ScaleInProtectionEnabled {
			first.Protection = final.Protection
		}
	}
	needsFirst, needsFinal := false, false
	for _, s := range ps.clusters {
		if s.isUnavailable() {
			continue
		}
		now := s.state.Stored.ScaleIn
		afterFirst := now.WithUpdate(first)
		needsFirst = needsFirst || !now.Equal(afterFirst) && s.state.Stored.Exists
		needsFinal = needsFinal || !afterFirst.Equal(afterFirst.WithUpdate(final)) && !s.beingRemoved
	}
	if needsFinal {
		b.insertBarrier(indexAfterRemovalsAndApplies(b.plan.Steps), recordScaleInStep("scale-in/record", finalScaleInSummary(first,
			final), final))
	}
	if needsFirst {
		b.insertBarrier(0, recordScaleInStep("scale-in/approval", summary, first))
	}
}

// restartsForSyncedDefaults reports whether an apply only has to restart the members, because a GitOps controller has applied the overlays.
func (ps *planState) restartsForSyncedDefaults(p *Plan) bool {
	return len(ps.pendingPodDefaults()) > 0 && !ps.KeepsDefaults && slices.ContainsFunc(p.Steps, Step.Disruptive) &&
		!p.HasStep(func(t Traits) bool { return t.Overlay })
}

// indexAfterRemovalsAndApplies returns the first index at which the removal is finished and every cluster has a state ConfigMap.
func indexAfterRemovalsAndApplies(steps []Step) int {
	for i, s := range slices.Backward(steps) {
		if t := s.Traits(); t.Removes || t.Overlay || t.HistoryChange == regions.ChangeClusterRemoved {
			return i + 1
		}
	}
	return 0
}

func finalScaleInSummary(first, final regions.ScaleInUpdate) string {
	switch {
	case final.Protection == regions.ScaleInProtectionDisabled:
		return "Disable scale-in protection for later runs"
	case len(first.Replicas)+len(first.Clusters) > 0:
		return "Clear the approval of this removal"
	}
	return "Enable scale-in protection"
}

func recordScaleInStep(id, summary string, update regions.ScaleInUpdate) Step {
	return Step{ID: id, Kind: KindHook, Summary: summary, Payload: Payload{Hook: HookScaleIn, ScaleIn: &update}}
}

// insertBarrier inserts a step that runs after all steps before this index, and before all others. Namespaces are created before the
// run takes its lock, so those steps are left out.
func (b *planBuilder) insertBarrier(at int, barrier Step) {
	steps := b.plan.Steps
	var before []string
	for _, s := range steps[:at] {
		before = append(before, s.ID)
		barrier.Needs = append(slices.DeleteFunc(barrier.Needs, func(id string) bool { return slices.Contains(s.Needs, id) }), s.ID)
	}
	slices.Sort(barrier.Needs)
	for i := at; i < len(steps); i++ {
		s := &steps[i]
		if s.Traits().First {
			before = append(before, s.ID)
		} else if !slices.ContainsFunc(s.Needs, func(id string) bool { return !slices.Contains(before, id) }) {
			s.Needs = slices.Sorted(slices.Values(append(slices.Clone(s.Needs), barrier.ID)))
		}
	}
	b.plan.Steps = slices.Insert(steps, at, barrier)
}
