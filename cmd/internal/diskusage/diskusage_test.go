package diskusage

import (
	"fmt"
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// newThreeClusterFixture returns a deployment with one replica in each of three clusters, and no usage data yet.
func newThreeClusterFixture(t *testing.T, profile string) (*regions.Topology, profiles.Hooks, []ClusterObservation) {
	t.Helper()
	topology, problems := load.Parse(fmt.Appendf(nil, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: store}
spec:
  profile: %s
  image: db:v3.6.16
  storage: {size: 10Gi, className: fast}
  dns: {zone: store.internal}
  regions:
    - {name: a, clusters: [{name: use1, replicas: 1}]}
    - {name: b, clusters: [{name: usw1, replicas: 1}]}
    - {name: c, clusters: [{name: euw1, replicas: 1}]}
`, profile), "topology.yaml")
	assert.Assert(t, topology != nil, "%v", problems)
	p, err := kustomize.LoadProfile(profile)
	assert.NilError(t, err)
	var observations []ClusterObservation
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		observations = append(observations, ClusterObservation{State: regions.ClusterState{
			Cluster: cluster, Pods: []regions.PodState{{ID: replicaInCluster(cluster), Phase: "Running", Node: "n"}},
			PVCs: []regions.PVCState{{Name: "data-store-0"}, {Name: "data-store-10"}},
		}})
	}
	return topology, p.Hooks, observations
}

func replicaInCluster(cluster string) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "store"}
}

// reportFromEtcdOutput builds a report from recorded output of real etcd members.
func reportFromEtcdOutput(t *testing.T, states ...string) *Report {
	t.Helper()
	topology, hooks, observations := newThreeClusterFixture(t, "etcd")
	for i := range observations {
		text, err := os.ReadFile("../../../planner/database/dboutput/testdata/etcd/sizes-v3.7.3-" + states[i%len(states)] + ".json")
		assert.NilError(t, err)
		observations[i].Members, err = dboutput.ReadQuotaUsage(*hooks.Quota, string(text))
		assert.NilError(t, err)
	}
	return BuildReport(topology, hooks, observations, nil)
}

// The alarm is raised again as long as any member is too large.
func TestDefragmentsOversizedAndUnreachableMembers(t *testing.T) {
	t.Parallel()
	want := &QuotaRemediation{
		Needs: NeedsDefragment, Field: "spec.dataQuota", Disarm: "quorate client -- alarm disarm",
		Defragment: []string{
			"quorate client --replica use1/store-0 -- defrag --command-timeout=10m",
			"quorate client --replica euw1/store-0 -- defrag --command-timeout=10m",
		},
	}
	assert.DeepEqual(t, reportFromEtcdOutput(t, "defragmented-one").Remediation, want)
	down := reportFromEtcdOutput(t, "one-down")
	assert.DeepEqual(t, down.Remediation, want)
	assert.DeepEqual(t, down.Unknown[1], MissingUsage{KindQuota, []regions.ReplicaID{replicaInCluster("euw1")}, reasonNoUsageStats})
	assert.Assert(t, reportFromEtcdOutput(t, "new").Remediation == nil)
}

func TestAlarmRequiresMajorityOfClusters(t *testing.T) {
	t.Parallel()
	r := reportFromEtcdOutput(t, "new", "full", "new")
	assert.Equal(t, r.Alarm, "")
	assert.Assert(t, r.Quotas[0].ID == replicaInCluster("usw1") && r.Quotas[0].Percent == 107 && r.Quotas[1].Percent == 0, "%+v", r.Quotas)
	assert.Equal(t, reportFromEtcdOutput(t, "full", "full", "new").Alarm, "NOSPACE")
}

// It also checks that a single cluster cannot determine the compaction revision.
func TestKeyDeletionOnlyIfDefragmentationIsInsufficient(t *testing.T) {
	t.Parallel()
	for want, inUse := range map[RequiredAction][3]int64{
		NeedsCapacity: {99, 80, 99}, MayNeedCapacity: {99, 5, 99},
		NeedsDefragment: {79, 5, 5},
	} {
		topology, hooks, observations := newThreeClusterFixture(t, "etcd")
		for i, revision := range []int64{1 << 40, 7, 7} {
			host := "store-0." + observations[i].State.Cluster + ".store.internal"
			observations[i].Members = []dboutput.QuotaUsage{{
				Host: host, Size: 100, InUse: inUse[i], Quota: 100, Revision: revision,
				Alarm: true,
			}}
		}
		remediation := BuildReport(topology, hooks, observations, nil).Remediation
		assert.Equal(t, remediation.Needs, want)
		assert.Equal(t, remediation.Compact == "quorate client -- compact --physical 7" && remediation.Delete != "",
			want != NeedsDefragment, "%+v", remediation)
	}
}

// A cluster is trusted only about its own replicas, and a kubelet only about the PVCs of the replicas on its node.
func TestIgnoresForeignAndImplausibleUsage(t *testing.T) {
	t.Parallel()
	topology, hooks, observations := newThreeClusterFixture(t, "cockroachdb")
	observations[0].Disks = []dboutput.Disk{
		{Host: "store-0.use1.store.internal", Capacity: 100, Available: 60}, {Host: "store-0.usw1.store.internal", Capacity: 100},
	}
	observations[0].Nodes = map[string]KubeletStats{
		"n": {PVCs: map[string]regions.VolumeUse{
			"data-store-0": {Capacity: 100, Available: 55}, "data-store-10": {Capacity: 100}, "other-store-0": {Capacity: 100},
		}},
		"other": {PVCs: map[string]regions.VolumeUse{"data-store-0": {Capacity: 100}}},
	}
	observations[1].Disks = []dboutput.Disk{{Host: "store-0.usw1.store.internal"}, {
		Host: "store-0.usw1.store.internal", Capacity: 1,
		Available: 2,
	}}
	r := BuildReport(topology, hooks, observations[:2], []string{"euw1"})
	assert.DeepEqual(t, r.Disks, []ReplicaUsage{
		{ID: replicaInCluster("use1"), PVC: "data-store-0", Used: 45, Capacity: 100, Percent: 45}, {
			ID:   replicaInCluster("use1"),
			Used: 40, Capacity: 100, Percent: 40,
		},
	})
	assert.Assert(t, len(r.Unknown) == 2 && r.Unknown[0].Replicas[0] == replicaInCluster("usw1") &&
		r.Unknown[1].Replicas[0] == replicaInCluster("euw1"), r.Unknown)
}
