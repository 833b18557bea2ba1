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

// threeMemberLayout has one member in each region.
const (
	threeMemberLayout     = "us: use1*1; west: usw1*1; eu: euw1*1"
	etcdSurviveRegionGoal = "survive: {failure: region}"
)

// addStaticMembershipScenarios adds scenarios for etcd, whose members all vote from their first start and need no init command.
func addStaticMembershipScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	baseline := func() *regions.Topology {
		return mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal)
	}
	maps.Copy(all, map[string]func() *fakeDeployment{
		"static-install": func() *fakeDeployment { return newFakeDeployment(t, baseline(), "A") },
		// One member is ready, and there is no quorum: the installation continues.
		"static-install-after-first-region": func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "use1/names") },
		"static-install-corrected": func() *fakeDeployment {
			return newInterruptedInstall(t, baseline(), "use1/names").withEdit(setImage("B"))
		},
		// Two members serve, and the third was never created: it counts as down.
		"static-install-with-a-quorum": func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "usw1/names") },
		"static-install-unrecorded":    func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "gate") },
		"static-update":                func() *fakeDeployment { return installedDeployment(t, baseline()).withEdit(setImage("B")) },
		"static-repair": func() *fakeDeployment {
			return installedDeployment(t,
				baseline()).withEdit(setImage("C")).withEdit(func(w *fakeDeployment) {
				w.setPoolState("usw1/bank",
					"template=Z partition=0 pods=Z!")
			})
		},
		"static-take-over": func() *fakeDeployment { return installedDeployment(t, baseline()).withEdit(simulateKubectlInstall) },
	})
}

// After kubectl apply -k, the plan takes field ownership, pins the partitions and writes the state ConfigMap, without restarts.
func TestAdoptStaticMembershipCluster(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal)).withEdit(simulateKubectlInstall)
	p := w.buildPlan()
	if len(p.Refusals) > 0 || p.Summary.Disruptive > 0 || !p.Goal.Applies {
		t.Fatalf("got\n%s", formatPlan(p))
	}
	for _, s := range p.Steps {
		pins := s.Kind == planner.KindPartition && s.Payload.Ordinal == nil
		if s.Kind != planner.KindApply && s.Kind != planner.KindNamespace && s.Kind != planner.KindHook && !pins {
			t.Errorf("step %s (%s) is planned: %s", s.ID, s.Kind, s.Summary)
		}
	}
	if !slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookClusterID }) {
		t.Error("the database's own ID is not recorded")
	}
}

// The loss of a region is tolerated in steady state and between restarts. No failure is tolerated during a restart.
func TestStaticMembershipFaultTolerancePerStep(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal)).withEdit(setImage("B"))
	p := w.buildPlan()
	if p.Goal.Failure != regions.FailureRegion || p.Goal.WhileUpdating != regions.FailureNone ||
		!p.Goal.SteadyState.Survives[regions.FailureRegion] {
		t.Errorf("the survival goal is %+v", p.Goal)
	}
	between, disruptive := 0, 0
	for _, s := range p.Steps {
		switch {
		case s.Disruptive():
			disruptive++
			if s.FaultTolerance.Survives[regions.FailureNode] || s.FaultTolerance.QuorumMargin != 0 {
				t.Errorf("step %s leaves %s", s.ID, s.FaultTolerance)
			}
		case s.Kind == planner.KindSoak || s.Kind == planner.KindHealthCheck:
			between++
			if s.FaultTolerance == nil || !s.FaultTolerance.Survives[regions.FailureRegion] {
				t.Errorf("step %s leaves %v", s.ID, s.FaultTolerance)
			}
		}
	}
	if disruptive != 3 || between != 7 {
		t.Errorf("%d steps take a member down, %d are between", disruptive, between)
	}
}

// The member list is part of the pod template, so changing it would restart all members without adding any.
func TestStaticMemberListChangeIsRefused(t *testing.T) {
	installedOnce := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
	}
	tests := map[string]struct {
		fixture *fakeDeployment
		codes   []string
		added   string
	}{
		"region added": {
			installedOnce().withEdit(scaleToLayout(t, threeMemberLayout+"; asia: as1*1")),
			[]string{"members-changed"},
			"as1/bank-0",
		},
		"replica added": {
			installedOnce().withEdit(scaleToLayout(t, "us: use1*2; west: usw1*2; eu: euw1*1")),
			[]string{"members-changed"},
			"use1/bank-1, usw1/bank-1",
		},
		"replica added with a new template": {
			installedOnce().withEdit(scaleToLayout(t, "us: use1*2; west: usw1*2; eu: euw1*1")).withEdit(setImage("B")),
			[]string{"members-changed"},
			"use1/bank-1, usw1/bank-1",
		},
		"regions reordered": {installedOnce().withEdit(scaleToLayout(t, "eu: euw1*1; us: use1*1; west: usw1*1")), nil, ""},
		"after the first start": {
			newInterruptedInstall(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal),
				"use1/names").withEdit(scaleToLayout(t, threeMemberLayout+"; asia: as1*1")),
			[]string{"members-changed"},
			"as1/bank-0",
		},
		"before the first start": {
			newInterruptedInstall(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal),
				"use1/apply").withEdit(scaleToLayout(t, threeMemberLayout+"; asia: as1*1")), nil, "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p := test.fixture.buildPlan()
			if got := refusalCodes(p); !slices.Equal(got, test.codes) {
				t.Fatalf("refused with %v, want %v\n%s", got, test.codes, formatPlan(p))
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
func TestWipedStaticMemberIsRefused(t *testing.T) {
	p := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout,
		etcdSurviveRegionGoal)).withEdit(wipeCluster("euw1")).buildPlan()
	if got := refusalCodes(p); !slices.Equal(got, []string{"member-lost-its-data"}) {
		t.Errorf("refused with %v:\n%s", got, formatPlan(p))
	}
}

// The state ConfigMap shows that the members were created, so they do not count as never started.
func TestStaticMemberWithDeletedPVCIsRefused(t *testing.T) {
	deleteStatefulSet := func(w *fakeDeployment) { delete(w.clusters["euw1"].statefulSets, "bank") }
	p := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout,
		etcdSurviveRegionGoal)).withEdit(deleteStatefulSet).buildPlan()
	if got := refusalCodes(p); !slices.Equal(got, []string{"member-lost-its-data"}) ||
		!strings.Contains(p.Refusals[0].Message, "StatefulSet bank") {
		t.Errorf("refused with %v:\n%s", got, formatPlan(p))
	}
	withPVC := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout,
		etcdSurviveRegionGoal)).withEdit(deleteStatefulSet).withEdit(func(w *fakeDeployment) { w.addLeftoverPVCs("euw1", 1) })
	if got := refusalCodes(withPVC.buildPlan()); len(got) != 0 {
		t.Errorf("with its volume it is refused with %v", got)
	}
}

// Only a ready replica can report the database ID.
func TestDatabaseIDIsRecordedAfterRepair(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal)).withEdit(setImage("C"))
	for name, k := range w.clusters {
		k.state.Stored.Database.ClusterID = ""
		w.setPoolState(name+"/bank", "template=Z partition=0 pods=Z!")
	}
	p := w.buildPlan()
	at := func(id string) int {
		return slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.ID == id })
	}
	if record, repaired := at("record"), at("euw1/partition/bank-0"); record < 0 || repaired < 0 || record < repaired {
		t.Errorf("the state is recorded in step %d, the last repair is step %d:\n%s", record, repaired, formatPlan(p))
	}
}

// A member that was never created counts in the quorum of a static cluster.
func TestStaticQuorumCountsEveryMember(t *testing.T) {
	w := newInterruptedInstall(t, mustParseTopology(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1", etcdSurviveRegionGoal), "usw1/names")
	w.setPoolState("usw1/bank", "pods=A,A~")
	p := w.buildPlan()
	if !p.Goal.Applies || p.Goal.Now.QuorumMargin != 0 || p.Goal.SteadyState.QuorumMargin != 2 {
		t.Errorf("three of five are serving: %+v", p.Goal)
	}
	w.setPoolState("usw1/bank", "pods=A~,A~")
	if p := w.buildPlan(); p.Goal.Applies {
		t.Errorf("two of five are serving, so there is no quorum: %+v", p.Goal)
	}
}

// Advice about a new minor version is noted once. A patch release gets no note.
func TestMinorUpgradeIsNoted(t *testing.T) {
	var out strings.Builder
	for _, image := range []string{"v3.6.17", "3.7.3", "v3.7.3", "v4.0.0", "v3.5.9"} {
		w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
		for _, k := range w.clusters {
			k.statefulSets["bank"].image, k.statefulSets["bank"].current, k.statefulSets["bank"].history = "v3.6.16", "v3.6.16",
				[]string{"v3.6.16"}
			k.statefulSets["bank"].pods[0].image = "v3.6.16"
		}
		w.image = image
		fmt.Fprintf(&out, "v3.6.16 to %s:\n%s", image, formatNotesAndRefusals(w.buildPlan()))
	}
	golden.Assert(t, out.String(), "notes-upgrade.golden")
}

// Replicas that the topology adds are not mistaken for an unfinished installation.
func TestAddedMembersAreNotReportedMissing(t *testing.T) {
	p := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal)).withEdit(scaleToLayout(t,
		"us: use1*2; west: usw1*2; eu: euw1*1")).buildPlan()
	if len(p.Notes) > 0 {
		t.Errorf("notes of a plan that is refused for its members: %q", p.Notes)
	}
}
