package fleet

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestReplicaDeletedByHandMakesItWait(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && strings.HasSuffix(e.Step, "west/partition/bank-2/soak") {
				f.byHand("north", 1)
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(two)
		waited := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "north/bank-1")
		})
		if !waited {
			t.Errorf("the run did not wait for north/bank-1")
		}
	})
}

func TestUnreachableClusterStopsTheRun(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.silence("east", true)
			}
		}
		err := c.execute()
		stopped(t, err, "east")
		if !errors.As(err, &unreachableError{}) {
			t.Errorf("the error does not wrap the cluster's error: %v", err)
		}
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.do(func() { f.silence("east", false) })
		time.Sleep(2 * leaseTTL)
		f.mustApply(two, "again")
		f.settled(two)
	})
}

func TestShortOutageIsWaitedOut(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				f.silence("north", true)
				f.after(time.Minute, func() { f.silence("north", false) })
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(two)
	})
}

func TestScaleOut(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		more := want(imageOne)
		more.replicas = map[string]int{"east": 4, "west": 5, "north": 3}
		f.mustApply(more, "scale")
		f.settled(more)
	})
}

func TestUpdateAndScaleOutTogether(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		more := want(imageTwo)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.mustApply(more, "both")
		f.settled(more)
	})
}

func TestUpdateOfTwoAtOnce(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		two.edit = func(topology *regions.Topology) { topology.Spec.Rollout.MaxUnavailable = 2 }
		f.mustApply(two, "update")
		f.settled(two)
	})
}

// A replica that was due for repair recovers by itself while another one is down. It is serving again, so it is updated only once the
// database is healthy.
func TestRepairThatIsNoneAnyMore(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 2, 12)) {
		opts := defaults()
		opts.seed, opts.controllerLag, opts.startTime = seed, 3*time.Second, 3*time.Second
		simulate(t, opts, func(f *fleet) {
			installed(f)
			_ = f.apply(want(imageBad), "bad")
			three := want(imageThree)
			c := f.prepare(three, "good")
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && e.Step == "west/apply" {
					f.byHand("west", 2)
					f.byHand("east", 2)
				}
			}
			if err := c.execute(); err != nil {
				t.Fatal(account(err))
			}
			f.settled(three)
		})
	}
}

// byHand deletes a pod outside of a run, as a user or a node failure would.
func (f *fleet) byHand(cluster string, ordinal int) {
	s := f.clusters[cluster].sets["bank"]
	if p := s.pods[s.podName(ordinal)]; p != nil {
		s.remove(p, "hand")
	}
}

// A StatefulSet that another tool applied has no owner for its partition. The run adopts and pins the partition before it changes the
// template.
func TestSetOfOtherHandsIsTakenOver(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		f.do(func() {
			s := f.clusters["east"].sets["bank"]
			s.rolloutOwned = false
			s.write(func(n *spec) { n.partition = 0 })
		})
		two := want(imageTwo)
		f.mustApply(two, "update")
		f.settled(two)
	})
}

// A partition is lowered manually in another region, whose replicas then restart in turn. The run takes nothing else down until they are
// back.
func TestPartitionLoweredByHandElsewhere(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		opts := defaults()
		opts.seed, opts.controllerLag, opts.watchLag = seed, 12*time.Second, 50*time.Millisecond
		simulate(t, opts, func(f *fleet) {
			installed(f)
			f.do(func() { f.mostDown = 0 })
			two := want(imageTwo)
			two.soak, two.profile = "1s", func(p *kustomize.Profile) { p.Hooks.Gate = nil }
			c := f.prepare(two, "update")
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2/soak" {
					s := f.clusters["north"].sets["bank"]
					s.lastWriter = somebody
					s.write(func(n *spec) { n.partition = 0 })
				}
			}
			if err := c.execute(); err != nil {
				t.Fatal(account(err))
			}
			f.settled(two)
			if f.mostDown > 1 {
				t.Errorf("%d replicas were down at once", f.mostDown)
			}
		})
	}
}

// Even if maxUnavailable allows it, no member is taken down when that would lose quorum.
func TestPromiseBeforeBudget(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := withoutLooks(wantEtcd(etcdOne)), withoutLooks(wantEtcd(etcdTwo))
		two.edit = func(topology *regions.Topology) { topology.Spec.Rollout.MaxUnavailable = 2 }
		f.mustApply(one, "install")
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-0" {
				f.byHand("north", 0)
			}
			if !f.etcd().majority() {
				t.Errorf("quorum is lost at %s %s", e.Type, e.Step)
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(two)
	})
}

// A watch that is served by the wrong cluster delays a run only until its next direct read.
func TestAWatchThatIsMistaken(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		usual, mistaken := want(imageTwo), want(imageThree)
		began := time.Now()
		f.mustApply(usual, "usual")
		took := time.Since(began)
		c := f.prepare(mistaken, "mistaken")
		c.mistaken = "east"
		began = time.Now()
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		// Allow one minute until the direct read for each of three replicas, and one for the other steps.
		if late := time.Since(began) - took; late > 4*time.Minute {
			t.Errorf("the run took %s longer than usual", late)
		}
		f.settled(mistaken)
	})
}
