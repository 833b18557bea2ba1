package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
	"quorate.dev/quorate/regions/replicas"
)

// planState is the desired and observed state from which a plan is built. Operations do not modify it.
type planState struct {
	Input
	clusters      []*targetCluster       // in rollout order
	clusterStates []regions.ClusterState // of the available clusters, in the same order; empty if offline
	seeds         []regions.ReplicaID    // the replicas behind the seed DNS names
	stage         lifecycle.Stage
	// running is set if the engine checks a step.
	running *StepCheck
	// removedClusters are the clusters that are being removed. fullTopology includes all of them, even untouched ones.
	removedClusters []removedCluster
	fullTopology    *regions.Topology
	// restoring is set if the members get restored data, so that none may bootstrap the database.
	restoring bool
	// lostClusters are the clusters that a restore or recovery continues without.
	lostClusters []lostCluster
	// scaleDownDone is set if earlier steps have removed all replicas that are to go (see stateAfterClusterRemoval).
	scaleDownDone bool
	// expandingRegions is set if the plan continues a multi-region expansion. It is determined by withMembershipChanges.
	expandingRegions bool
	// approvesProfile is set if a changed directory profile is reason enough for a run.
	approvesProfile bool
	// appliesDatabaseSettings is set if the plan reconciles the database's configuration and spec.preferredLeaderRegions.
	appliesDatabaseSettings bool
	// restoreSource is the data with which an installation initialises the database, if any.
	restoreSource *archive.Source
	// keepsBootstrapOpen is set in a recovery whose survivors bootstrap.
	keepsBootstrapOpen bool
	// scope selects the pools that an operation sees.
	scope poolScope
	// allowsTombstoned is set if the operations themselves handle a topology file that lists tombstoned clusters.
	allowsTombstoned bool
}

func newPlanState(in Input) *planState {
	// The caller may already have done this for its own output; the call is idempotent.
	in.Observed = MajorityView(in.Topology, in.ExcludedRegions, in.Observed)
	full := in.Topology
	removed, in := findRemovedClusters(in)
	ps := &planState{Input: in, clusterStates: in.availableStates(), seeds: SeedReplicas(in), removedClusters: removed, fullTopology: full}
	seen := regions.LifecycleEvidence(in.Topology, ps.clusterStates)
	ps.stage = seen.Stage() // the pools depend only on whether it is installed
	for _, c := range in.Topology.OrderedClusters() {
		ps.clusters = append(ps.clusters, newTargetCluster(ps, c))
	}
	if !ps.stage.IsInstalled() {
		ps.stage = ps.withServiceEvidence(seen).Stage()
	}
	return ps
}

// SeedReplicas returns the replicas behind the seed DNS names, keeping the recorded assignment where possible.
func SeedReplicas(in Input) []regions.ReplicaID {
	in = SeparateTombstonedClusters(in)
	return regions.AssignSeeds(in.Topology, regions.RecordedSeeds(in.availableStates()))
}

func (ps *planState) hasUnavailableCluster() bool { return len(ps.unavailableClusters()) > 0 }

// allPools returns the pools that are in scope. By default, those are the members'.
func (ps *planState) allPools() []*pool { return lists.FlatMap(ps.clusters, ps.poolsIn) }

// findPool returns a replica's pool, or nil if the topology has none.
func (ps *planState) findPool(id regions.ReplicaID) *pool {
	pools := ps.everyPool()
	if at := slices.IndexFunc(pools, func(p *pool) bool { return p.cluster.name == id.Cluster && p.name == id.Pool }); at >= 0 {
		return pools[at]
	}
	return nil
}

func (ps *planState) desiredReplicas() []regions.ReplicaID {
	return lists.FlatMap(ps.allPools(), func(p *pool) []regions.ReplicaID { return p.firstReplicas(p.want) })
}

// observe returns a replica without a pod if its cluster is unavailable.
func (ps *planState) observe(id regions.ReplicaID) replicas.Replica {
	if state := findClusterState(ps.clusterStates, id.Cluster); state != nil {
		return replicas.Of(*state, id)
	}
	return replicas.Replica{ID: id}
}

func (ps *planState) isReady(id regions.ReplicaID) bool { return ps.observe(id).IsUp() }

// recordedInitAttempt returns the run that started to initialise the database, and the replica that it used, from the first state
// ConfigMap that has them. Both are empty if there was no attempt.
func (ps *planState) recordedInitAttempt() (run, replica string) {
	for _, s := range ps.clusterStates {
		if database := s.Stored.Database; database.IntentRun != "" || database.IntentReplica != "" {
			return database.IntentRun, database.IntentReplica
		}
	}
	return "", ""
}
