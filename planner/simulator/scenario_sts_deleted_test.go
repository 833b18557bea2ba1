package simulator

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// deleteStatefulSetKeepingPods acts like `kubectl delete statefulset --cascade=orphan`.
func (c *fakeCluster) deleteStatefulSetKeepingPods(pool string) {
	s := c.deleteStatefulSetObject(pool)
	if s == nil {
		return
	}
	s.orphanRevisions()
	s.orphanPods()
	c.recordChange()
}

func (c *fakeCluster) deleteStatefulSetAndPods(pool string) {
	s := c.deleteStatefulSetObject(pool)
	if s == nil {
		return
	}
	for _, p := range c.sortedPods() {
		if p.fakeStatefulSet == s {
			p.terminatePod(p, "hand")
		}
	}
	c.recordChange()
}

func (c *fakeCluster) deleteStatefulSetObject(pool string) *fakeStatefulSet {
	s := c.statefulSets[pool]
	if s == nil {
		return nil
	}
	c.sim.logf("StatefulSet %s of %s deleted by hand", pool, c.name)
	s.removeFromCluster()
	return s
}

func (f *testSimulator) podUIDs() map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	f.mutateLocked(func() {
		for _, c := range f.clusters {
			for _, p := range c.pods {
				out[p.id] = p.uid
			}
		}
	})
	return out
}

// Recreating the StatefulSets restarts no replica, in one cluster or in all. Topology changes are rolled out afterwards, one replica at a
// time.
func TestRecreatedStatefulSetsAdoptOrphanedPods(t *testing.T) {
	t.Parallel()
	images := newRotation(t, imageV1, imageV2)
	for _, clusters := range [][]string{{"west"}, {"west", "east"}, rolloutOrder} {
		for _, image := range images() {
			t.Run(fmt.Sprint(len(clusters), " clusters, ", image), func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					f.mustApply(cockroachTopology(imageV1), "install")
					before := f.podUIDs()
					f.mutateLocked(func() {
						for _, name := range clusters {
							f.clusters[name].deleteStatefulSetKeepingPods("bank")
						}
					})
					f.mustApply(cockroachTopology(image), "anew")
					f.assertConverged(cockroachTopology(image))
					unchanged := 0
					for id, uid := range f.podUIDs() {
						if before[id] == uid {
							unchanged++
						}
					}
					if want := map[string]int{imageV1: 9, imageV2: 0}[image]; unchanged != want {
						t.Errorf("%d of 9 pods were preserved, want %d", unchanged, want)
					}
				})
			})
		}
	}
}

// An orphaned pod with any ordinal is deleted. It is recreated, and no other pod restarts.
func TestRecreatedStatefulSetRestoresMissingPod(t *testing.T) {
	t.Parallel()
	for _, ordinal := range []int{0, 1, 2} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			f.mutateLocked(func() {
				c := f.clusters["east"]
				c.deleteStatefulSetKeepingPods("bank")
				p := c.pods[fmt.Sprintf("bank-%d", ordinal)]
				p.terminatePod(p, "hand")
			})
			time.Sleep(time.Minute)
			before := f.podUIDs()
			f.mustApply(cockroachTopology(imageV1), "anew")
			f.assertConverged(cockroachTopology(imageV1))
			for id, uid := range f.podUIDs() {
				if before[id] != uid && id != (regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: ordinal}) {
					t.Errorf("%s was restarted", id)
				}
			}
		})
	}
}

// However late the controller observes the new StatefulSet, the missing pod returns with its previous template and is updated in its
// turn.
func TestMissingPodReturnsWithPreviousTemplate(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 3, 8)) { // with some seeds, the controller would observe the new template first
		opts := defaultOptions()
		opts.seed, opts.controllerLag = seed, 3*time.Second
		runSimulation(t, opts, func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			f.mutateLocked(func() {
				c := f.clusters["east"]
				c.deleteStatefulSetKeepingPods("bank")
				c.pods["bank-0"].terminatePod(c.pods["bank-0"], "hand")
			})
			time.Sleep(time.Minute)
			before := len(f.disruptedReplicas())
			f.mustApply(cockroachTopology(imageV2), "update")
			if took := f.disruptedReplicas()[before:]; len(took) != 9 {
				t.Errorf("seed %d: %d replicas were updated one at a time, want 9", seed, len(took))
			}
		})
	}
}

// Replicas that were deleted with their StatefulSet do not return with a template that may never have worked.
func TestDeletedStatefulSetAvoidsFailedTemplate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		f.mutateLocked(func() {
			for _, c := range f.clusters {
				c.stateConfigMap.Runs, c.stateConfigMap.Topologies = "", ""
			}
		})
		if err := f.runApply(cockroachTopology(imageBroken), "broken"); err == nil {
			t.Error("an image that does not exist was rolled out")
		}
		f.mutateLocked(func() { f.clusters["east"].deleteStatefulSetAndPods("bank") })
		time.Sleep(time.Minute)
		f.mustApply(cockroachTopology(imageV3), "mended")
		f.assertConverged(cockroachTopology(imageV3))
	})
}

// The run fails, and a re-run resumes.
func TestStatefulSetDeletedDuringRun(t *testing.T) {
	t.Parallel()
	for _, with := range []string{"pods", "orphans"} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			c := f.prepareApply(cockroachTopology(imageV2), "update")
			began := time.Now()
			f.runAfter(5*time.Minute, func() {
				if with == "pods" {
					f.clusters["north"].deleteStatefulSetAndPods("bank")
				} else {
					f.clusters["north"].deleteStatefulSetKeepingPods("bank")
				}
			})
			if err := c.executePlan(); err == nil {
				t.Errorf("deleted with %s: the run continued", with)
			}
			if took := time.Since(began); took > 6*time.Minute {
				t.Errorf("deleted with %s: the run took %s, but the StatefulSet was deleted after 5 minutes", with, took)
			}
			f.mustApply(cockroachTopology(imageV2), "again")
			f.assertConverged(cockroachTopology(imageV2))
		})
	}
}

// Replicas that were deleted with their StatefulSets return with the previous template, and are then updated one at a time. A deletion
// bypasses neither the canary nor the pinned cluster version.
func TestCascadeDeletionDoesNotBypassRollingUpdate(t *testing.T) {
	t.Parallel()
	for _, clusters := range [][]string{{"east"}, rolloutOrder} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			f.mutateLocked(func() {
				for _, name := range clusters {
					f.clusters[name].deleteStatefulSetAndPods("bank")
				}
			})
			time.Sleep(time.Minute)
			before := len(f.disruptedReplicas())
			f.mustApply(cockroachTopology(imageV2), "update")
			if took := f.disruptedReplicas()[before:]; len(took) != 9 {
				t.Errorf("%d StatefulSets deleted: %d replicas were updated one at a time, want 9", len(clusters), len(took))
			}
			f.assertConverged(cockroachTopology(imageV2))
		})
	}
}

// A destroy leaves no orphaned pod, even if the deletion of one hits a conflict.
func TestDestroyDeletesOrphanedPods(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mutateLocked(func() { f.clusters["east"].deleteStatefulSetKeepingPods("bank") })
		c, deletions := f.prepareDestroy(w, "destroy", false), 0
		c.fault = func(op string, _ int) writeFault {
			if op == "delete-pod" {
				if deletions++; deletions == 2 {
					return faultConflict
				}
			}
			return noFault
		}
		f.mustRun(c)
		if pods, pvcs, _, _ := f.countRemainingResources(); pods != 0 || pvcs != 9 {
			t.Errorf("%d pods and %d PVCs remain", pods, pvcs)
		}
	})
}

// The StatefulSets are deleted after the run has read them, while it applies the first template. Applying the template alone would create
// them with an unowned replica count. The run fails, and a re-run recreates them without restarting their pods.
func TestStatefulSetsDeletedDuringTemplateApply(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		before := f.podUIDs()
		w.image = imageV2
		c, deleted := f.prepareApply(w, "surprised"), false
		c.simulatedRun.fault = func(op string, _ int) writeFault {
			if op == "apply StatefulSet" && !deleted {
				deleted = true
				for _, cluster := range f.clusters {
					cluster.deleteStatefulSetKeepingPods("bank")
				}
			}
			return noFault
		}
		if err := c.executePlan(); err == nil || !deleted {
			t.Errorf("the run succeeded (%t)", deleted)
		}
		if now := f.podUIDs(); !maps.Equal(now, before) {
			t.Errorf("replicas changed: now %v, before %v", now, before)
		}
		f.mustApply(w, "again")
		f.assertConverged(w)
	})
}
