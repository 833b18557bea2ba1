package simulator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func readerIn(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank-read", Ordinal: ordinal}
}

// withReaders adds read replicas to west and, unless south is 0, a fourth region that has nothing else.
func (w testTopology) withReaders(west, south int) testTopology {
	if south > 0 {
		w = withFourthRegion(w, 0)
	}
	return w.withEdit(func(t *regions.Topology) {
		if t.Spec.Regions[2].Clusters[0].ReadReplicas = west; south > 0 {
			t.Spec.Regions[3].Clusters[0].ReadReplicas = south
			if order := &t.Spec.Rollout.Order; len(*order) > 0 && !slices.Contains(*order, "r-south") {
				*order = append(slices.Clip(*order), "r-south")
			}
		}
	})
}

func allReaders() []regions.ReplicaID {
	return []regions.ReplicaID{readerIn("west", 1), readerIn("west", 0), readerIn("south", 0)}
}

func disruptedBy(plan *planner.Plan) []regions.ReplicaID {
	return lists.FlatMap(plan.Steps, func(s planner.Step) []regions.ReplicaID { return s.Disrupts })
}

// assertReaders checks that exactly these read replicas have a pod, and that they are ready.
func (f *testSimulator) assertReaders(want ...regions.ReplicaID) {
	f.t.Helper()
	var got []regions.ReplicaID
	f.readLocked(func() {
		for _, c := range f.clusters {
			for _, p := range lists.Filter(c.sortedPods(), (*fakePod).isReadReplica) {
				got = append(got, p.id)
				assert.Check(f.t, p.isUp(), "%s is down", p.id)
			}
		}
	})
	assert.DeepEqual(f.t, slices.SortedFunc(slices.Values(got), regions.ReplicaID.Compare),
		slices.SortedFunc(slices.Values(want), regions.ReplicaID.Compare))
}

func TestReadReplicas(t *testing.T) {
	none := postgresTopology()
	w := none.withReaders(2, 1)
	runScenarios(t, map[string]func(*testSimulator){
		"they are added and removed without restarting a pod": func(f *testSimulator) {
			f.installWithLeader(none.withProxies("3.2"))
			before, c := f.podUIDs(), f.prepareApply(w.withProxies("3.2"), "out")
			assert.Equal(f.t, c.plan.Summary.Added, 3)
			c.onEvent = func(e rollout.Event) {
				down := 0
				for _, cluster := range f.clusters {
					down += len(lists.Filter(cluster.sortedPods(), func(p *fakePod) bool { return !p.isUp() }))
				}
				assert.Check(f.t, down <= 1, "%d replicas start at once in step %s", down, e.Step)
			}
			f.mustRun(c)
			f.assertReaders(allReaders()...)
			f.assertConverged(w.withProxies("3.2"))
			f.readLocked(func() { assert.DeepEqual(f.t, f.actualLockQuorum().Voters, []string{"east", "north", "west"}) })
			c = f.prepareApply(none.withProxies("3.2"), "in")
			assert.Equal(f.t, c.plan.Summary.Removed, 3)
			f.mustRun(c)
			f.assertReaders()
			f.assertConverged(none.withProxies("3.2"))
			f.assertPodsUnchanged(before)
			f.readLocked(func() { assert.Equal(f.t, len(f.declaredDatabase().stored.ReadReplicas), 0) })
		},
		"a removed one can return with its volume": func(f *testSimulator) {
			f.installWithLeader(w)
			f.mustApply(none.withReaders(0, 1), "in")
			assert.Equal(f.t, len(lists.FlatMap(reachableClusterStates(f.observeInput(w, "list")), regions.UnusedVolumes)), 2)
			f.mustApply(w, "out")
			f.assertConverged(w)
		},
		"an update starts with them": func(f *testSimulator) {
			f.installWithLeader(w)
			c := f.prepareApply(withCure(w), "update")
			assert.DeepEqual(f.t, disruptedBy(c.plan)[:3], allReaders())
			f.mustRun(c)
			f.assertConverged(withCure(w))
		},
		"a bad image reaches no member, also in a re-run": func(f *testSimulator) {
			f.installWithLeader(w)
			f.mutateLocked(func() { f.opts.crashingImage = withCure(w).image })
			for _, id := range []string{"update", "again"} {
				assert.Assert(f.t, f.mustFailAndGetStep(f.prepareApply(withCure(w), id)).Payload.ReadReplica)
			}
			f.mustApply(w, "back")
			f.assertNoRestartsExcept()
			f.assertConverged(w)
		},
		"their resources change only their pods": func(f *testSimulator) {
			f.installWithLeader(w)
			next := w.withEdit(func(t *regions.Topology) { t.Spec.ReadReplicaResources.Requests = map[string]string{"cpu": "2"} })
			c := f.prepareApply(next, "resize")
			assert.DeepEqual(f.t, disruptedBy(c.plan), allReaders())
			f.mustRun(c)
			f.assertConverged(next)
		},
		"parameters, volumes, certificates and restarts include them": func(f *testSimulator) {
			f.installWithLeader(w)
			next := w.withParameter("200").withVolumeSize("2Gi")
			f.mustApply(next, "change")
			f.assertVolumesConverged(next)
			before := f.podUIDs()
			f.mustRun(f.prepareRestart(next, "", "restart"))
			for id, uid := range f.podUIDs() {
				assert.Check(f.t, uid != before[id], "%s was not restarted", id)
			}
			for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateFinish} {
				f.mustRun(f.prepareRotation(next, string(rotation), rotation))
			}
			f.assertCARotated()
		},
		"they get load balancers": func(f *testSimulator) {
			f.installWithLeader(withLoadBalancers(none))
			for i, next := range []testTopology{w, none.withReaders(1, 1), none} {
				f.mustApply(withLoadBalancers(next), fmt.Sprint("scale", i))
				f.assertNetworkConverged(withLoadBalancers(next))
			}
		},
		"their region is evacuated and restored": func(f *testSimulator) {
			f.installWithLeader(w)
			for _, region := range []string{"r-west", "r-south"} {
				f.mustRun(f.prepareEvacuate(w, region, "evacuate-"+region))
				f.mustRun(f.prepareRestore(w, region, "restore-"+region))
				f.assertConverged(w)
			}
		},
		"a recovery gives them the survivor's data": func(f *testSimulator) {
			f.installWithLeader(w)
			lost := []string{"east", "north"}
			d := &disaster{testSimulator: f, file: restorable(w)}
			d.loseRegions(lost...)
			d.mustRecover(confirmUnfenced(recoverRequest(lost...)), "recover")
			time.Sleep(3 * time.Minute)
			f.assertReaders(allReaders()...)
		},
	})
}

func TestMembersNeverWaitForReadReplicas(t *testing.T) {
	w := postgresTopology().withReaders(2, 1)
	failures := map[string]func(*testSimulator) (revert func()){
		"crashing": func(f *testSimulator) func() {
			f.sickenWhile((*fakePod).isReadReplica, sickReplicas{readerIn("west", 1): crashLooping, readerIn("south", 0): unreadyAndDown})
			return func() { f.sickenWhile((*fakePod).isReadReplica, nil); time.Sleep(5 * time.Minute) }
		},
		"on a failed node": func(f *testSimulator) func() {
			return (&disaster{testSimulator: f}).fail(Failure{Replicas: []regions.ReplicaID{readerIn("west", 1)}})
		},
		"in a lost region": func(f *testSimulator) func() { return f.loseRegion(w, "south") },
	}
	commands := map[string]func(*testSimulator) *preparedRun{
		"update":     func(f *testSimulator) *preparedRun { return f.prepareApply(withCure(w), "run") },
		"parameter":  func(f *testSimulator) *preparedRun { return f.prepareApply(w.withParameter("200"), "run") },
		"expansion":  func(f *testSimulator) *preparedRun { return f.prepareApply(w.withVolumeSize("2Gi"), "run") },
		"restart":    func(f *testSimulator) *preparedRun { return f.prepareRestart(w, "", "run") },
		"switchover": func(f *testSimulator) *preparedRun { return f.prepareSwitchover(w, "r-north", "run") },
		"evacuation": func(f *testSimulator) *preparedRun { return f.prepareEvacuate(w, "r-east", "run") },
		"replacement": func(f *testSimulator) *preparedRun {
			f.loseVolume(north0)
			time.Sleep(time.Minute)
			return f.prepareReplace(w, north0, "run")
		},
	}
	scenarios := map[string]func(*testSimulator){}
	for failure, inject := range failures {
		for command, prepare := range commands {
			scenarios[command+" "+failure] = func(f *testSimulator) {
				f.installWithLeader(w)
				revert := inject(f)
				c := prepare(f)
				assert.Assert(f.t, len(c.plan.Refusals) == 0 && len(c.plan.Steps) > 0, "%v", c.plan.Refusals)
				assert.Check(f.t, !slices.ContainsFunc(c.plan.Held, func(h planner.DeferredStep) bool { return h.Cluster == "north" }))
				err := c.executePlan()
				for _, s := range c.plan.Steps {
					isOwn := !s.Payload.ReadReplica && (s.Cluster != "" || s.ChangesReplicas() || s.Traits().MovesLeader)
					assert.Check(f.t, !isOwn || hasFinished(c, s.ID), "step %s did not run: %v", s.ID, err)
				}
				revert()
				if f.mustRun(f.prepareRestore(withCure(w).withVolumeSize("2Gi"), "r-east", "calm")); command != "restart" {
					f.assertConverged(withCure(w).withVolumeSize("2Gi"))
				}
			}
		}
	}
	scenarios["a lost region is removed"] = func(f *testSimulator) {
		f.installWithLeader(w)
		f.loseRegion(w, "south")
		f.mustRun(f.prepareApplyExcludingRegion(postgresTopology(), "r-south", "remove"))
		f.assertTombstones("south")
		f.assertConverged(postgresTopology())
	}
	maps.Copy(scenarios, strandedReadReplicaScenarios(w))
	for failure, inject := range failures {
		scenarios["restarts finish "+failure] = func(f *testSimulator) {
			f.installWithLeader(w)
			inject(f)
			for i, scope := range []string{"", north0.String(), ""} {
				c := f.prepareRestart(w, scope, fmt.Sprint("restart-", i))
				assert.Assert(f.t, slices.Contains(disruptedBy(c.plan), north0), "%v", c.plan.Refusals)
				f.mustRun(c)
			}
		}
	}
	runScenarios(t, scenarios)
}

func strandedReadReplicaScenarios(w testTopology) map[string]func(*testSimulator) {
	strand := func(f *testSimulator) (revert func()) {
		f.installWithLeader(w)
		return (&disaster{testSimulator: f}).fail(Failure{Replicas: []regions.ReplicaID{readerIn("west", 1)}})
	}
	balanced := withLoadBalancers(w)
	stall := func(f *testSimulator) {
		f.installWithLeader(balanced)
		f.configureLoadBalancers(func(o *loadBalancerOptions) {
			o.stalls = func(id regions.ReplicaID, _ *corev1.Service) bool { return id == readerIn("south", 0) }
		})
		f.deleteServiceManually(readerIn("south", 0))
		time.Sleep(3 * time.Minute)
	}
	return map[string]func(*testSimulator){
		"a recovery leaves a failed node alone": func(f *testSimulator) {
			strand(f)
			d := &disaster{testSimulator: f, file: restorable(w)}
			d.loseRegions("east", "north")
			d.mustRecover(confirmUnfenced(recoverRequest("east", "north")), "recover")
		},
		"an evacuation leaves a failed node alone": func(f *testSimulator) {
			strand(f)
			f.mustRun(f.prepareEvacuate(w, "r-west", "evacuate"))
		},
		"a restart follows a deferred update": func(f *testSimulator) {
			strand(f)
			f.mustRun(f.prepareApply(withCure(w), "update"))
			f.mustRun(f.prepareRestart(withCure(w), "", "restart"))
		},
		"a replacement ignores their load balancer": func(f *testSimulator) {
			stall(f)
			f.loseVolume(north0)
			time.Sleep(time.Minute)
			f.mustRun(f.prepareReplace(balanced, north0, "replace"))
		},
		"a repair precedes their load balancer": func(f *testSimulator) {
			stall(f)
			f.sickenUntilUpdated(balanced, sickReplicas{north0: crashLooping})
			c := f.prepareApply(withCure(balanced), "repair")
			assert.Check(f.t, c.executePlan() != nil)
			assert.Check(f.t, slices.ContainsFunc(c.plan.Steps, func(s planner.Step) bool {
				return slices.Contains(s.Disrupts, north0) && hasFinished(c, s.ID)
			}))
		},
		"one loses its volume": func(f *testSimulator) {
			f.installWithLeader(w)
			f.loseVolume(readerIn("west", 0))
			time.Sleep(time.Minute)
			f.mustRun(f.prepareReplace(w, readerIn("west", 0), "replace"))
			f.assertReaders(allReaders()...)
		},
	}
}

func hasFinished(c *preparedRun, step string) bool {
	return slices.ContainsFunc(c.events, func(e rollout.Event) bool {
		return e.Step == step && (e.Type == rollout.EventStepDone || e.Type == rollout.EventStepSkip)
	})
}

// readReplicaCases are part of the generated crash and safety check tests.
func readReplicaCases() []commandCase {
	none := postgresTopology()
	w, id := none.withReaders(2, 1), readerIn("west", 0)
	install := func(w testTopology) func(*testSimulator) { return func(f *testSimulator) { f.installWithLeader(w) } }
	return []commandCase{
		{name: "readers-scale-out", target: w, setup: install(none)},
		{name: "readers-scale-in", target: none, setup: install(w)},
		{name: "readers-update", target: withCure(w), setup: install(w)},
		{name: "readers-expand", target: w.withVolumeSize("2Gi"), setup: install(w)},
		{
			name: "readers-replace", target: w, setup: install(w),
			newRun: func(f *testSimulator, run string) *preparedRun { return f.prepareReplace(w, id, run) },
		},
	}
}

func TestCrashWithReadReplicas(t *testing.T) {
	t.Parallel()
	cases := append(readReplicaCases(),
		commandCase{name: "readers-install", target: postgresTopology().withReaders(2, 1), setup: func(*testSimulator) {}})
	runCrashTests(t, cases, 3, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}
