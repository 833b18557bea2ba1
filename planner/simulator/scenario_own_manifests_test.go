package simulator

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// inputWithConfig returns a deployment whose pods read key "a" of a Secret as a variable, and mount a ConfigMap.
func (f *testSimulator) inputWithConfig(w testTopology, id string, secret, settings map[string]any) planner.Input {
	in := f.observeInput(w, id)
	for cluster, objects := range in.Desired {
		for _, object := range objects {
			if regions.IsKind(object, "StatefulSet") {
				pod := podTemplateOf(object)["spec"].(map[string]any)
				pod["volumes"] = []any{map[string]any{"name": "settings", "configMap": map[string]any{"name": "settings"}}}
				container, from := pod["containers"].([]any)[0].(map[string]any), map[string]any{"name": "settings", "key": "a"}
				container["env"] = []any{map[string]any{"name": "A", "valueFrom": map[string]any{"secretKeyRef": from}}}
				container["volumeMounts"] = []any{map[string]any{"name": "settings", "mountPath": "/etc/settings"}}
			}
		}
		metadata := map[string]any{"name": "settings", "namespace": "bank"}
		in.Desired[cluster] = append(objects,
			map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": secret},
			map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": settings})
	}
	return f.Observe(in)
}

func (f *testSimulator) prepareConfigChange(w testTopology, id string, secret, settings map[string]any) *preparedRun {
	in := f.inputWithConfig(w, id, secret, settings)
	return f.preparePlan(in, planner.Build(in), id)
}

func TestChangedConfigIsReportedUntilThePodsRestart(t *testing.T) {
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
		w, old, changed := genericProfileTopology(), map[string]any{"a": "1"}, map[string]any{"a": "hunter2"}
		f.mustRun(f.prepareConfigChange(w, "install", old, old))
		assert.Check(f.t, f.prepareConfigChange(w, "unused key", map[string]any{"a": "1", "b": "2"}, old).plan.StaleConfig == nil)
		mounted := f.prepareConfigChange(w, "mounted", old, changed).plan.StaleConfig
		assert.Assert(f.t, len(mounted) == 1 && mounted[0].Kind == "ConfigMap" && mounted[0].MayReload, mounted)
		assert.Check(f.t, f.prepareConfigChange(w.withImage(imageV2), "update", changed, changed).plan.StaleConfig == nil)

		assertStale := func(run *preparedRun, replicas int, command string) {
			f.t.Helper()
			stale := run.plan.StaleConfig
			assert.Assert(f.t, len(stale) == 1 && stale[0].ConfigUse == regions.ConfigUse{Kind: "Secret", Name: "settings"}, stale)
			assert.Check(f.t, len(stale[0].Replicas) == replicas && stale[0].Command == command, stale)
			assert.Check(f.t, !strings.Contains(string(mustValue(planner.Encode(run.plan))), "hunter2"))
		}
		crash := f.prepareConfigChange(w, "crash", changed, old)
		assertStale(crash, 5, "quorate restart")
		crash.fault = func(op string, _ int) writeFault {
			if op == "apply Secret" {
				return faultCrashAfterWrite
			}
			return noFault
		}
		assert.Check(f.t, crash.executePlan() != nil)
		f.mustRun(f.prepareConfigChange(w, "resume", changed, old))
		after := f.prepareConfigChange(w, "after", changed, old)
		assert.Check(f.t, after.plan.Empty())
		assertStale(after, 5, "quorate restart")

		restart := func(cluster string) {
			in := f.inputWithConfig(w, "restart "+cluster, changed, old)
			f.mustRun(f.preparePlan(in, planner.BuildRestart(in, planner.Restart{Cluster: cluster}), "restart "+cluster))
		}
		restart("north")
		restart("east")
		assertStale(f.prepareConfigChange(w, "partly restarted", changed, old), 2, "quorate restart west")
		restart("west")
		assert.Check(f.t, f.prepareConfigChange(w, "restarted", changed, old).plan.StaleConfig == nil)
	})
}

// twoPoolTopology has one replica of pool bank and two of pool cache in each of three regions.
func twoPoolTopology(image string, nonVoting ...string) testTopology {
	return etcdTopology(image).withReplicas(1, 1, 1).withEdit(func(t *regions.Topology) {
		t.Spec.Profile, t.Spec.Base, t.Spec.NonVotingPools = "generic", "k8s", nonVoting
		for _, region := range t.Spec.Regions {
			region.Clusters[0].Replicas, region.Clusters[0].Pools = 0, map[string]int{"bank": 1, "cache": 2}
		}
	})
}

func TestNonVotingPoolIsUpdatedButNotCounted(t *testing.T) {
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
		f.mustApply(twoPoolTopology(imageV1, "cache"), "install")
		f.mutateLocked(func() { f.database.initialised = true }) // the invariants apply from here on
		update := f.prepareApply(twoPoolTopology(imageV2, "cache"), "update")
		for _, step := range slices.DeleteFunc(slices.Clone(update.plan.Steps), func(s planner.Step) bool { return !s.Disruptive() }) {
			want := map[string]int{"bank": 0, "cache": 1}[step.Disrupts[0].Pool]
			assert.Check(f.t, len(step.Disrupts) == 1 && step.FaultTolerance.QuorumMargin == want && step.FaultTolerance.Conditional, step)
		}
		f.mustRun(update)
		assert.Equal(f.t, len(f.disruptedReplicas()), 9)
	})
}

func TestVotingChangeNeedsApproval(t *testing.T) {
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
		declared, undeclared := twoPoolTopology(imageV1, "cache"), twoPoolTopology(imageV1)
		f.mustApply(declared, "install")
		f.assertRefused(f.prepareApply(undeclared, "outdated file"), "voting-changed")
		f.assertRefused(f.prepareRestart(undeclared, "", "restart"), "voting-changed")
		f.assertRefused(f.prepareApply(twoPoolTopology(imageV1, "bank"), "wrong pool"), "voting-changed")

		_, approved := f.prepareApplyWithFlags(undeclared, "approved", func(in *planner.Input) { in.AllowVotingChange = true })
		f.mustRun(approved)
		assert.Check(f.t, f.prepareApply(undeclared, "recorded").plan.Empty())
		f.assertRefused(f.prepareApply(declared, "back"), "voting-changed")
	})
}
