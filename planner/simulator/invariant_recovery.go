package simulator

import (
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// This file has the invariants of `backup restore` and `recover`. A side is the volumes of one database.

// recoveryState is the simulator's state across restores and recoveries.
type recoveryState struct {
	databases map[string]*fakeEtcd // the restored databases, by ID
	snapshots map[string]keyspace  // the snapshot files, by digest; any other digest is that of an empty database
	requests  map[*planner.Plan]recoveryRun
	// protectsVolumes is set from a restore or recovery until the next run of another kind.
	protectsVolumes bool
}

func newRecoveryState() recoveryState {
	return recoveryState{databases: map[string]*fakeEtcd{}, snapshots: map[string]keyspace{}, requests: map[*planner.Plan]recoveryRun{}}
}

// recoveryRun is what the user asked a restore or recovery to do. The invariants derive from it, and not from the plan.
type recoveryRun struct {
	file         *regions.Topology // may also list the lost clusters
	snapshotFile *keyspace         // nil unless the run restores a file
	undo         bool
	// remaining are the clusters that the database continues in. lost are the others, and unfenced those of them that the user confirmed.
	remaining, lost, unfenced []string
	members                   []regions.ReplicaID // the replicas of the remaining clusters
}

func (r recoveryRun) isRecovery() bool { return len(r.remaining) > 0 }

// namedVolumes returns the PVs that a replica would start with, in those of the clusters that are reachable.
func namedVolumes(f *Simulator, clusters []string) []*fakePV {
	var out []*fakePV
	for _, name := range clusters {
		c := f.clusters[name]
		for _, volume := range slices.Sorted(maps.Keys(c.pvs)) {
			v := c.pvs[volume]
			pvc := c.pvcs[v.claimName]
			if !c.apiUnreachable && (pvc != nil && pvc.volume == v || v.claimUID == "" && v.claimName == v.retention.PVC) {
				out = append(out, v)
			}
		}
	}
	return out
}

// checkNoOtherSideNamed checks that restored and other volumes never have replicas' PVC names at the same time.
func (r *simulatedRun) checkNoOtherSideNamed(v *fakePV) {
	fenced := slices.DeleteFunc(slices.Concat(r.remaining, r.lost), func(name string) bool { return slices.Contains(r.unfenced, name) })
	for _, other := range namedVolumes(r.sim, fenced) {
		if other.database != v.database && (v.restoredFrom != nil || other.restoredFrom != nil) {
			r.sim.reportViolation("%s got the PVC name %s while %s, which belongs to another database, had the name %s", v.name,
				v.claimName, other.name, other.claimName)
		}
	}
}

// checkRecoveryReplicaCount replaces the checks of a replica count change, because a recovery stops and starts all replicas at once.
func (r *simulatedRun) checkRecoveryReplicaCount(s *fakeStatefulSet, replicas int) {
	if replicas < s.spec.replicas && r.snapshotFile != nil {
		r.checkStagedBeforeStop(s)
	}
	for i := s.spec.replicas; i < replicas && !r.sim.topology.IsReadPool(s.setName); i++ {
		v := r.sim.dataVolumeOf(s.replicaID(i))
		if !r.undo && (!v.isIntact() || v.member == nil && r.sim.declaredDatabase() == nil) {
			r.sim.reportViolation("%s was started without restored data", s.replicaID(i))
		}
	}
}

// checkStagedBeforeStop checks that every replica's volume has been restored from the file.
func (r *simulatedRun) checkStagedBeforeStop(s *fakeStatefulSet) {
	for _, id := range r.members {
		if !slices.ContainsFunc(slices.Collect(maps.Values(r.sim.clusters[id.Cluster].pvs)), func(v *fakePV) bool {
			return v.restoredFrom != nil && *v.restoredFrom == *r.snapshotFile && v.member.replica == id && !v.member.started
		}) {
			r.sim.reportViolation("%s/%s was stopped before the data of %s was restored and verified", s.fakeCluster.name, s.setName, id)
		}
	}
}

// checkOtherSideStopped checks that no run starts a replica while another database runs, or could start, in a cluster of its topology that
// it can reach.
func (r *simulatedRun) checkOtherSideStopped(s *fakeStatefulSet, replicas int) {
	for i := s.spec.replicas; i < replicas; i++ {
		side := r.sim.database
		if v := r.sim.dataVolumeOf(s.replicaID(i)); v != nil && v.database != nil {
			side = v.database.databaseState
		}
		for _, name := range slices.Concat(remainingClusters(r.sim), r.lost) {
			if other, found := findStartableReplica(r.sim.clusters[name], side); found && !r.undoesMixedVolumes(other) {
				r.sim.reportViolation("%s was started while %s, which belongs to another database, ran or could start", s.replicaID(i),
					other)
			}
		}
	}
}

// undoesMixedVolumes reports whether an undo brings back a volume that already belonged to another database before the restore.
func (r *simulatedRun) undoesMixedVolumes(id regions.ReplicaID) bool {
	v := r.sim.dataVolumeOf(id)
	return r.undo && v != nil && v.restoredFrom == nil && v.database.databaseState != r.sim.database
}

// findStartableReplica returns a replica of another database whose process runs, or that its StatefulSet would start.
func findStartableReplica(c *fakeCluster, except *databaseState) (regions.ReplicaID, bool) {
	isOther := func(v *fakePV) bool { return v != nil && v.database != nil && v.database.databaseState != except }
	if c.apiUnreachable {
		return regions.ReplicaID{}, false
	}
	for _, p := range c.sortedPods() {
		if p.isProcessRunning() && isOther(p.dataVolume) {
			return p.id, true
		}
	}
	for _, s := range c.sortedStatefulSets() {
		for i := range s.spec.replicas {
			if isOther(c.sim.dataVolumeOf(s.replicaID(i))) {
				return s.replicaID(i), true
			}
		}
	}
	return regions.ReplicaID{}, false
}

// checkHoldsRemainingLeases is the lock invariant of a run that declares clusters lost: it holds the Lease of every remaining cluster.
func (r *simulatedRun) checkHoldsRemainingLeases(cluster, op string) {
	for _, name := range r.remaining {
		if !r.sim.clusters[name].lease.isHeldBy(r.id, r.sim.now()) {
			r.sim.reportViolation("%s in %s by run %s, which did not hold the Lease of remaining cluster %s", op, cluster, r.id, name)
		}
	}
}
