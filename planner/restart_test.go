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

// restarting records a restart in a cluster's state ConfigMap. The pods with the pending ordinals have not restarted yet.
func restarting(w *world, scope, cluster string, former ...int) {
	record := &regions.RestartRecord{Scope: scope, Pods: map[string]string{"bank-0": "gone", "bank-1": "gone", "bank-2": "gone"}}
	for _, ordinal := range former {
		record.Pods[fmt.Sprint("bank-", ordinal)] = fmt.Sprint("pod-", ordinal)
	}
	w.clusters[cluster].state.Record.Restart = record
}

func restartInput(w *world) planner.Input {
	in := w.input()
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
	atRest := func(edit func(*world)) *world {
		return installed(t, deployment(t, "cockroachdb", three, promised)).change(edit)
	}
	put := func(pool, text string) func(*world) { return func(w *world) { w.put(pool, text) } }
	one := planner.Restart{Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 1}}
	cluster, all := planner.Restart{Cluster: "use1"}, planner.Restart{}
	var said strings.Builder
	for _, test := range []struct {
		name  string
		world *world
		named planner.Restart
	}{
		{"all", atRest(func(*world) {}), all},
		{"a cluster", atRest(func(*world) {}), cluster},
		{"a replica", atRest(func(*world) {}), one},
		{"a replica that hangs", atRest(put("use1/bank", "pods=A,A~,A")), cluster},
		{"another one is down", atRest(put("euw1/bank", "pods=A,A~,A")), one},
		{"some are restarted, and one is on its way", atRest(func(w *world) {
			restarting(w, "use1", "use1", 0)
			w.put("use1/bank", "pods=A,A~,A")
		}), cluster},
		{"only some clusters have it on record", atRest(func(w *world) { restarting(w, "", "usw1") }), all},
		{"only the record is left to clear", atRest(func(w *world) {
			restarting(w, "use1", "use1")
			w.clusters["use1"].state.Record.Restart.Ended = true
		}), cluster},
		{"something else is not finished", atRest(func(w *world) { restarting(w, "use1", "use1", 0) }), all},
		{"something else is given up", atRest(func(w *world) { restarting(w, "use1/bank-2", "use1", 2) }), planner.Restart{
			Cluster: "euw1", Instead: true,
		}},
		{"not installed", newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), all},
		{"a held partition above a template that somebody changed", atRest(put("use1/bank", "template=B")), one},
		{"an update that ended in the middle", atRest(put("use1/bank", "template=B partition=2 pods=A,A,B")), cluster},
		{"and was held there", atRest(put("use1/bank", "template=B partition=3 pods=A,A,B")), cluster},
		{"its controller updates elsewhere", atRest(put("use1/bank", "template=B partition=0 pods=A,A,B")), planner.Restart{
			Cluster: "euw1",
		}},
		{"released", releasedWorld(t), cluster},
		{"released, with an update", releasedWorld(t).change(put("use1/bank", "template=B pods=A,A,B")), cluster},
		{"updated on deletion", atRest(func(w *world) { w.clusters["use1"].onDelete = true }), cluster},
		{"replicas were scaled away", atRest(put("use1/bank", "replicas=2 pods=A,A,.")), one},
		{"a silent cluster", atRest(func(w *world) { w.clusters["euw1"].unreachable = "refused" }), one},
		{"all but a silent one", atRest(func(w *world) { w.clusters["euw1"].unreachable = "refused" }), all},
		{"a silent cluster alone", atRest(func(w *world) { w.clusters["use1"].unreachable = "refused" }), cluster},
		{"an evacuated one", evacuated(atRest(put("use1/bank", "replicas=0 pods=.,.,.")), "use1", time.Time{}), cluster},
		{"paused", atRest(func(w *world) {
			for _, c := range w.clusters {
				c.state.Record.Control.Pause = &regions.Pause{On: true, By: "ann", At: time.Unix(1, 0)}
			}
		}), one},
		{"a replica that is yet to be added", atRest(func(*world) {}), planner.Restart{
			Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 7},
		}},
	} {
		p := planner.BuildRestart(restartInput(test.world), test.named)
		checkEncoding(t, p)
		fmt.Fprintf(&said, "\n%s:\n", test.name)
		for _, s := range p.Steps {
			fmt.Fprintf(&said, "%s: %s\n", s.ID, s.Summary)
		}
		said.WriteString(remarks(p))
	}
	golden.Assert(t, said.String(), "restart.golden")
}

// A replica whose volume would be deleted with its pod is deferred, so the restart does not complete.
func TestRestartKeepsDisks(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	for _, pods := range []string{"pods=A,A,A", "pods=A,A~,A"} {
		w.put("use1/bank", pods)
		p := planner.BuildRestart(withClaims(w, "use1", only(1, deleted)), planner.Restart{})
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
