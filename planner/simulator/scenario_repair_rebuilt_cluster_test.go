package simulator

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// rebuildCluster replaces a Kubernetes cluster with an empty one of the same name, which is indistinguishable from an unrelated cluster.
func (f *testSimulator) rebuildCluster(name, uid string) {
	f.mutateLocked(func() {
		c := f.clusters[name]
		for _, p := range c.sortedPods() {
			f.checkPodTakedown(p, "hand")
			p.terminating, p.deleted = true, true
			f.fakeDB.onReplicaDown(p.id)
			p.publishDNSRecord()
		}
		for _, s := range c.statefulSets {
			s.spec.replicas, s.observedSpec.replicas = 0, 0 // so that its controller creates no more pods
		}
		clear(c.statefulSets)
		clear(c.pods)
		c.removeAllPVCs()
		clear(c.pvs)
		c.removeAllLoadBalancers()
		c.memberList = regions.MemberList{}
		clear(c.objects)
		c.stateConfigMap, c.lease, c.term, c.namespaceExists = regions.StateConfigMap{}, fakeLease{}, regions.Term{}, false
		c.dnsServer, c.certificates, c.uid = fakeDNSServer{}, nil, uid
		f.lastExternalChange = f.now()
		c.recordChange()
	})
	f.waitForReReplication() // creating a cluster takes longer
}

// prepareApplyConfirmingRebuilt prepares an apply with --rebuilt.
func (f *testSimulator) prepareApplyConfirmingRebuilt(w testTopology, id string, rebuilt ...string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	in.Rebuilt = map[string]string{}
	for _, cluster := range rebuilt {
		in.Rebuilt[cluster] = ""
	}
	return f.preparePlan(in, planner.Build(in), id)
}

func refusalCodes(c *preparedRun) []string {
	var out []string
	for _, r := range c.plan.Refusals {
		out = append(out, r.Code)
	}
	return out
}

// assertClusterUIDsRecorded checks that every state ConfigMap records the current UIDs of all clusters.
func (f *testSimulator) assertClusterUIDsRecorded() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	uids := map[string]string{}
	for name, c := range f.clusters {
		uids[name] = c.uid
	}
	for name, c := range f.clusters {
		if !maps.Equal(c.stateConfigMap.Clusters, uids) {
			f.t.Errorf("%s records %v, want %v", name, c.stateConfigMap.Clusters, uids)
		}
	}
}

// A rebuilt cluster is refused until it is confirmed with --rebuilt. Its replicas are then recreated, and later runs need no flag.
func TestRebuiltClusterRequiresConfirmation(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.rebuildCluster("east", "second")
		if got := refusalCodes(f.prepareApply(w, "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Fatalf("refused with %v", got)
		}
		f.mustRun(f.prepareApplyConfirmingRebuilt(w, "said", "east"))
		f.assertConverged(w)
		f.assertClusterUIDsRecorded()
		time.Sleep(time.Minute)
		if again := f.prepareApplyConfirmingRebuilt(w, "once more", "east").plan; !again.Empty() {
			t.Errorf("re-run: %v, refused with %v", again.Steps, again.Refusals)
		}
		f.rebuildCluster("east", "third") // this needs a new confirmation
		if got := refusalCodes(f.prepareApply(w, "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Fatalf("refused with %v", got)
		}
		f.mustRun(f.prepareApplyConfirmingRebuilt(w, "said again", "east"))
		f.assertConverged(w)
		f.assertClusterUIDsRecorded()
	})
}

// After a crash at any write, a re-run resumes. It needs no --rebuilt once a majority of clusters has recorded the confirmation.
func TestRebuiltClusterRecoveryResumesAfterCrash(t *testing.T) {
	t.Parallel()
	stride := sampling.Size(t, 30, 2)
	for first, confirmAgain := range []bool{true, false} {
		for at, ended := 1+first, false; !ended; at += stride {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := installCockroach(f)
				f.rebuildCluster("east", "second")
				c := f.prepareApplyConfirmingRebuilt(w, "killed", "east")
				c.fault = func(_ string, n int) writeFault {
					if n == at {
						return faultCrashAfterWrite
					}
					return noFault
				}
				if ended = c.executePlan() == nil; ended {
					return
				}
				time.Sleep(2 * defaultLeaseTTL)
				again := f.prepareApply(w, "again")
				if confirmAgain || len(f.clusters["west"].stateConfigMap.Rebuilt)+len(f.clusters["north"].stateConfigMap.Rebuilt) < 2 {
					if got := refusalCodes(again); !confirmAgain && !slices.Equal(got, []string{"wrong-cluster"}) {
						t.Errorf("killed at write %d, before a majority recorded the rebuild: refused with %v", at, got)
					}
					again = f.prepareApplyConfirmingRebuilt(w, "said again", "east")
				}
				f.mustRun(again)
				f.assertConverged(w)
				f.assertClusterUIDsRecorded()
			})
		}
	}
}

// A cluster that was unreachable while another was rebuilt still records the previous UID. That causes no refusal and no repair, and the
// next run corrects it.
func TestStaleUIDOfRebuiltClusterIsCorrected(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		previous := cloneState(f.clusters["north"].stateConfigMap)
		f.rebuildCluster("east", "second")
		f.mustRun(f.prepareApplyConfirmingRebuilt(w, "said", "east"))
		f.mutateLocked(func() { f.clusters["north"].stateConfigMap = previous })
		c := f.prepareApply(w, "mends")
		if len(c.plan.Steps) != 1 || c.plan.Steps[0].ID != "north/apply" {
			t.Errorf("the next plan has steps: %v", c.plan.Steps)
		}
		f.mustRun(c)
		f.assertClusterUIDsRecorded()
		f.assertConverged(w)
	})
}

// A rebuilt cluster has lost the lock quorum's voter list. If too few reachable clusters have it, the user must confirm with
// --exclude-region that no other run is active.
func TestRebuiltClusterDoesNotCountTowardsLockQuorum(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.rebuildCluster("east", "second")
		f.setUnreachable("north", true)
		in := f.observeInput(w, "alone")
		in.Rebuilt = map[string]string{"east": ""}
		if got := refusalCodes(f.preparePlan(in, planner.Build(in), "alone")); !slices.Equal(got, []string{"no-majority"}) {
			t.Errorf("refused with %v", got)
		}
		in.ExcludedRegions = []string{"r-north"}
		if got := refusalCodes(f.preparePlan(in, planner.Build(in), "without")); len(got) > 0 {
			t.Errorf("without north: refused with %v", got)
		}
	})
}

// The other regions continue without the evacuated one, which returns on a restore with --rebuilt.
func TestClusterRebuiltWhileEvacuated(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
		f.rebuildCluster("east", "second")
		if meanwhile := f.prepareApply(w, "meanwhile").plan; !meanwhile.Empty() {
			t.Errorf("the apply plan is not empty: %v, refused with %v", meanwhile.Steps, meanwhile.Refusals)
		}
		if got := refusalCodes(f.prepareApplyConfirmingRebuilt(w, "too early", "east")); !slices.Equal(got, []string{"not-rebuilt"}) {
			t.Errorf("an apply with --rebuilt is refused with %v", got)
		}
		if got := refusalCodes(f.prepareRestore(w, "r-east", "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Errorf("refused with %v", got)
		}
		in := f.observeInput(w, "restore")
		in.Returns, in.Rebuilt = []string{"r-east"}, map[string]string{"east": ""}
		f.mustRun(f.preparePlan(in, planner.Build(in), "restore"))
		f.assertConverged(w)
		f.assertClusterUIDsRecorded()
	})
}

// An apply would leave the region evacuated, so the hint repeats the restore.
func TestRestoreRebuiltRegionWithoutLockQuorum(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
		f.rebuildCluster("east", "second")
		f.setUnreachable("north", true)
		in := f.observeInput(w, "restore")
		in.Returns, in.Rebuilt = []string{"r-east"}, map[string]string{"east": ""}
		f.assertHint(f.preparePlan(in, planner.Build(in), "refused"), "no-majority",
			"quorate region restore r-east --rebuilt east --exclude-region r-north")
		in.ExcludedRegions = []string{"r-north"}
		f.mustRun(f.preparePlan(in, planner.Build(in), "restore"))
		f.setUnreachable("north", false)
		f.mustApply(w, "returned")
		f.assertConverged(w)
	})
}

// The replica count is reduced before an interrupted recovery resumes. The missing replicas are no longer members.
func TestRebuiltClusterRecoveryWithFewerReplicas(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.rebuildCluster("east", "second")
		c := f.prepareApplyConfirmingRebuilt(w, "killed", "east")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "east/scale/bank-1" {
				close(c.stop)
			}
		}
		if err := c.executePlan(); err == nil {
			t.Fatal("the run was not stopped")
		}
		w.replicas = map[string]int{"east": 2, "west": 3, "north": 3}
		// Its data has been replicated elsewhere by now.
		f.mutateLocked(func() {
			delete(f.database.replicaStatuses, regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 2})
		})
		f.mustApply(w, "fewer")
		f.assertConverged(w)
		if returning := f.clusters["east"].stateConfigMap.Returning; len(returning) > 0 {
			t.Errorf("still recorded as replicas to restore: %v", returning)
		}
	})
}

// A destroy does not require the rebuilt cluster to be recovered first.
func TestDestroyWithRebuiltCluster(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.rebuildCluster("east", "second")
		in := f.observeInput(w, "destroy")
		if got := refusalCodes(f.preparePlan(in, planner.BuildDestroy(in, true), "unsaid")); !slices.Equal(got, []string{"wrong-cluster"}) {
			t.Errorf("refused with %v", got)
		}
		in.Rebuilt = map[string]string{"east": ""}
		f.mustRun(f.preparePlan(in, planner.BuildDestroy(in, true), "destroy"))
		if pods, pvcs, states, objects := f.countRemainingResources(); pods+pvcs+states+len(objects) > 0 {
			t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, pvcs, states, objects)
		}
	})
}

// Static members would vote again under their previous identity, but without their data.
func TestRebuiltClusterRefusedWithStaticMembership(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installEtcd(f, fiveReplicaCounts(), "west/bank-0")
		f.rebuildCluster("east", "second")
		if got := refusalCodes(f.prepareApplyConfirmingRebuilt(w, "said", "east")); !slices.Equal(got, []string{"member-lost-its-data"}) {
			t.Errorf("refused with %v", got)
		}
	})
}

func TestRehearseRebuiltClusterRecovery(t *testing.T) {
	t.Parallel()
	w := cockroachTopology(imageV1)
	newSim := func(uids map[string]string) *testSimulator {
		return &testSimulator{Simulator: New(w.buildTopology(t), Assumptions{
			Start: time.Unix(0, 0), Restart: 20 * time.Second,
			UIDs: uids,
		}), t: t}
	}
	run := func(f *testSimulator, in planner.Input, plan *planner.Plan) {
		t.Helper()
		if err := f.Run(context.Background(), in, plan, "run", func(rollout.Event) {}); err != nil {
			t.Fatal(err)
		}
	}
	live := newSim(nil)
	in := live.observeInput(w, "install")
	run(live, in, planner.Build(in))
	live.rebuildCluster("east", "second")
	in = live.observeInput(w, "said")
	in.Rebuilt = map[string]string{"east": ""}
	saved := planner.Save(planner.Build(in), in)

	again := newSim(ClusterUIDs(saved))
	previous, _ := InputBeforePlan(saved, in)
	previous = again.Observe(previous)
	run(again, previous, planner.Build(previous))
	run(again, again.Observe(in), saved.Plan)
	if violations := again.Violations(); len(violations) > 0 {
		t.Errorf("the saved plan violated invariants: %q", violations)
	}
}
