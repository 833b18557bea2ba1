package planner

import "slices"

// identify records the database ID if a ready replica can report it. The ID may be missing after a crash, or if quorate did not install
// the database.
func identify(pic *picture, d *draft) {
	if !pic.mayHaveDatabaseID() && pic.canQueryDatabaseID() {
		recordDatabase(pic, d)
	}
}

// identifyLate records the ID after all other steps, if no replica could report it earlier.
func identifyLate(pic *picture, d *draft) {
	if !pic.mayHaveDatabaseID() && !pic.canQueryDatabaseID() {
		recordDatabase(pic, d)
	}
}

// mayHaveDatabaseID reports whether a state ConfigMap has the ID, or an unavailable cluster's state ConfigMap may have it.
func (pic *picture) mayHaveDatabaseID() bool { return pic.incomplete() || pic.hasDatabaseID() }

func (pic *picture) hasDatabaseID() bool { return pic.databaseID() != "" }

// canQueryDatabaseID reports whether a ready replica can report the ID. An init command must run in seed 0; otherwise any replica will
// do.
func (pic *picture) canQueryDatabaseID() bool {
	if pic.Profile.Hooks.Init == nil {
		return slices.ContainsFunc(pic.wanted(), pic.serves)
	}
	return len(pic.slots) > 0 && pic.serves(pic.slots[0])
}

// recordDatabase gets the ID from the init command, if there is one: a ready replica reports that the database is already initialised. In
// an unready replica the command could bootstrap a second database, so the plan first waits for seed 0.
func recordDatabase(pic *picture, d *draft) {
	if len(pic.slots) == 0 {
		return // no replicas
	}
	if pic.Profile.Hooks.Init == nil {
		recordID(pic, d, "the database is running, but no cluster has recorded its ID")
		return
	}
	slot := pic.slots[0]
	d.link(Step{
		ID: "init/ready", Kind: KindWait, Cluster: slot.Cluster, Region: pic.Topology.RegionOf(slot.Cluster),
		Summary: "Wait for " + slot.String() + " to become ready", Why: "only a ready replica is certain to belong to this database",
		Payload: Payload{Condition: ConditionReady, Targets: pic.slots[:1]},
	})
	initialise(pic, d, "Record the database ID", "the database is running, but no cluster has recorded its ID")
}

// recordID records the ID of a database without an init command. All replicas must report the same ID.
func recordID(pic *picture, d *draft, why string) {
	if pic.Profile.Hooks.ClusterID == nil {
		return
	}
	d.link(Step{
		ID: "record", Kind: KindHook, Summary: "Record the database ID", Why: why,
		Payload: Payload{Hook: HookClusterID},
	})
}
