package simulator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A database that serves without a ready pod or a recorded installation looks like a first installation, whose pods restart unchecked.

func (f *testSimulator) sickenAllUntilUpdated(w testTopology, s sickness) {
	sick := sickReplicas{}
	for _, id := range expectedUpdateOrder(w) {
		sick[id] = s
	}
	f.sickenUntilUpdated(w, sick)
}

// editStateConfigMaps changes the state ConfigMap of every cluster.
func (f *testSimulator) editStateConfigMaps(edit func(*regions.StateConfigMap)) {
	f.mutateLocked(func() {
		for _, c := range f.clusters {
			edit(&c.stateConfigMap)
			c.recordChange()
		}
	})
}

func (f *testSimulator) crashBeforeStep(c *preparedRun, step string) {
	f.runAndCrashWhen(c, func() bool {
		return slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Type == rollout.EventStepStart && e.Step == step })
	})
}

func forgetInstallation(s *regions.StateConfigMap) { s.Database = regions.DatabaseRecord{} }

func TestUnrecordedDatabaseIsNotRestartedAsAnInstallation(t *testing.T) {
	scenario := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.installWithLeader(w)
			f.sickenAllUntilUpdated(w, unreadyButServing)
			prepare := func() *preparedRun { return f.prepareApply(withCure(w), "cure") }
			for _, state := range []regions.StateConfigMap{{}, {Exists: true, Created: time.Now()}} {
				f.editStateConfigMaps(func(s *regions.StateConfigMap) { *s = state })
				f.assertRefused(prepare(), "init-unfinished")
				f.assertRefused(f.prepareWhileQueriesFail(prepare), "init-unfinished")
			}
			_, accepted := f.prepareApplyWithFlags(withCure(w), "accepted", expectOutage)
			assert.Equal(f.t, len(accepted.plan.Refusals), 0)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd": scenario(etcdTopology(etcdImageV1)), "cockroachdb": scenario(cockroachTopology(imageV1)),
		"postgres": scenario(postgresTopology()),
	})
}

func TestNewTemplateDuringAnUnfinishedInstallation(t *testing.T) {
	installUnreadyEtcd := func(f *testSimulator, s sickness) testTopology {
		w := threeMemberEtcd()
		f.installWithLeader(w)
		f.sickenAllUntilUpdated(w, s)
		f.editStateConfigMaps(forgetInstallation)
		return w
	}
	runScenarios(t, map[string]func(*testSimulator){
		"new volumes cannot serve before the init command": func(f *testSimulator) {
			w := cockroachTopology(imageV1)
			f.crashBeforeStep(f.prepareApply(w, "killed"), "init")
			f.mustRun(f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(withCure(w), "resumed") }))
			f.assertConverged(withCure(w))
		},
		"a new PVC may be bound to a volume with data": func(f *testSimulator) {
			w := cockroachTopology(imageV1)
			f.crashBeforeStep(f.prepareApply(w, "killed"), "init")
			f.mutateLocked(func() { f.clusters[east0.Cluster].pods[east0.Pod()].dataVolume.name = "volume-of-an-earlier-pvc" })
			c := f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(withCure(w), "cure") })
			f.assertRefused(c, "init-unfinished")
		},
		"a database that bootstraps by itself may serve although queries fail": func(f *testSimulator) {
			w := installUnreadyEtcd(f, unreadyButServing)
			c := f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(withCure(w), "cure") })
			f.assertRefused(c, "init-unfinished")
			_, accepted := f.prepareApplyWithFlags(withCure(w), "accepted", expectOutage)
			f.mustRun(accepted)
			f.assertConverged(withCure(w))
		},
		"the replicas begin to serve during the prompt": func(f *testSimulator) {
			w := installUnreadyEtcd(f, crashLooping)
			c := f.prepareApply(withCure(w), "cure")
			assert.Assert(f.t, len(c.plan.Refusals) == 0 && slices.ContainsFunc(c.plan.Steps, planner.Step.Disruptive), c.plan.Refusals)
			f.sickenAllUntilUpdated(w, unreadyButServing)
			time.Sleep(10 * time.Minute) // the kubelet's back-off
			assert.Assert(f.t, f.isCommitting())
			before := f.podUIDs()
			refused, _ := errors.AsType[*rollout.CheckError](c.executePlan())
			assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "init-unfinished", refused)
			assert.DeepEqual(f.t, f.podUIDs(), before)
		},
		"a replica becomes ready during the prompt, and only repairs remain": func(f *testSimulator) {
			w := installCockroach(f)
			f.sickenAllUntilUpdated(w, crashLooping)
			f.editStateConfigMaps(forgetInstallation)
			f.crashBeforeStep(f.prepareApply(withCure(w), "killed"), "east/release/bank")
			f.mutateLocked(func() { f.violations = nil }) // the simulator does not expect an installation to find data
			c := f.prepareApply(withCure(w), "resumed")
			assert.Assert(f.t, len(c.plan.Refusals) == 0 && !c.plan.Goal.Applies, c.plan.Refusals)
			f.sickenAllUntilUpdated(w, unreadyButServing)
			time.Sleep(10 * time.Minute)
			assert.Assert(f.t, f.isCommitting())
			f.withoutOutage(func() {
				refused, _ := errors.AsType[*rollout.CheckError](c.executePlan())
				assert.Check(f.t, refused != nil && refused.Refusals[0].Code == planner.CodePlanChanged, refused)
				f.mustApply(withCure(w), "again")
			})
		},
	})
}

func TestEvictionsDuringAnUnfinishedInstallation(t *testing.T) {
	w := withoutUpdateSurvivalGoal(threeMemberEtcd())
	scenario := func(sick sickReplicas, check func(*drainSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.withWebhooks(w, func(d *drainSimulator) {
				d.sickenUntilUpdated(w, sick)
				d.editStateConfigMaps(forgetInstallation)
				check(d)
			})
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"only a stopped replica leaves a majority that may serve": scenario(sickReplicas{west0: unreadyButServing, north0: crashLooping},
			func(d *drainSimulator) {
				d.withoutOutage(func() {
					assert.Check(d.t, strings.Contains(d.drain(east0, time.Minute), "[init-unfinished]"))
					d.mustDrain(north0, time.Minute)
				})
			}),
		"a minority cannot serve": scenario(sickReplicas{west0: crashLooping, north0: crashLooping},
			func(d *drainSimulator) { d.mustDrain(east0, time.Minute) }),
	})
}

// lateRequest opens a request only after onAwait has returned.
type lateRequest struct {
	rollout.EvictionRequests
	onAwait  func()
	admitted bool
}

func (l *lateRequest) Await(context.Context) (bool, error) {
	l.onAwait()
	return true, nil
}

func (l *lateRequest) Admit(func() bool) bool {
	l.admitted = true
	return true
}

func (l *lateRequest) AdmitUnchecked(context.Context) error {
	l.onAwait()
	l.admitted = true
	return nil
}

func TestUncheckedEvictionReadsTheClustersAfterItsWait(t *testing.T) {
	w := withoutUpdateSurvivalGoal(threeMemberEtcd())
	runScenarios(t, map[string]func(*testSimulator){"a majority starts meanwhile": func(f *testSimulator) {
		f.installWithLeader(w)
		f.sickenUntilUpdated(w, sickReplicas{west0: crashLooping, north0: crashLooping})
		f.editStateConfigMaps(forgetInstallation)
		in := f.prepareApply(w, "unused").input
		plan := planner.BuildEviction(in, east0)
		assert.Assert(f.t, plan.EvictsWithoutChecks())
		requests := &lateRequest{onAwait: func() {
			f.sickenUntilUpdated(w, sickReplicas{west0: unreadyButServing, north0: crashLooping})
			time.Sleep(10 * time.Minute) // the kubelet's back-off
		}}
		r := f.newRun(in, plan, "drain")
		err := rollout.Evict(f.t.Context(), r.enginePorts(), r.runConfig(in), plan, requests)
		assert.Assert(f.t, f.isCommitting() && !requests.admitted)
		assert.ErrorContains(f.t, err, "[init-unfinished]")
	}})
}
