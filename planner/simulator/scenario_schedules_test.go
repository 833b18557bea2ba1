package simulator

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

func (w testTopology) withRenewalSchedule() testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.HelperImage = "quorate.test/quorate:1"
		t.Spec.Schedules = &regions.Schedules{Renewal: &regions.Schedule{Cron: schedules.DefaultRenewalCron}}
	})
}

// prepareRenewalJob plans as a cluster's Job does: from the live StatefulSets.
func (f *testSimulator) prepareRenewalJob(w testTopology, cluster, id string) *preparedRun {
	in := f.observeInput(w, id)
	in.Desired = drains.LiveOverlays(planner.ReachableStates(in.Observed))
	run := f.preparePlan(in, planner.BuildScheduledRenewal(in, cluster), id)
	run.work.TopologyText, run.work.By.Topology, run.work.By.StatefulSetsDigest = "", "", ""
	return run
}

// runJob checks that a Job writes only those keys of the state ConfigMaps that the schedules' admission policy allows.
func (f *testSimulator) runJob(run *preparedRun) {
	f.t.Helper()
	protected := func() string {
		states := map[string]regions.StateConfigMap{}
		f.mutateLocked(func() {
			for name, c := range f.clusters {
				r, zero := c.stateConfigMap, regions.StateConfigMap{}
				r.Changes, r.Epoch, r.Runs, r.Schedules, r.Trust = zero.Changes, zero.Epoch, zero.Runs, zero.Schedules, zero.Trust
				states[name] = r
			}
		})
		text, err := json.Marshal(states)
		assert.NilError(f.t, err)
		return string(text)
	}
	before := protected()
	assert.NilError(f.t, run.executePlan())
	assert.Equal(f.t, protected(), before)
}

func (f *testSimulator) runRenewalJobs(w testTopology, id string, clusters ...string) (steps int) {
	f.t.Helper()
	for _, cluster := range clusters {
		run := f.prepareRenewalJob(w, cluster, id+"-"+cluster)
		assert.Assert(f.t, len(run.plan.Refusals) == 0, run.plan.Refusals)
		assert.Assert(f.t, !slices.ContainsFunc(run.plan.Steps, planner.Step.Disruptive))
		f.runJob(run)
		steps += len(run.plan.Steps)
	}
	return steps
}

// Only Jobs run, and a region is lost during the two months in which the first certificates become due. TestTaskTokensLastFiveYears in
// package kube is the same for the tokens.
func TestScheduledRenewalLastsFiveYears(t *testing.T) {
	t.Parallel()
	const month = 30 * 24 * time.Hour
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withBuiltinTLS(cockroachTopology(imageV1)).withRenewalSchedule()
		f.mustApply(w, "install")
		expiry := func() time.Time {
			return certificates.EarliestExpiry(planner.ReachableStates(f.observeInput(w, "status").Observed)).At
		}
		first, renewals, lostFor := expiry(), 0, 0
		for i := range 62 {
			f.advanceTime(f.t.(*testing.T), month)
			id, clusters := fmt.Sprint("month-", i), []string{"east", "west", "north"}
			if lostFor < 2 && (lostFor > 0 || !f.prepareRenewalJob(w, "east", id).plan.Empty()) {
				f.setRegionLost("north", true)
				lostFor, clusters = lostFor+1, clusters[:2]
			}
			renewals += f.runRenewalJobs(w, id, clusters...)
			if len(clusters) == 2 {
				assert.Assert(f.t, renewals >= 2, "the lost region does not hold up the others")
				f.setRegionLost("north", false)
			}
			assert.Assert(f.t, time.Until(expiry()) > 3*month, "%s: the status warns", id)
		}
		assert.Assert(f.t, first.Before(f.now()) && lostFor == 2, "the first certificates lasted until %s", first)
		assert.Assert(f.t, planner.Build(f.rotationInput(w, "apply", "")).Empty())
	})
}

func TestScheduledRenewalWaitsForAPause(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withBuiltinTLS(cockroachTopology(imageV1)).withRenewalSchedule()
		f.mustApply(w, "install")
		f.advanceTime(f.t.(*testing.T), 2*365*24*time.Hour)
		f.mutateLocked(f.pauseDeployment)
		f.assertRefused(f.prepareRenewalJob(w, "east", "job"), planner.CodePostponed)
	})
}

func TestScheduledRenewalLoadsCertManagersCertificatesButNoNewCA(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{withCertManager(cockroachTopology(imageV1)), withCertManager(etcdTopology(etcdImageV1))} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w = w.withRenewalSchedule()
			f.mutateLocked(func() { f.setTopology(w.buildTopology(f.t)) })
			f.renewIssuerCAs("east", "west", "north")
			assert.NilError(f.t, f.prepareCertManagerApply(w, "install").executePlan())
			assert.Equal(f.t, f.runRenewalJobs(w, "idle", "east"), 0)

			f.advanceTime(f.t.(*testing.T), time.Hour)
			f.mutateLocked(func() { assert.Check(f.t, f.reissueCertificates("west", nil)) })
			assert.Assert(f.t, f.runRenewalJobs(w, "renewed", "east") > 0)
			assert.Assert(f.t, f.prepareCertManagerApply(w, "apply").plan.Empty())

			f.renewIssuerCAs("west")
			f.assertRefused(f.prepareRenewalJob(w, "west", "new-ca"), "ca-change-needs-approval")
		})
	}
}

func (f *testSimulator) prepareLeaderJob(w testTopology, id string) *preparedRun {
	in := f.observeInput(w, id)
	in.Desired = drains.LiveOverlays(planner.ReachableStates(in.Observed))
	return f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan {
		return planner.BuildSwitchover(in, planner.Switchover{Replica: replicaIn("north", 0), HealthyFor: schedules.DefaultHealthyFor})
	})
}

// runWithLeaderAway starts an hour after a failover from north to east.
func runWithLeaderAway(t *testing.T, scenario func(*testSimulator, testTopology)) {
	t.Helper()
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveMemberStaticEtcd(etcdImageV1).preferringLeaderIn("r-north").withRenewalSchedule()
		f.mustApply(w, "install")
		f.forceLeader(replicaIn("east", 0))
		f.advanceTime(f.t.(*testing.T), time.Hour)
		scenario(f, w)
	})
}

// The preferred region loses the leader again after each return.
func TestLeaderJobDoesNotGoBackAndForth(t *testing.T) {
	runWithLeaderAway(t, func(f *testSimulator, w testTopology) {
		var returns []int
		for hour := range 17 {
			if run := f.prepareLeaderJob(w, fmt.Sprint("job-", hour)); len(run.plan.Refusals) == 0 {
				f.runJob(run)
				f.assertLeaderIn("north")
				f.forceLeader(replicaIn("east", 0))
				returns = append(returns, hour)
			}
			f.advanceTime(f.t.(*testing.T), time.Hour)
		}
		assert.DeepEqual(f.t, returns, []int{0, 1, 3, 7, 15})
	})
}

func TestLeaderJobKeepsAManualSwitchover(t *testing.T) {
	runWithLeaderAway(t, func(f *testSimulator, w testTopology) {
		assert.NilError(f.t, f.prepareSwitchover(w, "r-west", "manual").executePlan())
		f.advanceTime(f.t.(*testing.T), 30*24*time.Hour)
		f.assertRefused(f.prepareLeaderJob(w, "job"), planner.CodePostponed)

		f.forceLeader(replicaIn("east", 0)) // a failover has ended the user's choice
		assert.NilError(f.t, f.prepareLeaderJob(w, "later").executePlan())
		f.assertLeaderIn("north")
	})
}

// Each condition also stops a Job that has already made its plan.
func TestLeaderJobWaits(t *testing.T) {
	t.Parallel()
	north := replicaIn("north", 0)
	for name, change := range map[string]func(*testSimulator, testTopology){
		"pause": func(f *testSimulator, _ testTopology) { f.mutateLocked(f.pauseDeployment) },
		"lag": func(f *testSimulator, _ testTopology) {
			f.mutateLocked(func() { f.asEtcd().lag = map[regions.ReplicaID]int64{north: 5001} })
		},
		"recent restart": func(f *testSimulator, _ testTopology) {
			f.deletePodManually("north", 0)
			f.advanceTime(f.t.(*testing.T), 5*time.Minute)
		},
		"manual switchover": func(f *testSimulator, w testTopology) {
			assert.NilError(f.t, f.prepareSwitchover(w, "r-west", "manual").executePlan())
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithLeaderAway(t, func(f *testSimulator, w testTopology) {
				planned := f.prepareLeaderJob(w, "planned")
				assert.Assert(f.t, len(planned.plan.Refusals) == 0 && len(planned.plan.Steps) == 1, planned.plan.Refusals)
				change(f, w)
				assert.Check(f.t, f.prepareLeaderJob(w, "later").plan.FirstObstacle() != "")
				assert.Check(f.t, planned.executePlan() != nil)
				f.readLocked(func() { assert.Check(f.t, f.asEtcd().leader != north) })
			})
		})
	}
}

func TestLeaderJobWaitsIfItCannotSeeDrainsOrDrills(t *testing.T) {
	runWithLeaderAway(t, func(f *testSimulator, w testTopology) {
		for _, hide := range []func(*regions.ClusterState){
			func(s *regions.ClusterState) { s.Webhook = &regions.EvictionWebhookState{Forbidden: true} },
			func(s *regions.ClusterState) { s.Schedules = &regions.SchedulesState{Forbidden: true} },
		} {
			in := f.observeInput(w, "job")
			hide(&in.Observed[0].State)
			plan := planner.BuildSwitchover(in, planner.Switchover{Replica: replicaIn("north", 0), HealthyFor: time.Minute})
			assert.Check(f.t, hasRefusal(plan, planner.CodePostponed), plan.Refusals)
		}
	})
}

func TestLeaderJobWaitsForTheMaintenanceWindow(t *testing.T) {
	runWithLeaderAway(t, func(f *testSimulator, w testTopology) {
		opens := f.now().UTC().Add(3 * time.Hour)
		w = w.withEdit(func(t *regions.Topology) {
			t.Spec.Rollout.Windows = []regions.Window{{From: opens.Format("15:04"), To: opens.Add(time.Hour).Format("15:04")}}
		})
		f.assertRefused(f.prepareLeaderJob(w, "early"), planner.CodePostponed)
		f.advanceTime(f.t.(*testing.T), 3*time.Hour)
		assert.NilError(f.t, f.prepareLeaderJob(w, "in-time").executePlan())
		f.assertLeaderIn("north")
	})
}

func TestOnlyARestoreIntoNewClustersIsACopy(t *testing.T) {
	t.Parallel()
	for _, isInstalled := range []bool{false, true} {
		runDisaster(t, 1, threeMemberEtcd().withRenewalSchedule(), func(d *disaster) {
			if isInstalled {
				d.install()
			}
			d.mustRecover(restoreRequest("first"), "restore")
			assert.Equal(d.t, regions.IsRestoredCopy(planner.ReachableStates(d.observeInput(d.file, "status").Observed)), !isInstalled)
		})
	}
}
