package regions

import (
	"cmp"
	"slices"
)

// Term is what a cluster's Lease stores besides its holder: the run's epoch and the lock quorum.
type Term struct {
	// Epoch increases with every run, so that the writes of a stale run can be fenced. It is 0 if not recorded.
	Epoch  int        `json:"epoch,omitempty"`
	Quorum LockQuorum `json:"electorate,omitzero"`
}

// EpochAnnotation stores the epoch of the last run that fenced a StatefulSet.
const EpochAnnotation = "quorate.dev/epoch"

// LockQuorum is the set of clusters whose Leases form the deployment lock: a run needs a majority of them. Any two majorities intersect,
// so only one run can hold the lock, even while a region is unreachable.
//
// The set changes in two transitions, like Raft's joint consensus (Ongaro and Ousterhout 2014, §6). The first lists both the new and the
// previous voters, and a run then needs a majority of each. Once a majority of each has stored it, the second lists only the new voters.
type LockQuorum struct {
	Epoch          int      `json:"epoch,omitempty"`   // of the run that set it; 0: not set by a run
	Version        int      `json:"version,omitempty"` // increases with each transition in that run
	Voters         []string `json:"voters,omitempty"`  // sorted
	PreviousVoters []string `json:"former,omitempty"`  // the previous voters, during joint consensus
}

// DeclaredLockVoters returns the sorted clusters that should be in the lock quorum: the first cluster of each region, so that a region
// outage costs only one vote. Clusters that are being removed, or have only read replicas, have no vote.
func DeclaredLockVoters(t *Topology) []string {
	return WithoutRemovedClusters(t).firstClusterPerRegion(func(string) bool { return true })
}

// firstClusterPerRegion returns the first matching cluster of each region, sorted.
func (t *Topology) firstClusterPerRegion(counts func(cluster string) bool) []string {
	var out []string
	for _, region := range t.Spec.Regions {
		if i := slices.IndexFunc(region.Clusters, func(c Cluster) bool { return !c.HasOnlyReadReplicas() && counts(c.Name) }); i >= 0 {
			out = append(out, region.Clusters[i].Name)
		}
	}
	slices.Sort(out)
	return out
}

// ObservedTerm returns the latest epoch and lock quorum. It reads the state ConfigMaps and StatefulSets as well as the Leases, because a
// Lease may have been deleted.
func ObservedTerm(t *Topology, states []ClusterState) Term {
	var epochs []int
	for _, s := range states {
		inCluster := []int{s.Stored.Epoch}
		if s.Lease != nil && s.Lease.Term != nil {
			inCluster = append(inCluster, s.Lease.Term.Epoch)
		}
		for _, set := range s.StatefulSets {
			inCluster = append(inCluster, set.Epoch)
		}
		epochs = append(epochs, slices.Max(slices.DeleteFunc(append(inCluster, 0), func(n int) bool { return n > maxEpoch })))
	}
	return Term{Epoch: LatestEpoch(epochs), Quorum: NewestLockQuorum(t, states)}
}

// NewestLockQuorum returns the newest lock quorum in any Lease, without verifying it (see ObservedLockQuorum). If no run has set one, it
// returns one recorded cluster per region, or the topology's voters if no cluster is recorded.
func NewestLockQuorum(t *Topology, states []ClusterState) LockQuorum {
	newest := LockQuorum{}
	for _, s := range states {
		if s.Lease != nil && s.Lease.Term != nil {
			newest = newest.Newer(s.Lease.Term.Quorum)
		}
	}
	if newest.Epoch > 0 {
		return newest
	}
	recorded := map[string]bool{}
	for _, s := range states {
		for cluster := range s.Stored.Clusters {
			recorded[cluster] = true
		}
	}
	return LockQuorum{Voters: t.firstClusterPerRegion(func(cluster string) bool { return len(recorded) == 0 || recorded[cluster] })}
}

// Newer returns the lock quorum with the higher epoch and version. Crashed runs may have left different ones in different clusters.
func (e LockQuorum) Newer(other LockQuorum) LockQuorum {
	if cmp.Or(cmp.Compare(other.Epoch, e.Epoch), cmp.Compare(other.Version, e.Version)) > 0 {
		return other
	}
	return e
}

// WithEpoch returns the same lock quorum, set again by the run with this epoch. Until a majority stores it, an older one may still
// reappear.
func (e LockQuorum) WithEpoch(epoch int) LockQuorum {
	e.Epoch, e.Version = epoch, 1
	return e
}

// HasMajority reports whether the clusters for which has returns true are a majority of the voters and, during joint consensus, of the
// previous voters.
func (e LockQuorum) HasMajority(has func(cluster string) bool) bool {
	return isMajority(e.Voters, has) && (len(e.PreviousVoters) == 0 || isMajority(e.PreviousVoters, has))
}

// MajoritySize returns the number of voters that a run needs.
func (e LockQuorum) MajoritySize() int { return len(e.Voters)/2 + 1 }

func isMajority(voters []string, has func(string) bool) bool {
	n := 0
	for _, cluster := range voters {
		if has(cluster) {
			n++
		}
	}
	return n > len(voters)/2
}

// WithoutClusters returns the lock quorum without the clusters that the user has temporarily excluded.
func (e LockQuorum) WithoutClusters(clusters []string) LockQuorum {
	gone := func(cluster string) bool { return slices.Contains(clusters, cluster) }
	e.Voters = slices.DeleteFunc(slices.Clone(e.Voters), gone)
	e.PreviousVoters = slices.DeleteFunc(slices.Clone(e.PreviousVoters), gone)
	return e
}

// NextTransition returns the next lock quorum on the way to the given voters. done is true if no transition is needed.
func (e LockQuorum) NextTransition(voters []string) (next LockQuorum, done bool) {
	switch {
	case len(e.PreviousVoters) > 0:
		return LockQuorum{Epoch: e.Epoch, Version: e.Version + 1, Voters: e.Voters}, false // finish the pending change first
	case slices.Equal(e.Voters, voters):
		return e, true
	}
	return LockQuorum{Epoch: e.Epoch, Version: e.Version + 1, Voters: voters, PreviousVoters: e.Voters}, false
}
