package planner_test

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// mostLost deletes the StatefulSets of two of three clusters, and keeps their PVCs.
func mostLost(t *testing.T, profile string) *world {
	t.Helper()
	promise := map[string][]string{"cockroachdb": {promised}, "etcd": {staticPlan}}
	return installed(t, deployment(t, profile, three, promise[profile]...)).change(func(w *world) {
		for _, cluster := range []string{"usw1", "euw1"} {
			delete(w.clusters[cluster].sets, "bank")
			w.leaveVolumes(cluster, 3)
		}
	})
}

// buildAsked builds the plan after querying the replicas for quorum. With a nil answer, none is queried.
func (w *world) buildAsked(answer func(regions.ReplicaID) planner.QuorumAnswer) *planner.Plan {
	in := w.input()
	for _, id := range planner.AsksQuorum(in) {
		if answer != nil {
			in.Quorum = append(in.Quorum, answer(id))
		}
	}
	return planner.Build(in)
}

// Quorum loss must be certain: either no pod is running, or every running pod reports it.
func TestWhoIsStartedTogether(t *testing.T) {
	t.Parallel()
	none := func(id regions.ReplicaID) planner.QuorumAnswer { return planner.QuorumAnswer{Replica: id} }
	last := func(w *world) { delete(w.clusters["use1"].sets, "bank"); w.leaveVolumes("use1", 3) }
	for name, test := range map[string]struct {
		change   func(*world)
		answer   func(regions.ReplicaID) planner.QuorumAnswer // nil: not queried
		together bool
	}{
		"every pod reports no quorum": {answer: none, together: true},
		"not queried":                 {},
		"one command was refused": {answer: func(id regions.ReplicaID) planner.QuorumAnswer {
			if id.Ordinal == 1 {
				return planner.QuorumAnswer{Replica: id, Problem: "forbidden"}
			}
			return none(id)
		}},
		"one pod reports a quorum": {answer: func(id regions.ReplicaID) planner.QuorumAnswer {
			return planner.QuorumAnswer{Replica: id, Serves: id.Ordinal == 2}
		}},
		"no pod runs":                           {change: last, together: true},
		"no pod runs in the reachable clusters": {change: func(w *world) { last(w); w.clusters["euw1"].unreachable = "it is gone" }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := mostLost(t, "cockroachdb")
			if test.change != nil {
				test.change(w)
			}
			plan := w.buildAsked(test.answer)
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
				t.Errorf("the plan starts %d replicas:\n%s", missing, text(plan))
			}
			if test.change == nil {
				w.run(plan)
			}
		})
	}
}

func TestWhoIsAskedForAQuorum(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		world *world
		want  int
	}{
		"a majority of nodes is lost":     {mostLost(t, "cockroachdb"), 3},
		"a majority of members is lost":   {mostLost(t, "etcd"), 3},
		"the profile has no quorum query": {mostLost(t, "generic"), 0},
		"healthy":                         {installed(t, deployment(t, "cockroachdb", three, promised)), 0},
		"one cluster is lost": {installed(t, deployment(t, "cockroachdb", three, promised)).change(func(w *world) {
			delete(w.clusters["euw1"].sets, "bank")
			w.leaveVolumes("euw1", 3)
		}), 0},
		"nothing is missing": {installed(t, deployment(t, "cockroachdb", three, promised)).change(func(w *world) {
			w.put("use1/bank", "pods=A~,A~,A~")
			w.put("euw1/bank", "pods=A~,A~,A~")
		}), 0},
		"nothing is installed": {newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), 0},
	} {
		if got := planner.AsksQuorum(test.world.input()); len(got) != test.want {
			t.Errorf("%s: %v are queried", name, got)
		}
	}
}

// The other replicas may need the missing ones to become ready.
func TestMissingReplicasAreNotWaitedWith(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised)).change(to("B")).change(func(w *world) {
		w.put("use1/bank", "pods=A,A~,A")
		delete(w.clusters["euw1"].sets, "bank")
		w.leaveVolumes("euw1", 3)
	})
	plan := w.build()
	place := func(kind planner.Kind) int {
		return slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.Kind == kind })
	}
	if scale, wait := place(planner.KindScale), place(planner.KindWait); scale < 0 || wait < scale {
		t.Errorf("the plan starts replicas in step %d, and waits in step %d:\n%s", scale, wait, text(plan))
	}
}

// No replica is updated until the wiped cluster is restored, because the database may be under-replicated until then.
func TestEmptiedClusterIsFilledFirst(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised)).change(wipe("euw1")).change(to("B"))
	first := w.build()
	for i, s := range first.Steps {
		if s.Disruptive() {
			break
		}
		w.step(first, s)
		rest := w.clone().build()
		update := slices.IndexFunc(rest.Steps, planner.Step.Disruptive)
		if late := slices.IndexFunc(rest.Steps[max(update, 0):], func(s planner.Step) bool {
			return s.Kind == planner.KindScale
		}); update < 0 || late >= 0 {
			t.Errorf("killed after step %d, %s: a replica is started after an update:\n%s", i, s.ID, text(rest))
		}
	}
}
