// Package rollout runs a plan.
//
// For every step: observe (is it done already? then skip it, and say so), guard (does the run have the lock? does live
// health still allow the step?), journal the intent, act, verify by watching, journal the outcome. A wait always says
// what it waits for.
//
// The engine never trusts the plan's picture of health, only fresh consistent reads of every cluster taken right before
// a disruptive write. It writes under resourceVersion and UID preconditions, so a decision made on an old picture fails
// instead of acting. And every act is idempotent, so after a crash at any instant the same plan, or a new one, goes on
// from what is there.
package rollout

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// ErrStopped ends a run that was asked to stop after the current step. The same
// command goes on later.
var ErrStopped = errors.New("stopped after the current step, as requested")

// Work is what a run needs besides its plan.
type Work struct {
	Run      string // the run's ID, unique
	Topology *regions.Topology
	Profile  kustomize.Profile
	Desired  map[string][]map[string]any // built objects, per cluster
	Slots    []regions.ReplicaID
	// Templates are the pod templates that were planned (planner.PlannedTemplates): nothing else is rolled out. For a
	// pool that is missing here, it is the first template that its controller sees.
	Templates planner.Templates
	// Former are the templates of the topology on record, for pods that run without a StatefulSet
	// (planner.NeedsFormer).
	Former planner.Templates
	// By says, for the record, who runs it, by which command and version of quorate; the engine adds the rest.
	By regions.RunRecord
	// Changes are what the plan sets out to change (planner.WhatChanges), for the clusters to keep.
	Changes []regions.Change
	// TopologyText is the topology that By.Topology identifies, for the clusters to keep; empty: they keep none.
	TopologyText string
	// Trusted says whom the replicas trust, for clusters that do not have that on record (planner.TrustUnrecorded).
	Trusted map[string]string
	// Stop, once it is closed, asks the run to end after the current step.
	Stop <-chan struct{}
	// LeaseTTL is how long a dead run keeps others out.
	LeaseTTL time.Duration
	// Term is what the clusters said of former runs when the plan was made.
	Term regions.Term
	// Heartbeat is how often a wait repeats what it waits for; 0: every 30 seconds.
	Heartbeat time.Duration
	// GoesOn tells whether a new plan would make progress in the other clusters while one does not answer. The run then
	// ends, so that its caller can make that plan; nil: it waits for the cluster as long as for anything else.
	GoesOn func(ctx context.Context, silent string) bool
	// ByHand says that no caller makes that plan by itself. The run then goes on waiting, and says that the same
	// command would go on.
	ByHand bool
}

// execution is one run of one plan.
type execution struct {
	Ports
	Work
	plan        *planner.Plan
	fleet       *fleet
	lock        *lock
	noEvictions noEvictions
	broken      broken
	told        *history
	copies      copies
	judged      judged
	looks       looks
	excused     excused

	mu     sync.Mutex
	number map[string]int             // step → its place
	due    map[string]bool            // StatefulSets whose overlay is still to be applied, as cluster/name
	sizes  map[string]int             // the most replicas that each StatefulSet had
	made   map[string]bool            // StatefulSets that this run made, as cluster/name
	anew   map[string]bool            // StatefulSets that this run is deleting around their pods, to make them anew
	first  map[string]map[string]any  // the first pod template seen of each StatefulSet whose template the plan does not know
	again  map[regions.ReplicaID]bool // replicas that this run has started again
	// offlineOnly has the StorageClasses whose driver refused to expand an attached volume during this run, as cluster/class.
	offlineOnly map[string]bool
	// placed has the rules of the database once the run has seen its data spread; nil: those of the plan hold.
	placed atomic.Pointer[[]regions.Replication]
}

// Run executes the plan to its end, or says where it stopped and what to do. The
// plan must not be refused. Clusters that did not answer when it was made are left alone, and their replicas count as down.
func Run(ctx context.Context, ports Ports, work Work, plan *planner.Plan) error {
	if len(plan.Refusals) > 0 {
		return fmt.Errorf("cannot run a refused plan: %s", regions.OneLine(plan.Refusals[0].Message))
	}
	if plan.ReadOnly {
		return errors.New("cannot run a plan that was created with --read-only")
	}
	x := &execution{
		Ports: ports, Work: work, plan: plan, fleet: newFleet(), number: map[string]int{},
		due: dueSets(plan), sizes: map[string]int{}, made: map[string]bool{}, first: map[string]map[string]any{},
		again: map[regions.ReplicaID]bool{}, anew: map[string]bool{}, offlineOnly: map[string]bool{},
		noEvictions: noEvictions{told: map[string]bool{}},
	}
	x.lock = newLock(x.Now, x.LeaseTTL)
	x.told = newHistory(x)
	x.excused.expect(plan)
	x.copies.expect(work.Profile.Hooks.Gate, plan)
	for i, s := range plan.Steps {
		x.number[s.ID] = i + 1
	}
	started := x.Now()
	if err := x.Journal.Append(journal.Entry{Event: journal.RunStarted, Detail: plan.Digest}); err != nil {
		return err
	}
	x.emit(Event{Type: EventRunStart, Total: len(plan.Steps), Message: plan.Digest})
	err := x.run(ctx)
	detail := "done"
	if err != nil {
		detail = err.Error()
	}
	x.emit(Event{Type: EventRunEnd, Message: detail, Elapsed: x.Now().Sub(started), Total: len(plan.Steps)})
	return errors.Join(err, x.Journal.Append(journal.Entry{Event: journal.RunEnded, Detail: detail}))
}

// run does the preamble (namespaces, then Leases), the steps and the epilogue.
func (x *execution) run(asked context.Context) error {
	ctx, abort := context.WithCancelCause(asked)
	cancel := func() { abort(nil) }
	defer cancel()
	if err := x.namespaces(ctx); err != nil {
		return err
	}
	x.Ports = locked{x.Ports, x.lock}.writers() // before Leases are renewed beside the steps
	x.Records = carrying{x.Records, x.told}
	release, err := x.takeLock(ctx)
	if err != nil {
		return err
	}
	defer release()
	defer x.releaseEvictions(ctx)
	defer x.revertFaultsOnExit(ctx)
	wait := x.fleet.follow(ctx, x.Ports, x.clusters())
	telling := x.Clock.Group()
	telling.Go(func() error { x.tellHealth(ctx); return nil })
	telling.Go(func() error { x.guardSets(ctx, abort); return nil })
	telling.Go(func() error { x.wakeAtStop(ctx); return nil })
	defer func() { cancel(); wait(); _ = telling.Wait() }()
	x.told.starts(ctx)
	x.recordTrustedCAs(ctx)
	err = x.markUnverified(ctx)
	if err == nil {
		err = x.execute(ctx)
	}
	if err == nil {
		err = x.lastLook(ctx)
	}
	x.told.end(asked, err)
	if err == nil {
		err = x.markInstalled(ctx)
	}
	if err == nil {
		err = x.markVerified(ctx)
	}
	defer x.told.ends(asked, err)()
	if err != nil {
		return x.account(ctx, err)
	}
	return nil
}

// namespaces runs the namespace steps: Leases need a namespace to live in.
func (x *execution) namespaces(ctx context.Context) error {
	for _, s := range x.plan.Steps {
		if !s.Traits().First {
			continue
		}
		if err := x.step(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// clusters lists those that the run works on, in the plan's order: they answered when the plan was made, and are not
// evacuated. One that leaves is among them until its Lease goes.
func (x *execution) clusters() []string {
	out := make([]string, 0, len(x.plan.Clusters))
	for _, c := range x.plan.Clusters {
		if c.Reachable && !c.Evacuated && !x.lock.hasLeft(c.Name) {
			out = append(out, c.Name)
		}
	}
	return out
}

// markInstalled records that the first installation ended, in every cluster: from
// then on the promises are in force even while nothing serves.
func (x *execution) markInstalled(ctx context.Context) error {
	if x.plan.Promise.InForce || x.plan.Destroys || x.plan.Discards {
		return nil // the apply step recorded it
	}
	if err := x.Journal.Append(journal.Entry{
		Event: journal.StepIntended, Step: "installed", Detail: "record the installation",
	}); err != nil {
		return err
	}
	for _, cluster := range x.clusters() {
		err := x.Records.Update(ctx, cluster, func(r *regions.Record) error {
			r.Database.Installed, r.Database.Unverified = x.Run, ""
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the installation in the state ConfigMap in %s (the next apply retries this): %w", cluster, err)
		}
	}
	return x.Journal.Append(journal.Entry{Event: journal.StepDone, Step: "installed"})
}

// timeout is the deadline of each wait.
func (x *execution) timeout() time.Duration { return x.Topology.Spec.Rollout.TimeoutDuration() }

func (x *execution) emit(e Event) {
	e.Time, e.Run = x.Now(), x.Run
	x.told.take(e)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.Emit(e)
}

func (x *execution) stepEvent(t EventType, s planner.Step, message string) Event {
	return Event{
		Type: t, Step: s.ID, Kind: string(s.Kind), Cluster: s.Cluster,
		Number: x.number[s.ID], Total: len(x.plan.Steps), Message: message,
	}
}
