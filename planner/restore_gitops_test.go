package planner_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (f *recoveryFixture) distinctRefusalCodes() []string {
	return append([]string{}, lists.SortedUnique(refusalCodes(f.buildPlan()))...)
}

// addConflict gives another field manager a different value in the cluster's StatefulSet.
func (f *recoveryFixture) addConflict(cluster, manager string) {
	objects := f.observation(cluster).Objects
	at := slices.IndexFunc(objects, func(o regions.ObjectState) bool { return o.Ref.Kind == "StatefulSet" })
	objects[at].Conflicts = []regions.FieldConflict{{Manager: manager, Field: ".spec.minReadySeconds"}}
}

func TestRecoveryUnderGitOps(t *testing.T) {
	t.Parallel()
	setsReplicas := func(f *recoveryFixture, cluster string) {
		f.state(cluster).StatefulSets[0].ReplicasManagers = []string{"kustomize-controller", planner.RolloutManager}
	}
	none, suspend := []string{}, []string{"gitops-not-suspended"}
	for name, c := range map[string]struct {
		prepare            func(*recoveryFixture)
		running, suspended []string
	}{
		"a restore of the synced overlays": {(*recoveryFixture).requestRestore, none, none},
		"a restore while replicas is synced": {
			func(f *recoveryFixture) { f.requestRestore(); setsReplicas(f, "use1") }, suspend, none,
		},
		"a rebuild that changes synced objects": {
			func(f *recoveryFixture) { f.loseUnreachableMajority(); f.addConflict("euw1", "kustomize-controller") }, suspend, none,
		},
		"a change of a field that the controller does not own yet": {
			func(f *recoveryFixture) {
				f.requestRestore()
				o := f.observation("euw1")
				o.Objects = append(o.Objects, regions.ObjectState{
					Ref: regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: "bank", Name: "tuning"}, AppliedBy: "Flux",
					Live: map[string]any{"data": map[string]any{"a": "1"}}, After: map[string]any{"data": map[string]any{"a": "2"}},
				})
			}, suspend, none,
		},
		"fencing while replicas is synced": {func(f *recoveryFixture) { f.loseMajority(); setsReplicas(f, "use1") }, suspend, none},
		"fencing under Argo CD, whose client-side apply need not own replicas": {
			func(f *recoveryFixture) {
				f.loseMajority()
				f.observation("use1").Objects, f.state("use1").StatefulSets[0].AppliedBy = nil, "Argo CD"
			}, suspend, none,
		},
		"a conflict with another client": {
			func(f *recoveryFixture) { f.requestRestore(); f.addConflict("euw1", "helm") }, []string{"conflict"}, []string{"conflict"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, "etcd", threeMemberLayout)
			for _, o := range f.in.Observed {
				o.State.StatefulSets[0].AppliedBy = "Flux"
			}
			c.prepare(f)
			assert.DeepEqual(t, f.distinctRefusalCodes(), c.running)
			f.in.GitOpsSuspended = true
			assert.DeepEqual(t, f.distinctRefusalCodes(), c.suspended)
		})
	}
}
