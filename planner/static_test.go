package planner_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// static has one member in each region.
const (
	static     = "us: use1*1; west: usw1*1; eu: euw1*1"
	staticPlan = "survive: {failure: region}"
)

// addStatic adds scenarios for etcd, whose members all vote from their first start and need no init command.
func addStatic(t *testing.T, all map[string]func() *world) {
	t.Helper()
	usual := func() *regions.Topology { return deployment(t, "etcd", static, staticPlan) }
	maps.Copy(all, map[string]func() *world{
		"static-install": func() *world { return newWorld(t, usual(), "A") },
		// One member is ready, and there is no quorum: the installation continues.
		"static-install-after-first-region": func() *world { return crashed(t, usual(), "use1/names") },
		"static-install-corrected":          func() *world { return crashed(t, usual(), "use1/names").change(to("B")) },
		// Two members serve, and the third was never created: it counts as down.
		"static-install-with-a-quorum": func() *world { return crashed(t, usual(), "usw1/names") },
		"static-install-unrecorded":    func() *world { return crashed(t, usual(), "gate") },
		"static-update":                func() *world { return installed(t, usual()).change(to("B")) },
		"static-repair": func() *world {
			return installed(t, usual()).change(to("C")).change(func(w *world) { w.put("usw1/bank", "template=Z partition=0 pods=Z!") })
		},
		"static-take-over": func() *world { return installed(t, usual()).change(byHand) },
	})
}

// After kubectl apply -k, the plan takes field ownership, pins the partitions and writes the state ConfigMap, without restarts.
func TestStaticTakeOver(t *testing.T) {
	w := installed(t, deployment(t, "etcd", static, staticPlan)).change(byHand)
	p := w.build()
	if len(p.Refusals) > 0 || p.Summary.Disruptive > 0 || !p.Promise.InForce {
		t.Fatalf("got\n%s", text(p))
	}
	for _, s := range p.Steps {
		hold := s.Kind == planner.KindPartition && s.Payload.Ordinal == nil
		if s.Kind != planner.KindApply && s.Kind != planner.KindNamespace && s.Kind != planner.KindHook && !hold {
			t.Errorf("step %s (%s) is planned: %s", s.ID, s.Kind, s.Summary)
		}
	}
	if !slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookClusterID }) {
		t.Error("the database's own ID is not recorded")
	}
}

// The loss of a region is tolerated in steady state and between restarts. No failure is tolerated during a restart.
func TestStaticExposure(t *testing.T) {
	w := installed(t, deployment(t, "etcd", static, staticPlan)).change(to("B"))
	p := w.build()
	if p.Promise.Failure != regions.FailureRegion || p.Promise.WhileUpdating != regions.FailureNone ||
		!p.Promise.AtRest.Survives[regions.FailureRegion] {
		t.Errorf("the survival goal is %+v", p.Promise)
	}
	between, taken := 0, 0
	for _, s := range p.Steps {
		switch {
		case s.Disruptive():
			taken++
			if s.Exposure.Survives[regions.FailureNode] || s.Exposure.Slack != 0 {
				t.Errorf("step %s leaves %s", s.ID, s.Exposure)
			}
		case s.Kind == planner.KindSoak || s.Kind == planner.KindProbe:
			between++
			if s.Exposure == nil || !s.Exposure.Survives[regions.FailureRegion] {
				t.Errorf("step %s leaves %v", s.ID, s.Exposure)
			}
		}
	}
	if taken != 3 || between != 7 {
		t.Errorf("%d steps take a member down, %d are between", taken, between)
	}
}

// The member list is part of the pod template, so changing it would restart all members without adding any.
func TestChangedMembersAreRefused(t *testing.T) {
	installedOnce := func() *world { return installed(t, deployment(t, "etcd", static, staticPlan)) }
	tests := map[string]struct {
		world *world
		codes []string
		added string
	}{
		"region added": {installedOnce().change(grown(t, static+"; asia: as1*1")), []string{"members-changed"}, "as1/bank-0"},
		"replica added": {
			installedOnce().change(grown(t, "us: use1*2; west: usw1*2; eu: euw1*1")),
			[]string{"members-changed"},
			"use1/bank-1, usw1/bank-1",
		},
		"replica added with a new template": {
			installedOnce().change(grown(t, "us: use1*2; west: usw1*2; eu: euw1*1")).change(to("B")),
			[]string{"members-changed"},
			"use1/bank-1, usw1/bank-1",
		},
		"regions reordered": {installedOnce().change(grown(t, "eu: euw1*1; us: use1*1; west: usw1*1")), nil, ""},
		"after the first start": {
			crashed(t, deployment(t, "etcd", static, staticPlan), "use1/names").change(grown(t, static+"; asia: as1*1")),
			[]string{"members-changed"},
			"as1/bank-0",
		},
		"before the first start": {
			crashed(t, deployment(t, "etcd", static, staticPlan), "use1/apply").change(grown(t, static+"; asia: as1*1")), nil, "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p := test.world.build()
			if got := refused(p); !slices.Equal(got, test.codes) {
				t.Fatalf("refused with %v, want %v\n%s", got, test.codes, text(p))
			}
			for _, r := range p.Refusals {
				if !strings.Contains(r.Message, test.added) || r.Hint == "" {
					t.Errorf("message %q, hint %q", r.Message, r.Hint)
				}
			}
			for _, s := range p.Steps {
				if len(test.codes) == 0 && s.Disruptive() {
					t.Errorf("step %s restarts a replica", s.ID)
				}
			}
		})
	}
}

// A member that lost its data must not rejoin under its old identity, because it could vote twice.
func TestEmptiedMemberIsRefused(t *testing.T) {
	p := installed(t, deployment(t, "etcd", static, staticPlan)).change(wipe("euw1")).build()
	if got := refused(p); !slices.Equal(got, []string{"member-lost-its-data"}) {
		t.Errorf("refused with %v:\n%s", got, text(p))
	}
}

// The state ConfigMap shows that the members were created, so they do not count as never started.
func TestDeletedMembersAreRefused(t *testing.T) {
	gone := func(w *world) { delete(w.clusters["euw1"].sets, "bank") }
	p := installed(t, deployment(t, "etcd", static, staticPlan)).change(gone).build()
	if got := refused(p); !slices.Equal(got, []string{"member-lost-its-data"}) ||
		!strings.Contains(p.Refusals[0].Message, "StatefulSet bank") {
		t.Errorf("refused with %v:\n%s", got, text(p))
	}
	kept := installed(t, deployment(t, "etcd", static, staticPlan)).change(gone).change(func(w *world) { w.leaveVolumes("euw1", 1) })
	if got := refused(kept.build()); len(got) != 0 {
		t.Errorf("with its volume it is refused with %v", got)
	}
}

// Only a ready replica can report the database ID.
func TestRecordWaitsForTheMending(t *testing.T) {
	w := installed(t, deployment(t, "etcd", static, staticPlan)).change(to("C"))
	for name, k := range w.clusters {
		k.state.Record.Database.ClusterID = ""
		w.put(name+"/bank", "template=Z partition=0 pods=Z!")
	}
	p := w.build()
	at := func(id string) int {
		return slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.ID == id })
	}
	if record, mended := at("record"), at("euw1/partition/bank-0"); record < 0 || mended < 0 || record < mended {
		t.Errorf("the state is recorded in step %d, the last repair is step %d:\n%s", record, mended, text(p))
	}
}

// A member that was never created counts in the quorum of a static cluster.
func TestStaticQuorumCountsEveryMember(t *testing.T) {
	w := crashed(t, deployment(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1", staticPlan), "usw1/names")
	w.put("usw1/bank", "pods=A,A~")
	p := w.build()
	if !p.Promise.InForce || p.Promise.Now.Slack != 0 || p.Promise.AtRest.Slack != 2 {
		t.Errorf("three of five are serving: %+v", p.Promise)
	}
	w.put("usw1/bank", "pods=A~,A~")
	if p := w.build(); p.Promise.InForce {
		t.Errorf("two of five are serving, so there is no quorum: %+v", p.Promise)
	}
}

// Advice about a new minor version is noted once. A patch release gets no note.
func TestUpgradeNote(t *testing.T) {
	var said strings.Builder
	for _, image := range []string{"v3.6.17", "3.7.3", "v3.7.3", "v4.0.0", "v3.5.9"} {
		w := installed(t, deployment(t, "etcd", static, staticPlan))
		for _, k := range w.clusters {
			k.sets["bank"].image, k.sets["bank"].current, k.sets["bank"].history = "v3.6.16", "v3.6.16", []string{"v3.6.16"}
			k.sets["bank"].pods[0].image = "v3.6.16"
		}
		w.image = image
		fmt.Fprintf(&said, "v3.6.16 to %s:\n%s", image, remarks(w.build()))
	}
	golden.Assert(t, said.String(), "notes-upgrade.golden")
}

// Replicas that the topology adds are not mistaken for an unfinished installation.
func TestAddedMembersAreNotMissing(t *testing.T) {
	p := installed(t, deployment(t, "etcd", static, staticPlan)).change(grown(t, "us: use1*2; west: usw1*2; eu: euw1*1")).build()
	if len(p.Notes) > 0 {
		t.Errorf("notes of a plan that is refused for its members: %q", p.Notes)
	}
}
