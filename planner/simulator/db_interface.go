package simulator

import (
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// fakeDatabase is the behaviour of a simulated database. Each implementation has a db_ file named after its profile, and embeds
// genericDatabase for the defaults.
type fakeDatabase interface {
	replicaLifecycle
	commandHandler
	databaseInvariants
}

// replicaLifecycle is how the database reacts to replicas starting and stopping.
type replicaLifecycle interface {
	// startProcess starts a pod's process. It returns the container's waiting reason, or "" if the process runs.
	startProcess(p *fakePod) (waiting string)
	// finishStartup is called once the process has started, and reports whether the pod is ready.
	finishStartup(p *fakePod) (ready bool)
	onReplicaUp(id regions.ReplicaID)
	onReplicaDown(id regions.ReplicaID)
	// isolateReplica partitions a running replica from the others.
	isolateReplica(id regions.ReplicaID)
}

// commandHandler runs commands in the containers of the replicas.
type commandHandler interface {
	execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult
	isMutatingCommand(argv []string) bool
	// affectedCluster returns the cluster that a command changes when it runs in the given replica.
	affectedCluster(queried regions.ReplicaID, argv []string) string
}

// databaseInvariants is the database-specific part of the invariant checks.
type databaseInvariants interface {
	// voterCount returns the number of replicas of which the database needs a majority.
	voterCount() int
	// isVoting reports whether a current member may hold voters.
	isVoting(e *databaseMember) bool
	// replication returns how the database places its voters on those members.
	replication() judge.Config
	// checkDisruption is called when a run takes a replica down.
	checkDisruption(p *fakePod)
	// checkVolumeDiscard is called when a run discards a member's volume.
	checkVolumeDiscard(e *databaseMember)
}

// fakeDatabaseFactories is keyed by profile name. Other profiles get fakeDeclared.
func fakeDatabaseFactories() map[string]func(genericDatabase) fakeDatabase {
	return map[string]func(genericDatabase) fakeDatabase{
		"cockroachdb": newFakeCockroachDB,
		"etcd":        newFakeEtcd,
	}
}

func (d *databaseState) fakeForProfile(profile string) fakeDatabase {
	if create := fakeDatabaseFactories()[profile]; create != nil {
		return create(genericDatabase{d})
	}
	if existing := d.sim.declaredDatabase(); existing != nil { // the profile's directory has moved
		return existing
	}
	return newFakeDeclared(genericDatabase{d})
}
