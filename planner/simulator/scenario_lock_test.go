package simulator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
)

func TestStopAfterCurrentStep(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-2" {
				close(c.stop)
			}
		}
		err := c.executePlan()
		assertRunFailedWith(t, err)
		if !errors.Is(err, rollout.ErrStopped) {
			t.Errorf("the error is %v", err)
		}
		steps := slices.DeleteFunc(slices.Clone(c.events), func(e rollout.Event) bool {
			return e.Type == rollout.EventHealth || e.Type == rollout.EventRunEnd
		})
		last := steps[len(steps)-1]
		if last.Type != rollout.EventStepDone || last.Step != "west/partition/bank-2" {
			t.Errorf("the last step did not finish: %+v", last)
		}
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.mustApply(two, "again")
		f.assertConverged(two)
	})
}

func TestAbortUnlocksImmediately(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		var aborted time.Time
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
				aborted = time.Now()
				c.cancel()
			}
		}
		err := c.executePlan()
		assertRunFailedWith(t, err)
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the error is %v", err)
		}
		if took := time.Since(aborted); took > 5*time.Second {
			t.Errorf("aborting took %s", took)
		}
		for name, cluster := range f.clusters {
			if cluster.lease.holder != "" {
				t.Errorf("%s is still locked", name)
			}
		}
		f.mustApply(two, "again")
		f.assertConverged(two)
	})
}

func TestSecondRunIsLockedOut(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		first, second := f.prepareApply(two, "first"), f.prepareApply(cockroachTopology(imageV3), "second")
		done := make(chan error, 1)
		go func() { done <- first.executePlan() }()
		time.Sleep(time.Minute)
		began := time.Now()
		err := second.executePlan()
		var taken leaseHeldError
		if !errors.As(err, &taken) || taken.holder != "first" {
			t.Errorf("the second run ended with %v", err)
		}
		if took := time.Since(began); took > defaultLeaseTTL {
			t.Errorf("reporting the error took %s", took)
		}
		if err := <-done; err != nil {
			t.Errorf("the first run ended with %v", describeRunError(err))
		}
		f.assertConverged(two)
	})
}

func TestRunWaitsForCrashedHolderLockToExpire(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		first := f.prepareApply(two, "first")
		first.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
				_ = first.crashProcess()
			}
		}
		if err := first.executePlan(); err == nil {
			t.Fatal("the run should have been killed")
		}
		second := f.prepareApply(two, "second")
		began, locked := time.Now(), time.Duration(0)
		second.onEvent = func(e rollout.Event) {
			if locked == 0 && e.Step != "" {
				locked = time.Since(began)
			}
		}
		if err := second.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		reported := slices.ContainsFunc(second.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventNote && strings.Contains(e.Message, "first")
		})
		if !reported {
			t.Errorf("the wait reason was not reported")
		}
		if locked < defaultLeaseTTL || locked > 2*defaultLeaseTTL+10*time.Second {
			t.Errorf("the run started %s after the other run was killed", locked)
		}
		f.assertConverged(two)
	})
}

// Once another holder has a majority of the Leases, the run stops before it takes another replica down.
func TestLosingLeaseMajorityStopsRun(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.clusters["north"].lease = fakeLease{"thief", time.Now(), defaultLeaseTTL}
				f.clusters["east"].lease = fakeLease{"thief", time.Now(), defaultLeaseTTL}
			}
		}
		err := c.executePlan()
		assertRunFailedWith(t, err, "thief")
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.mutateLocked(func() { f.clusters["north"].lease, f.clusters["east"].lease = fakeLease{}, fakeLease{} })
		f.mustApply(two, "again")
		f.assertConverged(two)
	})
}

// If one Lease is taken over or deleted, the run reacquires it, and continues with the majority in the meantime.
func TestSingleLostLeaseIsReacquired(t *testing.T) {
	t.Parallel()
	for _, replacement := range []fakeLease{{}, {holder: "thief", ttl: defaultLeaseTTL}} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installCockroach(f)
			two := cockroachTopology(imageV2)
			c := f.prepareApply(two, "update")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
					f.clusters["north"].lease = replacement
				}
				if e.Type == rollout.EventStepDone && e.Step == "north/partition/bank-2" && f.clusters["north"].lease.holder != "update" {
					t.Errorf("the Lease previously held by %q is %+v", replacement.holder, f.clusters["north"].lease)
				}
			}
			if err := c.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			f.assertConverged(two)
		})
	}
}

// If the Leases cannot be renewed, the run stops before they expire, whether the renewal fails or hangs.
func TestFailedLeaseRenewalStopsRun(t *testing.T) {
	t.Parallel()
	for _, hang := range []bool{false, true} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installCockroach(f)
			two := cockroachTopology(imageV2)
			two.soak = "1s"
			c := f.prepareApply(two, "update")
			failing := false
			c.fault = func(op string, _ int) writeFault {
				if op == "renew" && failing && !hang {
					return faultRequestLost
				}
				return noFault
			}
			ports := c.enginePorts()
			ports.Leases = &hangingLeases{Leases: ports.Leases, shouldHang: func() bool {
				f.mu.Lock()
				defer f.mu.Unlock()
				return hang && failing
			}}
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
					failing = true
				}
			}
			err := rollout.Run(c.ctx, ports, c.work, c.plan)
			c.cancel()
			assertRunFailedWith(t, err, "Lease")
			if got := f.disruptedReplicas(); len(got) != 1 {
				t.Errorf("taken down: %v", got)
			}
		})
	}
}

// A renewal that hangs times out before the next one is due.
func TestHungLeaseRenewalTimesOut(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		ports, calls := c.enginePorts(), 0
		ports.Leases = &hangingLeases{Leases: ports.Leases, shouldHang: func() bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			calls++
			return calls == 20
		}}
		if err := rollout.Run(c.ctx, ports, c.work, c.plan); err != nil {
			t.Error(describeRunError(err))
		}
		c.cancel()
		f.assertConverged(two)
	})
}

// hangingLeases blocks in Renew until the context is done.
type hangingLeases struct {
	rollout.Leases
	shouldHang func() bool
}

func (s *hangingLeases) Renew(ctx context.Context, cluster, holder string) error {
	if s.shouldHang() {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.Leases.Renew(ctx, cluster, holder)
}

// Another run changes the clusters between planning and execution.
func TestStalePlansPreserveInvariants(t *testing.T) {
	t.Parallel()
	more := cockroachTopology(imageV1)
	more.replicas = map[string]int{"east": 4, "west": 4, "north": 4}
	stale := map[string]struct{ before, between, late testTopology }{
		"installation after an installation":  {cockroachTopology(imageV1), cockroachTopology(imageV1), cockroachTopology(imageV1)},
		"bigger installation":                 {cockroachTopology(imageV1), cockroachTopology(imageV1), more},
		"corrected installation":              {cockroachTopology(imageBroken), cockroachTopology(imageV2), cockroachTopology(imageV3)},
		"update after a scale-out":            {cockroachTopology(imageV1), more, cockroachTopology(imageV1)},
		"update after another update":         {cockroachTopology(imageV1), cockroachTopology(imageV2), cockroachTopology(imageV3)},
		"scale-out after the same scale-out":  {cockroachTopology(imageV1), more, more},
		"installation after a broken install": {cockroachTopology(imageBroken), cockroachTopology(imageBroken), cockroachTopology(imageV2)},
	}
	for name, s := range stale {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				if name != "installation after an installation" && name != "bigger installation" {
					_ = f.runApply(s.before, "before")
				}
				late := f.prepareApply(s.late, "late")
				if err := f.runApply(s.between, "between"); err != nil {
					t.Log(err)
				}
				f.mutateLocked(func() { f.topology = late.work.Topology })
				if err := late.executePlan(); err != nil {
					t.Log(err)
				}
			})
		})
	}
}
