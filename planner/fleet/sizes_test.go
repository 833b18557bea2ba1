package fleet

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// withVolumes enables volumeClaimTemplates, and sets how the CSI drivers expand volumes.
func withVolumes(grows growth) options {
	opts := defaults()
	opts.sized, opts.grows = true, grows
	return opts
}

// onDisks installs a database with volumeClaimTemplates, and then runs the scenario. It marks the test as parallel.
func onDisks(t *testing.T, grows growth, w wanted, scenario func(*fleet)) {
	t.Helper()
	t.Parallel()
	simulate(t, withVolumes(grows), func(f *fleet) {
		f.mustApply(w, "install")
		scenario(f)
	})
}

// sized overrides the default size of 1Gi.
func (w wanted) sized(size string) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Storage.Size = size })
}

func (w wanted) sizedIn(cluster, size string) wanted {
	return w.and(func(t *regions.Topology) {
		for _, region := range t.Spec.Regions {
			if region.Clusters[0].Name == cluster {
				region.Clusters[0].Storage.Size = size
			}
		}
	})
}

func (w wanted) onClass(class string) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Storage.ClassName = class })
}

// unknownDatabase describes a database with user-provided manifests.
func unknownDatabase() wanted {
	return wantEtcd(imageOne).with(2, 2, 1).and(func(t *regions.Topology) { t.Spec.Profile, t.Spec.Base = "generic", "k8s" })
}

// everyDatabase returns the smallest topology for each kind of database.
func everyDatabase() map[string]wanted {
	return map[string]wanted{
		"cockroachdb": fiveNodes(), "static-etcd": wantEtcd(etcdOne), "dynamic-etcd": threeMembers(), "generic": unknownDatabase(),
		"per-zone": zoned(fiveNodes(), fiveNodes().replicas),
	}
}

// flagged sets the flags, reads the clusters again with them, and plans an apply.
func (f *fleet) flagged(w wanted, id string, flags func(*planner.Input)) (planner.Input, *command) {
	f.t.Helper()
	in := f.input(w, id)
	flags(&in)
	in = f.Observe(in)
	return in, f.command(in, planner.Build(in), id)
}

func newDisksFlag(in *planner.Input) { in.NewDisks = true }

func restartToGrowFlag(in *planner.Input) { in.RestartToGrow = true }

// newDisks prepares `quorate apply --new-volumes-only`.
func (f *fleet) newDisks(w wanted, id string) *command {
	f.t.Helper()
	_, c := f.flagged(w, id, newDisksFlag)
	return c
}

// restartToGrow prepares `quorate apply --restart-to-expand`.
func (f *fleet) restartToGrow(w wanted, id string) *command {
	f.t.Helper()
	_, c := f.flagged(w, id, restartToGrowFlag)
	return c
}

// moveAll prepares `quorate replace --all`.
func (f *fleet) moveAll(w wanted, id string) *command {
	f.t.Helper()
	in, _ := f.flagged(w, id, newDisksFlag)
	f.do(func() { in.Observed, in.VolumesDenied = f.askMembers(in), f.denying(slices.Clone(f.names())) })
	return f.command(in, planner.BuildReplaceAll(in), id)
}

// fails runs a command that must fail, and returns the failed step.
func (f *fleet) fails(c *command) planner.Step {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	err := c.execute()
	for _, e := range c.entries {
		if e.Event == journal.StepFailed {
			return c.steps[e.Step]
		}
	}
	f.t.Fatalf("no step of %s failed, and the run ended with %v\n%s", c.id, err, f.tail())
	return planner.Step{}
}

// claimsWhere returns the replicas in sorted order.
func (f *fleet) claimsWhere(is func(*claim) bool) (out []regions.ReplicaID) {
	f.look(func() {
		for _, c := range f.clusters {
			for _, of := range c.claims {
				if is(of) {
					out = append(out, of.replica)
				}
			}
		}
	})
	slices.SortFunc(out, regions.ReplicaID.Compare)
	return out
}

func wasAsked(of *claim) bool { return of.requests > 0 }

func hasGrown(of *claim) bool { return of.requests > 0 && of.capacity == of.size }

// remade lists each StatefulSet once for every time that it was recreated.
func (f *fleet) remade() (out []string) {
	f.look(func() {
		for _, name := range f.names() {
			for _, pool := range slices.Sorted(maps.Keys(f.clusters[name].installed)) {
				out = append(out, slices.Repeat([]string{name + "/" + pool}, f.clusters[name].installed[pool]-1)...)
			}
		}
	})
	return out
}

func (f *fleet) drivers(change func(*driver)) {
	f.do(func() {
		for _, c := range f.clusters {
			change(c.driver)
		}
	})
}

func (f *fleet) samePods(before map[regions.ReplicaID]string) {
	f.t.Helper()
	now := f.uids()
	for id, uid := range before {
		if now[id] != uid {
			f.t.Errorf("%s has pod %q, previously %q\n%s", id, now[id], uid, f.tail())
		}
	}
}

// fitted checks the state after a volume change: the deployment has converged, and its PVCs and volumeClaimTemplates match the topology.
func (f *fleet) fitted(w wanted) {
	f.t.Helper()
	topology := w.topology(f.t)
	if topology.Spec.Base == "" {
		f.settled(w)
	} else { // a generic database is never initialised and has no seeds
		time.Sleep(5 * time.Second)
		plan := f.prepare(w, "again").plan
		assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0, "%v %v", plan.Steps, plan.Refusals)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range topology.Replicas() {
		c := f.clusters[r.ID.Cluster]
		want, of, template := topology.StorageOf(c.declared()), c.claims[c.claimName(r.ID)], c.templates[r.ID.Pool][0]
		if of == nil || of.size != want.Size || of.capacity != want.Size || of.class != want.ClassName ||
			template.Size != want.Size || template.Class != want.ClassName || !c.pods[r.ID.Pod()].up() {
			f.t.Fatalf("%s has PVC %+v and template %+v, want %+v\n%s", r.ID, of, template, want, f.tail())
		}
	}
}

// noted reports whether one of the plan's notes contains all the words.
func noted(plan *planner.Plan, words ...string) bool {
	return slices.ContainsFunc(plan.Notes, func(note string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(note, word) })
	})
}

// lacksSet is a condition for runAndCrashWhen: a run has deleted a StatefulSet and not recreated it yet.
func (f *fleet) lacksSet() bool { return f.withoutSet() != nil }

// withoutSet returns nil if there is no such cluster. The caller must hold the mutex.
func (f *fleet) withoutSet() *cluster {
	for _, name := range f.names() {
		if c := f.clusters[name]; len(c.sets) < len(c.installed) {
			return c
		}
	}
	return nil
}
