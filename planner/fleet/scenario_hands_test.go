package fleet

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// orphan acts like `kubectl delete statefulset --cascade=orphan`.
func (c *cluster) orphan(pool string) {
	s := c.deleteSet(pool)
	if s == nil {
		return
	}
	s.leaveRevisions()
	s.letGo()
	c.touch()
}

func (c *cluster) cascade(pool string) {
	s := c.deleteSet(pool)
	if s == nil {
		return
	}
	for _, p := range c.sortedPods() {
		if p.set == s {
			p.remove(p, "hand")
		}
	}
	c.touch()
}

func (c *cluster) deleteSet(pool string) *set {
	s := c.sets[pool]
	if s == nil {
		return nil
	}
	c.logf("StatefulSet %s of %s deleted by hand", pool, c.name)
	s.vanish()
	return s
}

func (f *fleet) uids() map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	f.do(func() {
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
func TestSetsMadeAnew(t *testing.T) {
	t.Parallel()
	for _, clusters := range [][]string{{"west"}, {"west", "east"}, rolloutOrder} {
		for _, image := range []string{imageOne, imageTwo} {
			t.Run(fmt.Sprint(len(clusters), " clusters, ", image), func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					f.mustApply(want(imageOne), "install")
					before := f.uids()
					f.do(func() {
						for _, name := range clusters {
							f.clusters[name].orphan("bank")
						}
					})
					f.mustApply(want(image), "anew")
					f.settled(want(image))
					kept := 0
					for id, uid := range f.uids() {
						if before[id] == uid {
							kept++
						}
					}
					if want := map[string]int{imageOne: 9, imageTwo: 0}[image]; kept != want {
						t.Errorf("%d of 9 pods were preserved, want %d", kept, want)
					}
				})
			})
		}
	}
}

// An orphaned pod with any ordinal is deleted. It is recreated, and no other pod restarts.
func TestSetMadeAnewWithoutOne(t *testing.T) {
	t.Parallel()
	for _, ordinal := range []int{0, 1, 2} {
		simulate(t, defaults(), func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			f.do(func() {
				c := f.clusters["east"]
				c.orphan("bank")
				p := c.pods[fmt.Sprintf("bank-%d", ordinal)]
				p.remove(p, "hand")
			})
			time.Sleep(time.Minute)
			before := f.uids()
			f.mustApply(want(imageOne), "anew")
			f.settled(want(imageOne))
			for id, uid := range f.uids() {
				if before[id] != uid && id != (regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: ordinal}) {
					t.Errorf("%s was restarted", id)
				}
			}
		})
	}
}

// However late the controller observes the new StatefulSet, the missing pod returns with its previous template and is updated in its
// turn.
func TestMissingReplicaComesBackAsItWas(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) { // with some seeds, the controller would observe the new template first
		opts := defaults()
		opts.seed, opts.controllerLag = seed, 3*time.Second
		simulate(t, opts, func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			f.do(func() {
				c := f.clusters["east"]
				c.orphan("bank")
				c.pods["bank-0"].remove(c.pods["bank-0"], "hand")
			})
			time.Sleep(time.Minute)
			before := len(f.tookDown())
			f.mustApply(want(imageTwo), "update")
			if took := f.tookDown()[before:]; len(took) != 9 {
				t.Errorf("seed %d: %d replicas were updated one at a time, want 9", seed, len(took))
			}
		})
	}
}

// Replicas that were deleted with their StatefulSet do not return with a template that may never have worked.
func TestSetDeletedAfterAFailure(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(imageOne), "install")
		f.do(func() {
			for _, c := range f.clusters {
				c.record.Runs, c.record.Topologies = "", ""
			}
		})
		if err := f.apply(want(imageBad), "broken"); err == nil {
			t.Error("an image that does not exist was rolled out")
		}
		f.do(func() { f.clusters["east"].cascade("bank") })
		time.Sleep(time.Minute)
		f.mustApply(want(imageThree), "mended")
		f.settled(want(imageThree))
	})
}

// The run fails, and a re-run resumes.
func TestSetDeletedDuringARun(t *testing.T) {
	t.Parallel()
	for _, with := range []string{"pods", "orphans"} {
		simulate(t, defaults(), func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			c := f.prepare(want(imageTwo), "update")
			began := time.Now()
			f.after(5*time.Minute, func() {
				if with == "pods" {
					f.clusters["north"].cascade("bank")
				} else {
					f.clusters["north"].orphan("bank")
				}
			})
			if err := c.execute(); err == nil {
				t.Errorf("deleted with %s: the run continued", with)
			}
			if took := time.Since(began); took > 6*time.Minute {
				t.Errorf("deleted with %s: the run took %s, but the StatefulSet was deleted after 5 minutes", with, took)
			}
			f.mustApply(want(imageTwo), "again")
			f.settled(want(imageTwo))
		})
	}
}

// Replicas that were deleted with their StatefulSets return with the previous template, and are then updated one at a time. A deletion
// bypasses neither the canary nor the pinned cluster version.
func TestSetsDeletedWithTheirPods(t *testing.T) {
	t.Parallel()
	for _, clusters := range [][]string{{"east"}, rolloutOrder} {
		simulate(t, defaults(), func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			f.do(func() {
				for _, name := range clusters {
					f.clusters[name].cascade("bank")
				}
			})
			time.Sleep(time.Minute)
			before := len(f.tookDown())
			f.mustApply(want(imageTwo), "update")
			if took := f.tookDown()[before:]; len(took) != 9 {
				t.Errorf("%d StatefulSets deleted: %d replicas were updated one at a time, want 9", len(clusters), len(took))
			}
			f.settled(want(imageTwo))
		})
	}
}

// A destroy leaves no orphaned pod, even if the deletion of one hits a conflict.
func TestDestroyWithoutSets(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.do(func() { f.clusters["east"].orphan("bank") })
		c, deletions := f.destroy(w, "destroy", false), 0
		c.fault = func(op string, _ int) fault {
			if op == "delete-pod" {
				if deletions++; deletions == 2 {
					return changed
				}
			}
			return fine
		}
		f.must(c)
		if pods, claims, _, _ := f.left(); pods != 0 || claims != 9 {
			t.Errorf("%d pods and %d PVCs remain", pods, claims)
		}
	})
}

// The StatefulSets are deleted after the run has read them, while it applies the first template. Applying the template alone would create
// them with an unowned replica count. The run fails, and a re-run recreates them without restarting their pods.
func TestSetsDeletedBeneathAnApply(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		before := f.uids()
		w.image = imageTwo
		c, gone := f.prepare(w, "surprised"), false
		c.run.fault = func(op string, _ int) fault {
			if op == "apply StatefulSet" && !gone {
				gone = true
				for _, cluster := range f.clusters {
					cluster.orphan("bank")
				}
			}
			return fine
		}
		if err := c.execute(); err == nil || !gone {
			t.Errorf("the run succeeded (%t)", gone)
		}
		if now := f.uids(); !maps.Equal(now, before) {
			t.Errorf("replicas changed: now %v, before %v", now, before)
		}
		f.mustApply(w, "again")
		f.settled(w)
	})
}
