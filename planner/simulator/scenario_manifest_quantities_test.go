package simulator

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func (f *testSimulator) inputWithMemoryRequest(w testTopology, memory string) planner.Input {
	in := f.observeInput(w, "memory")
	for _, objects := range in.Desired {
		for _, object := range objects {
			if regions.IsKind(object, "StatefulSet") {
				container := podTemplateOf(object)["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)
				container["resources"] = map[string]any{"requests": map[string]any{"memory": memory}}
			}
		}
	}
	return f.Observe(in)
}

func TestEqualQuantitiesChangeNothing(t *testing.T) {
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
		w := fiveNodeCockroach()
		apply := func(id, size, memory string) {
			in := f.inputWithMemoryRequest(w.withVolumeSize(size), memory)
			f.mustRun(f.preparePlan(in, planner.Build(in), id))
		}
		apply("install", "1.5Ti", "1.5Gi")
		for _, c := range [][2]string{{"1536Gi", "1.5Gi"}, {"1649267441664", "1.5Gi"}, {"1.5Ti", "1536Mi"}, {"1.5Ti", "1610612736"}} {
			plan := planner.Build(f.inputWithMemoryRequest(w.withVolumeSize(c[0]), c[1]))
			assert.Check(f.t, plan.Empty(), "%v: %v %v", c, plan.Refusals, plan.Objects)
		}
		before := f.podUIDs()
		apply("expand", "2Ti", "1610612736") // recreates the StatefulSets
		f.assertPodsUnchanged(before)
		apply("update", "2Ti", "2Gi")
		apply("revert", "2Ti", "1536Mi") // reuses the first revision
		assert.Check(f.t, planner.Build(f.inputWithMemoryRequest(w.withVolumeSize("2Ti"), "1.5Gi")).Empty())
	})
}

func TestSavedPlanComparesQuantitiesByValue(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		in := f.inputWithMemoryRequest(w.withVolumeSize("1.5Ti"), "1.5Gi")
		saved := planner.Save(planner.Build(in), in)
		for c, stale := range map[[2]string]bool{
			{"1536Gi", "1.5Gi"}: false, {"1649267441664", "1.5Gi"}: false, {"1537Gi", "1.5Gi"}: true, {"1.5Ti", "1537Mi"}: true,
		} {
			_, drift := planner.ReplanSaved(saved, f.inputWithMemoryRequest(w.withVolumeSize(c[0]), c[1]))
			assert.Check(f.t, (len(drift) > 0) == stale, "%v: %v", c, drift)
		}
		_, drift := planner.ReplanSaved(saved, f.inputWithMemoryRequest(w.withVolumeSize("1.5Ti"), "1536Mi"))
		assert.Check(f.t, len(drift) == 0, drift)
	})
}

// rejectingObjectsPort fails every apply, as if an admission policy or the schema had changed since the plan's dry run.
type rejectingObjectsPort struct {
	rollout.ObjectWriter
	reason string
}

func (r rejectingObjectsPort) Apply(context.Context, string, map[string]any, rollout.FieldTakeover) error {
	return errors.New(r.reason)
}

func TestRejectedWriteGetsAdviceForItsReason(t *testing.T) {
	t.Parallel()
	for reason, next := range map[string]string{
		`StatefulSet.apps "bank" is invalid: spec.template.spec.containers[0].volumeMounts[0].name: Not found: "a"`: "volumeMounts[0].name",
		`StatefulSet.apps "bank" is invalid: spec.serviceName: Invalid value: "other": field is immutable`:          "immutable",
		`ValidatingAdmissionPolicy 'images' with binding 'images' denied request: no`:                               "admission",
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			c := f.prepareApply(cockroachTopology(imageV2), "update")
			defer c.cancel()
			ports := c.enginePorts()
			ports.Objects = rejectingObjectsPort{ports.Objects, reason}
			stopped, ok := errors.AsType[*rollout.StoppedError](rollout.Run(c.ctx, ports, c.work, c.plan))
			assert.Assert(f.t, ok)
			assert.ErrorContains(f.t, stopped, reason)
			assert.Check(f.t, strings.Contains(stopped.Next, next), stopped.Next)
		})
	}
}

// prepareApplyWithManifestChecks enables the manifest checks, as the CLI does.
func prepareApplyWithManifestChecks(f *testSimulator, w testTopology, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	in.CheckManifests = true
	return f.preparePlan(in, planner.Build(in), id)
}

func TestNewFractionalSizesAreRefused(t *testing.T) {
	t.Parallel()
	nodes, etcd := fiveNodeCockroach(), etcdTopology(etcdImageV1)
	for name, c := range map[string]struct{ before, after testTopology }{
		"size":           {nodes, nodes.withVolumeSize("1.6Ti")},
		"in one cluster": {nodes, nodes.withVolumeSizeIn("east", "0.1Ti")},
		"dataQuota":      {etcd, withDataQuota(etcd, "0.1Gi")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
				f.assertRefused(prepareApplyWithManifestChecks(f, c.after, "install"), load.CodeFractionalSize)
				f.mustApply(c.before, "install")
				f.assertRefused(prepareApplyWithManifestChecks(f, c.after, "change"), load.CodeFractionalSize)
			})
		})
	}
}

func TestDeploymentWithFractionalSizesStaysOperable(t *testing.T) {
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
		w := withDataQuota(etcdTopology(etcdImageV1), "0.1Gi").withVolumeSize("0.1Ti")
		f.mustApply(w, "install") // without the checks, as by an earlier version
		assert.Check(f.t, prepareApplyWithManifestChecks(f, w, "again").plan.Empty())
		w.image = etcdImageV2
		f.mustRun(prepareApplyWithManifestChecks(f, w, "update"))
		f.assertRefused(prepareApplyWithManifestChecks(f, w.withVolumeSize("0.2Ti"), "expand"), load.CodeFractionalSize)
		f.mustRun(prepareApplyWithManifestChecks(f, w.withVolumeSize("103Gi"), "correct"))
	})
}
