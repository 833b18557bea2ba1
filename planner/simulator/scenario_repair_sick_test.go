package simulator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type sickReplicas = map[regions.ReplicaID]sickness

func expectOutage(in *planner.Input) { in.ExpectsOutage = true }

func TestUnreadyReplicaIsNotStoppedWhileNeeded(t *testing.T) {
	pg, etcd := postgresTopology(), threeMemberEtcd()
	scenarios := map[string]func(*testSimulator){
		"two unready standbys restart one after the other": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: unreadyButServing})
			f.withoutOutage(func() { f.mustRun(f.prepareRestart(pg, "", "restart")) })
			f.assertConverged(pg)
		},
		"the broken standby restarts before the working one": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: unreadyAndDown})
			c := f.prepareRestart(pg, "", "restart")
			assert.DeepEqual(f.t, firstDisruption(c.plan).Disrupts, []regions.ReplicaID{north0})
			f.withoutOutage(func() { f.mustRun(c) })
		},
		"the only working standby keeps its volume": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: unreadyAndDown}) // all three sidecars vote
			f.assertHeldBack(f.prepareReplace(pg, west0, "replace"), "needed-replica")
		},
		"an unready standby does not stand in during a replacement": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: unreadyButServing})
			f.assertHeldBack(f.prepareReplace(pg, west0, "replace"), "needed-replica")
		},
		"a sidecar's vote counts although the server has crashed": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.loseRegion(pg, "north")
			f.sickenUntilUpdated(pg, sickReplicas{west0: crashLooping})
			f.assertHeldBack(f.prepareApply(withCure(pg), "fix"), "needed-replica")
			in, accepted := f.prepareApplyWithFlags(withCure(pg), "accepted", expectOutage)
			f.mustRun(accepted)
			assert.Check(f.t, f.isCommitting())
			history := planner.IntendedChanges(in, accepted.plan)
			assert.Check(f.t, slices.Contains(history, regions.Change{Kind: regions.ChangeAcceptedOutage}))
		},
		"crashing sidecars beside a partitioned member": func(f *testSimulator) {
			f.installWithLeader(etcd)
			f.sickenUntilUpdated(etcd, sickReplicas{east0: crashingSidecar, west0: crashingSidecar, north0: crashingSidecar})
			f.mutateLocked(func() { f.asEtcd().isolateReplica(north0) })
			before := f.podUIDs()
			f.withoutOutage(func() { assert.Check(f.t, f.runApply(withCure(etcd), "fix") != nil) })
			assert.Check(f.t, f.podUIDs()[east0] == before[east0] && f.podUIDs()[west0] == before[west0])
		},
		"another replica fails at the prompt": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sickReplicas{west0: crashingSidecar})
			c, before := f.prepareRestart(pg, west0.String(), "restart").withoutReplanning(), f.podUIDs()
			f.sickenUntilRestarted(sickReplicas{west0: crashingSidecar, north0: readyButDown})
			assert.Check(f.t, c.executePlan() != nil && maps.Equal(f.podUIDs(), before))
		},
		"a failed query is not evidence": func(f *testSimulator) {
			f.installWithLeader(etcd)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing})
			hazardScene{preparedRun: f.prepareRestart(etcd, "", "hooks")}.failQuery("participation")
			f.assertHeldBack(f.prepareRestart(etcd, west0.String(), "blind"), "needed-replica")
			f.assumeSafe = []string{"needed-replica"}
			assert.Check(f.t, !isDeferredBy(f.prepareRestart(etcd, west0.String(), "assumed").plan, "needed-replica"))
		},
	}
	for name, w := range map[string]testTopology{"postgres": pg, "etcd": etcd} {
		for _, kind := range []string{"unready", "sidecar"} {
			scenarios[name+" "+kind+" during an outage"] = func(f *testSimulator) {
				f.installWithLeader(w)
				f.loseRegion(w, "north")
				f.sickenUntilRestarted(sickReplicas{west0: sicknessByName()[kind]})
				f.assumeSafe = planner.AssumableChecks() // the result is not unknown
				f.assertHeldBack(f.prepareRestart(w, west0.String(), "restart"), "needed-replica")
			}
		}
	}
	runScenarios(t, scenarios)
}

func TestRepairsRunWithoutAWorkingQuorum(t *testing.T) {
	pg := postgresTopology()
	scenarios := map[string]func(*testSimulator){}
	for name, sick := range map[string]sickReplicas{
		"both standbys are down":  {west0: unreadyAndDown, north0: unreadyAndDown},
		"both standbys crash":     {west0: crashLooping, north0: crashLooping},
		"every server crashes":    {east0: crashLooping, west0: crashLooping, north0: crashLooping},
		"every server is stopped": {east0: unreadyAndDown, west0: unreadyAndDown, north0: unreadyAndDown},
	} {
		scenarios[name+", apply"] = func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilUpdated(pg, sick)
			f.mustRun(f.prepareApply(withCure(pg), "fix"))
			f.assertConverged(withCure(pg))
		}
		scenarios[name+", restart"] = func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilRestarted(sick)
			f.mustRun(f.prepareRestart(pg, "", "restart"))
			f.assertConverged(pg)
		}
	}
	runScenarios(t, scenarios)
}

// installWithSickLowOrdinal returns a topology in which the healthy east/bank-1 is above the sick replica.
func (f *testSimulator) installWithSickLowOrdinal(s sickness) testTopology {
	w := fiveMemberEtcd().withEdit(func(t *regions.Topology) { t.Spec.Rollout.Canary.Soak = t.Spec.Rollout.Soak })
	f.mustApply(w, "install")
	f.sickenUntilUpdated(w, sickReplicas{east0: s})
	return w
}

func TestApplyUpdatesTheSickReplicaFirst(t *testing.T) {
	t.Parallel()
	for name, s := range sicknessByName() {
		t.Run("standby "+name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := postgresTopology()
				f.installWithLeader(w)
				f.sickenUntilUpdated(w, sickReplicas{north0: s}) // the last in the rollout order
				f.assertUpdatesFirst(withCure(w), north0)
			})
		})
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprintf("low ordinal %s ordered=%t", name, ordered), func(t *testing.T) {
				opts := defaultOptions()
				opts.ordered = ordered
				runSimulation(t, opts, func(f *testSimulator) { f.assertUpdatesFirst(withCure(f.installWithSickLowOrdinal(s)), east0) })
			})
		}
	}
}

func (f *testSimulator) assertUpdatesFirst(cured testTopology, sick regions.ReplicaID) {
	c, before := f.prepareApply(cured, "fix"), f.podUIDs()
	first := firstDisruption(c.plan)
	assert.DeepEqual(f.t, first.Disrupts, []regions.ReplicaID{sick})
	c.onEvent = func(e rollout.Event) {
		for id, uid := range before {
			if p := f.clusters[id.Cluster].pods[id.Pod()]; e.Type == rollout.EventStepDone && e.Step == first.ID && id != sick {
				assert.Check(f.t, p != nil && p.uid == uid && !p.terminating, "%s restarted during the repair", id)
			}
		}
	}
	f.withoutOutage(func() { f.mustRun(c) })
	f.assertConverged(cured)
}

// The run is killed at each write from the switch to OnDelete until the strategy is restored.
func TestKilledOutOfOrderUpdateRestartsNoHealthyPod(t *testing.T) {
	scenarios := map[string]func(*testSimulator){}
	for _, op := range []string{"on-delete", "delete-pod", "set-rollout"} {
		for _, fault := range []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite} {
			for _, pause := range []time.Duration{0, time.Hour} {
				scenarios[fmt.Sprint(op, " ", fault, " ", pause)] = func(f *testSimulator) {
					cured := withCure(f.installWithSickLowOrdinal(crashLooping))
					killed, before := f.prepareApply(cured, "killed"), f.podUIDs()
					killed.fault = crashPoint{op, 1}.injectFault(fault)
					assert.Assert(f.t, killed.executePlan() != nil && killed.crashed)
					time.Sleep(pause)
					after := f.podUIDs()
					delete(before, east0)
					delete(after, east0)
					assert.DeepEqual(f.t, after, before)
					f.takeOverLeases = true
					f.mustRun(f.prepareApply(cured, "again"))
					f.assertConverged(cured)
					assert.Check(f.t, !f.isOnDelete())
				}
			}
		}
	}
	runScenarios(t, scenarios)
}

func TestOutOfOrderUpdateNeedsSuspendedGitOps(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		cured := withCure(f.installWithSickLowOrdinal(crashLooping))
		hazardScene{preparedRun: f.prepareApply(cured, "scene")}.editStatefulSets(func(sts *regions.StatefulSetState) {
			sts.AppliedBy = "Flux"
		})
		f.assertHeldBack(f.prepareApply(cured, "reconciled"), "gitops-suspended")
		_, suspended := f.prepareApplyWithFlags(cured, "suspended", func(in *planner.Input) { in.GitOpsSuspended = true })
		f.mustRun(suspended)
		f.assertConverged(cured)
	})
}

// failingObserver fails the reads that fails selects.
type failingObserver struct {
	rollout.Observer
	fails func(cluster string) bool
}

func (o failingObserver) Observe(ctx context.Context, cluster string) (regions.ClusterState, error) {
	if o.fails(cluster) {
		return regions.ClusterState{}, errConnectionReset
	}
	return o.Observer.Observe(ctx, cluster)
}

// The other standby breaks once the replacement is recorded. Whichever read fails after that, the working standby keeps its volume.
func TestFailedReadDoesNotDisableTheGuardOfReplace(t *testing.T) {
	scenarios := map[string]func(*testSimulator){}
	for failing := range 5 {
		scenarios[fmt.Sprint("read ", failing)] = func(f *testSimulator) {
			w := postgresTopology()
			f.installWithLeader(w)
			c, before, reads := f.prepareReplace(w, west0, "replace"), f.podUIDs(), -1
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && c.steps[e.Step].Kind == planner.KindMarkForReplacement {
					reads = 0
					f.makeSick(func(p *fakePod) sickness { return sickReplicas{north0: readyButDown}[p.id] })
				}
			}
			ports := c.enginePorts()
			ports.Observer = failingObserver{ports.Observer, func(cluster string) (fails bool) {
				f.readLocked(func() {
					if reads >= 0 && cluster == "west" {
						reads++
						fails = reads == failing
					}
				})
				return fails
			}}
			defer c.cancel()
			assert.Check(f.t, rollout.Run(c.ctx, ports, c.work, c.plan) != nil)
			assert.Check(f.t, reads >= failing && maps.Equal(f.podUIDs(), before))
		}
	}
	runScenarios(t, scenarios)
}

func TestVolumeIsKeptWhileItMayBeTheLastCopy(t *testing.T) {
	w := postgresTopology()
	prepareDeletion := func(f *testSimulator, id string) *preparedRun {
		in := f.observeInput(w, id)
		var names []string
		for _, volume := range regions.UnusedVolumes(in.Observed[slices.IndexFunc(in.Observed, func(o planner.Observation) bool {
			return o.Cluster == "west"
		})].State) {
			names = append(names, volume.Name())
		}
		assert.Assert(f.t, len(names) > 0)
		return f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan { return planner.BuildDeleteRetainedPVCs(in, names) })
	}
	runScenarios(t, map[string]func(*testSimulator){
		"retained volume": func(f *testSimulator) {
			f.installWithLeader(w)
			f.mustRun(f.prepareReplace(w, west0, "replace"))
			waiting := prepareDeletion(f, "healthy")
			assert.Check(f.t, len(waiting.plan.Steps) > 0 && len(waiting.plan.Held) == 0)
			f.wipeVolumes(east0, north0)
			assert.Check(f.t, waiting.executePlan() != nil)
			f.assertHeldBack(prepareDeletion(f, "unconfirmed"), "last-copy")
			f.assumeSafe = []string{"last-copy"}
			f.mustRun(prepareDeletion(f, "confirmed"))
		},
		"primary without a promotable standby": func(f *testSimulator) {
			f.installWithLeader(w)
			f.sickenUntilRestarted(sickReplicas{west0: readyButDown, north0: readyButDown})
			f.sickenUntilRestarted(sickReplicas{west0: readyButDown, north0: readyButDown, east0: crashLooping})
			f.assertHeldBack(f.prepareReplace(w, east0, "replace"), "last-copy")
		},
	})
}

func TestHealthCheckThatFailsEverywhereCanBeOverridden(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology()
		f.installWithLeader(w)
		before := f.podUIDs()
		f.mutateLocked(func() {
			f.queries.exec = func(argv []string, _ *rollout.ExecResult) error {
				if p := f.clusters["east"].pods["bank-0"]; simulatedVerb(argv) == verbHealth && p != nil && p.image == w.image {
					return errQueryTimedOut
				}
				return nil
			}
		})
		assert.Check(f.t, f.runApply(withCure(w), "unconfirmed") != nil && maps.Equal(f.podUIDs(), before))
		f.assumeSafe = []string{"health"}
		c := f.prepareApply(withCure(w), "confirmed")
		history := planner.IntendedChanges(c.input, c.plan)
		assert.Check(f.t, slices.Contains(history, regions.Change{Kind: regions.ChangeAssumedSafe, To: "health"}))
		f.withoutOutage(func() { f.mustRun(c) })
		f.assertConverged(withCure(w))
	})
}

// failTLSWhile fails every database command while the condition holds. The caller of the condition holds the simulator's lock.
func (f *testSimulator) failTLSWhile(holds func() bool) {
	f.mutateLocked(func() {
		f.queries.exec = func(_ []string, result *rollout.ExecResult) error {
			if holds() {
				*result = failedResult("x509: certificate has expired or is not yet valid")
			}
			return nil
		}
	})
}

func TestExpiredCertificatesCanBeReplaced(t *testing.T) {
	const year = 365 * 24 * time.Hour
	w := withBuiltinTLS(threeMemberEtcd())
	runScenarios(t, map[string]func(*testSimulator){
		"certificates": func(f *testSimulator) {
			f.mustApply(w, "install")
			before, old := f.podUIDs(), f.clusters["north"].certificates
			time.Sleep(2 * year)
			f.failTLSWhile(func() bool { return f.clusters["north"].certificates == old })
			c := f.prepareRotation(w, "renew", "")
			f.mustRun(c)
			assert.Check(f.t, len(c.plan.Held) == 0 && f.clusters["north"].certificates != old && maps.Equal(f.podUIDs(), before))
		},
		"CA": func(f *testSimulator) {
			f.mustApply(w, "install")
			before := f.podUIDs()
			time.Sleep(11 * year)
			f.failTLSWhile(func() bool {
				return slices.ContainsFunc(rolloutOrder, func(name string) bool {
					p := f.clusters[name].pods["bank-0"]
					return p != nil && p.uid == before[p.id]
				})
			})
			assert.Assert(f.t, planner.CheckRotation(f.rotationInput(w, "check", ""), planner.RotateCA) == nil)
			f.assumeSafe = planner.AssumableChecks()
			f.assertRefused(f.prepareRotation(w, "unconfirmed", planner.RotateCA), "expired-ca")
			f.assumeSafe = nil
			in := f.rotationInput(w, "confirmed", planner.RotateCA)
			expectOutage(&in)
			f.mustRun(f.prepareWithEvidence(in, "confirmed", planner.Build))
			f.mustRun(f.prepareRotationOrNoop(w, "finish", planner.RotateFinish))
			f.assertRotationComplete(w)
		},
	})
}

func TestFailedCertificateReloadIsReported(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology()
		f.installWithLeader(w)
		c := f.prepareRotation(w, "rotate", planner.RotateCertificates)
		f.mutateLocked(func() {
			f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
				if f.isReloadCommand(argv) {
					*result = failedResult("reload refused")
				}
				return nil
			}
		})
		ports := c.enginePorts()
		ports.Certificates = neverPresented{ports.Certificates}
		defer c.cancel()
		assert.Check(t, strings.Contains(describeRunError(rollout.Run(c.ctx, ports, c.work, c.plan)), "reload refused"))
	})
}

type neverPresented struct{ rollout.CertificateIssuer }

func (neverPresented) PresentsCertificate(context.Context, regions.ReplicaID, regions.CertificatesState) (bool, error) {
	return false, nil
}

func TestRequireBackupDoesNotBlockRepairs(t *testing.T) {
	w := postgresTopology().withArchive().withEdit(func(t *regions.Topology) { t.Spec.Rollout.RequireBackup = "24h" })
	prepare := func(f *testSimulator, file testTopology) *preparedRun {
		f.mutateLocked(func() {
			f.queries.latestBackup = func() planner.Backup { return planner.Backup{WasQueried: true, Problem: "access denied"} }
		})
		return f.prepareWithEvidence(f.observeInput(file, "fix"), "fix", planner.Build)
	}
	runScenarios(t, map[string]func(*testSimulator){
		"every replica crashes": func(f *testSimulator) {
			f.installWithLeader(w)
			f.crashOnImage(w.image, rolloutOrder...)
			f.mustRun(prepare(f, withCure(w)))
			assert.Check(f.t, f.isCommitting())
		},
		"the healthy replicas wait for a backup": func(f *testSimulator) {
			f.installWithLeader(w)
			f.sickenUntilUpdated(w, sickReplicas{north0: lagging})
			c := prepare(f, withCure(w))
			f.mustRun(c)
			assert.Check(f.t, isDeferredBy(c.plan, "backup"))
			assert.DeepEqual(f.t, f.disruptedReplicas(), []regions.ReplicaID{north0})
		},
		"new repository credentials": func(f *testSimulator) {
			f.installWithLeader(w)
			rotated := w.withEdit(func(t *regions.Topology) { t.Spec.Archive.Secret = "rotated" })
			f.assertRefused(prepare(f, rotated), "no-backup")
			f.assumeSafe = []string{"backup"}
			f.mustRun(prepare(f, rotated))
			assert.Equal(f.t, len(f.disruptedReplicas()), 3)
		},
	})
}
