package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// A PVC's request can be raised, but a StatefulSet's volumeClaimTemplates are immutable (kubernetes/kubernetes#68737). The PVCs are
// therefore expanded first, one at a time, and each StatefulSet is then recreated without deleting its pods (sts_recreate.go). Progress
// is derived only from the PVCs and StatefulSets.

// growsWithin limits the wait for an online file system resize. A kubelet syncs once a minute (--sync-frequency).
const growsWithin = 3 * time.Minute

// GrowsWithin returns how long a run waits for a file system resize after its volume has been expanded.
func GrowsWithin(t *regions.Topology) time.Duration {
	return min(growsWithin, t.Spec.Rollout.TimeoutDuration()/2)
}

// Mounted reports whether a kubelet has a replica's volumes mounted and can expand their file systems: the pod is scheduled, is not
// terminating, and its node is not known to be down.
func Mounted(state regions.ClusterState, id regions.ReplicaID) bool {
	pod := FindPod(state, id)
	return pod != nil && pod.Node != "" && !pod.Terminating && !isOnNotReadyNode(state, *pod)
}

func isOnNotReadyNode(state regions.ClusterState, pod regions.PodState) bool {
	return slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == pod.Node && !n.Ready })
}

// NeedsRemount reports whether a volume has turned out not to support online expansion.
func NeedsRemount(t *regions.Topology, state regions.ClusterState, v regions.Volume, now time.Time) bool {
	r := v.Claim.Resize
	lasts := r.Stage == regions.ResizeOnNode && !r.Since.IsZero() && now.Sub(r.Since) >= GrowsWithin(t)
	return Mounted(state, v.Replica) && (r.Stage == regions.ResizeInUse || lasts)
}

// volumesToExpand returns the volumes in rollout order, mounted ones first, so that the first one tests the CSI driver.
func (pic *picture) volumesToExpand() []regions.Volume {
	if pic.NewDisks || pic.GoesBack {
		return nil
	}
	var mounted, others []regions.Volume
	for _, s := range pic.sites {
		if len(pic.expansionRefusals(s)) > 0 || pic.Offers[s.name].Denied && !s.otherVolumes() {
			continue
		}
		for _, v := range s.volumes(regions.TooSmall) {
			if Mounted(s.state, v.Replica) {
				mounted = append(mounted, v)
			} else {
				others = append(others, v)
			}
		}
	}
	return slices.Concat(mounted, others)
}

// grow does not wait for the database to be healthy, because a full volume may be why a replica is down.
func grow(pic *picture, d *draft) {
	for i, v := range pic.volumesToExpand() {
		id, why := v.Replica, ""
		switch {
		case v.Asked():
			why = "the PVC already requests this size"
		case i == 0 && !pic.RestartToGrow:
			why = "expanded first, to test whether the CSI driver supports online expansion"
		case i > 0 && pic.RestartToGrow:
			why = "deferred until the replica restarts if the CSI driver expands only detached volumes"
		}
		d.link(Step{
			ID: id.Cluster + "/grow/" + v.Claim.Name, Kind: KindGrow, Cluster: id.Cluster, Region: pic.Topology.RegionOf(id.Cluster),
			Summary: fmt.Sprintf("Expand PVC %s from %s to %s", v, v.Claim.Capacity, v.Want.Size), Why: why,
			Payload: Payload{Targets: []regions.ReplicaID{id}, Claim: v.Claim.Name, Size: v.Want.Size, Remounts: pic.RestartToGrow},
		})
	}
	for _, id := range pic.replicasToRemount() {
		if pic.isDownWithMountedVolumes(id) {
			remountOne(pic, d, id, ConditionRunning) // it may need other replicas to become ready
		}
	}
}

// isDownWithMountedVolumes reports whether a replica is not ready although a node has its volumes mounted, possibly because they are
// full. A terminating pod does not count: its replica must be recreated first.
func (pic *picture) isDownWithMountedVolumes(id regions.ReplicaID) bool {
	p := pic.findPool(id)
	return !pic.serves(id) && Mounted(p.site.state, id) && id.Ordinal < p.replicas()
}

// replicasToRemount returns the replicas that are restarted unless their file systems have been resized by then. That includes replicas
// without a pod, whose next pod may start before the CSI driver has expanded the volume.
func (pic *picture) replicasToRemount() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, v := range pic.volumesToExpand() {
		member := v.Replica.Ordinal < pic.findPool(v.Replica).members
		if pic.RestartToGrow && member && !slices.Contains(out, v.Replica) {
			out = append(out, v.Replica)
		}
	}
	return out
}

// remount restarts the healthy replicas with the same checks as an update. It runs after the update, whose restarts may have completed
// the resize.
func remount(pic *picture, d *draft) {
	done := 0
	for _, id := range pic.replicasToRemount() {
		if !pic.isDownWithMountedVolumes(id) && remountOne(pic, d, id, ConditionReady) {
			checkHealth(pic, d, remountID(id))
			soak(d, remountID(id), pic.soakDuration(done))
			done++
		}
	}
	if done > 0 {
		d.note("if the CSI driver cannot expand attached volumes, each replica is stopped in turn. Meanwhile, its StatefulSet is " +
			"deleted and recreated, and the other pods keep running")
	}
}

func remountID(id regions.ReplicaID) string { return id.Cluster + "/remount/" + id.Pod() }

// remountOne adds the step that restarts a replica, and returns false if the step is deferred.
func remountOne(pic *picture, d *draft, id regions.ReplicaID, until Condition) bool {
	step := d.exposed(Step{
		ID: remountID(id), Kind: KindRemount, Cluster: id.Cluster, Region: pic.Topology.RegionOf(id.Cluster),
		Summary: "Restart " + id.String() + " to expand its file system", Why: "skipped if the file system is already expanded",
		Disrupts: []regions.ReplicaID{id}, Payload: Payload{Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: until},
	})
	if d.putOffForDisk(pic.findPool(id), step) || !checkGitOps(pic, d, pic.findPool(id), step) || !d.keepsPromise(step) {
		return false
	}
	if until == ConditionReady {
		d.takeDown(step)
	} else {
		d.link(step)
	}
	return true
}
