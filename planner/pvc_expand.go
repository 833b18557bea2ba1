package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// A PVC's request can be raised, but a StatefulSet's volumeClaimTemplates are immutable (kubernetes/kubernetes#68737). The PVCs are
// therefore expanded first, one at a time, and each StatefulSet is then recreated without deleting its pods (sts_recreate.go). Progress
// is derived only from the PVCs and StatefulSets.

// maxFileSystemResizeWait limits the wait for an online file system resize. A kubelet syncs once a minute (--sync-frequency).
const maxFileSystemResizeWait = 3 * time.Minute

// FileSystemResizeTimeout returns how long a run waits for a file system resize after its volume has been expanded.
func FileSystemResizeTimeout(t *regions.Topology) time.Duration {
	return min(maxFileSystemResizeWait, t.Spec.Rollout.TimeoutDuration()/2)
}

// HasMountedVolumes reports whether a kubelet has a replica's volumes mounted and can expand their file systems: the pod is scheduled, is
// not terminating, and its node is not known to be down.
func HasMountedVolumes(state regions.ClusterState, id regions.ReplicaID) bool {
	r := replicas.Of(state, id)
	return r.IsLive() && r.Pod.Node != "" && !isOnNotReadyNode(state, *r.Pod)
}

func isOnNotReadyNode(state regions.ClusterState, pod regions.PodState) bool {
	return slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == pod.Node && !n.Ready })
}

// NeedsRemount reports whether a volume has turned out not to support online expansion.
func NeedsRemount(t *regions.Topology, state regions.ClusterState, v regions.Volume, now time.Time) bool {
	r := v.PVC.Resize
	timedOut := r.Stage == regions.ResizeOnNode && !r.Since.IsZero() && now.Sub(r.Since) >= FileSystemResizeTimeout(t)
	return HasMountedVolumes(state, v.Replica) && (r.Stage == regions.ResizeInUse || timedOut)
}

// volumesToExpand returns the volumes in rollout order, mounted ones first, so that the first one tests the CSI driver.
func (ps *planState) volumesToExpand() []regions.Volume {
	if ps.NewVolumesOnly || ps.IsRollback {
		return nil
	}
	var mounted, others []regions.Volume
	for _, s := range ps.clusters {
		if len(ps.expansionRefusals(s)) > 0 || ps.ExpansionPrechecks[s.name].Denied && !s.anyPVCTemplatesDiffer() {
			continue
		}
		for _, v := range s.volumesWithMismatch(regions.VolumeTooSmall) {
			switch {
			case !ps.scope.includes(s.state.IsReadReplica(v.Replica)):
			case HasMountedVolumes(s.state, v.Replica):
				mounted = append(mounted, v)
			default:
				others = append(others, v)
			}
		}
	}
	return slices.Concat(mounted, others)
}

// expandPVCs does not wait for the database to be healthy, because a full volume may be why a replica is down.
func expandPVCs(ps *planState, b *planBuilder) {
	for i, v := range ps.volumesToExpand() {
		id, why := v.Replica, ""
		switch {
		case v.RequestsDesiredSize():
			why = "the PVC already requests this size"
		case i == 0 && !ps.RestartToExpand:
			why = "expanded first, to test whether the CSI driver supports online expansion"
		case i > 0 && ps.RestartToExpand:
			why = "deferred until the replica restarts if the CSI driver expands only detached volumes"
		}
		b.chainStep(Step{
			ID: id.Cluster + "/grow/" + v.PVC.Name, Kind: KindExpandPVC, Cluster: id.Cluster, Region: ps.Topology.RegionOf(id.Cluster),
			Summary: fmt.Sprintf("Expand PVC %s from %s to %s", v, v.PVC.Capacity, v.Want.Size), Why: why,
			Payload: Payload{Targets: []regions.ReplicaID{id}, PVC: v.PVC.Name, Size: v.Want.Size, Remounts: ps.RestartToExpand},
		})
	}
	for _, id := range ps.replicasToRemount() {
		if ps.isDownWithMountedVolumes(id) {
			addRemountStep(ps, b, id, ConditionRunning) // it may need other replicas to become ready
		}
	}
}

// isDownWithMountedVolumes reports whether a replica is not ready although a node has its volumes mounted, possibly because they are
// full. A terminating pod does not count: its replica must be recreated first.
func (ps *planState) isDownWithMountedVolumes(id regions.ReplicaID) bool {
	p := ps.findPool(id)
	return !ps.isReady(id) && HasMountedVolumes(p.cluster.state, id) && id.Ordinal < p.liveReplicas()
}

// replicasToRemount returns the replicas that are restarted unless their file systems have been resized by then. That includes replicas
// without a pod, whose next pod may start before the CSI driver has expanded the volume.
func (ps *planState) replicasToRemount() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, v := range ps.volumesToExpand() {
		member := v.Replica.Ordinal < ps.findPool(v.Replica).members
		if ps.RestartToExpand && member && !slices.Contains(out, v.Replica) {
			out = append(out, v.Replica)
		}
	}
	return out
}

// restartToExpandPVCs restarts the healthy replicas with the same checks as an update. It runs after the update, whose restarts may have
// completed the resize.
func restartToExpandPVCs(ps *planState, b *planBuilder) {
	done := 0
	for _, id := range ps.replicasToRemount() {
		if !ps.isDownWithMountedVolumes(id) && addRemountStep(ps, b, id, ConditionReady) {
			addHealthCheck(ps, b, remountStepID(id))
			addSoak(b, remountStepID(id), ps.soakDuration(done))
			done++
		}
	}
	if done > 0 {
		b.addNote("if the CSI driver cannot expand attached volumes, each replica is stopped in turn. Meanwhile, its StatefulSet is " +
			"deleted and recreated, and the other pods keep running")
	}
}

func remountStepID(id regions.ReplicaID) string { return id.Cluster + "/remount/" + id.Pod() }

// addRemountStep adds the step that restarts a replica, and returns false if the step is deferred.
func addRemountStep(ps *planState, b *planBuilder, id regions.ReplicaID, until Condition) bool {
	step := b.withFaultTolerance(Step{
		ID: remountStepID(id), Kind: KindRemount, Cluster: id.Cluster, Region: ps.Topology.RegionOf(id.Cluster),
		Summary: "Restart " + id.String() + " to expand its file system", Why: "skipped if the file system is already expanded",
		Disrupts: []regions.ReplicaID{id}, Payload: Payload{Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: until},
	})
	if b.deferIfVolumeAtRisk(ps.findPool(id), step) || !checkGitOps(ps, b, ps.findPool(id), step) || !b.checkSurvivalGoal(step) {
		return false
	}
	if until == ConditionReady {
		b.chainDisruption(step)
	} else {
		b.chainStep(step)
	}
	return true
}
