package fleet

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
)

func TestStopAfterTheCurrentStep(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-2" {
				close(c.stop)
			}
		}
		err := c.execute()
		stopped(t, err)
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
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.mustApply(two, "again")
		f.settled(two)
	})
}

func TestAbort(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		var aborted time.Time
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
				aborted = time.Now()
				c.cancel()
			}
		}
		err := c.execute()
		stopped(t, err)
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
		f.settled(two)
	})
}

func TestSecondRunIsKeptOut(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		first, second := f.prepare(two, "first"), f.prepare(want(imageThree), "second")
		done := make(chan error, 1)
		go func() { done <- first.execute() }()
		time.Sleep(time.Minute)
		began := time.Now()
		err := second.execute()
		var taken takenLease
		if !errors.As(err, &taken) || taken.holder != "first" {
			t.Errorf("the second run ended with %v", err)
		}
		if took := time.Since(began); took > leaseTTL {
			t.Errorf("reporting the error took %s", took)
		}
		if err := <-done; err != nil {
			t.Errorf("the first run ended with %v", account(err))
		}
		f.settled(two)
	})
}

func TestDeadHolderIsWaitedOut(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		first := f.prepare(two, "first")
		first.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
				_ = first.crash()
			}
		}
		if err := first.execute(); err == nil {
			t.Fatal("the run should have been killed")
		}
		second := f.prepare(two, "second")
		began, locked := time.Now(), time.Duration(0)
		second.on = func(e rollout.Event) {
			if locked == 0 && e.Step != "" {
				locked = time.Since(began)
			}
		}
		if err := second.execute(); err != nil {
			t.Fatal(account(err))
		}
		told := slices.ContainsFunc(second.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventNote && strings.Contains(e.Message, "first")
		})
		if !told {
			t.Errorf("the wait reason was not reported")
		}
		if locked < leaseTTL || locked > 2*leaseTTL+10*time.Second {
			t.Errorf("the run started %s after the other run was killed", locked)
		}
		f.settled(two)
	})
}

// Once another holder has a majority of the Leases, the run stops before it takes another replica down.
func TestLeasesTakenStopTheRun(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.clusters["north"].lease = lease{"thief", time.Now(), leaseTTL}
				f.clusters["east"].lease = lease{"thief", time.Now(), leaseTTL}
			}
		}
		err := c.execute()
		stopped(t, err, "thief")
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		f.do(func() { f.clusters["north"].lease, f.clusters["east"].lease = lease{}, lease{} })
		f.mustApply(two, "again")
		f.settled(two)
	})
}

// If one Lease is taken over or deleted, the run reacquires it, and continues with the majority in the meantime.
func TestOneLeaseIsTakenBack(t *testing.T) {
	t.Parallel()
	for _, by := range []lease{{}, {holder: "thief", ttl: leaseTTL}} {
		simulate(t, defaults(), func(f *fleet) {
			installed(f)
			two := want(imageTwo)
			c := f.prepare(two, "update")
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
					f.clusters["north"].lease = by
				}
				if e.Type == rollout.EventStepDone && e.Step == "north/partition/bank-2" && f.clusters["north"].lease.holder != "update" {
					t.Errorf("the Lease previously held by %q is %+v", by.holder, f.clusters["north"].lease)
				}
			}
			if err := c.execute(); err != nil {
				t.Fatal(account(err))
			}
			f.settled(two)
		})
	}
}

// If the Leases cannot be renewed, the run stops before they expire, whether the renewal fails or hangs.
func TestLeaseNotRenewedPausesTheRun(t *testing.T) {
	t.Parallel()
	for _, hang := range []bool{false, true} {
		simulate(t, defaults(), func(f *fleet) {
			installed(f)
			two := want(imageTwo)
			two.soak = "1s"
			c := f.prepare(two, "update")
			failing := false
			c.fault = func(op string, _ int) fault {
				if op == "renew" && failing && !hang {
					return lostBefore
				}
				return fine
			}
			ports := c.ports()
			ports.Leases = &stuckLeases{Leases: ports.Leases, stuck: func() bool {
				f.mu.Lock()
				defer f.mu.Unlock()
				return hang && failing
			}}
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
					failing = true
				}
			}
			err := rollout.Run(c.ctx, ports, c.work, c.plan)
			c.cancel()
			stopped(t, err, "Lease")
			if got := f.tookDown(); len(got) != 1 {
				t.Errorf("taken down: %v", got)
			}
		})
	}
}

// A renewal that hangs times out before the next one is due.
func TestOneRenewalThatHangs(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		ports, calls := c.ports(), 0
		ports.Leases = &stuckLeases{Leases: ports.Leases, stuck: func() bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			calls++
			return calls == 20
		}}
		if err := rollout.Run(c.ctx, ports, c.work, c.plan); err != nil {
			t.Error(account(err))
		}
		c.cancel()
		f.settled(two)
	})
}

// stuckLeases blocks in Renew until the context is done.
type stuckLeases struct {
	rollout.Leases
	stuck func() bool
}

func (s *stuckLeases) Renew(ctx context.Context, cluster, holder string) error {
	if s.stuck() {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.Leases.Renew(ctx, cluster, holder)
}

// Another run changes the clusters between planning and execution.
func TestStalePlans(t *testing.T) {
	t.Parallel()
	more := want(imageOne)
	more.replicas = map[string]int{"east": 4, "west": 4, "north": 4}
	stale := map[string]struct{ before, between, late wanted }{
		"installation after an installation":  {want(imageOne), want(imageOne), want(imageOne)},
		"bigger installation":                 {want(imageOne), want(imageOne), more},
		"corrected installation":              {want(imageBad), want(imageTwo), want(imageThree)},
		"update after a scale-out":            {want(imageOne), more, want(imageOne)},
		"update after another update":         {want(imageOne), want(imageTwo), want(imageThree)},
		"scale-out after the same scale-out":  {want(imageOne), more, more},
		"installation after a broken install": {want(imageBad), want(imageBad), want(imageTwo)},
	}
	for name, s := range stale {
		t.Run(name, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				if name != "installation after an installation" && name != "bigger installation" {
					_ = f.apply(s.before, "before")
				}
				late := f.prepare(s.late, "late")
				if err := f.apply(s.between, "between"); err != nil {
					t.Log(err)
				}
				f.do(func() { f.topology = late.work.Topology })
				if err := late.execute(); err != nil {
					t.Log(err)
				}
			})
		})
	}
}
