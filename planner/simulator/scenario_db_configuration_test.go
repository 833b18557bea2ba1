package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// These tests use the manifests and declarations of the postgres profile. The container tests run its commands.

func postgresTopology() testTopology {
	return testTopology{database: "postgres", image: "example.com/postgres:17.1", soak: "30s"}.withReplicas(1, 1, 1)
}

func (w testTopology) postgresTopologyYAML() string {
	text := fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: postgres
  image: %s
  sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 1Gi}}
  locality: {zone: none}
  dns: {zone: bank.example.com, publish: [{serve: {listen: "0.0.0.0:53"}}]}
  rollout: {order: [r-west, r-east, r-north], soak: %s, timeout: 5m}
  regions:
`, w.image, w.soak)
	for _, name := range []string{"north", "east", "west"} {
		text += fmt.Sprintf("    - {name: r-%s, clusters: [{name: %[1]s, replicas: 1, zones: [%[1]s-a]}]}\n", name)
	}
	return text
}

func (w testTopology) withParameter(value string) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Parameters = map[string]string{"max_connections": value} })
}

func (w testTopology) withSidecar(version string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Sidecars = map[string]regions.Sidecar{"etcd": {Image: "example.com/etcd:" + version}}
	})
}

func (w testTopology) withNorthInAnotherCluster() testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Regions[0].Clusters[0].Name, t.Spec.Regions[0].Clusters[0].Context = "north2", "north2"
	})
}

func (f *testSimulator) assertServersRunWith(value string) {
	f.t.Helper()
	f.readLocked(func() {
		for _, name := range f.clusterNames() {
			assert.Check(f.t, f.clusters[name].pods["bank-0"].parameters["max_connections"] == value, name)
		}
	})
}

func TestConfigurationChanges(t *testing.T) {
	w := postgresTopology().withParameter("100")
	raised := w.withParameter("200")
	runScenarios(t, map[string]func(*testSimulator){
		"the leader restarts last, and no pod is replaced": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.declaredDatabase().setLeader(replicaIn("east", 0)) })
			c := f.prepareApply(raised, "raise")
			restarts := lists.Filter(c.plan.Steps, func(s planner.Step) bool { return s.Kind == planner.KindRestartServer })
			assert.Assert(f.t, len(restarts) == 3 && restarts[2].Cluster == "east", restarts)
			f.mustRun(c)
			f.assertServersRunWith("200")
			f.assertNoRestartsExcept()
			f.assertConverged(raised)
		},
		"after a failover, restarts out of order are skipped and the run fails": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.declaredDatabase().setLeader(replicaIn("east", 0)) })
			c := f.prepareApply(raised, "raise").withoutReplanning()
			f.mutateLocked(func() { f.declaredDatabase().setLeader(replicaIn("north", 0)) })
			assert.Equal(f.t, f.mustFailAndGetStep(c).Payload.Hook, planner.HookConfigured)
			f.mustApply(raised, "again")
			f.assertServersRunWith("200")
		},
		"no server restarts while another replica is down": func(f *testSimulator) {
			f.mustApply(w, "install")
			c := f.prepareApply(raised, "raise")
			f.setReadiness(false, replicaIn("north", 0))
			assert.Assert(f.t, c.executePlan() != nil)
			f.assertServersRunWith("100")
		},
		"a failed comparison is not taken for no change": func(f *testSimulator) {
			f.mustApply(w, "install")
			plan := f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(raised, "raise") }).plan
			assert.Assert(f.t, slices.ContainsFunc(plan.Held, func(h planner.DeferredStep) bool { return h.Step == "configured" }),
				plan.Held)
		},
		"values that the database rejects are refused": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() {
				f.queries.exec = func(_ []string, result *rollout.ExecResult) error {
					result.Stdout = strings.Replace(result.Stdout, `"problems":[]`, `"problems":["out of range"]`, 1)
					return nil
				}
			})
			f.assertRefused(f.prepareApply(raised, "raise"), "invalid-configuration")
		},
		"a changed value without effect fails the run, and later only warns": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() {
				f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
					if simulatedVerb(argv) == verbCompare && strings.Contains(result.Stdout, `"changes":[]`) {
						result.Stdout = strings.Replace(result.Stdout, `"loaded"`, `"ineffective":["max_connections"],"loaded"`, 1)
					}
					return nil
				}
			})
			assert.Equal(f.t, f.mustFailAndGetStep(f.prepareApply(raised, "raise")).Payload.Hook, planner.HookConfigured)
			again := f.prepareApply(raised, "again")
			assert.Assert(f.t, strings.Contains(strings.Join(again.plan.Notes, ""), "[doubtful-value]"), again.plan.Notes)
			f.mustRun(again)
		},
		"a rollback restores the previous values": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mustApply(raised, "raise")
			f.mustRun(f.prepareRollback(raised, "", "back"))
			f.assertServersRunWith("100")
		},
	})
}

type rejectingImages struct{ rollout.ImageRunner }

func (rejectingImages) RunInImage(context.Context, rollout.ImageRun, func(string)) (rollout.ExecResult, error) {
	return rollout.ExecResult{ExitCode: 1, Stderr: "another major version"}, nil
}

func TestProfileDeclarationsLimitChanges(t *testing.T) {
	w := postgresTopology()
	runScenarios(t, map[string]func(*testSimulator){
		"an image that fails its check reaches no StatefulSet": func(f *testSimulator) {
			f.mustApply(w, "install")
			next := w
			next.image = "example.com/postgres:17.2"
			c := f.prepareApply(next, "upgrade")
			ports := c.enginePorts()
			ports.Images = rejectingImages{}
			refused, _ := errors.AsType[*rollout.CheckError](rollout.Run(c.ctx, ports, c.work, c.plan))
			c.cancel()
			assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "unsupported-image")
			plan := f.prepareApply(w, "previous").plan
			assert.Assert(f.t, !plan.HasStep(func(t planner.Traits) bool { return t.Overlay }), plan.Steps)
			f.assertNoRestartsExcept()
		},
		"only the image of an empty database must be able to bootstrap it": func(f *testSimulator) {
			bootstraps := func(c *preparedRun) bool {
				defer c.cancel()
				checks := lists.Filter(c.plan.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookCheckImage })
				assert.Assert(f.t, len(checks) > 0)
				return slices.ContainsFunc(checks, func(s planner.Step) bool { return s.Payload.Bootstraps })
			}
			assert.Assert(f.t, bootstraps(f.prepareApply(w, "first")))
			assert.Assert(f.t, !bootstraps(f.prepareArchiveRestore(w.withArchive(), archive.Source{}, "restore")))
			f.mustApply(w, "install")
			next := w
			next.image = "example.com/postgres:17.2"
			assert.Assert(f.t, !bootstraps(f.prepareApply(next, "upgrade")))
			assert.Assert(f.t, !bootstraps(f.prepareApply(withFourthRegion(w, 1), "add")))
		},
		"a sidecar follows its upgrade path": func(f *testSimulator) {
			f.mustApply(w.withSidecar("v3.6.1"), "install")
			f.assertRefused(f.prepareApply(w.withSidecar("v3.7.3"), "skip"), "skipped-version")
			f.mustApply(w, "patch")
			f.mustApply(w.withSidecar("v3.7.3"), "minor")
			f.assertRefused(f.prepareApply(w, "back"), "sidecar-downgrade")
		},
		"a fourth region can join, but not be installed": func(f *testSimulator) {
			f.assertRefused(f.prepareApply(withFourthRegion(w, 1), "four"), load.CodeUnsupportedLayout)
			f.mustApply(w, "install")
			f.mustApply(withFourthRegion(w, 1), "add")
			f.mustApply(w, "remove")
			f.assertMembersConverged(w, -1)
		},
		"a replica moves within its region only with a lower survival goal": func(f *testSimulator) {
			f.mustApply(w, "install")
			moved := w.withNorthInAnotherCluster()
			f.assertRefused(f.prepareApply(moved, "refused"), "breaks-promise")
			c := f.prepareApply(moved.withEdit(func(t *regions.Topology) { t.Spec.Survive.Failure = regions.FailureNone }), "within")
			position := func(kind planner.Kind) int {
				return slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool { return s.Kind == kind })
			}
			// Otherwise the new replica could acknowledge the commits of a leader in its own region.
			assert.Assert(f.t, 0 <= position(planner.KindScaleDown) && position(planner.KindScaleDown) < position(planner.KindJoin))
			f.mustRun(c)
			f.mustApply(moved, "goal")
			f.assertMembersConverged(w.withNorthInAnotherCluster(), -1)
		},
		"a lost or changed Secret is restored from the other clusters": func(f *testSimulator) {
			f.mustApply(w, "install")
			want := maps.Clone(f.clusters["west"].generatedSecret)
			for i, data := range []map[string]string{nil, {"QUORATE_API_SECRET": "other"}} {
				f.mutateLocked(func() { f.clusters["west"].generatedSecret = data })
				f.mustApply(w, fmt.Sprint("repair", i))
				assert.DeepEqual(f.t, f.clusters["west"].generatedSecret, want)
			}
			f.assertNoRestartsExcept()
		},
	})
}

// A replica needs six minutes to restart, and the timeout is five.
func TestWaitLastsWhileStartupAdvances(t *testing.T) {
	t.Parallel()
	for step, finishes := range map[int]bool{1: true, 0: false} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w, copied := postgresTopology(), 0
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.opts.startTime, f.opts.fixedDelays = 4*time.Minute, true })
			c := f.prepareRestart(w, "", "restart")
			c.work.Profile.Hooks.StartupProgress = &profiles.Hook{Argv: []string{"progress"}, Value: `(\d+)`, Timeout: "5s"}
			err := c.executeWithCommands(map[string]podExecFunc{
				"progress": func(context.Context, regions.ReplicaID, []string) (rollout.ExecResult, error) {
					copied += step
					return rollout.ExecResult{Stdout: fmt.Sprint(copied)}, nil
				},
			})
			assert.Equal(t, err == nil, finishes, "%v", err)
		})
	}
}

func TestCrashWithProfileConfiguration(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withParameter("100")
	install := func(f *testSimulator) { f.mustApply(w, "install") }
	larger, four := w.withEdit(func(t *regions.Topology) { t.Spec.Storage.Size = "2Gi" }), withFourthRegion(w, 1)
	runCrashTests(t, []commandCase{
		{name: "install", target: w, setup: func(*testSimulator) {}, verify: func(f *testSimulator) {
			f.assertMembersConverged(w, 0)
			f.assertServersRunWith("100")
		}},
		{name: "parameter", target: w.withParameter("200"), setup: install, verify: func(f *testSimulator) {
			f.assertConverged(w.withParameter("200"))
			f.assertServersRunWith("200")
		}},
		{name: "expand-volumes", target: larger, setup: install, verify: func(f *testSimulator) { f.assertVolumesConverged(larger) }},
		{name: "add-region", target: four, setup: install, verify: func(f *testSimulator) { f.assertMembersConverged(four, -1) }},
	}, 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

// The port of etcd's peers belongs to a native sidecar.
func TestSidecarPortsReachTheLoadBalancer(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		work := f.prepareApply(postgresTopology(), "install").work
		settings := planner.LoadBalancerSettings(work.Topology, work.Profile, work.Desired["east"], replicaIn("east", 0))
		assert.DeepEqual(t, slices.Sorted(slices.Values(settings.Ports)), []int{2380, 5432, 8008})
	})
}

// Updating the load balancers moves the leader, so the servers need their restarts in another order than they reported for the plan.
func TestConfigurationRestartsFollowAMovedLeader(t *testing.T) {
	t.Parallel()
	before := withLoadBalancers(postgresTopology())
	after := before.withParameter("200").withNetwork(func(n *regions.Network) { n.LoadBalancer.SourceRanges = []string{"10.0.0.0/8"} })
	f := New(before.buildTopology(t), testAssumptions)
	applyAllAndCollectEvents(t, f, before)
	leader := f.declaredDatabase().leader
	applyAllAndCollectEvents(t, f, after)
	assert.Assert(t, f.declaredDatabase().leader != leader)
	_, remaining := observeAndPlan(t, f, after)
	assert.Assert(t, remaining.Empty() && len(f.Violations()) == 0, "%+v %q", remaining.Steps, f.Violations())
}
