package fleet

import (
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// played is the behaviour of a simulated database. Each implementation has a db_ file named after its profile, and embeds genericDatabase
// for the defaults.
type played interface {
	membership
	client
	oversight
}

// membership is how the database reacts to replicas starting and stopping.
type membership interface {
	// admits starts a pod's process. It returns the container's waiting reason, or "" if the process runs.
	admits(p *pod) (waiting string)
	// begins is called once the process has started, and reports whether the pod is ready.
	begins(p *pod) (ready bool)
	joined(id regions.ReplicaID)
	left(id regions.ReplicaID)
	// isolate partitions a running replica from the others.
	isolate(id regions.ReplicaID)
}

// client runs commands in the containers of the replicas.
type client interface {
	exec(id regions.ReplicaID, argv []string) rollout.ExecResult
	changes(argv []string) bool
	// concerned returns the cluster that a command changes when it runs in the given replica.
	concerned(asked regions.ReplicaID, argv []string) string
}

// oversight is the database-specific part of the invariant checks.
type oversight interface {
	// size returns the number of replicas of which the database needs a majority.
	size() int
	// printVoters returns the output of the profile's voters command, or false if the voters are not known yet.
	printVoters(argv []string) (stdout string, known bool)
	// checkTakenDown is called when a run takes a replica down.
	checkTakenDown(p *pod)
	// checkGivenUp is called when a run discards a member's volume.
	checkGivenUp(e *entry)
}

// databases is keyed by profile name. Other profiles get genericDatabase.
func databases() map[string]func(generic) played {
	return map[string]func(generic) played{
		"cockroachdb": newCockroachDB,
		"etcd":        newEtcd,
	}
}

func (d *database) playedAs(profile string) played {
	if create := databases()[profile]; create != nil {
		return create(generic{d})
	}
	return generic{d}
}
