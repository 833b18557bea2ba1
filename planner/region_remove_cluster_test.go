package planner_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const fourRegionLayout = fiveReplicaLayout + "; asia: ase1*2"

// setLayoutRemovingClusters sets the desired layout and marks the clusters that it omits as removed, as a session does.
func (c *memberFixture) setLayoutRemovingClusters(layout string, extra ...string) {
	previous := c.topology
	c.setLayout(layout, extra...)
	var removed []regions.RemovedCluster
	for _, k := range previous.OrderedClusters() {
		if c.topology.RegionOf(k.Name) == "" {
			k.Replicas, k.IsBeingRemoved = 0, true
			removed = append(removed, regions.RemovedCluster{Cluster: k, Region: previous.RegionOf(k.Name)})
		}
	}
	c.topology = regions.WithRemovedClusters(c.topology, removed)
	c.editInput = func(in *planner.Input) {
		for i, o := range in.Observed {
			if regions.IsClusterBeingRemoved(in.Topology, o.Cluster) {
				in.Observed[i].Objects = nil
				delete(in.Desired, o.Cluster)
			}
		}
	}
}

// excludeUnreachableRegion makes a cluster unreachable and passes its region to --exclude-region.
func (c *memberFixture) excludeUnreachableRegion(region, cluster string) {
	c.clusters[cluster].unreachable = "no route"
	first := c.editInput
	c.editInput = func(in *planner.Input) { first(in); in.ExcludedRegions = []string{region} }
}

// wipeCluster deletes the deployment from a cluster and, with membersRemoved, its members from the database.
func (c *memberFixture) wipeCluster(cluster string, membersRemoved bool) {
	k := c.clusters[cluster]
	clear(k.statefulSets)
	k.state.Stored = regions.StateConfigMap{}
	if membersRemoved {
		c.members = slices.DeleteFunc(c.members, func(m regions.DatabaseMember) bool { return m.Replica.Cluster == cluster })
	}
}

func (c *memberFixture) evacuateCluster(cluster string) {
	for _, k := range c.clusters {
		k.state.Stored.Evacuations = map[string]regions.Evacuation{cluster: {On: true, By: "run", At: time.Unix(1, 0)}}
	}
}

func TestClusterRemovalSteps(t *testing.T) {
	const members = "ase1/remove/bank-1 ase1/shrink/bank-1 ase1/remove/bank-0 ase1/shrink/bank-0 "
	for name, tt := range map[string]struct {
		profile, layout string
		edit            func(*memberFixture)
		want            string
	}{
		"members": {
			"etcd", fourRegionLayout, func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout) },
			members + "ase1/withdraw ase1/forget",
		},
		"nodes": {
			"cockroachdb", fourRegionLayout, func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout) },
			"remove ase1/shrink/bank-1 ase1/shrink/bank-0 ase1/withdraw ase1/forget",
		},
		"one cluster of a region": {
			"etcd", "us: use1*2; west: usw1*2; eu: ase1*2 euw1*1",
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout) }, members + "ase1/withdraw ase1/forget",
		},
		"before another cluster is added": {
			"etcd", fourRegionLayout, func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout + "; south: sa1*1") },
			members + "ase1/withdraw ase1/forget sa1/namespace sa1/list sa1/join/bank-0",
		},
		"no replicas, generic profile": {
			"generic", fiveReplicaLayout + "; asia: ase1*0",
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout) },
			"ase1/withdraw ase1/forget",
		},
		"only the recorded state remains": {
			"etcd", fourRegionLayout,
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout); c.wipeCluster("ase1", true) }, "ase1/forget",
		},
		"emptied": {
			"etcd", fourRegionLayout, func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.wipeCluster("ase1",
					false)
			}, "expel ase1/forget",
		},
		"lost": {
			"etcd", fourRegionLayout, func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.excludeUnreachableRegion("asia", "ase1")
			}, "expel ase1/forget",
		},
		"evacuated and unreachable": {"cockroachdb", fourRegionLayout, func(c *memberFixture) {
			c.setLayoutRemovingClusters(fiveReplicaLayout)
			c.evacuateCluster("ase1")
			c.clusters["ase1"].unreachable = "no route"
		}, "expel ase1/forget"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newMemberFixture(t, tt.profile, tt.layout)
			tt.edit(c)
			p := c.buildCommandPlan()
			assert.Assert(t, len(p.Refusals)+len(p.UnavailableClusters()) == 0, formatPlan(p))
			assert.Equal(t, orderedChangeStepIDs(t, p), tt.want)
			assert.Equal(t, p.Summary.Disruptive, 0)
			assert.Assert(t, len(p.RemovedClusters) == 1 && p.RemovedClusters[0].Context == "ase1" && len(p.Estimate.Undo.Final) > 0)
			assert.Assert(t, slices.Contains(planner.IntendedChanges(c.plannerInput(), p),
				regions.Change{Kind: regions.ChangeClusterRemoved, Where: "ase1"}))
			deletes := slices.DeleteFunc(p.DNS.Changes, func(c dns.Change) bool { return c.Action != dns.Delete })
			assert.Equal(t, len(deletes), len(p.RemovedReplicas()))
			assert.Equal(t, p.Summary.Removed, len(p.Removal.Replicas))
			// its topology may be outdated
			assert.DeepEqual(t, refusalCodes(planner.BuildRenewal(c.plannerInput())), []string{"rotation-refused"})
			deps := transitiveDependencies(p)
			for _, s := range p.Steps {
				assert.Assert(t, !s.Traits().Overlay || deps[s.ID]["ase1/forget"], "%s may cut off the members", s.ID)
			}
		})
	}
}

func TestClusterRemovalRefusals(t *testing.T) {
	const two = "us: use1*2; west: usw1*2"
	for name, tt := range map[string]struct {
		profile, layout, want string
		edit                  func(*memberFixture)
	}{
		"the cluster is unreachable": {
			"etcd", fourRegionLayout, "silent-cluster", func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.clusters["ase1"].unreachable = "no"
			},
		},
		"another cluster is unreachable": {
			"etcd", fourRegionLayout, "silent-cluster", func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.clusters["euw1"].unreachable = "no"
			},
		},
		"another cluster is evacuated": {
			"etcd", fourRegionLayout, "silent-cluster",
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout); c.evacuateCluster("euw1") },
		},
		"the context points to a different cluster": {
			"etcd", fourRegionLayout, "wrong-cluster", func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.clusters["ase1"].state.UID = "x"
			},
		},
		"required by the survival goal": {
			"etcd", fiveReplicaLayout, "breaks-promise", func(c *memberFixture) {
				c.setLayoutRemovingClusters(two+"; south: sa1*1", "survive: {failure: region}")
			},
		},
		"the profile cannot remove members": {
			"generic", fourRegionLayout, "scale-in",
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout) },
		},
		"lost, and the profile cannot remove members": {
			"generic", fourRegionLayout, "scale-in", func(c *memberFixture) {
				c.setLayoutRemovingClusters(fiveReplicaLayout)
				c.excludeUnreachableRegion("asia", "ase1")
			},
		},
		"required by the lock quorum": {
			"cockroachdb", "us: use1*3; asia: ase1*1", "no-majority", func(c *memberFixture) {
				c.setLayoutRemovingClusters("us: use1*3")
				c.excludeUnreachableRegion("asia", "ase1")
			},
		},
		"lost, and too many replicas elsewhere are down": {"etcd", fourRegionLayout, "replicas-down", func(c *memberFixture) {
			c.setLayoutRemovingClusters(fiveReplicaLayout)
			c.excludeUnreachableRegion("asia", "ase1")
			c.setPoolState("usw1/bank", "pods=A~,A~")
		}},
		"concurrent replace": {
			"etcd", fourRegionLayout, "dropped-cluster",
			func(c *memberFixture) { c.setLayoutRemovingClusters(fiveReplicaLayout); c.replace = "use1/bank-0" },
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newMemberFixture(t, tt.profile, tt.layout)
			tt.edit(c)
			p := c.buildCommandPlan()
			assert.Equal(t, strings.Join(refusalCodes(p), " "), tt.want, formatPlan(p))
		})
	}
}

// Removing members that are already down does not reduce the quorum margin.
func TestUnreachableClusterIsRemovedFirst(t *testing.T) {
	c := newMemberFixture(t, "etcd", fiveReplicaLayout+"; asia: ase1*1 ase2*1")
	c.setLayoutRemovingClusters(fiveReplicaLayout)
	c.excludeUnreachableRegion("asia", "ase1")
	p := c.buildCommandPlan()
	assert.Assert(t, len(p.Refusals) == 0, formatPlan(p))
	assert.Equal(t, orderedChangeStepIDs(t, p), "expel ase2/remove/bank-0 ase2/shrink/bank-0 ase1/forget ase2/withdraw ase2/forget")
}

// Anyone with write access to the namespace can add arbitrary objects to the inventory in the state ConfigMap.
func TestClusterRemovalDeletesOnlyOwnedObjects(t *testing.T) {
	c := newMemberFixture(t, "etcd", fourRegionLayout)
	c.setLayoutRemovingClusters(fiveReplicaLayout)
	record := &c.clusters["ase1"].state.Stored
	record.Inventory = append(record.Inventory,
		regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: "kube-system", Name: "token"},
		regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: "bank", Name: "data"})
	p := c.buildCommandPlan()
	var got []string
	at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Kind == planner.KindUninstallCluster })
	for _, ref := range p.Steps[at].Payload.Objects {
		got = append(got, ref.Kind+"/"+ref.Name)
	}
	assert.DeepEqual(t, got, []string{
		"PodDisruptionBudget/bank", "Service/bank", "StatefulSet/bank", "ConfigMap/quorate-bank-members", "ConfigMap/quorate-bank",
	})
}

// A run that crashed while unregistering a cluster leaves some state ConfigMaps that still list it.
func TestRemovedClusterIsDroppedFromLastStateConfigMap(t *testing.T) {
	c := newMemberFixture(t, "etcd", fiveReplicaLayout)
	c.clusters["usw1"].state.Stored.Clusters["ase1"] = "uid-ase1"
	p := c.buildCommandPlan()
	assert.Assert(t, len(p.Steps) == 1 && p.Steps[0].ID == "usw1/apply" && len(p.Refusals) == 0, formatPlan(p))
}
