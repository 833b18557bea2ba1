package simulator

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// withoutFixes stands for a release whose scripts have no restart version, and whose failover timeout is longer.
func (w testTopology) withoutFixes() testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.FailoverTimeout = "30s"
		t.Spec.Patches = []regions.Patch{{
			Target: &regions.PatchTarget{Kind: "ConfigMap", Name: "bank-scripts"},
			Patch:  "- {op: remove, path: /data/" + scripts.RestartVersionKey + "}",
		}}
	})
}

func disruptions(p *planner.Plan) []string {
	return lists.Map(lists.Filter(p.Steps, planner.Step.Disruptive), func(s planner.Step) string {
		return string(s.Kind) + " " + s.Disrupts[0].String()
	})
}

var restartsForFixes = []string{"restart-pod west/bank-0", "restart-pod east/bank-0", "restart-pod north/bank-0"}

func (f *testSimulator) assertFixesInEffect(w testTopology) {
	f.t.Helper()
	f.readLocked(func() {
		for _, name := range f.clusterNames() {
			assert.Check(f.t, f.clusters[name].pods["bank-0"].restartVersion != "", name)
		}
	})
	f.assertConverged(w)
}

// mustDeferRestarts applies w, which must update the scripts and the configuration, and defer every restart.
func (f *testSimulator) mustDeferRestarts(w testTopology, id string) {
	f.t.Helper()
	c := f.prepareApply(w, id)
	assert.DeepEqual(f.t, disruptions(c.plan), []string(nil))
	assert.Assert(f.t, slices.ContainsFunc(c.plan.Held, func(h planner.DeferredStep) bool { return h.Step == "east/restart-pod/bank-0" }))
	f.mustRun(c)
	f.readLocked(func() {
		data, _ := f.readConfigMap("east", "bank-scripts")
		assert.Check(f.t, data[scripts.RestartVersionKey] != "" && f.declaredDatabase().stored.FailoverTimeoutSeconds == 20)
		assert.Check(f.t, f.clusters["east"].pods["bank-0"].restartVersion == "")
	})
}

// leaveRestartsPending updates the scripts during an import.
func (f *testSimulator) leaveRestartsPending(w testTopology) {
	f.t.Helper()
	f.installWithLeader(w.withoutFixes())
	f.mutateLocked(func() {
		f.declaredDatabase().imports = []dbimport.Import{{Database: "shop", State: dbimport.Following}}
	})
	f.mustDeferRestarts(w, "import")
	f.mutateLocked(func() { f.declaredDatabase().imports[0].State = dbimport.Done })
}

func TestMembersRestartForFixes(t *testing.T) {
	w := postgresTopology().withParameter("100")
	upgrade := func(from, to testTopology, want ...string) func(*testSimulator) {
		return func(f *testSimulator) {
			f.installWithLeader(from.withoutFixes())
			c := f.prepareApply(to, "upgrade")
			assert.DeepEqual(f.t, disruptions(c.plan), want)
			f.mustRun(c)
			f.assertFixesInEffect(to)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"in the same run, but not the read replicas": upgrade(w.withReaders(1, 0), w.withReaders(1, 0), restartsForFixes...),
		"an update is enough": upgrade(w, w.withSidecar("v3.6.17"),
			"partition west/bank-0", "partition east/bank-0", "partition north/bank-0"),
		"in place of the restarts for a parameter, the leader last": upgrade(w, w.withParameter("200"),
			"restart-pod north/bank-0", "restart-pod west/bank-0", "restart-pod east/bank-0"),
		"after the scripts, with a canary, health checks and soaks": func(f *testSimulator) {
			canary := w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.Canary = regions.Canary{Replicas: 1, Soak: "2m"} })
			f.installWithLeader(w.withoutFixes())
			steps := f.prepareApply(canary, "upgrade").plan.Steps
			first := slices.IndexFunc(steps, planner.Step.Disruptive)
			names := lists.Map(steps, func(s planner.Step) string { return string(s.Kind) + s.Payload.Hook + s.Payload.Duration })
			assert.Assert(f.t, first > 0 && slices.Contains(names[:first], "hookscripts") && slices.Contains(names[:first], "probe5s"))
			assert.DeepEqual(f.t, names[first:first+6], []string{"restart-pod", "probe5s", "soak2m0s", "restart-pod", "probe5s", "soak30s"})
		},
		"a leader that must restart before the followers keeps its role": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			in := f.observeInput(w.withParameter("50"), "lowered")
			for _, r := range in.Configuration {
				if r.Replica != east0 {
					r.Restarts[0].Order = 3
				}
			}
			assert.DeepEqual(f.t, disruptions(planner.Build(in)), []string{
				"restart-server east/bank-0", "restart-pod north/bank-0", "restart-pod west/bank-0", "restart-pod east/bank-0",
			})
		},
		"after a query has failed once": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			for _, kind := range []evidence.Kind{evidence.Health, evidence.Imports, evidence.Configuration} {
				in := f.observeInput(w, "slow")
				in.Evidence = in.Evidence.With(kind, evidence.Result{Status: evidence.Failed, Cause: "timed out"})
				assert.Check(f.t, len(planner.Build(in).Held) > 0, kind)
				assert.DeepEqual(f.t, disruptions(f.prepareWithEvidence(in, "retried", planner.Build).plan), restartsForFixes)
			}
		},
		"a read-only plan shows them": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			in, _ := f.prepareApplyWithFlags(w, "plan", func(in *planner.Input) { in.ReadOnly = true })
			assert.DeepEqual(f.t, disruptions(planner.Build(in)), restartsForFixes)
		},
		"a member that has restarted since the plan is skipped": func(f *testSimulator) {
			f.leaveRestartsPending(w)
			c := f.prepareApply(w, "planned")
			f.mustRun(f.prepareRestart(w, "west", "by-hand"))
			before := f.podUIDs()
			f.mustRun(c)
			assert.Equal(f.t, f.podUIDs()[west0], before[west0])
			f.assertFixesInEffect(w)
		},
	})
}

func TestRestartsForFixesAreDeferred(t *testing.T) {
	w := postgresTopology().withArchive()
	deferredWhile := func(obstruct func(*testSimulator) (resolve func())) func(*testSimulator) {
		return func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			resolve := obstruct(f)
			f.mustDeferRestarts(w, "deferred")
			resolve()
			time.Sleep(6 * time.Minute)
			f.mustApply(w, "resolved")
			f.assertFixesInEffect(w)
		}
	}
	sick := func(s sickness) func(*testSimulator) {
		return deferredWhile(func(f *testSimulator) func() {
			f.sickenWhile(func(*fakePod) bool { return true }, map[regions.ReplicaID]sickness{north0: s})
			return func() { f.sickenWhile(func(*fakePod) bool { return true }, nil) }
		})
	}
	failing := func(verb string) func(*testSimulator) {
		return deferredWhile(func(f *testSimulator) func() { f.failQueriesFor(verb, 5*time.Minute); return func() {} })
	}
	runScenarios(t, map[string]func(*testSimulator){
		"a member is down":          sick(crashLooping),
		"a member is sick":          sick(lagging),
		"a region is unreachable":   deferredWhile(func(f *testSimulator) func() { return f.loseRegion(w, "north") }),
		"the imports can't be read": failing(verbImport),
		"archiving fails": deferredWhile(func(f *testSimulator) func() {
			f.editArchiveReports(`"failing":true`)
			return func() { f.mutateLocked(func() { f.queries.exec = nil }) }
		}),
		"the configuration can't be read": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			f.failQueriesFor(verbCompare, time.Hour)
			plan := f.prepareApply(w, "plan").plan
			assert.Assert(f.t, len(plan.Held) > 3 && len(disruptions(plan)) == 0 && !plan.Empty())
		},
		"the restart for the defaults is deferred": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			in := f.observeInput(w, "plan")
			in.DefaultsDeferredBy = "an earlier query failed"
			assert.DeepEqual(f.t, disruptions(planner.Build(in)), []string(nil))
		},
		"a required backup is missing": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			in := f.observeInput(w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.RequireBackup = "1h" }), "plan")
			in.Backup = planner.Backup{WasQueried: true}
			plan := planner.Build(in)
			assert.Assert(f.t, len(plan.Refusals) == 0 && len(plan.Held) == 3 && len(disruptions(plan)) == 0 && !plan.Empty())
			in.Backup.Finished = in.Now
			assert.DeepEqual(f.t, disruptions(planner.Build(in)), restartsForFixes)
		},
		"a region is evacuated, and its restore restarts no other": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			f.mustRun(f.prepareEvacuate(w.withoutFixes(), "r-north", "evacuate"))
			f.mustDeferRestarts(w, "deferred")
			c := f.prepareRestore(w, "r-north", "restore")
			assert.Assert(f.t, len(c.plan.Held)+len(disruptions(c.plan)) == 0)
			f.mustRun(c)
		},
	})
}

func TestOnlyAnApplyRestartsForFixes(t *testing.T) {
	w := postgresTopology()
	runScenarios(t, map[string]func(*testSimulator){
		"other commands": func(f *testSimulator) {
			f.leaveRestartsPending(w)
			in := f.observeInput(w, "plan")
			assert.DeepEqual(f.t, disruptions(planner.Build(in)), restartsForFixes)
			rollback, scale := in, in
			rollback.IsRollback, scale.KeepsDefaults = true, true
			for _, plan := range []*planner.Plan{planner.BuildRenewal(in), planner.Build(rollback), planner.Build(scale)} {
				assert.Assert(f.t, plan.Empty() && len(plan.Held) == 0, plan.Steps)
			}
			assert.Assert(f.t, planner.CheckRotation(in, planner.RotateCertificates) == nil)
			f.mustRun(f.prepareRotation(w, "rotate", planner.RotateCertificates))
			f.mustRun(f.prepareFailoverDrill(w, "drill"))
			f.mustRun(f.prepareReplace(w, north0, "replace"))
			f.readLocked(func() { assert.Check(f.t, f.clusters["west"].pods["bank-0"].restartVersion == "") })
		},
		"a saved plan that lists them": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			in := f.observeInput(w, "saved")
			f.mustResumeSavedPlan(w, planner.Save(planner.Build(in), in), "later")
			f.assertFixesInEffect(w)
		},
		"a saved plan that does not": func(f *testSimulator) {
			f.installWithLeader(w.withoutFixes())
			f.mutateLocked(func() { f.declaredDatabase().imports = []dbimport.Import{{Database: "shop"}} })
			in, before := f.observeInput(w, "saved"), f.podUIDs()
			saved := planner.Save(planner.Build(in), in)
			f.mutateLocked(func() { f.declaredDatabase().imports = nil })
			f.mustResumeSavedPlan(w, saved, "later")
			assert.Assert(f.t, maps.Equal(f.podUIDs(), before))
			rest, _ := planner.ReplanSaved(saved, f.observeInput(w, "again"))
			assert.Equal(f.t, len(rest.Held), 3)
		},
	})
}

func TestCrashDuringRestartsForFixes(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withParameter("100")
	upgradeTo := func(name string, target testTopology) commandCase {
		return commandCase{
			name: name, target: target, setup: func(f *testSimulator) { f.installWithLeader(w.withoutFixes()) },
			verify: func(f *testSimulator) {
				assert.Equal(f.t, len(f.disruptedReplicas()), 3, f.disruptedReplicas())
				f.assertFixesInEffect(target)
			},
		}
	}
	runCrashTests(t, []commandCase{upgradeTo("fixes", w), upgradeTo("parameter", w.withParameter("200"))}, 1,
		[]writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}
