package sync

import (
	"context"
	gosync "sync"
	"time"
)

// Home is the cluster that holds the Lease for leader election.
type Home interface {
	// Answers reports whether the cluster is reachable.
	Answers(ctx context.Context) bool
	// Elect calls lead whenever this process holds the Lease, and onNewLeader whenever another does, until ctx is done.
	Elect(ctx context.Context, lead func(context.Context), heard func(leader string)) error
}

// Turn is a transition in the leader election.
type Turn string

// The election events.
const (
	Runs     Turn = "runs"      // this process starts competing for the Lease
	Leads    Turn = "leads"     // it acquired the Lease
	Ends     Turn = "ends"      // it lost the Lease
	StandsBy Turn = "stands by" // another process holds the Lease
	HomeLost Turn = "home lost" // the home cluster is unreachable; this process writes without the Lease
	HomeBack Turn = "home back" // the Lease applies again
)

// Elected elects one writer with a Lease in the home cluster. While that cluster is unreachable, every process writes.
type Elected struct {
	Home Home
	Tell func(turn Turn, leader string) // receives each event; leader is set for EventStandby
}

var _ Elector = Elected{}

// Lead calls lead whenever this process holds the Lease or the home cluster is unreachable.
func (e Elected) Lead(ctx context.Context, lead func(context.Context)) error {
	lead = inTurn(lead)
	ctx, cancel := context.WithCancel(ctx)
	var alone gosync.WaitGroup
	defer alone.Wait()
	defer cancel()
	alone.Go(func() {
		withoutHome(ctx, e.Home.Answers, func(lost context.Context) {
			e.Tell(HomeLost, "")
			lead(lost)
			if ctx.Err() == nil {
				e.Tell(HomeBack, "")
			}
		})
	})
	e.Tell(Runs, "")
	return e.Home.Elect(ctx, func(ctx context.Context) {
		e.Tell(Leads, "")
		lead(ctx)
		if ctx.Err() != nil {
			e.Tell(Ends, "")
		}
	}, func(leader string) { e.Tell(StandsBy, leader) })
}

const (
	homeAsked = 5 * time.Second
	// homeMissed is how many consecutive probes must fail before writing without the Lease. By then, a leader that cannot renew it has
	// stepped down.
	homeMissed = 4
)

// withoutHome runs lead during each outage of the home cluster, until ctx is done. Such an outage also moves pods, and two writers are
// harmless, whereas none would leave stale records.
func withoutHome(ctx context.Context, answers func(context.Context) bool, lead func(context.Context)) {
	for {
		for missed := 0; missed < homeMissed; missed++ {
			if answers(ctx) {
				missed = -1
			}
			if wait(ctx, nil, homeAsked); ctx.Err() != nil {
				return
			}
		}
		leading, end := context.WithCancel(ctx)
		var led gosync.WaitGroup
		led.Go(func() { lead(leading) })
		for there := false; !there && ctx.Err() == nil; {
			if wait(ctx, nil, homeAsked); ctx.Err() == nil {
				there = answers(ctx)
			}
		}
		end()
		led.Wait()
	}
}

// inTurn wraps lead so that its calls never overlap.
func inTurn(lead func(context.Context)) func(context.Context) {
	turn := make(chan struct{}, 1)
	return func(ctx context.Context) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
			lead(ctx)
		case <-ctx.Done():
		}
	}
}
