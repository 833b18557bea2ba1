package simulator

import (
	"errors"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const nextPostgresImage = "example.com/postgres:17.2"

func (w testTopology) withPatchOf(kind, patch string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Patches = append(t.Spec.Patches, regions.Patch{Target: &regions.PatchTarget{Kind: kind, Name: "bank"}, Patch: patch})
	})
}

func (w testTopology) withRole(role string) testTopology {
	return w.withPatchOf("ServiceAccount", "- {op: add, path: /metadata/annotations, value: {example.com/role: "+role+"}}")
}

func repositoryCheckSteps(c *preparedRun) []planner.Step {
	return lists.Filter(c.plan.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookCheckRepository })
}

func (f *testSimulator) assertRepositoryStops(c *preparedRun) {
	f.t.Helper()
	before := f.podUIDs()
	_, err := c.executeWithBrokenRepository(nil)
	refused, _ := errors.AsType[*rollout.CheckError](err)
	assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "unusable-repository", "%v", err)
	assert.DeepEqual(f.t, f.podUIDs(), before)
}

func (f *testSimulator) assertRunsWithWarning(c *preparedRun, w testTopology) {
	f.t.Helper()
	_, err := c.executeWithBrokenRepository(nil)
	assert.NilError(f.t, err)
	assert.Assert(f.t, slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Code == "repository-unchecked" }))
	f.assertConverged(w)
}

func TestChangedAccessToRepositoryIsChecked(t *testing.T) {
	w := postgresTopology().withArchive()
	add := func(path, value string) testTopology {
		return w.withPatchOf("StatefulSet", "- {op: add, path: /spec/template/spec/"+path+", value: "+value+"}")
	}
	scenarios := map[string]func(*testSimulator){}
	for name, changed := range map[string]testTopology{
		"image":                       w.withImage(nextPostgresImage),
		"variable":                    add("containers/0/env/-", "{name: AWS_ROLE_ARN, value: other}"),
		"variables from a Secret":     add("containers/0/envFrom", "[{secretRef: {name: other, optional: true}}]"),
		"another ServiceAccount":      add("serviceAccountName", "default"),
		"host alias":                  add("hostAliases", "[{ip: 192.0.2.1, hostnames: [s3.example.com]}]"),
		"the ServiceAccount's role":   w.withRole("other"),
		"the name of the Secret":      w.withEdit(func(t *regions.Topology) { t.Spec.Archive.Secret = "other" }),
		"the user that reads the key": add("securityContext/runAsUser", "1000"),
	} {
		scenarios[name] = func(f *testSimulator) {
			f.mustApply(w, "install")
			f.assertRepositoryStops(f.prepareApply(changed, "first"))
			f.assertRepositoryStops(f.prepareApply(changed, "again"))
			f.mustApply(changed, "corrected")
			f.assertConverged(changed)
		}
	}
	scenarios["a crash before the check does not skip it"] = func(f *testSimulator) {
		f.mustApply(w, "install")
		f.crashBeforeStep(f.prepareApply(w.withRole("other"), "crash"), "check-repository")
		assert.Equal(f.t, len(repositoryCheckSteps(f.prepareApply(w.withRole("other"), "again"))), 1)
	}
	scenarios["other changes need no repository"] = func(f *testSimulator) {
		f.mustApply(w, "install")
		for name, changed := range map[string]testTopology{
			"sidecar": w.withSidecar("v3.6.17"), "grace period": add("terminationGracePeriodSeconds", "60"),
			"memory": w.withEdit(func(t *regions.Topology) { t.Spec.Resources.Limits["memory"] = "2Gi" }),
		} {
			c := f.prepareApply(changed, "plan")
			assert.Check(f.t, c.plan.Summary.Disruptive > 0 && len(repositoryCheckSteps(c)) == 0, name)
		}
	}
	runScenarios(t, scenarios)
}

func TestBrokenRepositoryTrapsNoOperator(t *testing.T) {
	w := postgresTopology().withArchive()
	next := w.withImage(nextPostgresImage)
	runScenarios(t, map[string]func(*testSimulator){
		"a rollback is checked, and has the override": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mustApply(next, "upgrade")
			f.assertRepositoryStops(f.prepareRollback(next, "install", "back"))
			c := f.prepareRollback(next, "install", "forced")
			c.work.SkipPreflight = true
			f.assertRunsWithWarning(c, w)
		},
		"replicas that are down are repaired before the check": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.crashOnImage(w.image, rolloutOrder...)
			c := f.prepareApply(next, "repair")
			check := slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookCheckRepository })
			assert.Assert(f.t, check > 0 && !slices.ContainsFunc(c.plan.Steps[check:], planner.Step.Disruptive))
			f.assertRunsWithWarning(c, next)
		},
		"PVCs are expanded before the check": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.assertRepositoryStops(f.prepareApply(w.withRole("other"), "first"))
			steps := f.prepareApply(w.withEdit(func(t *regions.Topology) { t.Spec.Storage.Size = "500Gi" }), "expand").plan.Steps
			check := slices.IndexFunc(steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookCheckRepository })
			expansion := slices.IndexFunc(steps, func(s planner.Step) bool { return s.Kind == "grow" })
			assert.Assert(f.t, expansion >= 0 && check > expansion, "%+v", steps)
		},
		"an update that is deferred is not checked yet": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.loseRegion(w, "north")
			c := f.prepareApply(next, "outage")
			assert.Assert(f.t, len(c.plan.Held) > 0 && len(repositoryCheckSteps(c)) == 0, "%+v", c.plan.Steps)
		},
	})
}
