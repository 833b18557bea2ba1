package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// picture has everything that a plan is made from: what is wanted, and what was seen. It does not change while the plan is made.
type picture struct {
	Input
	sites   []*site                // in rollout order: regions as ordered, clusters as listed
	answers []regions.ClusterState // of the clusters that answered, in that order; empty if the plan is offline
	slots   []regions.ReplicaID    // the replicas behind the seed names
	// initialised: the database is known to have data, so promises are in force. Either a record says so, or some replica serves already.
	initialised bool
	// leavers are the clusters that leave. wide is the topology with all of them, also those that have no site.
	leavers []leaver
	wide    *regions.Topology
	// removed: earlier steps have removed all replicas that go (staying).
	removed bool
	// spreading: the plan takes the database further over its regions (onTheWay). It is known once the moves are.
	spreading bool
}

func newPicture(in Input) *picture {
	// The caller may have done this already, for what is shown beside the plan. Doing it twice changes nothing.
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

// Slots returns the replicas behind the seed names. Recorded ones are kept if possible.
func Slots(in Input) []regions.ReplicaID {
	return regions.Slots(in.Topology, regions.RecordedSlots(in.states()))
}

// incomplete reports whether the plan leaves some cluster alone.
func (pic *picture) incomplete() bool { return len(pic.away()) > 0 }

// pools returns the pools of all clusters.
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

// wanted returns the replicas that the topology asks for, in all clusters.
func (pic *picture) wanted() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, p := range pic.pools() {
		out = append(out, p.firstReplicas(p.want)...)
	}
	return out
}

// serves reports whether a replica was seen to serve.
func (pic *picture) serves(id regions.ReplicaID) bool {
	return slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool {
		pod := FindPod(s, id)
		return pod != nil && pod.Up()
	})
}

// initIntent returns the run that began to initialise the database, and in which replica, from the first record that says so,
// in rollout order. Both are empty if none began.
func (pic *picture) initIntent() (run, replica string) {
	for _, s := range pic.answers {
		if d := s.Record.Database; d.IntentRun != "" || d.IntentReplica != "" {
			return d.IntentRun, d.IntentReplica
		}
	}
	return "", ""
}
