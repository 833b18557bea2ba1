package simulator

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// restorable gives a topology what a restore needs.
func restorable(w testTopology) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.HelperImage = "quorate:test" })
}

// withoutLostClusters deletes clusters from the topology, and with them the survival goal.
func (w testTopology) withoutLostClusters(lost ...string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		*t = *regions.RemainingTopology(t, func(cluster, _ string) bool { return slices.Contains(lost, cluster) })
	})
}

// withReplacedClusters has a new region in place of each lost one.
func (w testTopology) withReplacedClusters(lost ...string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Rollout.Order = nil
		for i := range t.Spec.Regions {
			if region := &t.Spec.Regions[i]; slices.Contains(lost, region.Clusters[0].Name) {
				c := &region.Clusters[0]
				region.Name, c.Name, c.Context = region.Name+"2", c.Name+"2", c.Context+"2"
				c.Zones = lists.Map(c.Zones, func(zone string) string { return zone + "2" })
			}
			t.Spec.Rollout.Order = append(t.Spec.Rollout.Order, t.Spec.Regions[i].Name)
		}
	})
}

// disaster is an etcd deployment with a writing client.
type disaster struct {
	*testSimulator
	file testTopology
	// original is the database that was installed first.
	original *fakeEtcd
}

// install applies the topology and writes the keys a and b. Snapshot "first" has only a, and snapshot "second" has both.
func (d *disaster) install() {
	d.mustApply(d.file, "install")
	d.original = d.fakeDB.(*fakeEtcd)
	d.mustPut("east", "a")
	d.mustPut("east", "b")
}

func (d *disaster) saveSnapshots() {
	d.recovery.snapshots["first"] = keyspace{}.withKey("a")
	d.recovery.snapshots["second"] = keyspace{}.withKey("a").withKey("b")
}

// put writes a key through a cluster's first replica. It returns the database that acknowledged the write, or nil.
func (d *disaster) put(cluster, key string) (acknowledged *fakeEtcd) {
	d.mutateLocked(func() {
		id := regions.ReplicaID{Cluster: cluster, Pool: "bank"}
		db := d.databaseOf(id).(*fakeEtcd)
		if e := db.members.byReplica(id); e != nil && db.isMemberLive(e) && !db.partitioned[id] && db.putKey(key) {
			acknowledged = db
		}
	})
	return acknowledged
}

func (d *disaster) mustPut(cluster, key string) {
	d.t.Helper()
	time.Sleep(5 * time.Second) // an election
	if d.put(cluster, key) == nil {
		d.t.Fatalf("%s did not acknowledge key %s\n%s", cluster, key, d.logTail())
	}
}

func (d *disaster) replicasIn(clusters ...string) (ids []regions.ReplicaID) {
	for _, r := range d.file.buildTopology(d.t).Replicas() {
		if slices.Contains(clusters, r.ID.Cluster) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// loseRegions takes the clusters' API servers and nodes down, and returns a function that brings them back.
func (d *disaster) loseRegions(clusters ...string) (bringBack func()) {
	return d.fail(Failure{Part: DomainRegion, Clusters: clusters, Replicas: d.replicasIn(clusters...)})
}

func (d *disaster) fail(loss Failure) (revert func()) {
	d.mutateLocked(func() { d.injectFailure(loss) })
	time.Sleep(time.Minute)
	return func() {
		d.mutateLocked(func() { d.revertFailure(loss) })
		time.Sleep(time.Minute)
	}
}

// isolate cuts replicas off from the other members of their database.
func (d *disaster) isolate(ids ...regions.ReplicaID) {
	d.mutateLocked(func() {
		for _, id := range ids {
			d.databaseOf(id).isolateReplica(id)
		}
	})
}

// killMembers damages the volumes of reachable clusters, so that their members crash-loop.
func (d *disaster) killMembers(clusters ...string) {
	for _, id := range d.replicasIn(clusters...) {
		d.damageVolume(id, func(v *fakePV) { v.damaged = true })
	}
}

// rebuildManually restarts replicas as the only members of a database with their current data. With the previous ID, that is `etcd
// --force-new-cluster`; with another, a manual restore.
func (d *disaster) rebuildManually(databaseID string, ids ...regions.ReplicaID) {
	d.mutateLocked(func() {
		db := newEtcdDatabase(d.Simulator, databaseID)
		for _, id := range ids {
			d.deletePodManually(id.Cluster, id.Ordinal)
			v := d.dataVolumeOf(id)
			member := new(*v.member)
			db.members, db.peerSchemes[id] = append(db.members, member), v.database.peerSchemes[id]
			member.bindToVolume(v)
			v.database = db
		}
		selectCurrentDatabase(d.Simulator)
	})
	time.Sleep(time.Minute)
}

// prepareRecovery plans a request as the CLI does, which also makes a static membership dynamic.
func (d *disaster) prepareRecovery(request planner.RecoveryRequest, id string) *preparedRun {
	d.t.Helper()
	w := withDynamicMembership(d.file)
	remaining := w.withoutLostClusters(request.Lost...).buildTopology(d.t)
	in := planner.Input{Topology: remaining, Profile: w.profileFor(remaining), Desired: desiredObjects(remaining, d.opts)}
	in, plan := PlanRecovery(d.t.Context(), d.Simulator, in, w.buildTopology(d.t), request)
	d.mutateLocked(func() { d.logf("--- %s plans %+v", id, request) })
	run := d.preparePlan(in, plan, id)
	if len(request.Lost) > 0 || !plan.Recovery.ReplacesData { // the file does not describe the result
		run.work.TopologyText, run.work.By.Topology, run.work.By.StatefulSetsDigest = "", "", ""
	}
	return run
}

func (d *disaster) mustRecover(request planner.RecoveryRequest, id string) {
	d.t.Helper()
	run := d.prepareRecovery(request, id)
	if err := run.executePlan(); err != nil || len(run.plan.Refusals) > 0 {
		d.t.Fatalf("%s ended with %s, refused with %v\n%s", id, describeRunError(err), run.plan.Refusals, d.logTail())
	}
}

func restoreRequest(snapshot string, lost ...string) planner.RecoveryRequest {
	return planner.RecoveryRequest{Operation: planner.OperationRestore, Snapshot: snapshot, Lost: lost}
}

func undoRequest(lost ...string) planner.RecoveryRequest {
	return planner.RecoveryRequest{Operation: planner.OperationUndo, Lost: lost}
}

func recoverRequest(lost ...string) planner.RecoveryRequest {
	return planner.RecoveryRequest{Operation: planner.OperationRecover, Lost: lost}
}

// keepRequest chooses the side that the lost clusters are not on.
func keepRequest(lost ...string) planner.RecoveryRequest {
	return planner.RecoveryRequest{Operation: planner.OperationRecover, Lost: lost, ChoosesSide: true, RequireSnapshot: true}
}

func confirmUnfenced(request planner.RecoveryRequest) planner.RecoveryRequest {
	request.Unfenced = request.Lost
	return request
}

// restoreRecords returns the records of the reachable clusters that are not lost.
func (d *disaster) restoreRecords(lost []string) (records []*regions.RestoreRecord) {
	d.readLocked(func() {
		for _, name := range lists.Difference(rolloutOrder, lost) {
			records = append(records, d.clusters[name].stateConfigMap.Restore)
		}
	})
	return records
}

// allVolumes returns the PVs of all clusters.
func (d *disaster) allVolumes() (volumes []*fakePV) {
	d.readLocked(func() {
		for _, c := range d.clusters {
			volumes = slices.AppendSeq(volumes, maps.Values(c.pvs))
		}
	})
	return volumes
}

// assertServes checks that the topology's replicas form one database with exactly these keys, and that every cluster records its ID.
func (d *disaster) assertServes(w testTopology, keys string) {
	d.t.Helper()
	time.Sleep(time.Minute)
	d.mu.Lock()
	defer d.mu.Unlock()
	replicas, db := w.buildTopology(d.t).Replicas(), d.fakeDB.(*fakeEtcd)
	if len(db.replicateLog()) != len(replicas) || db.voterCount() != len(replicas) {
		d.t.Fatalf("database %s has %d voters and %d connected members, want %d\n%s", db.id, db.voterCount(), len(db.replicateLog()),
			len(replicas), d.logTail())
	}
	for _, r := range replicas {
		v, recorded := d.dataVolumeOf(r.ID), d.clusters[r.ID.Cluster].stateConfigMap
		if v.database != db || strings.TrimSpace(v.data.keys) != keys || recorded.Database.ClusterID != db.id ||
			recorded.Restore.IsUnfinished() {
			d.t.Fatalf("%s has keys %q of database %s, want %q of %s; recorded are ID %s and %+v\n%s", r.ID, v.data.keys,
				v.database.id, keys, db.id, recorded.Database.ClusterID, recorded.Restore, d.logTail())
		}
	}
}

// assertVolumesSettled checks that a cluster's PVs are either a replica's, with their original reclaim policy, or held by another PVC.
func (d *disaster) assertVolumesSettled(cluster string) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.clusters[cluster]
	for _, v := range c.pvs {
		pvc, holder := c.pvcs[v.claimName], holderOf(c, v)
		inUse := pvc != nil && pvc.volume == v && v.reclaimPolicy == reclaimPolicyDelete && v.originalPolicy == ""
		if !inUse && (holder == nil || holder.terminating) {
			d.t.Errorf("%s: PV %s is neither in use nor held: %+v\n%s", cluster, v.name, v, d.logTail())
		}
	}
	if len(c.workspaces) > 0 {
		d.t.Errorf("%s still has %d helper pods\n%s", cluster, len(c.workspaces), d.logTail())
	}
}

// assertRemoved checks that a lost cluster has a tombstone, and cannot start a replica unless the user confirmed that.
func (d *disaster) assertRemoved(lost string, request planner.RecoveryRequest) {
	d.t.Helper()
	if !slices.Contains(request.Unfenced, lost) {
		d.assertVolumesSettled(lost)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range lists.Difference(rolloutOrder, request.Lost) {
		if c := d.clusters[name]; !c.stateConfigMap.Tombstones.Has(lost) || c.stateConfigMap.Clusters[lost] != "" ||
			slices.Contains(slices.Concat(c.term.Quorum.Voters, c.term.Quorum.PreviousVoters), lost) {
			d.t.Errorf("%s has not removed %s: %+v %+v\n%s", name, lost, c.stateConfigMap.Clusters, c.term, d.logTail())
		}
	}
	c := d.clusters[lost]
	_, startable := findStartableReplica(c, nil)
	if startable || !slices.Contains(request.Unfenced, lost) && len(c.pods)+len(c.pvcs) > 0 {
		d.t.Errorf("%s is not fenced\n%s", lost, d.logTail())
	}
}

// assertAnnounced checks that the recorded result describes the restored data, and that the revision has not decreased.
func (d *disaster) assertAnnounced(lost []string, keys string, revisionBefore int64) {
	d.t.Helper()
	for _, record := range d.restoreRecords(lost) {
		data := cmp.Or(record.Data, &regions.RestoredData{})
		count := int64(len(strings.Fields(keys)))
		if data.Keys != count || data.Revision != count+1 || data.StartRevision <= revisionBefore {
			d.t.Errorf("announced %+v, want keys %q above revision %d", data, keys, revisionBefore)
		}
	}
}
