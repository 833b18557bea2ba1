package simulator

import (
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// commandCase is a command under test, with its initial state and its target topology.
type commandCase struct {
	name   string
	setup  func(*testSimulator)
	target testTopology
	// newRun prepares both the run that crashes and the re-run. If nil, they apply the target.
	newRun func(f *testSimulator, id string) *preparedRun
	// afterRun is an optional event that convergence depends on, such as the recovery of a region.
	afterRun func(*testSimulator)
	// verify checks the final state. If nil, the deployment must have converged to the target.
	verify func(*testSimulator)
	// regroupsFrom is the old image tag of an update whose re-run may form other batches, because it starts with a canary again.
	regroupsFrom string
}

func (k commandCase) prepareRun(f *testSimulator, id string) *preparedRun {
	f.t.Helper()
	if k.newRun != nil {
		return k.newRun(f, id)
	}
	return f.prepareApply(k.target, id)
}

func (k commandCase) assertFinalState(f *testSimulator) {
	f.t.Helper()
	if k.verify != nil {
		k.verify(f)
		return
	}
	f.assertConverged(k.target)
}

// applyCases use the smallest deployments that tolerate the loss of a region, to limit the number of crash points.
func applyCases() []commandCase {
	small := func(image string) testTopology {
		w := cockroachTopology(image)
		w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
		return w
	}
	bigger := small(imageV1)
	bigger.replicas = map[string]int{"east": 3, "west": 2, "north": 2}
	one := func(f *testSimulator) { f.mustApply(small(imageV1), "install") }
	unchecked, uncheckedBigger := withoutHealthChecks(small(imageV1)), withoutHealthChecks(bigger)
	postgres := postgresTopology()
	return []commandCase{
		{name: "install", setup: func(*testSimulator) {}, target: small(imageV1)},
		{name: "install-inside", setup: func(*testSimulator) {}, target: cockroachWithInClusterDNS(imageV1)},
		{name: "update", setup: one, target: small(imageV2)},
		{name: "scale-out", setup: one, target: bigger},
		{name: "scale-out-bare", setup: func(f *testSimulator) { f.mustApply(unchecked, "install") }, target: uncheckedBigger},
		{name: "static-install", setup: func(*testSimulator) {}, target: etcdTopology(etcdImageV1)},
		{name: "handover", setup: func(f *testSimulator) { installEtcd(f, nil, "west/bank-0") }, target: etcdTopology(etcdImageV2)},
		{name: "restart", setup: func(f *testSimulator) { one(f); f.deleteStatefulSetsAndWait("east", "west") }, target: small(imageV1)},
		{name: "restart-static", setup: func(f *testSimulator) {
			installEtcd(f, nil, "")
			f.deleteStatefulSetsAndWait("east", "west")
		}, target: etcdTopology(etcdImageV1)},
		{name: "recovery", setup: func(f *testSimulator) { one(f); _ = f.runApply(small(imageBroken), "bad") }, target: small(imageV3)},
		{name: "webhook", setup: func(f *testSimulator) { f.installWithLeader(postgres) }, target: postgres.withWebhook()},
	}
}

// rollbackAndOutageCases are rollbacks, and runs while a whole region or only its API server is unreachable.
func rollbackAndOutageCases() []commandCase {
	one, two := cockroachTopology(imageV1), cockroachTopology(imageV2)
	one.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	two.replicas = one.replicas
	bad, bigger := two, one
	bad.image = imageBroken
	bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 1}
	previous, newer := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
	recoverNorth := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) { f.recoverRegionAndApply("north", w) }
	}
	return []commandCase{
		{name: "rollback", target: one, setup: func(f *testSimulator) {
			f.mustApply(one, "install")
			f.mustApply(two, "upgrade")
		}, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareRollback(two, "", id)
		}},
		{name: "rollback-of-a-failure", target: one, setup: func(f *testSimulator) {
			f.mustApply(one, "install")
			_ = f.runApply(bad, "upgrade")
		}, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareRollback(bad, "", id)
		}},
		{name: "update-without-a-region", target: newer, setup: func(f *testSimulator) {
			f.mustApply(previous, "install")
			f.setRegionLost("north", true)
		}, afterRun: recoverNorth(newer)},
		{name: "scale-out-without-a-region", target: bigger, setup: func(f *testSimulator) {
			f.mustApply(one, "install")
			f.mutateLocked(func() { f.setUnreachable("north", true) })
		}, afterRun: recoverNorth(bigger)},
		{name: "rollback-without-a-region", target: previous, setup: func(f *testSimulator) {
			f.mustApply(previous, "install")
			f.mustApply(newer, "upgrade")
			f.setRegionLost("north", true)
		}, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareRollback(newer, "", id)
		}, afterRun: recoverNorth(previous)},
	}
}

// maintenanceCases cover drills, volume deletion, quota increases, certificate rotation, evacuation, restart and destroy.
func maintenanceCases() []commandCase {
	out := slices.Concat(drillCases(), volumeDeletionCases(), quotaIncreaseCases(), leadershipCases())
	secure, plain := map[string]testTopology{"": withBuiltinTLS(fiveNodeCockroachAt(imageV1))},
		map[string]testTopology{"": fiveNodeCockroachAt(imageV1)}
	if isExhaustiveMode() {
		secure["-static"], plain["-static"] = withBuiltinTLS(etcdTopology(etcdImageV1)), fiveMemberStaticEtcd(etcdImageV1)
	}
	for name, w := range secure {
		installed := func(f *testSimulator) { f.mustApply(w, "install") }
		startCARotation := func(f *testSimulator) {
			installed(f)
			f.mustRun(f.prepareRotationOrNoop(w, "begins", planner.RotateCA))
		}
		done := func(f *testSimulator) { f.assertRotationComplete(w) }
		rotateCommand := func(rotation planner.Rotation) func(*testSimulator, string) *preparedRun {
			return func(f *testSimulator, id string) *preparedRun { return f.prepareRotationOrNoop(w, id, rotation) }
		}
		out = append(out,
			commandCase{
				name: "rotate" + name, target: w, setup: installed, verify: done,
				newRun: rotateCommand(planner.RotateCertificates),
			},
			commandCase{name: "rotate-ca" + name, target: w, setup: installed, verify: done, newRun: rotateCommand(planner.RotateCA)},
			commandCase{
				name: "rotate-finish" + name, target: w, setup: startCARotation, newRun: rotateCommand(planner.RotateFinish),
				verify: (*testSimulator).assertCARotated,
			},
		)
	}
	for name, w := range plain {
		installed := func(f *testSimulator) { f.mustApply(w, "install") }
		verifyEvacuated := func(f *testSimulator) {
			f.assertEvacuated(w, "east")
			f.mustRun(f.prepareRestore(w, "r-east", "back"))
			f.assertConverged(w)
		}
		out = append(out,
			commandCase{name: "evacuate" + name, target: w, setup: installed, verify: verifyEvacuated, newRun: func(f *testSimulator,
				id string,
			) *preparedRun {
				return f.prepareEvacuate(w, "r-east", id)
			}},
			commandCase{name: "restore" + name, target: w, setup: func(f *testSimulator) {
				installed(f)
				f.mustRun(f.prepareEvacuate(w, "r-east", "away"))
			}, newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareRestore(w, "r-east", id)
			}},
			restartCase(name, w),
			commandCase{name: "destroy" + name, target: w, setup: installed, verify: func(f *testSimulator) {
				f.assertDestroyed(w, false)
			}, newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareDestroy(w, id, false)
			}},
			commandCase{name: "destroy-data" + name, target: w, setup: installed, verify: func(f *testSimulator) {
				f.assertDestroyed(w, true)
			}, newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareDestroy(w, id, true)
			}},
		)
	}
	return out
}

// restartCase is `quorate restart`. Each replica restarts once, wherever the run crashes.
func restartCase(name string, w testTopology) commandCase {
	before := map[*testSimulator]map[regions.ReplicaID]string{}
	var mu sync.Mutex
	return commandCase{name: "restart-asked" + name, target: w, setup: func(f *testSimulator) {
		f.mustApply(w, "install")
		uids, _ := f.podUIDsAndRevisions()
		mu.Lock()
		defer mu.Unlock()
		before[f] = uids
	}, verify: func(f *testSimulator) {
		mu.Lock()
		uids := before[f]
		delete(before, f)
		mu.Unlock()
		f.assertRestartCompleted(uids)
		f.assertConverged(w)
	}, newRun: func(f *testSimulator, id string) *preparedRun {
		return f.prepareRestart(w, "", id)
	}}
}

// fiveNodeCockroachAt returns the smallest CockroachDB topology (2+2+1) that tolerates the loss of a region.
func fiveNodeCockroachAt(image string) testTopology {
	w := cockroachTopology(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	return w
}

// prepareRotationOrNoop prepares `quorate certs rotate`, or an empty plan if the crashed run had already finished.
func (f *testSimulator) prepareRotationOrNoop(w testTopology, id string, rotation planner.Rotation) *preparedRun {
	f.t.Helper()
	in := f.rotationInput(w, id, "")
	refused := planner.CheckRotation(in, rotation)
	if refused == nil {
		return f.prepareRotation(w, id, rotation)
	}
	if id != "again" || !refused.Empty() {
		f.t.Errorf("%s is refused: %+v\n%s", rotation, refused.Refusals, f.logTail())
	}
	return f.preparePlan(in, &planner.Plan{}, id)
}

// assertRotationComplete checks that the plan is empty and that all replicas trust each other.
func (f *testSimulator) assertRotationComplete(w testTopology) {
	f.t.Helper()
	if plan := planner.Build(f.rotationInput(w, "later", "")); !plan.Empty() {
		f.t.Errorf("steps remain: %+v\n%s", plan.Steps, f.logTail())
	}
	f.checkClustersTrusted("the last one")
	f.assertTrustBundleRecorded()
}

// assertDestroyed checks that nothing remains but the PVCs, unless the data was deleted too, and that an apply restores the database from
// them.
func (f *testSimulator) assertDestroyed(w testTopology, deleteData bool) {
	f.t.Helper()
	pods, pvcs, states, objects := f.countRemainingResources()
	if retained := map[bool]int{false: 5}[deleteData]; pods+len(objects) > 0 || pvcs != retained || deleteData && states > 0 {
		f.t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, pvcs, states, objects)
	}
	if !deleteData {
		f.mustApply(w, "back")
		f.assertConverged(w)
	}
}

// drillCases are drills. A drill requires a healthy deployment, so after a crash the re-run first restores the region and applies.
func drillCases() []commandCase {
	w := fiveNodeCockroachAt(imageV1)
	w.soak = "1m"
	drill := func(prepare func(*testSimulator, string) *preparedRun) func(*testSimulator, string) *preparedRun {
		return func(f *testSimulator, id string) *preparedRun {
			if id == "again" {
				time.Sleep(2 * faultTTL)
				f.mustRun(f.prepareRestore(w, "r-east", "back")) // a no-op unless the region was evacuated
				f.applyAndAssertHealthChecked(w)
			}
			return prepare(f, id)
		}
	}
	installed := func(f *testSimulator) { f.mustApply(w, "install") }
	return []commandCase{
		fullRestartCrashCase(),
		{name: "drill", target: w, setup: installed, newRun: drill(func(f *testSimulator, id string) *preparedRun {
			in := f.observeInput(w, id)
			lost := planner.Drill{
				What: "region r-east", Fault: planner.FaultStop, Replicas: replicasInRegion(in, "r-east"), Before: time.Minute,
				Duration: 5 * time.Minute, After: time.Minute,
			}
			return f.preparePlan(in, planner.BuildDrill(in, lost), id)
		})},
		{name: "failover", target: w, setup: installed, newRun: drill(func(f *testSimulator,
			id string,
		) *preparedRun {
			return f.prepareFailoverDrill(w, id)
		})},
	}
}

// applyAndAssertHealthChecked applies the unchanged topology. That run must check the health of replicas that a crashed run restarted
// without verifying them.
func (f *testSimulator) applyAndAssertHealthChecked(w testTopology) {
	f.t.Helper()
	f.mustApply(w, "look")
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := "the database is well with " +
		f.conditions.describeServingReplicas(f.Simulator); f.conditions.hasRecreatedPod(f.Simulator) && f.conditions.durations[now] == 0 {
		f.t.Errorf("never verified that %s\n%s", now, f.logTail())
	}
}
