package simulator

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// minimalEtcd omits membership and dataChecks.
func minimalEtcd() testTopology {
	return etcdTopology(etcdImageV1).withEdit(func(t *regions.Topology) { t.Spec.Membership = "" })
}

func (w testTopology) withPreviousDefaults() testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Installed = planner.EarlierValues(t)[0] })
}

// installWithPreviousDefaults installs the real manifests as a release with other defaults did, and commits a write.
func installWithPreviousDefaults(f *testSimulator) {
	f.rendersOverlays = true
	f.mustApply(minimalEtcd().withPreviousDefaults(), "install")
	f.mutateLocked(func() { assert.Check(f.t, f.asEtcd().putKey("before")) })
}

// prepareWithInstalledValues plans as a session does: again with the installed values, if there are any.
func (f *testSimulator) prepareWithInstalledValues(w testTopology, id string, keeps bool) *preparedRun {
	in := f.observeInput(w, id)
	in.KeepsDefaults = keeps
	earlier := f.observeInput(w.withPreviousDefaults(), id)
	in.EarlierDigests = []string{planner.RollbackDigest(earlier.Topology, earlier.Desired)}
	in, plan := PlanWithEvidence(context.Background(), f.Simulator, in, planner.Build)
	values := planner.InstalledValues(in, plan.DefaultsObstacle() != "")
	if len(values) == 0 {
		return f.preparePlan(in, plan, id)
	}
	in = f.observeInput(w.withEdit(func(t *regions.Topology) { t.Installed = values }), id)
	in.KeepsDefaults, in.DefaultsDeferredBy = keeps, plan.DefaultsObstacle()
	return f.prepareWithEvidence(in, id, planner.Build)
}

func (f *testSimulator) assertNewDefaultsReached(w testTopology, retained int) {
	f.t.Helper()
	f.assertMembersConverged(w, retained)
	assert.Check(f.t, len(f.prepareWithInstalledValues(w, "again", false).plan.Defaults) == 0)
	f.readLocked(func() {
		for _, volume := range f.asEtcd().replicateLog() {
			assert.Check(f.t, volume.data.keys == "before ")
		}
	})
}

func (f *testSimulator) assertDefaultsDeferred(c *preparedRun) {
	f.t.Helper()
	assert.Assert(f.t, c.plan.DefaultsDeferredBy() != "" && len(c.plan.Held) > 0 && len(c.plan.Refusals) == 0, "%+v", c.plan)
	assert.Assert(f.t, !slices.ContainsFunc(c.plan.Steps, planner.Step.Disruptive), "%v", c.plan.Steps)
}

func changedDefaultsCase() commandCase {
	return commandCase{
		name: "changed-defaults", target: minimalEtcd(), setup: installWithPreviousDefaults,
		newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareWithInstalledValues(minimalEtcd(), id, false)
		},
		verify: func(f *testSimulator) {
			f.assertNewDefaultsReached(minimalEtcd(), 0)
			assert.Check(f.t, len(f.disruptedReplicas()) == 3, "restarted: %v", f.disruptedReplicas())
		},
	}
}

// The pending default and the fixes share one restart.
func TestCrashDuringChangedDefaultsOfPostgres(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withParameter("100")
	k := commandCase{
		name: "probe", target: w,
		setup: func(f *testSimulator) {
			f.rendersOverlays = true
			f.installWithLeader(w.withoutFixes().withPreviousDefaults())
			assert.Equal(f.t, len(disruptions(f.prepareWithInstalledValues(w, "renew", true).plan)), 0)
			assert.Equal(f.t, f.prepareWithInstalledValues(w, "plan", false).plan.Defaults[0].Setting, regions.SettingProfileRevision)
		},
		newRun: func(f *testSimulator, id string) *preparedRun { return f.prepareWithInstalledValues(w, id, false) },
		verify: func(f *testSimulator) {
			assert.Equal(f.t, len(f.disruptedReplicas()), 3, f.disruptedReplicas())
			assert.Equal(f.t, len(f.prepareWithInstalledValues(w, "again", false).plan.Defaults), 0)
			f.assertFixesInEffect(w)
		},
	}
	runCrashTests(t, []commandCase{k}, 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

func TestChangedDefaultsShareOneRestart(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		k := changedDefaultsCase()
		k.setup(f)
		assert.Assert(t, f.prepareWithInstalledValues(k.target, "renew", true).plan.Empty())
		c := k.prepareRun(f, "upgrade")
		restarts := lists.Filter(c.plan.Defaults, func(d planner.ChangedDefault) bool { return d.Restart && d.Why != "" && d.Keep != "" })
		assert.DeepEqual(t, lists.Map(restarts, func(d planner.ChangedDefault) string { return d.Setting + "=" + d.Before }),
			[]string{"membership=static", "dataChecks=disabled", regions.SettingZones + "=not enforced"})
		f.mustRun(c)
		k.verify(f)
	})
}

// The user has changed nothing, so the plan must be neither refused nor harmful.
func TestChangedDefaultsThatCannotWorkAreDeferred(t *testing.T) {
	t.Parallel()
	byDigest := func(t *regions.Topology) { t.Spec.Image = "example.com/etcd@sha256:" + strings.Repeat("a", 64) }
	for name, w := range map[string]testTopology{
		"a restart would lose quorum": minimalEtcd().withEdit(func(t *regions.Topology) {
			t.Spec.Regions, t.Spec.Rollout.Order = t.Spec.Regions[1:], nil
		}).withSurvive(regions.Survive{Failure: regions.FailureNone, WhileUpdating: regions.FailureNone}),
		"the version is unknown": minimalEtcd().withEdit(byDigest),
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.rendersOverlays = true
				f.mustApply(w.withPreviousDefaults(), "install")
				c := f.prepareWithInstalledValues(w, "upgrade", false)
				f.assertDefaultsDeferred(c)
				assert.Assert(t, len(c.plan.Objects) == 0, "the live pod templates must stay: %v", c.plan.Objects)
			})
		})
	}
}

func TestChangedDefaultsAreDeferred(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*testSimulator) (end func()){
		"region down": func(f *testSimulator) func() { return f.loseRegion(minimalEtcd(), "east") },
		"member down": func(f *testSimulator) func() {
			f.hangReplicas("east/bank-0")
			return func() { f.mutateLocked(func() { f.deletePodManually("east", 0) }) }
		},
		"data differs": func(f *testSimulator) func() {
			volume := f.dataVolumeOf(replicaIn("east", 0))
			f.mutateLocked(func() { volume.data.keys = "diverged " })
			return func() { f.mutateLocked(func() { volume.data.keys = "before " }) }
		},
		"hashes unknown": func(f *testSimulator) func() {
			f.failCommands(minimalEtcd().loadProfile(f.t).Members.Recovery.Hashes.At(0))
			return func() { f.mutateLocked(func() { f.queries.exec = nil }) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				installWithPreviousDefaults(f)
				end := begin(f)
				c := f.prepareWithInstalledValues(minimalEtcd(), "deferred", false)
				f.assertDefaultsDeferred(c)
				assert.Assert(t, len(c.plan.Objects) == 0, "the live pod templates must stay: %v", c.plan.Objects)
				end()
				time.Sleep(5 * time.Minute)
				f.mustRun(f.prepareWithInstalledValues(minimalEtcd(), "upgrade", false))
				f.assertNewDefaultsReached(minimalEtcd(), 0)
			})
		})
	}
}

// The live pod templates already have the defaults, as after a GitOps sync.
func TestAppliedTemplatesDoNotSkipTheHashes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installWithPreviousDefaults(f)
		f.crashBeforeStep(f.prepareWithInstalledValues(minimalEtcd(), "killed", false), "west/partition/bank-0")
		assert.DeepEqual(t, planner.InstalledMembership(f.observeInput(minimalEtcd(), "status")),
			regions.InstalledValues{regions.SettingMembership: "static"})
		f.mutateLocked(func() { f.dataVolumeOf(replicaIn("east", 0)).data.keys = "diverged " })
		f.assertDefaultsDeferred(f.prepareWithInstalledValues(minimalEtcd(), "again", false))
	})
}

// syncNewDefaults leaves the live pod templates with the defaults and the pods without, as a GitOps sync does.
func syncNewDefaults(f *testSimulator) {
	installWithPreviousDefaults(f)
	f.crashBeforeStep(f.prepareWithInstalledValues(minimalEtcd(), "killed", false), "west/partition/bank-0")
	for _, cluster := range f.clusterNames() {
		f.editStateConfigMap(cluster, func(r *regions.StateConfigMap) { r.Database.Unverified = "" })
	}
}

func TestMemberThatIsDownAfterSyncKeepsItsTemplate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		syncNewDefaults(f)
		f.hangReplicas("east/bank-0")
		time.Sleep(5 * time.Minute)
		assert.Assert(t, f.prepareWithInstalledValues(minimalEtcd(), "renew", true).plan.Empty())
		f.assertDefaultsDeferred(f.prepareWithInstalledValues(minimalEtcd(), "deferred", false))

		own := f.prepareWithInstalledValues(minimalEtcd().withEdit(func(t *regions.Topology) { t.Spec.Image = etcdImageV2 }), "own", false)
		assert.Assert(t, own.plan.DefaultsDeferredBy() == "" && len(own.plan.Held) == 0, "the user's own change waits: %v", own.plan.Held)
	})
}

func TestExplicitDataChecksNeedEqualHashes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installWithPreviousDefaults(f)
		f.mutateLocked(func() { f.dataVolumeOf(replicaIn("east", 0)).data.keys = "diverged " })
		w := withDynamicMembership(minimalEtcd()).withEdit(func(t *regions.Topology) { t.Spec.DataChecks = regions.DataChecksEnabled })
		f.assertRefused(f.prepareWithInstalledValues(w, "checks", false), "data-differs")
	})
}

func TestLostVolumeOfStaticEtcdDoesNotDeadlock(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installWithPreviousDefaults(f)
		east, dynamic := replicaIn("east", 0), withDynamicMembership(minimalEtcd())
		f.wipeVolumes(east)
		f.assertDefaultsDeferred(f.prepareWithInstalledValues(minimalEtcd(), "deferred", false))
		values := planner.InstalledMembership(f.observeInput(minimalEtcd(), "status"))
		f.assertRefused(f.prepareReplace(minimalEtcd().withEdit(func(t *regions.Topology) { t.Installed = values }), east, "refused"),
			"static-members")
		advice := f.mustFailAndGetAdvice(f.prepareWithInstalledValues(dynamic, "dynamic", false))
		assert.Assert(t, strings.Contains(advice, "quorate replace "+east.String()), advice)
		f.mustReplaceEach(dynamic, "replace", east)
		f.mustRun(f.prepareWithInstalledValues(dynamic, "rest", false))
		f.assertNewDefaultsReached(dynamic, 1)
	})
}

// apply updates no pod whose PVC is lost or terminating, so `replace` must not send the user back to it.
func TestLostPVCOfStaticEtcdDoesNotDeadlock(t *testing.T) {
	t.Parallel()
	east, dynamic := replicaIn("east", 0), withDynamicMembership(minimalEtcd())
	for _, lose := range []func(*testSimulator){
		func(f *testSimulator) { f.loseVolume(east) },
		func(f *testSimulator) {
			f.mutateLocked(func() { f.clusters["east"].deletePVCManually(east, regions.ReclaimRetain) })
		},
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installWithPreviousDefaults(f)
			lose(f)
			time.Sleep(5 * time.Minute)
			advice := f.runForAdvice(f.prepareWithInstalledValues(dynamic, "apply", false))
			assert.Assert(t, strings.Contains(advice, "quorate replace "+east.String()), advice)
			patch := func(c *preparedRun, strategy string, partition int) {
				advice := f.runForAdvice(c)
				assert.Assert(t, strings.Contains(advice, `"type":"`+strategy), advice)
				f.mutateLocked(func() {
					f.clusters["east"].statefulSets["bank"].updateSpec(func(s *statefulSetSpec) {
						s.partition, s.onDelete, s.onDeleteByUser = partition, partition == 0, partition == 0
					})
				})
				time.Sleep(time.Minute)
			}
			patch(f.prepareReplace(dynamic, east, "refused"), "OnDelete", 0)
			f.mustReplaceEach(dynamic, "replace", east)
			patch(f.prepareWithInstalledValues(dynamic, "refused", false), "RollingUpdate", 1)
			f.mustRun(f.prepareWithInstalledValues(dynamic, "rest", false))
			f.assertConverged(dynamic)
		})
	}
}
