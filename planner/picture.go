package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// picture is the desired and observed state from which a plan is built. Operations do not modify it.
type picture struct {
	Input
	sites   []*site                // in rollout order
	answers []regions.ClusterState // of the available clusters, in the same order; empty if offline
	slots   []regions.ReplicaID    // the replicas behind the seed DNS names
	// initialised is set if a state ConfigMap or a ready replica shows that the database has data. The survival goal then applies.
	initialised bool
	// leavers are the clusters that are being removed. fullTopology includes all of them, even untouched ones.
	leavers []leaver
	wide    *regions.Topology
	// removed is set if earlier steps have removed all replicas that are to go (see stateAfterClusterRemoval).
	removed bool
	// spreading is set if the plan continues a multi-region expansion. It is determined by withMembershipChanges.
	spreading bool
}

func newPicture(in Input) *picture {
	// The caller may already have done this for its own output; the call is idempotent.
	in.Observed = Heard(in.Topology, in.Without, in.Observed)
	wide := in.Topology
	leavers, in := leaversOf(in)
	pic := &picture{Input: in, answers: in.states(), slots: Slots(in), leavers: leavers, wide: wide}
	pic.initialised = regions.HoldsData(in.Topology, pic.answers)
	for _, c := range in.Topology.OrderedClusters() {
		pic.sites = append(pic.sites, newSite(pic, c))
	}
	return pic
}

// Slots returns the replicas behind the seed DNS names, keeping the recorded assignment where possible.
func Slots(in Input) []regions.ReplicaID {
	return regions.Slots(in.Topology, regions.RecordedSlots(in.states()))
}

func (pic *picture) incomplete() bool { return len(pic.away()) > 0 }

func (pic *picture) pools() []*pool {
	var out []*pool
	for _, s := range pic.sites {
		out = append(out, s.pools...)
	}
	return out
}

// findPool returns a replica's pool, or nil if the topology has none.
func (pic *picture) findPool(id regions.ReplicaID) *pool {
	pools := pic.pools()
	if at := slices.IndexFunc(pools, func(p *pool) bool { return p.site.name == id.Cluster && p.name == id.Pool }); at >= 0 {
		return pools[at]
	}
	return nil
}

func (pic *picture) wanted() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, p := range pic.pools() {
		out = append(out, p.firstReplicas(p.want)...)
	}
	return out
}

func (pic *picture) serves(id regions.ReplicaID) bool {
	return slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool {
		pod := FindPod(s, id)
		return pod != nil && pod.Up()
	})
}

// initIntent returns the run that started to initialise the database, and the replica that it used, from the first state ConfigMap that
// has them. Both are empty if there was no attempt.
func (pic *picture) initIntent() (run, replica string) {
	for _, s := range pic.answers {
		if d := s.Record.Database; d.IntentRun != "" || d.IntentReplica != "" {
			return d.IntentRun, d.IntentReplica
		}
	}
	return "", ""
}
