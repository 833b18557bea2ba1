package planner_test

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// newDeploymentWithLostQuorum deletes the StatefulSets of two of three clusters, and keeps their PVCs.
func newDeploymentWithLostQuorum(t *testing.T, profile string) *fakeDeployment {
	t.Helper()
	goal := map[string][]string{"cockroachdb": {surviveRegionGoal}, "etcd": {etcdSurviveRegionGoal}}
	return installedDeployment(t, mustParseTopology(t, profile, nineReplicaLayout, goal[profile]...)).withEdit(func(w *fakeDeployment) {
		for _, cluster := range []string{"usw1", "euw1"} {
			delete(w.clusters[cluster].statefulSets, "bank")
			w.addLeftoverPVCs(cluster, 3)
		}
	})
}

// buildWithQuorumAnswers builds the plan after querying the replicas for quorum. With a nil answer, none is queried.
func (w *fakeDeployment) buildWithQuorumAnswers(answer func(regions.ReplicaID) dboutput.QuorumStatus) *planner.Plan {
	in := w.buildInput()
	for _, id := range planner.ReplicasToQueryForQuorum(in) {
		if answer != nil {
			in.Quorum = append(in.Quorum, answer(id))
		}
	}
	return planner.Build(in)
}

// Quorum loss must be certain: either no pod is running, or every running pod reports it.
func TestReplicasStartInParallelOnlyWithoutQuorum(t *testing.T) {
	t.Parallel()
	none := func(id regions.ReplicaID) dboutput.QuorumStatus { return dboutput.QuorumStatus{Replica: id} }
	loseLastCluster := func(w *fakeDeployment) { delete(w.clusters["use1"].statefulSets, "bank"); w.addLeftoverPVCs("use1", 3) }
	for name, test := range map[string]struct {
		change   func(*fakeDeployment)
		answer   func(regions.ReplicaID) dboutput.QuorumStatus // nil: not queried
		together bool
	}{
		"every pod reports no quorum": {answer: none, together: true},
		"not queried":                 {},
		"one command was refused": {answer: func(id regions.ReplicaID) dboutput.QuorumStatus {
			if id.Ordinal == 1 {
				return dboutput.QuorumStatus{Replica: id, Problem: "forbidden"}
			}
			return none(id)
		}},
		"one pod reports a quorum": {answer: func(id regions.ReplicaID) dboutput.QuorumStatus {
			return dboutput.QuorumStatus{Replica: id, HasQuorumRead: id.Ordinal == 2}
		}},
		"no pod runs": {change: loseLastCluster, together: true},
		"no pod runs in the reachable " +
			"clusters": {change: func(w *fakeDeployment) { loseLastCluster(w); w.clusters["euw1"].unreachable = "it is gone" }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newDeploymentWithLostQuorum(t, "cockroachdb")
			if test.change != nil {
				test.change(w)
			}
			plan := w.buildWithQuorumAnswers(test.answer)
			missing := 0
			for _, s := range plan.Steps {
				if s.Kind != planner.KindScale {
					continue
				}
				missing += len(s.Payload.Targets)
				if s.Payload.Together != test.together || !s.Payload.Missing {
					t.Errorf("step %s: together %t, missing %t", s.ID, s.Payload.Together, s.Payload.Missing)
				}
			}
			if missing < 6 {
				t.Errorf("the plan starts %d replicas:\n%s", missing, formatPlan(plan))
			}
			if test.change == nil {
				w.runPlan(plan)
			}
		})
	}
}

func TestQuorumIsQueriedOnlyWhenNeeded(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		fixture *fakeDeployment
		want    int
	}{
		"a majority of nodes is lost":     {newDeploymentWithLostQuorum(t, "cockroachdb"), 3},
		"a majority of members is lost":   {newDeploymentWithLostQuorum(t, "etcd"), 3},
		"the profile has no quorum query": {newDeploymentWithLostQuorum(t, "generic"), 0},
		"healthy": {installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
			surviveRegionGoal)), 0},
		"one cluster is lost": {installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
			surviveRegionGoal)).withEdit(func(w *fakeDeployment) {
			delete(w.clusters["euw1"].statefulSets, "bank")
			w.addLeftoverPVCs("euw1", 3)
		}), 0},
		"nothing is missing": {installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
			surviveRegionGoal)).withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "pods=A~,A~,A~")
			w.setPoolState("euw1/bank", "pods=A~,A~,A~")
		}), 0},
		"nothing is installed": {newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A"), 0},
	} {
		if got := planner.ReplicasToQueryForQuorum(test.fixture.buildInput()); len(got) != test.want {
			t.Errorf("%s: %v are queried", name, got)
		}
	}
}

// The other replicas may need the missing ones to become ready.
func TestMissingReplicasStartBeforeWaitingForOthers(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).withEdit(setImage("B")).withEdit(func(w *fakeDeployment) {
		w.setPoolState("use1/bank", "pods=A,A~,A")
		delete(w.clusters["euw1"].statefulSets, "bank")
		w.addLeftoverPVCs("euw1", 3)
	})
	plan := w.buildPlan()
	indexOf := func(kind planner.Kind) int {
		return slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.Kind == kind })
	}
	if scale, wait := indexOf(planner.KindScale), indexOf(planner.KindWait); scale < 0 || wait < scale {
		t.Errorf("the plan starts replicas in step %d, and waits in step %d:\n%s", scale, wait, formatPlan(plan))
	}
}

// No replica is updated until the wiped cluster is restored, because the database may be under-replicated until then.
func TestWipedClusterIsRestoredFirstAfterCrash(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).withEdit(wipeCluster("euw1")).withEdit(setImage("B"))
	first := w.buildPlan()
	for i, s := range first.Steps {
		if s.Disruptive() {
			break
		}
		w.runStep(first, s)
		rest := w.clone().buildPlan()
		update := slices.IndexFunc(rest.Steps, planner.Step.Disruptive)
		if late := slices.IndexFunc(rest.Steps[max(update, 0):], func(s planner.Step) bool {
			return s.Kind == planner.KindScale
		}); update < 0 || late >= 0 {
			t.Errorf("killed after step %d, %s: a replica is started after an update:\n%s", i, s.ID, formatPlan(rest))
		}
	}
}
