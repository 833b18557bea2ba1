package fleet

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (f *fleet) withMemory(w wanted, memory string) planner.Input {
	in := f.input(w, "memory")
	for _, objects := range in.Desired {
		for _, object := range objects {
			if regions.IsKind(object, "StatefulSet") {
				container := templateOf(object)["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)
				container["resources"] = map[string]any{"requests": map[string]any{"memory": memory}}
			}
		}
	}
	return f.Observe(in)
}

func TestEqualQuantitiesChangeNothing(t *testing.T) {
	t.Parallel()
	simulate(t, withVolumes(whileMounted), func(f *fleet) {
		w := fiveNodes()
		apply := func(id, size, memory string) {
			in := f.withMemory(w.sized(size), memory)
			f.must(f.command(in, planner.Build(in), id))
		}
		apply("install", "1.5Ti", "1.5Gi")
		for _, c := range [][2]string{{"1536Gi", "1.5Gi"}, {"1649267441664", "1.5Gi"}, {"1.5Ti", "1536Mi"}, {"1.5Ti", "1610612736"}} {
			plan := planner.Build(f.withMemory(w.sized(c[0]), c[1]))
			assert.Check(f.t, plan.Empty(), "%v: %v %v", c, plan.Refusals, plan.Objects)
		}
		before := f.uids()
		apply("expand", "2Ti", "1610612736") // recreates the StatefulSets
		f.samePods(before)
		apply("update", "2Ti", "2Gi")
		apply("revert", "2Ti", "1536Mi") // reuses the first revision
		assert.Check(f.t, planner.Build(f.withMemory(w.sized("2Ti"), "1.5Gi")).Empty())
	})
}

func TestSavedPlanComparesQuantitiesByValue(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileMounted, w, func(f *fleet) {
		in := f.withMemory(w.sized("1.5Ti"), "1.5Gi")
		saved := planner.Save(planner.Build(in), in)
		for c, stale := range map[[2]string]bool{
			{"1536Gi", "1.5Gi"}: false, {"1649267441664", "1.5Gi"}: false, {"1537Gi", "1.5Gi"}: true, {"1.5Ti", "1537Mi"}: true,
		} {
			_, moved := planner.Continue(saved, f.withMemory(w.sized(c[0]), c[1]))
			assert.Check(f.t, (len(moved) > 0) == stale, "%v: %v", c, moved)
		}
		_, moved := planner.Continue(saved, f.withMemory(w.sized("1.5Ti"), "1536Mi"))
		assert.Check(f.t, len(moved) == 0, moved)
	})
}

// rejectingObjects fails every apply, as if an admission policy or the schema had changed since the plan's dry run.
type rejectingObjects struct {
	rollout.Objects
	reason string
}

func (r rejectingObjects) Apply(context.Context, string, map[string]any, rollout.Takeover) error {
	return errors.New(r.reason)
}

func TestRejectedWriteGetsAdviceForItsReason(t *testing.T) {
	t.Parallel()
	for reason, next := range map[string]string{
		`StatefulSet.apps "bank" is invalid: spec.template.spec.containers[0].volumeMounts[0].name: Not found: "a"`: "volumeMounts[0].name",
		`StatefulSet.apps "bank" is invalid: spec.serviceName: Invalid value: "other": field is immutable`:          "immutable",
		`ValidatingAdmissionPolicy 'images' with binding 'images' denied request: no`:                               "admission",
	} {
		simulate(t, defaults(), func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			c := f.prepare(want(imageTwo), "update")
			defer c.cancel()
			ports := c.ports()
			ports.Objects = rejectingObjects{ports.Objects, reason}
			stopped, ok := errors.AsType[*rollout.Stopped](rollout.Run(c.ctx, ports, c.work, c.plan))
			assert.Assert(f.t, ok)
			assert.ErrorContains(f.t, stopped, reason)
			assert.Check(f.t, strings.Contains(stopped.Next, next), stopped.Next)
		})
	}
}

// checked enables the manifest checks, as the CLI does.
func checked(f *fleet, w wanted, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	in.CheckManifests = true
	return f.command(in, planner.Build(in), id)
}

func TestFractionalSizesAreNotIntroduced(t *testing.T) {
	t.Parallel()
	nodes, etcd := fiveNodes(), wantEtcd(etcdOne)
	for name, c := range map[string]struct{ before, after wanted }{
		"size":           {nodes, nodes.sized("1.6Ti")},
		"in one cluster": {nodes, nodes.sizedIn("east", "0.1Ti")},
		"dataQuota":      {etcd, withQuota(etcd, "0.1Gi")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, withVolumes(whileMounted), func(f *fleet) {
				f.isRefused(checked(f, c.after, "install"), regions.CodeFractionalSize)
				f.mustApply(c.before, "install")
				f.isRefused(checked(f, c.after, "change"), regions.CodeFractionalSize)
			})
		})
	}
}

func TestDeploymentWithFractionalSizesStaysOperable(t *testing.T) {
	t.Parallel()
	simulate(t, withVolumes(whileMounted), func(f *fleet) {
		w := withQuota(wantEtcd(etcdOne), "0.1Gi").sized("0.1Ti")
		f.mustApply(w, "install") // without the checks, as by an earlier version
		assert.Check(f.t, checked(f, w, "again").plan.Empty())
		w.image = etcdTwo
		f.must(checked(f, w, "update"))
		f.isRefused(checked(f, w.sized("0.2Ti"), "expand"), regions.CodeFractionalSize)
		f.must(checked(f, w.sized("103Gi"), "correct"))
	})
}
