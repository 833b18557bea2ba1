package planner_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recordRestartInProgress records a restart in a cluster's state ConfigMap. The pods with the pending ordinals have not restarted yet.
func recordRestartInProgress(w *fakeDeployment, scope, cluster string, pending ...int) {
	record := &regions.RestartRecord{Scope: scope, Pods: map[string]string{"bank-0": "gone", "bank-1": "gone", "bank-2": "gone"}}
	for _, ordinal := range pending {
		record.Pods[fmt.Sprint("bank-", ordinal)] = fmt.Sprint("pod-", ordinal)
	}
	w.clusters[cluster].state.Stored.Restart = record
}

func inputWithPodUIDs(w *fakeDeployment) planner.Input {
	in := w.buildInput()
	for i := range in.Observed {
		pods := in.Observed[i].State.Pods
		for j := range pods {
			pods[j].UID = fmt.Sprint("pod-", pods[j].ID.Ordinal)
		}
	}
	return in
}

func TestBuildRestart(t *testing.T) {
	t.Parallel()
	steadyState := func(edit func(*fakeDeployment)) *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).withEdit(edit)
	}
	put := func(pool, text string) func(*fakeDeployment) {
		return func(w *fakeDeployment) { w.setPoolState(pool, text) }
	}
	one := planner.Restart{Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 1}}
	cluster, all := planner.Restart{Cluster: "use1"}, planner.Restart{}
	var out strings.Builder
	for _, test := range []struct {
		name    string
		fixture *fakeDeployment
		restart planner.Restart
	}{
		{"all", steadyState(func(*fakeDeployment) {}), all},
		{"a cluster", steadyState(func(*fakeDeployment) {}), cluster},
		{"a replica", steadyState(func(*fakeDeployment) {}), one},
		{"a replica that hangs", steadyState(put("use1/bank", "pods=A,A~,A")), cluster},
		{"another one is down", steadyState(put("euw1/bank", "pods=A,A~,A")), one},
		{"some are restarted, and one is on its way", steadyState(func(w *fakeDeployment) {
			recordRestartInProgress(w, "use1", "use1", 0)
			w.setPoolState("use1/bank", "pods=A,A~,A")
		}), cluster},
		{"only some clusters have it on record", steadyState(func(w *fakeDeployment) { recordRestartInProgress(w, "", "usw1") }), all},
		{"only the record is left to clear", steadyState(func(w *fakeDeployment) {
			recordRestartInProgress(w, "use1", "use1")
			w.clusters["use1"].state.Stored.Restart.Ended = true
		}), cluster},
		{"something else is not finished", steadyState(func(w *fakeDeployment) { recordRestartInProgress(w, "use1", "use1", 0) }), all},
		{
			"something else is given up", steadyState(func(w *fakeDeployment) { recordRestartInProgress(w, "use1/bank-2", "use1", 2) }),
			planner.Restart{
				Cluster: "euw1", AbandonsPrevious: true,
			},
		},
		{"not installed", newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A"), all},
		{"a held partition above a template that somebody changed", steadyState(put("use1/bank", "template=B")), one},
		{"an update that ended in the middle", steadyState(put("use1/bank", "template=B partition=2 pods=A,A,B")), cluster},
		{"and was held there", steadyState(put("use1/bank", "template=B partition=3 pods=A,A,B")), cluster},
		{"its controller updates elsewhere", steadyState(put("use1/bank", "template=B partition=0 pods=A,A,B")), planner.Restart{
			Cluster: "euw1",
		}},
		{"released", newReleasedPartitionDeployment(t), cluster},
		{"released, with an update", newReleasedPartitionDeployment(t).withEdit(put("use1/bank", "template=B pods=A,A,B")), cluster},
		{"updated on deletion", steadyState(func(w *fakeDeployment) { w.clusters["use1"].onDelete = true }), cluster},
		{"replicas were scaled away", steadyState(put("use1/bank", "replicas=2 pods=A,A,.")), one},
		{"a silent cluster", steadyState(func(w *fakeDeployment) { w.clusters["euw1"].unreachable = "refused" }), one},
		{"all but a silent one", steadyState(func(w *fakeDeployment) { w.clusters["euw1"].unreachable = "refused" }), all},
		{"a silent cluster alone", steadyState(func(w *fakeDeployment) { w.clusters["use1"].unreachable = "refused" }), cluster},
		{"an evacuated one", markEvacuated(steadyState(put("use1/bank", "replicas=0 pods=.,.,.")), "use1", time.Time{}), cluster},
		{"paused", steadyState(func(w *fakeDeployment) {
			for _, c := range w.clusters {
				c.state.Stored.Control.Pause = &regions.Pause{On: true, By: "ann", At: time.Unix(1, 0)}
			}
		}), one},
		{"a replica that is yet to be added", steadyState(func(*fakeDeployment) {}), planner.Restart{
			Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 7},
		}},
	} {
		p := planner.BuildRestart(inputWithPodUIDs(test.fixture), test.restart)
		assertEncodingRoundTrips(t, p)
		fmt.Fprintf(&out, "\n%s:\n", test.name)
		for _, s := range p.Steps {
			fmt.Fprintf(&out, "%s: %s\n", s.ID, s.Summary)
		}
		out.WriteString(formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "restart.golden")
}

// A replica whose volume would be deleted with its pod is deferred, so the restart does not complete.
func TestRestartSkipsVolumesAtRisk(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	for _, pods := range []string{"pods=A,A,A", "pods=A,A~,A"} {
		w.setPoolState("use1/bank", pods)
		p := planner.BuildRestart(inputWithEditedPVCs(w, "use1", onlyForOrdinal(1, markPVCTerminating)), planner.Restart{})
		for _, s := range p.Steps {
			if s.Payload.Hook == planner.HookRestarted || s.Disruptive() && s.Disrupts[0].String() == "use1/bank-1" {
				t.Errorf("%s: unexpected step %s", pods, s.ID)
			}
		}
		if len(p.Refusals) > 0 || len(p.Held) == 0 {
			t.Errorf("%s: refused with %v, deferred %v", pods, p.Refusals, p.Held)
		}
	}
}
