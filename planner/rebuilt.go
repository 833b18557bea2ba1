package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Successor is a rebuilt cluster, with the previous clusters that it replaces.
type Successor struct {
	Cluster string   `json:"cluster"`
	UID     string   `json:"uid"`    // the UID that the user was shown
	Former  []string `json:"former"` // the UIDs of the clusters that it replaces, sorted
}

// saidRebuilt reports whether the user declared that this cluster replaces the recorded one. The declaration applies only to the UID that
// the user was shown. It is accepted while the cluster is empty, or if the cluster's own state ConfigMap already has its UID: the rebuild
// was then partly recorded, or another state ConfigMap is wrong.
func (in Input) saidRebuilt(state regions.ClusterState, recorded string) bool {
	shown, said := in.Rebuilt[state.Cluster]
	return said && (shown == "" || shown == state.UID) && mayBeRebuilt(state, recorded)
}

func mayBeRebuilt(state regions.ClusterState, recorded string) bool {
	return state.Empty() || state.Record.Clusters[state.Cluster] == state.UID ||
		state.Record.Rebuilt[state.Cluster].Replaces(recorded, state.UID)
}

// Shown returns Input.Rebuilt with the current UIDs filled in, so that another rebuild must be declared again.
func (in Input) Shown() map[string]string {
	out := maps.Clone(in.Rebuilt)
	for _, o := range in.Observed {
		if shown, said := out[o.Cluster]; said && shown == "" && o.Unreachable == "" {
			out[o.Cluster] = o.State.UID
		}
	}
	return out
}

// recordRebuilt runs before any objects are applied. Later runs do not need --rebuilt.
func recordRebuilt(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if s.away() {
			continue
		}
		recorded, _ := pic.otherUID(s.state, pic.answers)
		if recorded == "" || !pic.saidRebuilt(s.state, recorded) {
			continue
		}
		former := formerUIDs(s.state, pic.answers)
		d.rebuilt = append(d.rebuilt, d.add(Step{
			ID: "rebuilt/" + s.name, Kind: KindHook, Region: s.region,
			Summary: fmt.Sprintf("Record that cluster %s was rebuilt (new UID %s)", s.name, s.state.UID),
			Why:     "replaces the cluster with UID " + strings.Join(former, ", "),
			Payload: Payload{Hook: HookRebuilt, Rebuilt: &Successor{Cluster: s.name, UID: s.state.UID, Former: former}},
		}))
	}
}

// formerUIDs returns all of a cluster's previous UIDs in any state ConfigMap, sorted.
func formerUIDs(now regions.ClusterState, states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		word := s.Record.Rebuilt[now.Cluster]
		out = append(append(out, s.Record.Clusters[now.Cluster], word.UID), word.Former...)
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(uid string) bool { return uid == "" || uid == now.UID })
}

// hasCurrentClusterUIDs reports whether a cluster's state ConfigMap has the current UID of every available cluster, and marks the rebuilt
// ones.
func (pic *picture) hasCurrentClusterUIDs(s *site) bool {
	return !slices.ContainsFunc(pic.answers, func(other regions.ClusterState) bool {
		word := regions.RebuiltNow(other.Cluster, pic.answers)
		return s.state.Record.Clusters[other.Cluster] != other.UID ||
			word.UID == other.UID && other.UID != "" && s.state.Record.Rebuilt[other.Cluster].UID != other.UID
	})
}

// refuseNotRebuilt refuses --rebuilt for a cluster that has the recorded UID, or is unavailable.
func refuseNotRebuilt(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if _, said := pic.Rebuilt[s.name]; !said {
			continue
		}
		refusal := Refusal{Code: "not-rebuilt", Cluster: s.name, Hint: "omit --rebuilt " + s.name}
		recorded, _ := pic.otherUID(s.state, pic.answers)
		switch {
		case s.absent == Evacuated:
			refusal.Message = fmt.Sprintf("--rebuilt %s: region %s is evacuated, so no replicas are started there", s.name, s.region)
			refusal.Hint = fmt.Sprintf("pass the flag when you restore the region: quorate region restore %s --rebuilt %s", s.region,
				s.name)
		case s.away():
			refusal.Message = fmt.Sprintf("--rebuilt %s: cluster %s is unreachable, so its UID cannot be verified", s.name, s.name)
			refusal.Hint = "wait until " + s.name + " is reachable, then re-run the command"
		case recorded != "" || pic.isRecordedAsRebuilt(s):
			continue // either --rebuilt applies, or the cluster is refused as the wrong one
		case len(formerUIDs(s.state, pic.answers)) == 0 && !pic.isRecordedByOtherCluster(s):
			refusal.Message = fmt.Sprintf("--rebuilt %s: no other cluster has recorded a cluster named %s in its state ConfigMap, so %s "+
				"cannot be marked as rebuilt", s.name, s.name, s.name)
		default:
			refusal.Message = fmt.Sprintf("--rebuilt %s: cluster %s was not rebuilt: it still has the recorded UID %s", s.name, s.name,
				s.state.UID)
		}
		d.refuse(refusal)
	}
}

// isRecordedAsRebuilt reports whether any state ConfigMap marks the current cluster as rebuilt.
func (pic *picture) isRecordedAsRebuilt(s *site) bool {
	return slices.ContainsFunc(pic.answers, func(other regions.ClusterState) bool {
		return other.Record.Rebuilt[s.name].UID == s.state.UID
	})
}

func (pic *picture) isRecordedByOtherCluster(s *site) bool {
	return slices.ContainsFunc(pic.answers, func(other regions.ClusterState) bool {
		return other.Cluster != s.name && other.Record.Clusters[s.name] != ""
	})
}

// refuseForgotten refuses if only unreachable clusters may have the lock's latest state. An emptied cluster votes in the lock quorum, but
// has lost its Lease. If the emptied and the unreachable clusters together form a quorum, no reachable cluster need know what they agreed
// on.
func refuseForgotten(pic *picture, d *draft) {
	electorate := regions.StandingNow(pic.Topology, pic.answers).Without(ClustersOf(pic.Topology, pic.Without))
	answers := func(cluster string) bool { return slices.Contains(d.plan.Answering(), cluster) }
	forgot := func(cluster string) bool {
		return slices.ContainsFunc(pic.sites, func(s *site) bool {
			return s.name == cluster && !s.away() && s.state.Empty() && (s.state.Lease == nil || s.state.Lease.Term == nil)
		})
	}
	silent := slices.DeleteFunc(slices.Concat(electorate.Voters, electorate.Former), answers)
	emptied := slices.DeleteFunc(slices.Clone(electorate.Voters), func(cluster string) bool { return !forgot(cluster) })
	if electorate.Epoch == 0 || len(silent) == 0 || len(emptied) == 0 || !electorate.Carries(answers) ||
		!electorate.Carries(func(cluster string) bool { return !answers(cluster) || forgot(cluster) }) {
		return
	}
	names := enumerate(silent)
	d.refuse(Refusal{
		Code: "no-majority", Cluster: silent[0],
		Message: fmt.Sprintf("cannot determine whether another run holds the deployment lock. The lock is a Lease in each cluster, and "+
			"the Lease in %s was lost along with the deployment's other objects. The only up-to-date Lease may be in %s, which cannot "+
			"be reached", enumerate(emptied), names),
		Hint: "wait until " + names + " can be reached. If you are sure that no other quorate run is active there, exclude that " +
			"region from the lock quorum: " + pic.excludeRegionCommand(silent),
	})
}

// SetAside returns the observations as the planner uses them: an evacuated cluster that was replaced, or has lost its namespace, counts
// as unreachable.
func SetAside(in Input) []Observation {
	out := slices.Clone(in.Observed)
	for i, o := range out {
		out[i] = in.setAside(o)
	}
	return out
}

// setAside hides an evacuated cluster that cannot be used until its region is restored, because its context points to a different cluster
// or its namespace is gone. The cluster counts as unreachable, and has no vote in the lock quorum.
func (in Input) setAside(o Observation) Observation {
	if o.Unreachable != "" || !in.evacuated(o.Cluster) {
		return o
	}
	reason := ""
	if recorded, where := in.otherUID(o.State, in.everybody()); recorded != "" {
		c, _ := in.Topology.ClusterByName(o.Cluster)
		refusal := in.notRecorded(c, o.State, recorded, where, in.everybody())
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

// everybody includes evacuated clusters.
func (in Input) everybody() []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			out = append(out, o.State)
		}
	}
	return out
}

// returns returns how many of the pool's replicas an earlier run set out to recreate in an emptied cluster.
func (p *pool) returns() int {
	return p.site.state.Record.Returns(regions.PoolSize{Name: p.name, Replicas: p.want})
}
