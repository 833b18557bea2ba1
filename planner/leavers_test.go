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

const fourRegions = five + "; asia: ase1*2"

// leaves sets the desired layout and marks the clusters that it omits as removed, as a session does.
func (c *crew) leaves(layout string, extra ...string) {
	former := c.topology
	c.wants(layout, extra...)
	var leavers []regions.Leaver
	for _, k := range former.OrderedClusters() {
		if c.topology.RegionOf(k.Name) == "" {
			k.Replicas, k.Leaves = 0, true
			leavers = append(leavers, regions.Leaver{Cluster: k, Region: former.RegionOf(k.Name)})
		}
	}
	c.topology = regions.Widened(c.topology, leavers)
	c.wish = func(in *planner.Input) {
		for i, o := range in.Observed {
			if regions.Leaves(in.Topology, o.Cluster) {
				in.Observed[i].Objects = nil
				delete(in.Desired, o.Cluster)
			}
		}
	}
}

// loses makes a cluster unreachable and passes its region to --without.
func (c *crew) loses(region, cluster string) {
	c.clusters[cluster].unreachable = "no route"
	first := c.wish
	c.wish = func(in *planner.Input) { first(in); in.Without = []string{region} }
}

// empties deletes the deployment from a cluster and, with membersRemoved, its members from the database.
func (c *crew) empties(cluster string, left bool) {
	k := c.clusters[cluster]
	clear(k.sets)
	k.state.Record = regions.Record{}
	if left {
		c.members = slices.DeleteFunc(c.members, func(m regions.DatabaseMember) bool { return m.Replica.Cluster == cluster })
	}
}

func (c *crew) evacuates(cluster string) {
	for _, k := range c.clusters {
		k.state.Record.Evacuations = map[string]regions.Evacuation{cluster: {On: true, By: "run", At: time.Unix(1, 0)}}
	}
}

func TestCourseOfLeavers(t *testing.T) {
	const members = "ase1/remove/bank-1 ase1/shrink/bank-1 ase1/remove/bank-0 ase1/shrink/bank-0 "
	for name, tt := range map[string]struct {
		profile, layout string
		edit            func(*crew)
		want            string
	}{
		"members": {"etcd", fourRegions, func(c *crew) { c.leaves(five) }, members + "ase1/withdraw ase1/forget"},
		"nodes": {
			"cockroachdb", fourRegions, func(c *crew) { c.leaves(five) },
			"remove ase1/shrink/bank-1 ase1/shrink/bank-0 ase1/withdraw ase1/forget",
		},
		"one cluster of a region": {
			"etcd", "us: use1*2; west: usw1*2; eu: ase1*2 euw1*1", func(c *crew) { c.leaves(five) }, members + "ase1/withdraw ase1/forget",
		},
		"before another cluster is added": {
			"etcd", fourRegions, func(c *crew) { c.leaves(five + "; south: sa1*1") },
			members + "ase1/withdraw ase1/forget sa1/namespace sa1/list sa1/join/bank-0",
		},
		"no replicas, generic profile": {"generic", five + "; asia: ase1*0", func(c *crew) { c.leaves(five) },
			"ase1/withdraw ase1/forget"},
		"only the recorded state remains": {"etcd", fourRegions, func(c *crew) { c.leaves(five); c.empties("ase1", true) }, "ase1/forget"},
		"emptied": {
			"etcd", fourRegions, func(c *crew) { c.leaves(five); c.empties("ase1", false) }, "expel ase1/forget",
		},
		"lost": {
			"etcd", fourRegions, func(c *crew) { c.leaves(five); c.loses("asia", "ase1") }, "expel ase1/forget",
		},
		"evacuated and unreachable": {"cockroachdb", fourRegions, func(c *crew) {
			c.leaves(five)
			c.evacuates("ase1")
			c.clusters["ase1"].unreachable = "no route"
		}, "expel ase1/forget"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrew(t, tt.profile, tt.layout)
			tt.edit(c)
			p := c.plan()
			assert.Assert(t, len(p.Refusals)+len(p.Away()) == 0, text(p))
			assert.Equal(t, course(t, p), tt.want)
			assert.Equal(t, p.Summary.Disruptive, 0)
			assert.Assert(t, len(p.Leavers) == 1 && p.Leavers[0].Context == "ase1" && len(p.Outlook.Undo.Final) > 0)
			assert.Assert(t, slices.Contains(planner.WhatChanges(c.in(), p), regions.Change{Kind: regions.ChangeLeft, Where: "ase1"}))
			deletes := slices.DeleteFunc(p.DNS.Changes, func(c dns.Change) bool { return c.Action != dns.Delete })
			assert.Equal(t, len(deletes), p.Summary.Removed)
			assert.DeepEqual(t, refused(planner.BuildRenewal(c.in())), []string{"rotation-refused"}) // its topology may be outdated
			reach := reachable(p)
			for _, s := range p.Steps {
				assert.Assert(t, !s.Traits().Overlay || reach[s.ID]["ase1/forget"], "%s may cut off the members", s.ID)
			}
		})
	}
}

func TestRefusedLeavers(t *testing.T) {
	const two = "us: use1*2; west: usw1*2"
	for name, tt := range map[string]struct {
		profile, layout, want string
		edit                  func(*crew)
	}{
		"the cluster is unreachable": {
			"etcd", fourRegions, "silent-cluster", func(c *crew) { c.leaves(five); c.clusters["ase1"].unreachable = "no" },
		},
		"another cluster is unreachable": {
			"etcd", fourRegions, "silent-cluster", func(c *crew) { c.leaves(five); c.clusters["euw1"].unreachable = "no" },
		},
		"another cluster is evacuated": {"etcd", fourRegions, "silent-cluster", func(c *crew) { c.leaves(five); c.evacuates("euw1") }},
		"the context points to a different cluster": {
			"etcd", fourRegions, "wrong-cluster", func(c *crew) { c.leaves(five); c.clusters["ase1"].state.UID = "x" },
		},
		"required by the survival goal": {
			"etcd", five, "breaks-promise", func(c *crew) { c.leaves(two+"; south: sa1*1", "survive: {failure: region}") },
		},
		"the profile cannot remove members": {"generic", fourRegions, "scale-in", func(c *crew) { c.leaves(five) }},
		"lost, and the profile cannot remove members": {
			"generic", fourRegions, "scale-in", func(c *crew) { c.leaves(five); c.loses("asia", "ase1") },
		},
		"required by the lock quorum": {
			"cockroachdb", "us: use1*3; asia: ase1*1", "no-majority", func(c *crew) { c.leaves("us: use1*3"); c.loses("asia", "ase1") },
		},
		"lost, and a replica elsewhere is down": {"etcd", fourRegions, "replicas-down", func(c *crew) {
			c.leaves(five)
			c.loses("asia", "ase1")
			c.put("usw1/bank", "pods=A,A~")
		}},
		"concurrent replace": {"etcd", fourRegions, "dropped-cluster", func(c *crew) { c.leaves(five); c.replace = "use1/bank-0" }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrew(t, tt.profile, tt.layout)
			tt.edit(c)
			p := c.plan()
			assert.Equal(t, strings.Join(refused(p), " "), tt.want, text(p))
		})
	}
}

// Removing members that are already down does not reduce the quorum margin.
func TestOneLeaverIsLostAndOneAnswers(t *testing.T) {
	c := newCrew(t, "etcd", five+"; asia: ase1*1 ase2*1")
	c.leaves(five)
	c.loses("asia", "ase1")
	p := c.plan()
	assert.Assert(t, len(p.Refusals) == 0, text(p))
	assert.Equal(t, course(t, p), "expel ase2/remove/bank-0 ase2/shrink/bank-0 ase1/forget ase2/withdraw ase2/forget")
}

// Anyone with write access to the namespace can add arbitrary objects to the inventory in the state ConfigMap.
func TestWithdrawDeletesOnlyWhatIsItsOwn(t *testing.T) {
	c := newCrew(t, "etcd", fourRegions)
	c.leaves(five)
	record := &c.clusters["ase1"].state.Record
	record.Inventory = append(record.Inventory,
		regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: "kube-system", Name: "token"},
		regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: "bank", Name: "data"})
	p := c.plan()
	var got []string
	at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Kind == planner.KindWithdraw })
	for _, ref := range p.Steps[at].Payload.Objects {
		got = append(got, ref.Kind+"/"+ref.Name)
	}
	assert.DeepEqual(t, got, []string{
		"PodDisruptionBudget/bank", "Service/bank", "StatefulSet/bank", "ConfigMap/quorate-bank-members", "ConfigMap/quorate-bank",
	})
}

// A run that crashed while unregistering a cluster leaves some state ConfigMaps that still list it.
func TestLastRecordForgetsToo(t *testing.T) {
	c := newCrew(t, "etcd", five)
	c.clusters["usw1"].state.Record.Clusters["ase1"] = "uid-ase1"
	p := c.plan()
	assert.Assert(t, len(p.Steps) == 1 && p.Steps[0].ID == "usw1/apply" && len(p.Refusals) == 0, text(p))
}
