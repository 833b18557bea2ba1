package simulator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// This file has repairs that meet a second problem: empty volumes, missing certificates or an unfinished installation.

// A CockroachDB node with an empty volume answers queries at once, but its dead predecessor still has the votes.
func TestEmptyNodesDoNotCountTowardsAQuorum(t *testing.T) {
	west := []regions.ReplicaID{west0, replicaIn("west", 1), replicaIn("west", 2)}
	setup := func(f *testSimulator) testTopology {
		w := installCockroach(f)
		f.sickenUntilRestarted(sickReplicas{north0: unreadyButServing})
		f.wipeVolumes(west...)
		return w
	}
	runScenarios(t, map[string]func(*testSimulator){
		"restart": func(f *testSimulator) {
			w := setup(f)
			f.assertHeldBack(f.prepareRestart(w, north0.String(), "early"), "needed-replica")
			for _, id := range west {
				f.mustRun(f.prepareReplace(w, id, "decommission"))
			}
			f.mustRun(f.prepareRestart(w, north0.String(), "later"))
			f.assertConverged(w)
		},
		"they count once the health check has passed": func(f *testSimulator) {
			w := installCockroach(f)
			f.wipeVolumes(west...)
			f.waitForReReplication()
			f.mutateLocked(func() { f.clusters["north"].deletePVCManually(north0, regions.ReclaimRetain) })
			f.mustRun(f.prepareDiscardVolume(w, north0, "discard"))
			f.mustRun(f.prepareRestart(w, east0.String(), "restart"))
			f.mustRun(f.prepareReplace(w, east0, "replace"))
		},
		"the dead nodes have lost their addresses": func(f *testSimulator) {
			w := setup(f)
			f.mutateLocked(func() { f.asCockroachDB().stalled, f.asCockroachDB().dropsAddresses = true, true })
			time.Sleep(3 * time.Hour)
			f.assertHeldBack(f.prepareRestart(w, north0.String(), "restart"), "needed-replica")
		},
		"the members cannot be listed": func(f *testSimulator) {
			w := setup(f)
			f.failCommands(w.loadProfile(f.t).Members.List.Hook)
			f.assertHeldBack(f.prepareRestart(w, north0.String(), "restart"), "needed-replica")
		},
		"a healthy target during a region outage": func(f *testSimulator) {
			f.withWebhooks(fiveNodeCockroach(), func(d *drainSimulator) {
				f.mutateLocked(func() { f.asCockroachDB().stalled = true })
				f.loseRegion(d.file, "north")
				f.wipeVolumes(west0)
				assert.Check(f.t, d.drain(east0, time.Minute) != "")
				f.assertHeldBack(f.prepareRestart(d.file, east0.String(), "restart"), "needed-replica")
				f.withoutOutage(func() { _ = f.runWithPatience(f.prepareApply(withCure(d.file), "update")) })
			})
		},
		"dead nodes whose pods and PVCs are gone": func(f *testSimulator) {
			w := installCockroach(f)
			f.sickenUntilUpdated(w, sickReplicas{north0: unreadyButServing})
			f.mutateLocked(func() {
				f.asCockroachDB().stalled = true
				f.clusters["west"].deleteStatefulSetAndPods("bank")
				for _, id := range west[1:] {
					f.clusters["west"].deletePVCManually(id, reclaimPolicyDelete)
				}
			})
			time.Sleep(time.Minute)
			before := f.podUIDs()[north0]
			f.withoutOutage(func() { _ = f.runWithPatience(f.prepareApply(withCure(w), "repair")) })
			assert.Equal(f.t, f.podUIDs()[north0], before)
		},
		"replace": func(f *testSimulator) {
			w := setup(f)
			f.assumeSafe = []string{"needed-replica"}
			f.assertHeldBack(f.prepareReplace(w, north0, "early"), "last-copy")
		},
	})
}

func (f *testSimulator) mustStop(c *preparedRun) *rollout.StoppedError {
	f.t.Helper()
	err := c.executePlan()
	stopped, isStopped := errors.AsType[*rollout.StoppedError](err)
	assert.Assert(f.t, isStopped, "%s: %v", c.id, err)
	return stopped
}

func TestReplacementThatNeedsANewTemplateNamesApply(t *testing.T) {
	scenario := func(w testTopology, s sickness) func(*testSimulator) {
		return func(f *testSimulator) {
			f.installWithLeader(w)
			f.sickenUntilUpdated(w, sickReplicas{north0: s})
			f.loseVolume(north0)
			cured := withCure(w)
			assert.Equal(f.t, advisedCommand(f.mustStop(f.prepareReplace(cured, north0, "sick")).Next, ""), "apply")
			f.mustApply(cured, "template")
			f.mustRun(f.prepareReplace(cured, north0, "resumed"))
			f.mustApply(cured, "others")
			f.assertConverged(cured)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"postgres hangs":      scenario(postgresTopology(), unreadyAndDown),
		"postgres crashes":    scenario(postgresTopology(), crashLooping),
		"etcd crashes":        scenario(threeMemberEtcd(), crashLooping),
		"cockroachdb crashes": scenario(cockroachTopology(imageV1), crashLooping),
	})
}

func TestNoPodIsRecreatedWithoutItsCertificates(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology()
		f.installWithLeader(w)
		f.mutateLocked(func() { f.clusters["north"].certificates = nil })
		f.assertHint(f.prepareReplace(w, north0, "replace"), "secret-missing", "quorate apply")
		f.assertHint(f.prepareRestart(w, north0.String(), "restart"), "secret-missing", "quorate apply")
		f.mustApply(w, "issue")
		f.mustRun(f.prepareReplace(w, north0, "again"))
	})
}

func TestEvictionWaitsForTheCertificates(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.mutateLocked(func() { d.clusters["north"].certificates = nil })
		assert.Check(d.t, strings.Contains(d.drain(north0, time.Minute), "[secret-missing]"))
		d.mustApply(d.file, "issue")
		d.mustDrain(north0, 5*time.Minute)
	})
}

func TestStoppedReplicaIsEvictedWithoutItsCertificates(t *testing.T) {
	runWithWebhooks(t, cockroachTopology(imageV1).withEdit(func(t *regions.Topology) { t.Spec.TLS.Mode = regions.TLSBuiltin }),
		func(d *drainSimulator) {
			d.sickenUntilRestarted(sickReplicas{north0: crashLooping})
			d.mutateLocked(func() { d.clusters["north"].certificates = nil })
			d.assertRefused(d.prepareRestart(d.file, north0.String(), "restart"), "secret-missing")
			d.mustDrain(north0, time.Minute)
		})
}

func TestUnreadableCertificateSecretIsReported(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology()
		f.installWithLeader(w)
		before := f.prepareRestart(w, north0.String(), "readable").plan.Notes
		f.mutateLocked(func() { f.clusters["north"].certificates.Forbidden = true })
		plan := f.prepareRestart(w, north0.String(), "forbidden").plan
		added := lists.Difference(plan.Notes, before)
		assert.Equal(f.t, len(plan.Refusals), 0)
		assert.Assert(f.t, len(added) == 1 && strings.Contains(added[0], regions.CertificatesName("bank")), added)
	})
}

func TestResumedRunConfiguresTheDatabase(t *testing.T) {
	runScenarios(t, map[string]func(*testSimulator){
		"installation": func(f *testSimulator) {
			w := cockroachTopology(imageV1)
			f.crashBeforeStep(f.prepareApply(w, "killed"), "settings")
			f.mustApply(w, "resumed")
			f.readLocked(func() { assert.Check(f.t, f.asCockroachDB().voters == 5 && f.asCockroachDB().drainWait != "") })
			f.assertConverged(w)
		},
		"scale-up": func(f *testSimulator) {
			w := installCockroach(f).withReplicas(3, 3, 4)
			f.mutateLocked(func() { f.asCockroachDB().voters = 3 })
			f.crashBeforeStep(f.prepareApply(w, "killed"), "replication")
			f.mustApply(w, "resumed")
			f.readLocked(func() { assert.Check(f.t, f.asCockroachDB().voters == 5) })
		},
	})
}

// The health check passes, so the guard alternates between it and the safety check that blocks the step.
func TestTimeoutNamesTheBlockingSafetyCheck(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		c := f.prepareRestart(installCockroach(f), north0.String(), "restart")
		c.withoutReplanning()
		f.mutateLocked(func() { f.asCockroachDB().voters = 3 })
		time.Sleep(10 * time.Minute)
		assert.ErrorContains(f.t, f.mustStop(c), "RANGE default")
		assert.Check(f.t, slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "RANGE default")
		}))
	})
}

func TestRefusedDiscardDoesNotAskToRecoverItsOwnTarget(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mutateLocked(func() {
			f.asCockroachDB().voters = 3
			f.clusters["north"].deletePVCManually(north0, regions.ReclaimRetain)
		})
		f.sickenUntilRestarted(sickReplicas{north0: crashLooping})
		refusals := f.prepareDiscardVolume(w, north0, "discard").plan.Refusals
		assert.Assert(f.t, len(refusals) > 0)
		assert.Check(f.t, !slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return strings.Contains(r.Hint, north0.String()) }))
	})
}

// The repair cures what fails the health check, so it must not wait for that check because one read has missed the sickness.
func TestRepairSurvivesFailedReads(t *testing.T) {
	t.Parallel()
	for failures := range 6 {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := postgresTopology()
			f.installWithLeader(w)
			f.sickenUntilRestarted(sickReplicas{north0: lagging})
			c, remaining := f.prepareRestart(w, north0.String(), "restart"), 0
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && c.steps[e.Step].Payload.Repairs {
					remaining = failures
				}
			}
			ports := c.enginePorts()
			ports.Observer = failingObserver{ports.Observer, func(cluster string) (fails bool) {
				f.readLocked(func() {
					if fails = cluster == "west" && remaining > 0; fails {
						remaining--
					}
				})
				return fails
			}}
			defer c.cancel()
			assert.NilError(f.t, rollout.Run(c.ctx, ports, c.work, c.plan), "after %d failed reads", failures)
		})
	}
}

// The configuration is stored in the sidecars, so the apply must restore their quorum before it can compare or change it.
func TestPendingConfigurationDoesNotBlockRepairs(t *testing.T) {
	scenario := func(breakOthers func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			w := postgresTopology().withParameter("100")
			f.installWithLeader(w)
			f.mutateLocked(func() { f.declaredDatabase().setLeader(east0) })
			f.sickenUntilUpdated(w, sickReplicas{west0: unreadyAndDown})
			f.mutateLocked(func() { f.clusters["east"].deleteStatefulSetAndPods("bank") })
			breakOthers(f)
			cured := withCure(w).withParameter("200")
			(&faultInjector{testSimulator: f}).repairAsAdvised(cured, "repair")
			f.assertConverged(cured)
			f.assertServersRunWith("200")
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"the sidecars have a quorum":  scenario(func(*testSimulator) {}),
		"the sidecars have no quorum": scenario(func(f *testSimulator) { f.loseVolume(north0) }),
	})
}

func TestReadReplicaWaitsForTheDeferredConfiguration(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology()
		f.installWithLeader(w)
		f.mutateLocked(func() {
			f.clusters["east"].deleteStatefulSetAndPods("bank")
			f.clusters["north"].deleteStatefulSetAndPods("bank")
		})
		time.Sleep(time.Minute)
		c := f.prepareApply(w.withReaders(1, 0), "quorum")
		isAddition := func(h planner.DeferredStep) bool { return h.Step == "west/scale/bank-read-0" }
		assert.Assert(f.t, slices.ContainsFunc(c.plan.Held, isAddition), c.plan.Held)
		f.mustRun(c)
		f.mustApply(w.withReaders(1, 0), "rest")
		f.assertConverged(w.withReaders(1, 0))
	})
}
