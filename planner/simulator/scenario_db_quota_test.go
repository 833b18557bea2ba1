package simulator

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func withDataQuota(w testTopology, quota string) testTopology {
	w.edit = func(t *regions.Topology) { t.Spec.DataQuota = quota }
	return w
}

func etcdWithDataQuota(quota string) testTopology {
	return withDataQuota(etcdTopology(etcdImageV1), quota)
}

// setDataSizeAndTryWrite sets the members' data size, and reports whether a client write succeeds.
func (f *testSimulator) setDataSizeAndTryWrite(size string) (written bool) {
	f.mutateLocked(func() {
		f.asEtcd().backend.dataBytes = regions.QuantityBytes(size)
		written = etcdQuotaEnforcer{f.asEtcd()}.tryClientWrite()
	})
	return written
}

// installEtcdAtQuota installs an etcd that rejects writes with NOSPACE.
func installEtcdAtQuota(f *testSimulator) {
	f.mustApply(etcdWithDataQuota("64Mi"), "install")
	if f.setDataSizeAndTryWrite("64Mi") {
		f.t.Fatal("the database is not full")
	}
}

// assertWritableAgain checks that the deployment has converged and accepts writes, and that the alarm was disarmed exactly once.
func (f *testSimulator) assertWritableAgain(w testTopology) {
	f.t.Helper()
	f.assertConverged(w)
	f.mutateLocked(func() {
		if space := f.asEtcd().backend; !(etcdQuotaEnforcer{f.asEtcd()}).tryClientWrite() || space.disarmCount != 1 {
			f.t.Errorf("alarms %v after %d disarm commands", space.alarms, space.disarmCount)
		}
	})
}

// quotaIncreaseCases are applies that make a full database writable again.
func quotaIncreaseCases() []commandCase {
	raised := etcdWithDataQuota("128Mi")
	return []commandCase{{
		name: "quota", setup: installEtcdAtQuota, target: raised,
		verify: func(f *testSimulator) { f.assertWritableAgain(raised) },
	}}
}

// The alarm does not block the update that raises the quota, whether it fired before planning or during the run.
func TestQuotaIncreaseDespiteNoSpaceAlarm(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]string{"full before the run": "", "full during the run": "east/partition/bank-0"} {
		t.Run(name, func(t *testing.T) {
			forEachControllerVariant(t, func(f *testSimulator) {
				f.mustApply(etcdWithDataQuota("64Mi"), "install")
				f.setDataSizeAndTryWrite(map[bool]string{true: "64Mi", false: "63Mi"}[at == ""])
				raised := etcdWithDataQuota("128Mi")
				c := f.prepareApply(raised, "raise")
				c.onEvent = func(e rollout.Event) {
					if e.Type == rollout.EventStepStart && e.Step == at {
						f.asEtcd().backend.dataBytes = regions.QuantityBytes("64Mi")
						etcdQuotaEnforcer{f.asEtcd()}.tryClientWrite()
					}
				}
				f.mustRun(c)
				f.assertWritableAgain(raised)
				if got := f.disruptedReplicas(); !slices.Equal(got, expectedUpdateOrder(raised)) {
					t.Errorf("taken down: %v", got)
				}
			})
		})
	}
}

// The first run is cancelled after the last restart, but before it disarms the alarm.
func TestRerunDisarmsAlarmWithoutRestarts(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installEtcdAtQuota(f)
		raised := etcdWithDataQuota("128Mi")
		c := f.prepareApply(raised, "raise")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "disarm" {
				c.cancel()
			}
		}
		if err := c.executePlan(); err == nil || f.setDataSizeAndTryWrite("64Mi") {
			t.Fatalf("the run ended with %v, or the alarm was cleared", err)
		}
		f.mustApply(raised, "again")
		f.assertWritableAgain(raised)
		if got := f.disruptedReplicas(); !slices.Equal(got, expectedUpdateOrder(raised)) {
			t.Errorf("taken down: %v", got)
		}
	})
}

func TestQuotaIncreaseWithPVCExpansion(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.withPVCTemplates = true
	runSimulation(t, opts, func(f *testSimulator) {
		installEtcdAtQuota(f)
		both := etcdTopology(etcdImageV1)
		both.edit = func(t *regions.Topology) { t.Spec.DataQuota, t.Spec.Storage.Size = "2Gi", "5Gi" }
		c := f.prepareApply(both, "both")
		if !c.plan.ResizesVolumesIn("north") {
			t.Fatalf("no volume is expanded: %v", c.plan.Refusals)
		}
		f.mustRun(c)
		f.assertWritableAgain(both)
	})
}

// Any other problem blocks the quota increase, and the alarm blocks any other update.
func TestOnlyQuotaIncreaseBypassesNoSpaceAlarm(t *testing.T) {
	t.Parallel()
	north := regions.ReplicaID{Cluster: "north", Pool: "bank"}
	for name, tt := range map[string]struct {
		target        testTopology
		injectFailure func(*fakeEtcd)
		message       string
		repaired      []regions.ReplicaID
	}{
		"another alarm": {
			etcdWithDataQuota("128Mi"), func(d *fakeEtcd) { d.backend.alarms = append(d.backend.alarms, "CORRUPT") },
			"CORRUPT", nil,
		},
		"an isolated member": {
			etcdWithDataQuota("128Mi"), func(d *fakeEtcd) { d.isolateReplica(north) }, "bank-0.north", []regions.ReplicaID{north},
		},
		"another update": {etcdWithDataQuota("64Mi").withImage(etcdImageV2), func(*fakeEtcd) {}, "spec.dataQuota", nil},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				installEtcdAtQuota(f)
				f.mutateLocked(func() { tt.injectFailure(f.asEtcd()) })
				assertRunFailedWith(t, f.runApply(tt.target, "update"), tt.message)
				if got := f.disruptedReplicas(); !slices.Equal(got, tt.repaired) || f.setDataSizeAndTryWrite("64Mi") {
					t.Errorf("taken down: %v; or the alarm was cleared", got)
				}
			})
		})
	}
}

// After space is freed manually, an apply disarms the alarm before its other steps.
func TestApplyDisarmsAlarmAfterSpaceIsFreed(t *testing.T) {
	t.Parallel()
	for _, image := range []string{etcdImageV1, etcdImageV2} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installEtcdAtQuota(f)
			if f.setDataSizeAndTryWrite("60Mi"); !f.prepareApply(etcdWithDataQuota("64Mi"), "too little").plan.Empty() {
				t.Error("the plan is not empty although too little space was freed")
			}
			f.setDataSizeAndTryWrite("20Mi")
			f.mustApply(etcdWithDataQuota("64Mi").withImage(image), "disarm")
			f.assertWritableAgain(etcdWithDataQuota("64Mi").withImage(image))
		})
	}
}

// A change since planning keeps the alarm active, or is at least reported.
func TestDisarmStepRechecksAlarmsAndSize(t *testing.T) {
	t.Parallel()
	corrupt := func(s *etcdBackend) { s.alarms = append(s.alarms, "CORRUPT") }
	for name, tt := range map[string]struct {
		afterPlanning func(*etcdBackend)
		message       string
		disarmed      int
	}{
		"no free space":                    {func(s *etcdBackend) { s.dataBytes = regions.QuantityBytes("63Mi") }, "63Mi", 0},
		"another alarm":                    {corrupt, "CORRUPT", 0},
		"another alarm at the last moment": {func(s *etcdBackend) { s.onDisarm = func() { corrupt(s) } }, "CORRUPT", 1},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				installEtcdAtQuota(f)
				f.setDataSizeAndTryWrite("20Mi")
				c := f.prepareApply(etcdWithDataQuota("64Mi"), "disarm")
				f.mutateLocked(func() { tt.afterPlanning(&f.asEtcd().backend) })
				assertRunFailedWith(t, c.executePlan(), tt.message)
				f.mutateLocked(func() {
					if got := f.asEtcd().backend.disarmCount; got != tt.disarmed {
						t.Errorf("disarmed %d times", got)
					}
				})
			})
		})
	}
}

func TestRollbackLowersQuotaOnlyIfDataFits(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(etcdWithDataQuota("64Mi"), "install")
		f.mustApply(etcdWithDataQuota("128Mi"), "raise")
		f.setDataSizeAndTryWrite("100Mi")
		if plan := f.prepareRollback(etcdWithDataQuota("128Mi"), "", "back").plan; !hasRefusal(plan, "quota-too-small") {
			t.Errorf("refusals: %v", plan.Refusals)
		}
		f.setDataSizeAndTryWrite("30Mi")
		f.mustRun(f.prepareRollback(etcdWithDataQuota("128Mi"), "", "back"))
		f.assertConverged(etcdWithDataQuota("64Mi"))
	})
}

// The member of an unreachable cluster keeps its previous quota. The others get the new one, and the alarm stays active.
func TestQuotaIncreaseWithUnreachableCluster(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		raised := withDataQuota(fiveMemberStaticEtcd(etcdImageV1), "128Mi")
		f.mustApply(withDataQuota(fiveMemberStaticEtcd(etcdImageV1), "64Mi"), "install")
		f.setDataSizeAndTryWrite("64Mi")
		f.mutateLocked(func() { f.setUnreachable("north", true) })
		c := f.prepareApply(raised, "raise")
		f.mustRun(c)
		if !slices.ContainsFunc(c.plan.Held, func(h planner.DeferredStep) bool { return h.Step == "disarm" }) ||
			len(f.disruptedReplicas()) == 0 {
			t.Errorf("deferred: %v; taken down: %v", c.plan.Held, f.disruptedReplicas())
		}
		f.recoverRegionAndApply("north", raised)
		f.assertWritableAgain(raised)
	})
}
