package fleet

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// evict requests a replica's eviction, as a node drain does. Each cluster has a disruption budget of one. If the eviction is allowed, the
// pod is deleted shortly afterwards.
func (f *fleet) evict(cluster string, ordinal int) (evicted *pod) {
	f.do(func() {
		c := f.clusters[cluster]
		leaving := slices.ContainsFunc(c.sortedPods(), func(p *pod) bool { return p.evicted })
		p := c.pods[c.sets["bank"].podName(ordinal)]
		if p == nil || leaving || f.now().Before(c.refusedUntil) || len(c.down()) > 0 {
			return
		}
		evicted, p.evicted = p, true
		f.logf("%s may be evicted", p.id)
		f.after(f.some(f.opts.controllerLag), func() { p.remove(p, "hand") })
	})
	return evicted
}

func (f *fleet) clustersDown() []string {
	var out []string
	f.do(func() {
		for _, name := range f.names() {
			if len(f.clusters[name].down()) > 0 {
				out = append(out, name)
			}
		}
	})
	return out
}

// drain evicts the replicas in reverse update order, and waits for each one to return.
func (f *fleet) drain(w wanted) {
	for _, id := range slices.Backward(updateOrder(w)) {
		evicted := f.evict(id.Cluster, id.Ordinal)
		for ; evicted == nil; evicted = f.evict(id.Cluster, id.Ordinal) {
			time.Sleep(20 * time.Millisecond)
		}
		for back := false; !back; time.Sleep(20 * time.Millisecond) {
			f.do(func() { back = evicted.gone && len(evicted.down()) == 0 })
		}
	}
}

// A drain of all nodes and a concurrent upgrade both finish. They never take down replicas in two clusters at once, even without database
// health checks.
func TestDrainDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) { f.drainedDuring(want(imageOne), want(imageTwo)) })
	t.Run("bare", func(t *testing.T) {
		everywhere(t, func(f *fleet) { f.drainedDuring(withoutLooks(want(imageOne)), withoutLooks(want(imageTwo))) })
	})
}

func (f *fleet) drainedDuring(one, two wanted) {
	f.mustApply(one, "install")
	c := f.prepare(two, "update")
	var work sync.WaitGroup
	c.on = func(e rollout.Event) {
		if e.Step == "west/partition/bank-2" && e.Type == rollout.EventStepStart {
			work.Go(func() { f.drain(two) })
		}
	}
	ended := make(chan struct{})
	work.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(10 * time.Millisecond):
			}
			if down := f.clustersDown(); len(down) > 1 {
				f.t.Errorf("replicas are down in %v\n%s", down, f.tail())
				return
			}
		}
	})
	if err := c.execute(); err != nil {
		f.t.Error(account(err))
	}
	close(ended)
	work.Wait()
	time.Sleep(time.Minute)
	f.settled(two)
}

// While a replica is updated, evictions in other clusters are blocked, however long it takes. They are allowed after its health check.
func TestEvictionsElsewhereAreRefused(t *testing.T) {
	t.Parallel()
	opts := defaults()
	opts.even = true
	simulate(t, opts, func(f *fleet) {
		installed(f)
		f.do(func() { f.opts.startTime = 2 * time.Minute }) // half of this each to terminate, to start and to become ready
		two := want(imageTwo)
		c := f.prepare(two, "update")
		var refused, allowed bool
		c.on = func(e rollout.Event) {
			switch {
			case e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepStart:
				refused = f.now().Before(f.clusters["north"].refusedUntil) && f.now().Before(f.clusters["east"].refusedUntil)
			case e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepDone:
				allowed = f.clusters["north"].refusedUntil.IsZero()
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if !refused || !allowed {
			t.Errorf("refused before the health gate: %t; allowed after it: %t", refused, allowed)
		}
	})
}

// If a run crashes, the eviction block expires within two minutes.
func TestEvictionsAfterACrash(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "killed")
		c.on = func(e rollout.Event) {
			if e.Step == "west/partition/bank-2/gate" && e.Type == rollout.EventStepStart {
				_ = c.crash() // event hooks hold the mutex
			}
		}
		if err := c.execute(); err == nil {
			t.Fatal("the run should have been killed")
		}
		if f.evict("north", 1) != nil {
			t.Error("an eviction is allowed immediately after the run is killed")
		}
		time.Sleep(refusalLasts)
		if f.evict("north", 1) == nil {
			t.Error("evictions are still refused")
		}
	})
}

// The run reports each affected cluster once.
func TestEvictionsThatCannotBeRefused(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		c.fault = func(op string, _ int) fault {
			if op == "refuse-evictions" {
				return lostBefore
			}
			return fine
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		told := map[string]int{}
		for _, e := range c.events {
			for _, name := range f.names() {
				if e.Type == rollout.EventNote && strings.Contains(e.Message, name) {
					told[name]++
				}
			}
		}
		for _, name := range f.names() {
			if told[name] != 1 {
				t.Errorf("%s was reported %d times", name, told[name])
			}
		}
		f.settled(two)
	})
}

// A run that is stopped before the health check unblocks evictions.
func TestEvictionsAfterAStop(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		refused := false
		c.on = func(e rollout.Event) {
			if e.Step == "west/partition/bank-2" && e.Type == rollout.EventStepDone {
				refused = !f.clusters["north"].refusedUntil.IsZero()
				close(c.stop)
			}
		}
		stopped(t, c.execute())
		if !refused || f.evict("north", 1) == nil {
			t.Errorf("refused during the step: %t, and after the run until %s", refused, f.clusters["north"].refusedUntil)
		}
	})
}

// If a replica goes down just before evictions are blocked, the run waits for it and allows evictions in the meantime.
func TestLastEvictionBeforeTheUpdate(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(withoutLooks(want(imageOne)), "install")
		two := withoutLooks(want(imageTwo))
		c := f.prepare(two, "update")
		f.do(func() { f.mostDown = 0 })
		went, waited := false, false
		c.fault = func(op string, _ int) fault {
			if op == "refuse-evictions" && !went {
				went = true
				f.byHand("north", 1)
			}
			return fine
		}
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && e.Step == "west/partition/bank-2" && strings.Contains(e.Message, "north/bank-1") {
				waited = true
				if !f.clusters["east"].refusedUntil.IsZero() {
					t.Error("evictions are still refused")
				}
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if !waited || f.mostDown != 1 {
			t.Errorf("waited: %t; %d replicas were down at once", waited, f.mostDown)
		}
		f.settled(two)
	})
}

// The run is paused after it blocks evictions, but before it lowers the partition.
func TestEvictionsWhilePaused(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		c := f.prepare(two, "update")
		say := func(pause bool) {
			f.clusters["north"].record.Control.Pause = &regions.Pause{On: pause, At: f.now()}
			f.changes++
		}
		paused, waited := false, false
		c.on = func(e rollout.Event) { waited = waited || strings.Contains(e.Message, "quorate resume") }
		c.fault = func(op string, _ int) fault {
			if op != "set-rollout" || paused {
				return fine
			}
			paused = true
			say(true)
			f.after(time.Hour, func() {
				if !f.clusters["north"].refusedUntil.IsZero() {
					t.Error("a paused run refuses evictions")
				}
				say(false)
			})
			return changed
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if !waited {
			t.Error("the run was not paused")
		}
		f.settled(two)
	})
}
