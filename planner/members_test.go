package planner_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

const (
	fiveReplicaLayout     = "us: use1*2; west: usw1*2; eu: euw1*1"
	dynamicMembershipSpec = "membership: dynamic"
)

// memberFixture is a fakeDeployment whose database reports its members, together with the command to plan.
type memberFixture struct {
	*fakeDeployment
	members   regions.DatabaseMembers
	editInput func(*planner.Input)
	replace   string // the replica to replace; empty: plan an apply
}

func mustParseReplicaID(f testingT, text string) regions.ReplicaID {
	id, err := regions.ParseReplicaID(text)
	if err != nil {
		f.Fatalf("%v", err)
	}
	return id
}

// newMemberFixture installs a database. etcd gets dynamic membership, with bootstrap disabled in its member lists.
func newMemberFixture(t *testing.T, profile, layout string) *memberFixture {
	t.Helper()
	c := &memberFixture{fakeDeployment: installedDeployment(t, mustParseTopology(t, profile, layout)), editInput: func(*planner.Input) {}}
	for i, r := range c.topology.Replicas() {
		c.members = append(c.members, regions.DatabaseMember{ID: strconv.Itoa(i + 1), Replica: r.ID, Started: true, Live: true})
	}
	c.setLayout(layout)
	if profile == "etcd" {
		for name, k := range c.clusters {
			c.setMemberList(name, regions.ClosedMemberList())
			k.statefulSets["bank"].memberList = ""
		}
	}
	return c
}

func (c *memberFixture) setLayout(layout string, extra ...string) {
	if c.profile.Name == "etcd" {
		extra = append(extra, dynamicMembershipSpec)
	}
	c.topology = mustParseTopology(c, c.profile.Name, layout, extra...)
	c.addMissingClusters()
}

func (c *memberFixture) setMemberList(cluster string, list regions.MemberList) {
	list.ResourceVersion = "1"
	c.clusters[cluster].state.MemberList = &list
}

func (c *memberFixture) setBootstrapMemberLists() {
	for name := range c.clusters {
		c.setMemberList(name, kustomize.BootstrapMemberList(c.topology, c.profile))
	}
}

func (c *memberFixture) findMember(replica string) *regions.DatabaseMember {
	return &c.members[slices.IndexFunc(c.members, func(m regions.DatabaseMember) bool { return m.Replica.String() == replica })]
}

// recordMembershipChange records that a run has started a membership change for a replica and its current member.
func (c *memberFixture) recordMembershipChange(replica string, kind regions.MembershipChangeKind) {
	id := mustParseReplicaID(c, replica)
	c.clusters[id.Cluster].state.Stored.SetMembershipChange(regions.MembershipChange{
		Replica: id, Kind: kind,
		Members: c.members.ForReplica(id).IDs(),
	})
}

func (c *memberFixture) plannerInput() planner.Input {
	in := c.buildInput()
	if c.members != nil {
		in.Observed = planner.WithMembers(in.Observed, []regions.DatabaseMembers{c.members})
	}
	c.editInput(&in)
	return in
}

func (c *memberFixture) buildCommandPlan() *planner.Plan {
	if c.replace != "" {
		return planner.BuildReplace(c.plannerInput(), mustParseReplicaID(c, c.replace))
	}
	return planner.Build(c.plannerInput())
}

// orderedChangeStepIDs returns the IDs of the steps that change something, and checks that each waits for earlier membership changes.
func orderedChangeStepIDs(t *testing.T, p *planner.Plan) string {
	t.Helper()
	assertEncodingRoundTrips(t, p)
	deps, last := transitiveDependencies(p), ""
	var ids []string
	for _, s := range p.Steps {
		if last != "" && !deps[s.ID][last] && !s.Traits().First {
			t.Errorf("step %s may run concurrently with %s", s.ID, last)
		}
		if traits := s.Traits(); traits.ChangesMemberCount || traits.Removes {
			last = s.ID
		}
		if s.Traits().Replicas != planner.EffectChecks && !slices.Contains([]planner.Kind{planner.KindApply, planner.KindHook}, s.Kind) {
			ids = append(ids, s.ID)
		}
	}
	return strings.Join(ids, " ")
}

func TestMembershipChangeSteps(t *testing.T) {
	for name, tt := range map[string]struct {
		profile, layout string
		edit            func(*memberFixture)
		want            string
	}{
		"nothing to do": {"etcd", fiveReplicaLayout, func(*memberFixture) {}, ""},
		"regions scale up in turn": {
			"etcd", threeMemberLayout, func(c *memberFixture) { c.setLayout("us: use1*3; west: usw1*3; eu: euw1*1") },
			"use1/join/bank-1 usw1/join/bank-1 use1/join/bank-2 usw1/join/bank-2",
		},
		"members are removed one by one": {
			"etcd", fiveReplicaLayout, func(c *memberFixture) { c.setLayout(threeMemberLayout) },
			"use1/remove/bank-1 use1/shrink/bank-1 usw1/remove/bank-1 usw1/shrink/bank-1",
		},
		"a down member is removed first": {
			"etcd", fiveReplicaLayout, func(c *memberFixture) { c.setLayout(threeMemberLayout); c.setPoolState("usw1/bank", "pods=A,A~") },
			"usw1/remove/bank-1 usw1/shrink/bank-1 use1/remove/bank-1 use1/shrink/bank-1",
		},
		"nodes are decommissioned together": {
			"cockroachdb", nineReplicaLayout, func(c *memberFixture) { c.setLayout(fiveReplicaLayout) },
			"remove use1/shrink/bank-2 usw1/shrink/bank-2 euw1/shrink/bank-2 euw1/shrink/bank-1",
		},
		"additions precede removals": {
			"cockroachdb", fiveReplicaLayout, func(c *memberFixture) { c.setLayout("us: use1*1; west: usw1*2; eu: euw1*2") },
			"euw1/scale/bank-1 remove use1/shrink/bank-1",
		},
		"a removal is cancelled": {
			"cockroachdb", nineReplicaLayout, func(c *memberFixture) {
				c.recordMembershipChange("use1/bank-2", regions.MemberLeaving)
				c.findMember("use1/bank-2").Removing = true
			},
			"recall",
		},
		"a removed node is recreated": {
			"cockroachdb", nineReplicaLayout, func(c *memberFixture) {
				c.recordMembershipChange("use1/bank-2", regions.MemberLeaving)
				c.findMember("use1/bank-2").Removed = true
			},
			"remove use1/shrink/bank-2 use1/scale/bank-2",
		},
		"a learner is promoted": {
			"etcd", fiveReplicaLayout, func(c *memberFixture) {
				c.findMember("use1/bank-1").Learner = true
				c.setPoolState("use1/bank", "pods=A,A~")
			}, "use1/join/bank-1",
		},
		"an externally started pod is added": {
			"etcd", threeMemberLayout, func(c *memberFixture) {
				c.setLayout("us: use1*2; west: usw1*1; eu: euw1*1")
				c.setPoolState("use1/bank", "replicas=2 partition=2 pods=A,A~")
			}, "use1/join/bank-1",
		},
		"missing member list": {
			"etcd", threeMemberLayout,
			func(c *memberFixture) { c.clusters["usw1"].state.MemberList = &regions.MemberList{} },
			"usw1/list",
		},
		"all members have bootstrapped": {
			"etcd", threeMemberLayout, (*memberFixture).setBootstrapMemberLists,
			"use1/list usw1/list euw1/list",
		},
		"an initial member is late": {
			"etcd", threeMemberLayout, func(c *memberFixture) {
				c.setBootstrapMemberLists()
				c.findMember("euw1/bank-0").Started = false
				c.setPoolState("euw1/bank", "replicas=0 claims=0 pods=.")
			}, "euw1/scale/bank-0 use1/close usw1/close euw1/close",
		},
		"a member without a volume is not started": {
			"etcd", threeMemberLayout, func(c *memberFixture) {
				c.setPoolState("euw1/bank",
					"replicas=0 claims=0 pods=.")
			},
			"",
		},
		"a member is replaced": {
			"etcd", threeMemberLayout, func(c *memberFixture) { c.replace = "usw1/bank-0" },
			"usw1/give-up/bank-0 usw1/remove/bank-0 usw1/disk/bank-0 usw1/join/bank-0",
		},
		"an initial member that never started is replaced": {
			"etcd", threeMemberLayout, func(c *memberFixture) {
				c.setBootstrapMemberLists()
				c.replace, c.findMember("euw1/bank-0").Started = "euw1/bank-0", false
				c.setPoolState("euw1/bank", "pods=A!")
			}, "euw1/give-up/bank-0 euw1/list euw1/remove/bank-0 use1/close usw1/close euw1/disk/bank-0 euw1/join/bank-0",
		},
		"a node is replaced": {
			"cockroachdb", nineReplicaLayout, func(c *memberFixture) { c.replace = "usw1/bank-0" },
			"usw1/give-up/bank-0 usw1/disk/bank-0 usw1/remove/bank-0",
		},
		"a node keeps its new volume": {
			"cockroachdb", nineReplicaLayout, func(c *memberFixture) {
				c.replace = "usw1/bank-0"
				c.members = append(c.members, regions.DatabaseMember{
					ID: "10", Replica: mustParseReplicaID(c, c.replace), Started: true,
					Live: true,
				})
			}, "usw1/give-up/bank-0 usw1/remove/bank-0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newMemberFixture(t, tt.profile, tt.layout)
			tt.edit(c)
			if p := c.buildCommandPlan(); orderedChangeStepIDs(t, p) != tt.want || len(p.Refusals) > 0 {
				t.Errorf("want %s, got\n%s", tt.want, formatPlan(p))
			}
		})
	}
}

func TestMembershipChangeRefusals(t *testing.T) {
	denied := func(in *planner.Input) { in.VolumesDenied = []string{"use1"} }
	var out strings.Builder
	for _, tt := range []struct {
		name, code, profile string
		edit                func(*memberFixture)
	}{
		{"during an update", "update-pending", "etcd", func(c *memberFixture) {
			c.setLayout(threeMemberLayout)
			c.image = "B"
			c.setPoolState("euw1/bank", "template=B")
		}},
		{
			"a region is silent", "silent-cluster", "etcd",
			func(c *memberFixture) { c.setLayout(threeMemberLayout); c.clusters["euw1"].unreachable = "no route" },
		},
		{"no rights on volumes", "volumes-denied", "etcd", func(c *memberFixture) { c.setLayout(threeMemberLayout); c.editInput = denied }},
		{"nor to replace", "volumes-denied", "cockroachdb", func(c *memberFixture) {
			c.replace, c.editInput = "use1/bank-0", func(in *planner.Input) { denied(in); in.KeepPVCNames = true }
		}},
		{"onto a disk that was given up", "claim-left", "cockroachdb", func(c *memberFixture) {
			c.setLayout(nineReplicaLayout)
			c.clusters["use1"].state.RetainedPVCs = []regions.RetainedVolume{{PVC: "data-bank-2", Replica: mustParseReplicaID(c,
				"use1/bank-2"), HasReplicaName: true}}
		}},
		{"scaled up by hand", "scale-in", "cockroachdb", func(c *memberFixture) {
			c.setPoolState("use1/bank",
				"replicas=3 pods=A,A,A managers=kubectl")
		}},
		{"no room", "no-room", "cockroachdb", func(c *memberFixture) {
			c.setLayout(threeMemberLayout, "survive: {failure: none}")
			c.editInput = func(in *planner.Input) {
				in.Headroom.Disks = []dboutput.Disk{
					{Host: "bank-1.use1.bank.example.com", Used: 9e9}, {Host: "bank-0.use1.bank.example.com", Free: 1e9},
				}
			}
		}},
		{"the promise needs it", "breaks-promise", "cockroachdb", func(c *memberFixture) {
			c.setLayout("us: use1*2; west: usw1*1; eu: euw1*2", "survive: {failure: region}")
			c.image = "B" // the replica is added after the update, and so after the removal
		}},
		{"another one is half in", "members-moving", "etcd", func(c *memberFixture) {
			c.replace = "euw1/bank-0"
			c.recordMembershipChange("use1/bank-1", regions.MemberJoining)
		}},
		{"a fixed list", "static-members", "etcd", func(c *memberFixture) {
			c.replace, c.topology.Spec.Membership = "euw1/bank-0", "static"
		}},
		{"a fixed list in the template", "static-members", "etcd", func(c *memberFixture) {
			c.replace, c.clusters["euw1"].statefulSets["bank"].memberList = "euw1/bank-0", "--initial-cluster=a"
		}},
		{"back to a fixed list of others", "members-changed", "etcd", func(c *memberFixture) {
			c.topology = mustParseTopology(c, "etcd",
				nineReplicaLayout)
		}},
		{"no quorum", "replicas-down", "etcd", func(c *memberFixture) {
			c.replace, c.members = "euw1/bank-0", nil
			c.setPoolState("use1/bank", "pods=A~,A~")
			c.setPoolState("euw1/bank", "pods=A~")
		}},
	} {
		c := newMemberFixture(t, tt.profile, fiveReplicaLayout)
		tt.edit(c)
		p := c.buildCommandPlan()
		if got := refusalCodes(p); !slices.Equal(got, []string{tt.code}) {
			t.Errorf("%s: refused with %v, want %s:\n%s", tt.name, got, tt.code, formatPlan(p))
		}
		out.WriteString(tt.name + ":\n" + formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "refusals-members.golden")
}

func TestNoRestartDuringMemberRemoval(t *testing.T) {
	c := newMemberFixture(t, "cockroachdb", nineReplicaLayout)
	c.setLayout("us: use1*2; west: usw1*3; eu: euw1*3")
	c.image = "B"
	if got := orderedChangeStepIDs(t, c.buildCommandPlan()); !strings.HasPrefix(got, "remove use1/shrink/bank-2 use1/partition/bank-1 ") {
		t.Errorf("steps are %s", got)
	}
	c.recordMembershipChange("use1/bank-2", regions.MemberLeaving)
	if got := refusalCodes(planner.BuildRestart(c.plannerInput(), planner.Restart{Cluster: "euw1"})); !slices.Equal(got,
		[]string{"members-moving"}) {
		t.Errorf("a restart is refused with %v", got)
	}
}

func TestBootstrapRequiresNoPreviousData(t *testing.T) {
	for name, tt := range map[string]struct {
		edit       func(*memberFixture)
		bootstraps bool
	}{
		"nothing exists":           {func(*memberFixture) {}, true},
		"a volume remains":         {func(c *memberFixture) { c.addLeftoverPVCs("euw1", 1) }, false},
		"a member list was closed": {func(c *memberFixture) { c.setMemberList("euw1", regions.ClosedMemberList()) }, false},
		"an initial member has started": {func(c *memberFixture) {
			c.addLeftoverPVCs("euw1", 1)
			c.setMemberList("euw1", kustomize.BootstrapMemberList(c.topology, c.profile))
		}, true},
	} {
		c := &memberFixture{fakeDeployment: newFakeDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, dynamicMembershipSpec),
			"A"), editInput: func(*planner.Input) {}}
		tt.edit(c)
		p := c.buildCommandPlan()
		if bootstraps := slices.ContainsFunc(p.Steps,
			func(s planner.Step) bool { return s.Payload.Bootstraps }); bootstraps != tt.bootstraps {
			t.Errorf("%s: bootstraps is %t:\n%s", name, bootstraps, formatPlan(p))
		}
	}
}

func TestSavedPlanRemovesOnlyReviewedMembers(t *testing.T) {
	c := newMemberFixture(t, "cockroachdb", nineReplicaLayout)
	saved := planner.Save(c.buildCommandPlan(), c.plannerInput())
	c.recordMembershipChange("use1/bank-2", regions.MemberLeaving)
	c.findMember("use1/bank-2").Removed = true
	if _, drift := planner.ReplanSaved(saved, c.plannerInput()); len(drift) != 1 || drift[0].Code != "replicas" {
		t.Errorf("moved: %v", drift)
	}
}
