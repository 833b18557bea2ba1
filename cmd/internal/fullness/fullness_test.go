package fullness

import (
	"fmt"
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// three returns a deployment with one replica in each of three clusters, and no usage data yet.
func three(t *testing.T, profile string) (*regions.Topology, kustomize.Hooks, []Heard) {
	t.Helper()
	topology, problems := regions.Parse(fmt.Appendf(nil, `apiVersion: quorate.dev/v1alpha1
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
	var heard []Heard
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		heard = append(heard, Heard{State: regions.ClusterState{
			Cluster: cluster, Pods: []regions.PodState{{ID: in(cluster), Phase: "Running", Node: "n"}},
			Claims: []regions.ClaimState{{Name: "data-store-0"}, {Name: "data-store-10"}},
		}})
	}
	return topology, p.Hooks, heard
}

func in(cluster string) regions.ReplicaID { return regions.ReplicaID{Cluster: cluster, Pool: "store"} }

// printed builds a report from recorded output of real etcd members.
func printed(t *testing.T, states ...string) *Report {
	t.Helper()
	topology, hooks, heard := three(t, "etcd")
	for i := range heard {
		text, err := os.ReadFile("../../../kustomize/answers/testdata/etcd/sizes-v3.7.3-" + states[i%len(states)] + ".json")
		assert.NilError(t, err)
		heard[i].Members, err = answers.ReadSpace(*hooks.Space, string(text))
		assert.NilError(t, err)
	}
	return Of(topology, hooks, heard, nil)
}

// The alarm is raised again as long as any member is too large.
func TestWhomToDefragment(t *testing.T) {
	t.Parallel()
	want := &Way{Needs: NeedsDefragment, Field: "spec.dataQuota", Disarm: "quorate client -- alarm disarm", Defragment: []string{
		"quorate client --replica use1/store-0 -- defrag --command-timeout=10m",
		"quorate client --replica euw1/store-0 -- defrag --command-timeout=10m",
	}}
	assert.DeepEqual(t, printed(t, "defragmented-one").Way, want)
	down := printed(t, "one-down")
	assert.DeepEqual(t, down.Way, want)
	assert.DeepEqual(t, down.Unknown[1], Unknown{OfQuota, []regions.ReplicaID{in("euw1")}, unlisted})
	assert.Assert(t, printed(t, "new").Way == nil)
}

func TestOneClusterRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	r := printed(t, "new", "full", "new")
	assert.Equal(t, r.Alarm, "")
	assert.Assert(t, r.Quotas[0].ID == in("usw1") && r.Quotas[0].Percent == 107 && r.Quotas[1].Percent == 0, "%+v", r.Quotas)
	assert.Equal(t, printed(t, "full", "full", "new").Alarm, "NOSPACE")
}

// It also checks that a single cluster cannot determine the compaction revision.
func TestWhenKeysMustGo(t *testing.T) {
	t.Parallel()
	for want, inUse := range map[Need][3]int64{NeedsRoom: {99, 80, 99}, MayNeedRoom: {99, 5, 99}, NeedsDefragment: {79, 5, 5}} {
		topology, hooks, heard := three(t, "etcd")
		for i, revision := range []int64{1 << 40, 7, 7} {
			host := "store-0." + heard[i].State.Cluster + ".store.internal"
			heard[i].Members = []answers.Space{{Host: host, Size: 100, InUse: inUse[i], Quota: 100, Revision: revision, Alarm: true}}
		}
		way := Of(topology, hooks, heard, nil).Way
		assert.Equal(t, way.Needs, want)
		assert.Equal(t, way.Compact == "quorate client -- compact --physical 7" && way.Delete != "", want != NeedsDefragment, "%+v", way)
	}
}

// A cluster is trusted only about its own replicas, and a kubelet only about the PVCs of the replicas on its node.
func TestWhoseWordCounts(t *testing.T) {
	t.Parallel()
	topology, hooks, heard := three(t, "cockroachdb")
	heard[0].Disks = []answers.Disk{
		{Host: "store-0.use1.store.internal", Capacity: 100, Available: 60}, {Host: "store-0.usw1.store.internal", Capacity: 100},
	}
	heard[0].Nodes = map[string]Node{
		"n": {Claims: map[string]regions.VolumeUse{
			"data-store-0": {Capacity: 100, Available: 55}, "data-store-10": {Capacity: 100}, "other-store-0": {Capacity: 100},
		}},
		"other": {Claims: map[string]regions.VolumeUse{"data-store-0": {Capacity: 100}}},
	}
	heard[1].Disks = []answers.Disk{{Host: "store-0.usw1.store.internal"}, {Host: "store-0.usw1.store.internal", Capacity: 1, Available: 2}}
	r := Of(topology, hooks, heard[:2], []string{"euw1"})
	assert.DeepEqual(t, r.Disks, []Figure{
		{ID: in("use1"), Claim: "data-store-0", Used: 45, Of: 100, Percent: 45}, {ID: in("use1"), Used: 40, Of: 100, Percent: 40},
	})
	assert.Assert(t, len(r.Unknown) == 2 && r.Unknown[0].Replicas[0] == in("usw1") && r.Unknown[1].Replicas[0] == in("euw1"), r.Unknown)
}
