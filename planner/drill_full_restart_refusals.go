package planner

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

const (
	codeExpansionUnfinished = "expansion-unfinished"
	codeDataVolumeUnknown   = "data-volume-unknown"
)

// FullRestartRefusals returns the reasons why the pods of the given replicas must not all be deleted: a change is unfinished, or a PVC
// might not outlive its pod. The planner checks them, and so does the engine immediately before it deletes the pods.
func FullRestartRefusals(t *regions.Topology, states []regions.ClusterState, replicas []regions.ReplicaID) []Refusal {
	var out []Refusal
	if changes := regions.PendingMembershipChanges(states...); len(changes) > 0 {
		out = append(out, membershipChangeRefusal(changes[0]))
	}
	out = append(out, certificateRotationRefusals(t, states)...)
	for _, state := range states {
		if restore := state.Stored.Restore; restore.IsUnfinished() {
			return []Refusal{UnfinishedRestoreRefusal(state.Cluster, *restore)}
		}
		own := lists.Filter(replicas, func(id regions.ReplicaID) bool { return id.Cluster == state.Cluster })
		for _, r := range slices.Concat(unfinishedRecordRefusals(t, state), statefulSetChangeRefusals(state, own)) {
			r.Cluster, r.Message = state.Cluster, state.Cluster+": "+r.Message
			out = append(out, r)
		}
		out = append(out, replicaPVCRefusals(state, own)...)
	}
	return out
}

func certificateRotationRefusals(t *regions.Topology, states []regions.ClusterState) []Refusal {
	refusal := Refusal{
		Code: "rotation-unfinished", Message: "a certificate rotation has not finished", Hint: "finish the rotation first: quorate apply",
	}
	lowest, highest := certificates.GenerationRange(states)
	switch {
	case slices.ContainsFunc(states, func(s regions.ClusterState) bool { return s.Stored.Trust.Unproven != "" }):
	case !t.IssuesCertificates(), lowest == highest && certificates.RotationPhase(highest) == 0:
		return nil
	case lowest == highest && certificates.RotationPhase(highest) == certificates.PhaseTrustBoth:
		refusal.Hint = "issue a new certificate to every client, then run `quorate certs rotate --finish`"
	}
	return []Refusal{refusal}
}

// unfinishedRecordRefusals covers the changes that a cluster's state ConfigMap or member list shows.
func unfinishedRecordRefusals(t *regions.Topology, state regions.ClusterState) []Refusal {
	var out []Refusal
	if restart := state.Stored.Restart; restart != nil && !restart.Ended {
		command := restartCommand(restart.Scope)
		out = append(out, Refusal{
			Code: codeRestartUnfinished, Message: "an earlier `" + command + "` has not finished", Hint: "finish it with `" + command + "`",
		})
	}
	if t.HasDynamicMembership() && !state.MemberList.Matches(t.ClosedMemberList()) {
		out = append(out, Refusal{
			Code: "member-list-open", Hint: "disable bootstrap first: quorate apply",
			Message: "ConfigMap " + regions.MemberListName(t.Metadata.Name) + " is missing, or lets a replica with an empty volume " +
				"start",
		})
	}
	return out
}

// statefulSetChangeRefusals refuses if a cluster runs other replicas than the given ones, or if a pod would restart with another template.
func statefulSetChangeRefusals(state regions.ClusterState, replicas []regions.ReplicaID) []Refusal {
	var out []Refusal
	live := slices.Concat(ExpectedReplicas(state), lists.Map(state.AllPods(), func(p regions.PodState) regions.ReplicaID { return p.ID }))
	if slices.ContainsFunc(live, func(id regions.ReplicaID) bool { return !slices.Contains(replicas, id) }) ||
		len(ExpectedReplicas(state)) != len(replicas) {
		out = append(out, Refusal{
			Code: "replicas-differ", Message: "the replicas in the cluster differ from the " + formatReplicaCount(len(replicas)) +
				" in the topology", Hint: "run `quorate apply` first, or use the last applied topology",
		})
	}
	for _, sts := range state.StatefulSets {
		reason := PendingUpdateReason(state, sts)
		if sts.ObservedGeneration < sts.Generation {
			reason = "the controller has not processed the latest change to StatefulSet " + sts.Name + " yet"
		}
		if reason != "" {
			out = append(out, Refusal{Code: "update-pending", Message: reason, Hint: "finish the update first: quorate apply"})
		}
	}
	return out
}

// replicaPVCRefusals returns the first problem with the PVCs of a cluster's replicas. Each PVC must exist and be bound, and must be neither
// terminating nor expanding.
func replicaPVCRefusals(state regions.ClusterState, replicas []regions.ReplicaID) []Refusal {
	refuse := func(code, message string) []Refusal {
		return []Refusal{{Code: code, Cluster: state.Cluster, Message: message, Hint: "run `quorate plan` and follow its notes"}}
	}
	for _, id := range replicas {
		if reason := VolumeAtRiskReason(state, id); reason != "" {
			refusals := refuse(codeVolumeAtRisk, reason)
			refusals[0].Check = checkVolumeAtRisk
			return refusals
		}
	}
	for _, sts := range state.StatefulSets {
		volumes := regions.PoolVolumes(state, sts.Name, sts.Replicas, sts.Volumes)
		if len(volumes) < sts.Replicas*len(sts.Volumes) ||
			slices.ContainsFunc(volumes, func(v regions.Volume) bool { return v.PVC.Phase != "Bound" }) {
			return refuse(codeDataVolumeUnknown, fmt.Sprintf("%s: a PVC of StatefulSet %s is missing or unbound", state.Cluster, sts.Name))
		}
		if at := slices.IndexFunc(volumes, isExpanding); at >= 0 {
			return []Refusal{expansionUnfinishedRefusal(volumes[at])}
		}
	}
	return nil
}

func isExpanding(v regions.Volume) bool {
	return v.PVC.Capacity != "" && regions.QuantityBytes(v.PVC.Capacity) < regions.QuantityBytes(v.PVC.Size)
}

func expansionUnfinishedRefusal(v regions.Volume) Refusal {
	return Refusal{
		Code: codeExpansionUnfinished, Cluster: v.Replica.Cluster, Message: "the volume expansion that includes PVC " + v.String() +
			" has not finished", Hint: "finish the expansion first: quorate apply",
	}
}

// refuseUnknownDataVolumes refuses unless the running pods are known to keep their data on their own PVCs. It reports only the first
// StatefulSet, because the others usually have the same template.
func refuseUnknownDataVolumes(ps *planState, b *planBuilder) {
	for _, p := range ps.everyPool() {
		if p.live == nil {
			continue // its replicas are reported as down
		}
		err := errors.New("cannot read its pod template")
		if w := ps.runningWorkload(p); w != nil {
			err = w.VerifyDataOnClaimTemplates()
		}
		if err != nil {
			b.addRefusal(Refusal{
				Code: codeDataVolumeUnknown, Cluster: p.cluster.name,
				Message: texts.SafeLine(fmt.Sprintf("%s: the data of StatefulSet %s is not known to survive the deletion of its pods: %v",
					p.cluster.name, p.name, err)),
				Hint: "a full restart requires a profile that declares the data directories, a pod template that puts them on a " +
					"volumeClaimTemplate, and permission to get the ConfigMaps that configure the database. To restart one replica at a " +
					"time instead, run `quorate restart`",
			})
			return
		}
	}
}

// runningWorkload returns a pool's StatefulSet as it was observed, or nil if its template is unknown. Unlike deployedWorkload, it takes
// nothing from the overlay, which may not be applied.
func (ps *planState) runningWorkload(p *pool) *manifest.Workload {
	if p.live == nil {
		return nil
	}
	at := slices.IndexFunc(p.live.Revisions, func(r regions.Revision) bool { return r.Name == p.live.UpdateRevision })
	if at < 0 || p.live.Revisions[at].Template == nil {
		return nil
	}
	claims := lists.Map(p.live.Volumes, func(v regions.VolumeTemplate) any {
		return map[string]any{"metadata": map[string]any{"name": v.Name}}
	})
	return manifest.NewWorkload(ps.Topology, p.cluster.spec, map[string]any{
		"metadata": map[string]any{"name": p.name},
		"spec":     map[string]any{"template": p.live.Revisions[at].Template, "volumeClaimTemplates": claims},
	}, ps.ConfigMaps[p.cluster.name])
}
