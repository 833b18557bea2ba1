package planner

import "slices"

// recordDatabaseIDEarly records the database ID if a ready replica can report it. The ID may be missing after a crash, or if quorate did
// not install the database.
func recordDatabaseIDEarly(ps *planState, b *planBuilder) {
	if !ps.mayHaveDatabaseID() && ps.canQueryDatabaseID() {
		recordDatabaseID(ps, b)
	}
}

// recordDatabaseIDLate records the ID after all other steps, if no replica could report it earlier.
func recordDatabaseIDLate(ps *planState, b *planBuilder) {
	if !ps.mayHaveDatabaseID() && !ps.canQueryDatabaseID() {
		recordDatabaseID(ps, b)
	}
}

// mayHaveDatabaseID reports whether a state ConfigMap has the ID, or an unavailable cluster's state ConfigMap may have it.
func (ps *planState) mayHaveDatabaseID() bool {
	return len(ps.unavailableMemberClusters()) > 0 || ps.hasDatabaseID()
}

func (ps *planState) hasDatabaseID() bool { return ps.databaseID() != "" }

// canQueryDatabaseID reports whether a ready replica can report the ID. An init command must run in seed 0; otherwise any replica will
// do.
func (ps *planState) canQueryDatabaseID() bool {
	if ps.Profile.Hooks.Init == nil {
		return slices.ContainsFunc(ps.desiredReplicas(), ps.isReady)
	}
	return len(ps.seeds) > 0 && ps.isReady(ps.seeds[0])
}

// recordDatabaseID gets the ID from the init command, if there is one: a ready replica reports that the database is already initialised. In
// an unready replica the command could bootstrap a second database, so the plan first waits for seed 0.
func recordDatabaseID(ps *planState, b *planBuilder) {
	if len(ps.seeds) == 0 {
		return // no replicas
	}
	if ps.Profile.Hooks.Init == nil {
		recordIDFromReplicas(ps, b, "the database is running, but no cluster has recorded its ID")
		return
	}
	seed := ps.seeds[0]
	b.chainStep(Step{
		ID: "init/ready", Kind: KindWait, Cluster: seed.Cluster, Region: ps.Topology.RegionOf(seed.Cluster),
		Summary: "Wait for " + seed.String() + " to become ready", Why: "quorate reads the database ID from this replica, which must be " +
			"ready to report it",
		Payload: Payload{Condition: ConditionReady, Targets: ps.seeds[:1]},
	})
	addInitStep(ps, b, "Record the database ID", "the database is running, but no cluster has recorded its ID")
}

// recordIDFromReplicas records the ID of a database without an init command. All replicas must report the same ID.
func recordIDFromReplicas(ps *planState, b *planBuilder, why string) {
	if ps.Profile.Hooks.ClusterID == nil {
		return
	}
	b.chainStep(Step{
		ID: "record", Kind: KindHook, Summary: "Record the database ID", Why: why,
		Payload: Payload{Hook: HookClusterID},
	})
}
