package planner_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const (
	recordedDatabaseID = "111"
	testSnapshot       = "sha256:aa"
	testRestoreID      = "0123abcd"
)

// recoveryFixture is the input of BuildRecovery for an installed database whose replicas all serve. Tests edit it in place.
type recoveryFixture struct {
	*testing.T
	in      planner.Input
	request planner.RecoveryRequest
	members regions.DatabaseMembers
}

func newRecoveryFixture(t *testing.T, profile, layout string) *recoveryFixture {
	t.Helper()
	c := newMemberFixture(t, profile, layout)
	c.setLayout(layout, "helperImage: example.com/quorate:1")
	f := &recoveryFixture{T: t, in: c.buildInput(), members: c.members}
	f.request.Operation = planner.OperationRecover
	for i := range f.in.Observed {
		state := &f.in.Observed[i].State
		state.Stored.Database.ClusterID = recordedDatabaseID
		for j := range state.PVCs {
			pvc := &state.PVCs[j]
			pvc.UID, pvc.Volume = "uid-"+pvc.Name, "old-"+pvc.Name
		}
		for _, pod := range state.Pods {
			f.in.Reports = append(f.in.Reports, regions.ReplicaReport{
				Replica: pod.ID, HasQuorumRead: true, DatabaseID: recordedDatabaseID, Revision: 50, Members: c.members,
			})
		}
	}
	if profile == "generic" {
		f.in.Reports = nil
	}
	f.setEtcdArguments("--data-dir=/data/etcd")
	return f
}

// setEtcdArguments gives the desired StatefulSets a container that mounts its PVC at /data.
func (f *recoveryFixture) setEtcdArguments(args ...any) {
	for _, objects := range f.in.Desired {
		for i, object := range objects {
			if object["kind"] != "StatefulSet" {
				continue
			}
			objects[i] = maps.Clone(object)
			objects[i]["spec"] = map[string]any{
				"podManagementPolicy":  "Parallel",
				"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}}},
				"template": map[string]any{"spec": map[string]any{"containers": []any{map[string]any{
					"name": "etcd", "command": append([]any{"etcd"}, args...),
					"volumeMounts": []any{map[string]any{"name": "data", "mountPath": "/data"}},
				}}}},
			}
		}
	}
}

func (f *recoveryFixture) buildPlan() *planner.Plan { return planner.BuildRecovery(f.in, f.request) }

func (f *recoveryFixture) observation(cluster string) *planner.Observation {
	return &f.in.Observed[slices.IndexFunc(f.in.Observed, func(o planner.Observation) bool { return o.Cluster == cluster })]
}

func (f *recoveryFixture) state(cluster string) *regions.ClusterState {
	return &f.observation(cluster).State
}

func (f *recoveryFixture) remainingClusters() []string {
	return regions.ClusterNames(regions.WithoutRemovedClusters(f.in.Topology))
}

// declareLost marks clusters as being removed, as a session does for --lost.
func (f *recoveryFixture) declareLost(clusters ...string) {
	file := f.in.Topology
	remaining := regions.WithoutClusters(file, clusters)
	f.in.Topology = regions.WithRemovedClusters(remaining, regions.ClustersOutside(remaining, file, nil, nil, load.ParseRecorded))
	f.request.Lost = clusters
}

func (f *recoveryFixture) makeUnreachable(clusters ...string) {
	for _, name := range clusters {
		*f.observation(name) = planner.Observation{Cluster: name, Unreachable: "no route"}
		f.dropReports(name)
	}
}

func (f *recoveryFixture) dropReports(cluster string) {
	f.in.Reports = lists.Filter(f.in.Reports, func(r regions.ReplicaReport) bool { return r.Replica.Cluster != cluster })
}

// editReports edits the reports from the given clusters, which are separated by spaces.
func (f *recoveryFixture) editReports(clusters string, edit func(*regions.ReplicaReport)) {
	for i := range f.in.Reports {
		if slices.Contains(strings.Fields(clusters), f.in.Reports[i].Replica.Cluster) {
			edit(&f.in.Reports[i])
		}
	}
}

func withoutLeader(r *regions.ReplicaReport) { r.HasQuorumRead, r.NoLeader = false, true }

func withFailedExec(r *regions.ReplicaReport) {
	*r = regions.ReplicaReport{Replica: r.Replica, Unqueried: true, Problem: "exec is forbidden"}
}

// withLeaderButNoReads is the report during a corruption alarm.
func withLeaderButNoReads(r *regions.ReplicaReport) {
	r.HasQuorumRead, r.NoLeader, r.HasLeader = false, false, true
}

// formOwnGroup gives a cluster's replicas a quorum among themselves under the same database ID, like a manual repair.
func (f *recoveryFixture) formOwnGroup(cluster string) {
	f.editReports(cluster, func(r *regions.ReplicaReport) {
		r.HasQuorumRead, r.NoLeader = true, false
		r.Members = lists.Filter(f.members, func(m regions.DatabaseMember) bool { return m.Replica.Cluster == cluster })
	})
}

// loseMajority leaves euw1 without a quorum. The other clusters are lost and reachable, and their databases have no quorum either.
func (f *recoveryFixture) loseMajority() {
	f.declareLost("use1", "usw1")
	f.editReports("use1 usw1 euw1", withoutLeader)
}

// loseUnreachableMajority also makes the lost clusters unreachable, and confirms that they are not fenced.
func (f *recoveryFixture) loseUnreachableMajority() {
	f.loseMajority()
	f.makeUnreachable("use1", "usw1")
	f.request.Unfenced = f.request.Lost
}

func (f *recoveryFixture) requestRestore() {
	f.request.Operation, f.request.Snapshot = planner.OperationRestore, testSnapshot
}

func (f *recoveryFixture) requestUndo() {
	f.request.Operation, f.request.Snapshot = planner.OperationUndo, ""
}

// recordRestore records the requested operation in the remaining clusters, with verified staging volumes.
func (f *recoveryFixture) recordRestore(phase regions.RestorePhase) {
	replicas := regions.WithoutRemovedClusters(f.in.Topology).Replicas()
	members := lists.Map(replicas, func(r regions.Replica) regions.ReplicaID { return r.ID })
	slices.SortFunc(members, regions.ReplicaID.Compare)
	for _, name := range f.remainingClusters() {
		state := f.state(name)
		record := &regions.RestoreRecord{
			ID: testRestoreID, Snapshot: f.request.Snapshot, Phase: phase, Run: "run-1", Members: members, PreviousID: recordedDatabaseID,
			Previous: planner.ReplicaVolumes(*state, f.in.Now), Data: &regions.RestoredData{Revision: 40, StartRevision: 1000},
		}
		for _, v := range record.Previous {
			v.UID, v.Volume, v.Staged = testRestoreID, "new-"+v.PVC, true
			record.Incoming = append(record.Incoming, v)
		}
		state.Stored.Restore = record
		if phase != regions.RestoreSwitching {
			f.retainVolumes(name)
			for _, v := range record.Incoming {
				state.PVCs = append(state.PVCs, regions.PVCState{Name: v.PVC, UID: "uid-" + v.Volume, Volume: v.Volume})
			}
		}
	}
}

// retainVolumes moves a cluster's volumes to retained PVCs.
func (f *recoveryFixture) retainVolumes(cluster string) {
	state := f.state(cluster)
	for _, v := range planner.ReplicaVolumes(*state, f.in.Now) {
		state.RetainedPVCs = append(state.RetainedPVCs, regions.RetainedVolume{
			PVC: v.RetainedPVCName(), Replica: v.Replica,
			Volume: v.Volume,
		})
	}
	state.PVCs = nil
}

func (f *recoveryFixture) stopReplicas(cluster string) {
	state := f.state(cluster)
	state.Pods = nil
	for i := range state.StatefulSets {
		state.StatefulSets[i].Replicas = 0
	}
	f.dropReports(cluster)
}

// markFenced records the first write of a run that fences the cluster.
func (f *recoveryFixture) markFenced(cluster string) {
	state := f.state(cluster)
	state.Stored.Restore = &regions.RestoreRecord{
		ID: testRestoreID, Phase: regions.RestoreFenced, PreviousID: recordedDatabaseID, Previous: planner.ReplicaVolumes(*state, f.in.Now),
	}
}

func (f *recoveryFixture) fence(cluster string) {
	f.markFenced(cluster)
	f.stopReplicas(cluster)
	f.retainVolumes(cluster)
}

// recordRemoval replaces the lost clusters with tombstones in the remaining ones.
func (f *recoveryFixture) recordRemoval() {
	for _, name := range f.remainingClusters() {
		record := &f.state(name).Stored
		for _, lost := range f.request.Lost {
			record.Tombstones = record.Tombstones.With(regions.Tombstone{
				Name: lost, Region: f.in.Topology.RegionOf(lost), Context: lost, Namespace: "bank", UID: "uid-" + lost,
			})
			record.ForgetCluster(lost)
		}
	}
}

func (f *recoveryFixture) failNodes(cluster string) {
	state := f.state(cluster)
	state.Nodes = slices.Clone(state.Nodes)
	for i := range state.Nodes {
		state.Nodes[i].Ready = false
	}
}

// emptyCluster leaves nothing of the deployment in a cluster.
func (f *recoveryFixture) emptyCluster(cluster string) {
	o := f.observation(cluster)
	o.State = regions.ClusterState{Cluster: cluster, Region: o.State.Region, Namespace: "bank", UID: o.State.UID, Sandbox: true}
	for i := range o.Objects {
		o.Objects[i].Live = nil
	}
	f.dropReports(cluster)
}
