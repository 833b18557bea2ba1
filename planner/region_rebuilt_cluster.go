package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// RebuiltCluster is a rebuilt cluster, with the previous clusters that it replaces.
type RebuiltCluster struct {
	Cluster      string   `json:"cluster"`
	UID          string   `json:"uid"`    // the UID that the user was shown
	PreviousUIDs []string `json:"former"` // the UIDs of the clusters that it replaces, sorted
}

// isDeclaredRebuilt reports whether the user declared that this cluster replaces the recorded one. The declaration applies only to the
// UID that the user was shown. It is accepted while the cluster is empty, or if the cluster's own state ConfigMap already has its UID:
// the rebuild was then partly recorded, or another state ConfigMap is wrong.
func (in Input) isDeclaredRebuilt(state regions.ClusterState, recorded string) bool {
	shown, declared := in.Rebuilt[state.Cluster]
	return declared && (shown == "" || shown == state.UID) && mayBeRebuilt(state, recorded)
}

func mayBeRebuilt(state regions.ClusterState, recorded string) bool {
	return state.IsEmpty() || state.Stored.Clusters[state.Cluster] == state.UID ||
		state.Stored.Rebuilt[state.Cluster].ReplacesUID(recorded, state.UID)
}

// RebuiltClusterUIDs returns Input.Rebuilt with the current UIDs filled in, so that another rebuild must be declared again.
func (in Input) RebuiltClusterUIDs() map[string]string {
	out := maps.Clone(in.Rebuilt)
	for _, o := range in.Observed {
		if shown, declared := out[o.Cluster]; declared && shown == "" && o.Unreachable == "" {
			out[o.Cluster] = o.State.UID
		}
	}
	return out
}

// recordRebuiltClusters runs before any objects are applied. Later runs do not need --rebuilt.
func recordRebuiltClusters(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if s.isUnavailable() {
			continue
		}
		recorded, _ := ps.conflictingRecordedUID(s.state, ps.clusterStates)
		if recorded == "" || !ps.isDeclaredRebuilt(s.state, recorded) {
			continue
		}
		previous := previousUIDs(s.state, ps.clusterStates)
		b.rebuiltSteps = append(b.rebuiltSteps, b.addStep(Step{
			ID: "rebuilt/" + s.name, Kind: KindHook, Region: s.region,
			Summary: fmt.Sprintf("Record that cluster %s was rebuilt (new UID %s)", s.name, s.state.UID),
			Why:     "replaces the cluster with UID " + strings.Join(previous, ", "),
			Payload: Payload{Hook: HookRebuilt, Rebuilt: &RebuiltCluster{Cluster: s.name, UID: s.state.UID, PreviousUIDs: previous}},
		}))
	}
}

// previousUIDs returns all of a cluster's previous UIDs in any state ConfigMap, sorted.
func previousUIDs(now regions.ClusterState, states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		rebuilt := s.Stored.Rebuilt[now.Cluster]
		out = append(append(out, s.Stored.Clusters[now.Cluster], rebuilt.UID), rebuilt.PreviousUIDs...)
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(uid string) bool { return uid == "" || uid == now.UID })
}

// hasCurrentClusterUIDs reports whether a cluster's state ConfigMap has the current UID of every available cluster, and marks the rebuilt
// ones.
func (ps *planState) hasCurrentClusterUIDs(s *targetCluster) bool {
	return !slices.ContainsFunc(ps.clusterStates, func(other regions.ClusterState) bool {
		rebuilt := regions.LatestClusterRebuild(other.Cluster, ps.clusterStates)
		return s.state.Stored.Clusters[other.Cluster] != other.UID ||
			rebuilt.UID == other.UID && other.UID != "" && s.state.Stored.Rebuilt[other.Cluster].UID != other.UID
	})
}

// refuseInvalidRebuiltFlag refuses --rebuilt for a cluster that has the recorded UID, or is unavailable.
func refuseInvalidRebuiltFlag(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if _, declared := ps.Rebuilt[s.name]; !declared {
			continue
		}
		refusal := Refusal{Code: "not-rebuilt", Cluster: s.name, Hint: "omit --rebuilt " + s.name}
		recorded, _ := ps.conflictingRecordedUID(s.state, ps.clusterStates)
		switch {
		case s.unavailable == ReasonEvacuated:
			refusal.Message = fmt.Sprintf("--rebuilt %s: region %s is evacuated, so no replicas are started there", s.name, s.region)
			refusal.Hint = fmt.Sprintf("pass the flag when you restore the region: quorate region restore %s --rebuilt %s", s.region,
				s.name)
		case s.isUnavailable():
			refusal.Message = fmt.Sprintf("--rebuilt %s: cluster %s is unreachable, so its UID cannot be verified", s.name, s.name)
			refusal.Hint = "wait until " + s.name + " is reachable, then re-run the command"
		case recorded != "" || ps.isRecordedAsRebuilt(s):
			continue // either --rebuilt applies, or the cluster is refused as the wrong one
		case len(previousUIDs(s.state, ps.clusterStates)) == 0 && !ps.isRecordedByOtherCluster(s):
			refusal.Message = fmt.Sprintf("--rebuilt %s: no other cluster has recorded a cluster named %s in its state ConfigMap, so %s "+
				"cannot be marked as rebuilt", s.name, s.name, s.name)
		default:
			refusal.Message = fmt.Sprintf("--rebuilt %s: cluster %s was not rebuilt: it still has the recorded UID %s", s.name, s.name,
				s.state.UID)
		}
		b.addRefusal(refusal)
	}
}

// isRecordedAsRebuilt reports whether any state ConfigMap marks the current cluster as rebuilt.
func (ps *planState) isRecordedAsRebuilt(s *targetCluster) bool {
	return slices.ContainsFunc(ps.clusterStates, func(other regions.ClusterState) bool {
		return other.Stored.Rebuilt[s.name].UID == s.state.UID
	})
}

func (ps *planState) isRecordedByOtherCluster(s *targetCluster) bool {
	return slices.ContainsFunc(ps.clusterStates, func(other regions.ClusterState) bool {
		return other.Cluster != s.name && other.Stored.Clusters[s.name] != ""
	})
}

// refuseLostLockState refuses if only unreachable clusters may have the lock's latest state. An emptied cluster votes in the lock quorum,
// but has lost its Lease. If the emptied and the unreachable clusters together form a quorum, no reachable cluster need know what they
// agreed on.
func refuseLostLockState(ps *planState, b *planBuilder) {
	lockQuorum := regions.ObservedLockQuorum(ps.Topology, ps.clusterStates).WithoutClusters(ClustersInRegions(ps.Topology,
		ps.ExcludedRegions))
	isReachable := func(cluster string) bool { return slices.Contains(b.plan.ReachableClusters(), cluster) }
	lostLease := func(cluster string) bool {
		return slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool {
			return s.name == cluster && !s.isUnavailable() && s.state.IsEmpty() && (s.state.Lease == nil || s.state.Lease.Term == nil)
		})
	}
	unreachable := slices.DeleteFunc(slices.Concat(lockQuorum.Voters, lockQuorum.PreviousVoters), isReachable)
	emptied := slices.DeleteFunc(slices.Clone(lockQuorum.Voters), func(cluster string) bool { return !lostLease(cluster) })
	if lockQuorum.Epoch == 0 || len(unreachable) == 0 || len(emptied) == 0 || !lockQuorum.HasMajority(isReachable) ||
		!lockQuorum.HasMajority(func(cluster string) bool { return !isReachable(cluster) || lostLease(cluster) }) {
		return
	}
	names := joinWithAnd(unreachable)
	b.addRefusal(Refusal{
		Code: "no-majority", Cluster: unreachable[0],
		Message: fmt.Sprintf("cannot determine whether another run holds the deployment lock. The lock is a Lease in each cluster, and "+
			"the Lease in %s was lost along with the deployment's other objects. The only up-to-date Lease may be in %s, which cannot "+
			"be reached", joinWithAnd(emptied), names),
		Hint: "wait until " + names + " can be reached. If you are sure that no other quorate run is active there, exclude that " +
			"region from the lock quorum: " + ps.excludeRegionCommand(b.plan, unreachable),
	})
}

// MaskUnusableClusters returns the observations as the planner uses them: an evacuated cluster that was replaced, or has lost its
// namespace, counts as unreachable.
func MaskUnusableClusters(in Input) []Observation {
	out := slices.Clone(in.Observed)
	for i, o := range out {
		out[i] = in.maskIfUnusable(o)
	}
	return out
}

// maskIfUnusable hides an evacuated cluster that cannot be used until its region is restored, because its context points to a different
// cluster or its namespace is gone. The cluster counts as unreachable, and has no vote in the lock quorum.
func (in Input) maskIfUnusable(o Observation) Observation {
	if o.Unreachable != "" || !in.isEvacuated(o.Cluster) {
		return o
	}
	reason := ""
	if recorded, where := in.conflictingRecordedUID(o.State, in.reachableStates()); recorded != "" {
		c, _ := in.Topology.ClusterByName(o.Cluster)
		refusal := in.uidMismatchRefusal(c, o.State, recorded, where, in.reachableStates())
		reason = refusal.Message + "; " + refusal.Hint
	} else if !o.State.NamespaceExists {
		reason = "the region is evacuated, and the database's namespace no longer exists in this cluster"
	}
	if reason == "" {
		return o
	}
	state := regions.ClusterState{Cluster: o.Cluster, Region: o.State.Region, Namespace: o.State.Namespace}
	return Observation{Cluster: o.Cluster, State: state, Unreachable: reason}
}

// reachableStates includes evacuated clusters.
func (in Input) reachableStates() []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			out = append(out, o.State)
		}
	}
	return out
}

// recordedReplicasToRestore returns how many of the pool's replicas an earlier run set out to recreate in an emptied cluster.
func (p *pool) recordedReplicasToRestore() int {
	return p.cluster.state.Stored.ReplicasBeingRestored(regions.PoolSize{Name: p.name, Replicas: p.want})
}
