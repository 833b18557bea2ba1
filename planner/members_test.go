package planner_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	five    = "us: use1*2; west: usw1*2; eu: euw1*1"
	dynamic = "membership: dynamic"
)

// crew is a fakeDeployment whose database reports its members, together with the command to plan.
type crew struct {
	*world
	members regions.DatabaseMembers
	wish    func(*planner.Input)
	replace string // the replica to replace; empty: plan an apply
}

func named(f fataler, text string) regions.ReplicaID {
	id, err := regions.ParseReplicaID(text)
	if err != nil {
		f.Fatalf("%v", err)
	}
	return id
}

// newCrew installs a database. etcd gets dynamic membership, with bootstrap disabled in its member lists.
func newCrew(t *testing.T, profile, layout string) *crew {
	t.Helper()
	c := &crew{world: installed(t, deployment(t, profile, layout)), wish: func(*planner.Input) {}}
	for i, r := range c.topology.Replicas() {
		c.members = append(c.members, regions.DatabaseMember{ID: strconv.Itoa(i + 1), Replica: r.ID, Started: true, Live: true})
	}
	c.wants(layout)
	if profile == "etcd" {
		for name, k := range c.clusters {
			c.list(name, regions.ClosedList())
			k.sets["bank"].list = ""
		}
	}
	return c
}

func (c *crew) wants(layout string, extra ...string) {
	if c.profile.Name == "etcd" {
		extra = append(extra, dynamic)
	}
	c.topology = deployment(c, c.profile.Name, layout, extra...)
	c.addClusters()
}

func (c *crew) list(cluster string, list regions.MemberList) {
	list.ResourceVersion = "1"
	c.clusters[cluster].state.MemberList = &list
}

func (c *crew) founding() {
	for name := range c.clusters {
		c.list(name, kustomize.FoundingList(c.topology, c.profile))
	}
}

func (c *crew) member(replica string) *regions.DatabaseMember {
	return &c.members[slices.IndexFunc(c.members, func(m regions.DatabaseMember) bool { return m.Replica.String() == replica })]
}

// moves records that a run has started a membership change for a replica and its current member.
func (c *crew) moves(replica string, kind regions.MoveKind) {
	id := named(c, replica)
	c.clusters[id.Cluster].state.Record.SetMove(regions.Move{Replica: id, Kind: kind, Members: c.members.Of(id).IDs()})
}

func (c *crew) in() planner.Input {
	in := c.input()
	if c.members != nil {
		in.Observed = planner.WithMembers(in.Observed, []regions.DatabaseMembers{c.members})
	}
	c.wish(&in)
	return in
}

func (c *crew) plan() *planner.Plan {
	if c.replace != "" {
		return planner.BuildReplace(c.in(), named(c, c.replace))
	}
	return planner.Build(c.in())
}

// course returns the IDs of the steps that change something, and checks that each waits for earlier membership changes.
func course(t *testing.T, p *planner.Plan) string {
	t.Helper()
	checkEncoding(t, p)
	reach, last := reachable(p), ""
	var ids []string
	for _, s := range p.Steps {
		if last != "" && !reach[s.ID][last] && !s.Traits().First {
			t.Errorf("step %s may run concurrently with %s", s.ID, last)
		}
		if traits := s.Traits(); traits.Counts || traits.Removes {
			last = s.ID
		}
		if s.Traits().Replicas != planner.Looks && !slices.Contains([]planner.Kind{planner.KindApply, planner.KindHook}, s.Kind) {
			ids = append(ids, s.ID)
		}
	}
	return strings.Join(ids, " ")
}

func TestCourseOfMoves(t *testing.T) {
	for name, tt := range map[string]struct {
		profile, layout string
		edit            func(*crew)
		want            string
	}{
		"nothing to do": {"etcd", five, func(*crew) {}, ""},
		"regions scale up in turn": {
			"etcd", static, func(c *crew) { c.wants("us: use1*3; west: usw1*3; eu: euw1*1") },
			"use1/join/bank-1 usw1/join/bank-1 use1/join/bank-2 usw1/join/bank-2",
		},
		"members are removed one by one": {
			"etcd", five, func(c *crew) { c.wants(static) }, "use1/remove/bank-1 use1/shrink/bank-1 usw1/remove/bank-1 usw1/shrink/bank-1",
		},
		"a down member is removed first": {
			"etcd", five, func(c *crew) { c.wants(static); c.put("usw1/bank", "pods=A,A~") },
			"usw1/remove/bank-1 usw1/shrink/bank-1 use1/remove/bank-1 use1/shrink/bank-1",
		},
		"nodes are decommissioned together": {
			"cockroachdb", three, func(c *crew) { c.wants(five) },
			"remove use1/shrink/bank-2 usw1/shrink/bank-2 euw1/shrink/bank-2 euw1/shrink/bank-1",
		},
		"additions precede removals": {
			"cockroachdb", five, func(c *crew) { c.wants("us: use1*1; west: usw1*2; eu: euw1*2") },
			"euw1/scale/bank-1 remove use1/shrink/bank-1",
		},
		"a removal is cancelled": {
			"cockroachdb", three, func(c *crew) { c.moves("use1/bank-2", regions.MoveLeaves); c.member("use1/bank-2").Leaving = true },
			"recall",
		},
		"a removed node is recreated": {
			"cockroachdb", three, func(c *crew) { c.moves("use1/bank-2", regions.MoveLeaves); c.member("use1/bank-2").Gone = true },
			"remove use1/shrink/bank-2 use1/scale/bank-2",
		},
		"a learner is promoted": {
			"etcd", five, func(c *crew) { c.member("use1/bank-1").Learner = true; c.put("use1/bank", "pods=A,A~") }, "use1/join/bank-1",
		},
		"an externally started pod is added": {
			"etcd", static, func(c *crew) {
				c.wants("us: use1*2; west: usw1*1; eu: euw1*1")
				c.put("use1/bank", "replicas=2 partition=2 pods=A,A~")
			}, "use1/join/bank-1",
		},
		"missing member list": {"etcd", static, func(c *crew) { c.clusters["usw1"].state.MemberList = &regions.MemberList{} },
			"usw1/list"},
		"all members have bootstrapped": {"etcd", static, (*crew).founding, "use1/list usw1/list euw1/list"},
		"an initial member is late": {
			"etcd", static, func(c *crew) {
				c.founding()
				c.member("euw1/bank-0").Started = false
				c.put("euw1/bank", "replicas=0 claims=0 pods=.")
			}, "euw1/scale/bank-0 use1/close usw1/close euw1/close",
		},
		"a member without a volume is not started": {"etcd", static, func(c *crew) { c.put("euw1/bank", "replicas=0 claims=0 pods=.") },
			""},
		"a member is replaced": {
			"etcd", static, func(c *crew) { c.replace = "usw1/bank-0" },
			"usw1/give-up/bank-0 usw1/remove/bank-0 usw1/disk/bank-0 usw1/join/bank-0",
		},
		"an initial member that never started is replaced": {
			"etcd", static, func(c *crew) {
				c.founding()
				c.replace, c.member("euw1/bank-0").Started = "euw1/bank-0", false
				c.put("euw1/bank", "pods=A!")
			}, "euw1/give-up/bank-0 euw1/list euw1/remove/bank-0 use1/close usw1/close euw1/disk/bank-0 euw1/join/bank-0",
		},
		"a node is replaced": {
			"cockroachdb", three, func(c *crew) { c.replace = "usw1/bank-0" }, "usw1/give-up/bank-0 usw1/disk/bank-0 usw1/remove/bank-0",
		},
		"a node keeps its new volume": {
			"cockroachdb", three, func(c *crew) {
				c.replace = "usw1/bank-0"
				c.members = append(c.members, regions.DatabaseMember{ID: "10", Replica: named(c, c.replace), Started: true, Live: true})
			}, "usw1/give-up/bank-0 usw1/remove/bank-0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrew(t, tt.profile, tt.layout)
			tt.edit(c)
			if p := c.plan(); course(t, p) != tt.want || len(p.Refusals) > 0 {
				t.Errorf("want %s, got\n%s", tt.want, text(p))
			}
		})
	}
}

func TestRefusedMoves(t *testing.T) {
	denied := func(in *planner.Input) { in.VolumesDenied = []string{"use1"} }
	var said strings.Builder
	for _, tt := range []struct {
		name, code, profile string
		edit                func(*crew)
	}{
		{"during an update", "update-pending", "etcd", func(c *crew) {
			c.wants(static)
			c.image = "B"
			c.put("euw1/bank", "template=B")
		}},
		{"a region is silent", "silent-cluster", "etcd", func(c *crew) { c.wants(static); c.clusters["euw1"].unreachable = "no route" }},
		{"no rights on volumes", "volumes-denied", "etcd", func(c *crew) { c.wants(static); c.wish = denied }},
		{"nor to replace", "volumes-denied", "cockroachdb", func(c *crew) {
			c.replace, c.wish = "use1/bank-0", func(in *planner.Input) { denied(in); in.LeaveClaims = true }
		}},
		{"onto a disk that was given up", "claim-left", "cockroachdb", func(c *crew) {
			c.wants(three)
			c.clusters["use1"].state.Kept = []regions.KeptDisk{{Claim: "data-bank-2", Replica: named(c, "use1/bank-2"), Left: true}}
		}},
		{"scaled up by hand", "scale-in", "cockroachdb", func(c *crew) { c.put("use1/bank", "replicas=3 pods=A,A,A managers=kubectl") }},
		{"no room", "no-room", "cockroachdb", func(c *crew) {
			c.wants(static, "survive: {failure: none}")
			c.wish = func(in *planner.Input) {
				in.Room.Disks = []planner.Disk{
					{Host: "bank-1.use1.bank.example.com", Used: 9e9}, {Host: "bank-0.use1.bank.example.com", Free: 1e9},
				}
			}
		}},
		{"the promise needs it", "breaks-promise", "cockroachdb", func(c *crew) {
			c.wants("us: use1*2; west: usw1*1; eu: euw1*2", "survive: {failure: region}")
			c.image = "B" // the replica is added after the update, and so after the removal
		}},
		{"another one is half in", "members-moving", "etcd", func(c *crew) {
			c.replace = "euw1/bank-0"
			c.moves("use1/bank-1", regions.MoveJoins)
		}},
		{"a fixed list", "static-members", "etcd", func(c *crew) { c.replace, c.topology.Spec.Membership = "euw1/bank-0", "" }},
		{"a fixed list in the template", "static-members", "etcd", func(c *crew) {
			c.replace, c.clusters["euw1"].sets["bank"].list = "euw1/bank-0", "--initial-cluster=a"
		}},
		{"back to a fixed list of others", "members-changed", "etcd", func(c *crew) { c.topology = deployment(c, "etcd", three) }},
		{"no quorum", "replicas-down", "etcd", func(c *crew) {
			c.replace, c.members = "euw1/bank-0", nil
			c.put("use1/bank", "pods=A~,A~")
			c.put("euw1/bank", "pods=A~")
		}},
	} {
		c := newCrew(t, tt.profile, five)
		tt.edit(c)
		p := c.plan()
		if got := refused(p); !slices.Equal(got, []string{tt.code}) {
			t.Errorf("%s: refused with %v, want %s:\n%s", tt.name, got, tt.code, text(p))
		}
		said.WriteString(tt.name + ":\n" + remarks(p))
	}
	golden.Assert(t, said.String(), "refusals-members.golden")
}

func TestNothingRestartsBesideARemoval(t *testing.T) {
	c := newCrew(t, "cockroachdb", three)
	c.wants("us: use1*2; west: usw1*3; eu: euw1*3")
	c.image = "B"
	if got := course(t, c.plan()); !strings.HasPrefix(got, "remove use1/shrink/bank-2 use1/partition/bank-1 ") {
		t.Errorf("steps are %s", got)
	}
	c.moves("use1/bank-2", regions.MoveLeaves)
	if got := refused(planner.BuildRestart(c.in(), planner.Restart{Cluster: "euw1"})); !slices.Equal(got, []string{"members-moving"}) {
		t.Errorf("a restart is refused with %v", got)
	}
}

func TestWhoMayFound(t *testing.T) {
	for name, tt := range map[string]struct {
		edit   func(*crew)
		founds bool
	}{
		"nothing exists":           {func(*crew) {}, true},
		"a volume remains":         {func(c *crew) { c.leaveVolumes("euw1", 1) }, false},
		"a member list was closed": {func(c *crew) { c.list("euw1", regions.ClosedList()) }, false},
		"an initial member has started": {func(c *crew) {
			c.leaveVolumes("euw1", 1)
			c.list("euw1", kustomize.FoundingList(c.topology, c.profile))
		}, true},
	} {
		c := &crew{world: newWorld(t, deployment(t, "etcd", static, dynamic), "A"), wish: func(*planner.Input) {}}
		tt.edit(c)
		p := c.plan()
		if founds := slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Founds }); founds != tt.founds {
			t.Errorf("%s: bootstraps is %t:\n%s", name, founds, text(p))
		}
	}
}

func TestSavedPlanRemovesOnlyWhatItShows(t *testing.T) {
	c := newCrew(t, "cockroachdb", three)
	saved := planner.Save(c.plan(), c.in())
	c.moves("use1/bank-2", regions.MoveLeaves)
	c.member("use1/bank-2").Gone = true
	if _, moved := planner.Continue(saved, c.in()); len(moved) != 1 || moved[0].Code != "replicas" {
		t.Errorf("moved: %v", moved)
	}
}
