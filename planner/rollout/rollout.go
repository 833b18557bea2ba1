// Package rollout is the engine that executes a plan. Start reading at [Run]. step_registry.go maps each kind of step to its
// implementation, guard.go has the safety checks, and port_interfaces.go has the interfaces to the clusters.
//
// Every step has the same stages: observe (skip it if it is already done), guard (check the lock and live health), journal the intent,
// act, verify, and journal the outcome. Every wait reports what it is waiting for.
//
// The engine does not trust the health recorded in the plan. It re-reads every cluster immediately before a disruptive write, and writes
// with resourceVersion and UID preconditions, so a decision based on a stale read fails. Every action is idempotent, so the same plan or
// a new one can resume after a crash at any point.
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

// ErrStopped is the error of a run that was asked to stop after the current step. Re-running the command resumes it.
var ErrStopped = errors.New("stopped after the current step, as requested")

// Work is what a run needs besides its plan.
type Work struct {
	Run      string // a unique run ID
	Topology *regions.Topology
	Profile  kustomize.Profile
	Desired  map[string][]map[string]any // built objects, per cluster
	Slots    []regions.ReplicaID
	// Templates are the planned pod templates ([planner.PlannedTemplates]); no others are rolled out. For a pool without an entry, the
	// first template that its controller observes is used.
	Templates planner.Templates
	// Former has the pod templates of the recorded topology, for adopting orphaned pods ([planner.NeedsFormer]).
	Former planner.Templates
	// By identifies the user, command and quorate version for the run history. The engine fills in the rest.
	By regions.RunRecord
	// Changes are the plan's intended changes ([planner.WhatChanges]), for the run history.
	Changes []regions.Change
	// TopologyText is the topology that By.Topology identifies, for the run history. If empty, none is stored.
	TopologyText string
	// Trusted has the replicas' CA bundle for each cluster that has not recorded it ([planner.TrustUnrecorded]).
	Trusted map[string]string
	// Closing Stop asks the run to stop after the current step.
	Stop <-chan struct{}
	// LeaseTTL is how long a crashed run blocks other runs.
	LeaseTTL time.Duration
	// Term is the lock's term as observed at planning time.
	Term regions.Term
	// Heartbeat is how often a wait repeats its message. The default is 30 seconds.
	Heartbeat time.Duration
	// GoesOn reports whether a new plan would make progress while the given cluster is unreachable. If so, the run stops so that its
	// caller can build that plan. If nil, the run waits for the cluster until the usual timeout.
	GoesOn func(ctx context.Context, silent string) bool
	// ByHand means that the caller does not build that plan automatically. The run then keeps waiting, and reports that re-running the
	// command would continue.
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
	number map[string]int             // step ID → position, from 1
	due    map[string]bool            // StatefulSets whose overlay is still to be applied, as cluster/name
	sizes  map[string]int             // the highest replica count seen for each StatefulSet
	made   map[string]bool            // StatefulSets that this run created, as cluster/name
	anew   map[string]bool            // StatefulSets that this run is recreating without deleting their pods
	first  map[string]map[string]any  // the first pod template seen, if the plan has none
	again  map[regions.ReplicaID]bool // missing replicas that this run has started
	// offlineOnly has the StorageClasses whose driver refused to expand an attached volume during this run, as cluster/class.
	offlineOnly map[string]bool
	// rebalancedRules replaces the plan's replication rules once the run has seen the data rebalanced.
	placed atomic.Pointer[[]regions.Replication]
}

// Run executes a plan, or returns where it stopped and what to do next. The plan must have no refusals. Clusters that were unreachable at
// planning time are skipped, and their replicas count as down.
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

// run creates the namespaces, acquires the lock, runs the steps and records the result.
func (x *execution) run(asked context.Context) error {
	ctx, abort := context.WithCancelCause(asked)
	cancel := func() { abort(nil) }
	defer cancel()
	if err := x.namespaces(ctx); err != nil {
		return err
	}
	x.Ports = locked{x.Ports, x.lock}.writers() // before the Lease renewals start to read x.Ports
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

// namespaces runs before the lock is acquired, because a Lease needs a namespace.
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

// clusters returns the clusters that were reachable at planning time and are not evacuated, in plan order. A removed cluster is included
// until its Lease is retired.
func (x *execution) clusters() []string {
	out := make([]string, 0, len(x.plan.Clusters))
	for _, c := range x.plan.Clusters {
		if c.Reachable && !c.Evacuated && !x.lock.hasLeft(c.Name) {
			out = append(out, c.Name)
		}
	}
	return out
}

// markInstalled records in every cluster that the first installation has finished. From then on the survival goal applies, even while no
// replica serves.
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
