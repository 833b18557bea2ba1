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

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
)

// ErrStopped is the error of a run that was asked to stop after the current step. Re-running the command resumes it.
var ErrStopped = errors.New("stopped after the current step, as requested")

// RunConfig is what a run needs besides its plan.
type RunConfig struct {
	Run      string // a unique run ID
	Topology *regions.Topology
	Profile  profiles.Profile
	Desired  map[string][]map[string]any // built objects, per cluster
	Slots    []regions.ReplicaID
	// Templates are the planned pod templates ([planner.PlannedTemplates]); no others are rolled out. For a pool without an entry, the
	// first template that its controller observes is used.
	Templates planner.PodTemplates
	// PreviousTemplates has the pod templates of the recorded topology, for adopting orphaned pods ([planner.NeedsPreviousTemplates]).
	PreviousTemplates planner.PodTemplates
	// By identifies the user, command and quorate version for the run history. The engine fills in the rest.
	By regions.RunRecord
	// Changes are the plan's intended changes ([planner.IntendedChanges]), for the run history.
	Changes []regions.Change
	// TopologyText is the topology that By.Topology identifies, for the run history. If empty, none is stored.
	TopologyText string
	// Trusted has the replicas' CA bundle for each cluster that has not recorded it ([planner.UnrecordedTrustBundles]).
	Trusted map[string]string
	// Closing Stop asks the run to stop after the current step.
	Stop <-chan struct{}
	// LeaseTTL is how long a crashed run blocks other runs.
	LeaseTTL time.Duration
	// Term is the lock's term as observed at planning time.
	Term regions.Term
	// Heartbeat is how often a wait repeats its message. The default is 30 seconds.
	Heartbeat time.Duration
	// CanContinueWithout reports whether a new plan would make progress while the given cluster is unreachable. If so, the run stops so
	// that its caller can build that plan. If nil, the run waits for the cluster until the usual timeout.
	CanContinueWithout func(ctx context.Context, cluster string) bool
	// IsContinuedManually means that the caller does not build that plan automatically. The run then keeps waiting, and reports that
	// re-running the command would continue.
	IsContinuedManually bool
	// CheckTestWrite, if set, fails until the database has acknowledged one of a drill's test writes. The drill waits for that.
	CheckTestWrite func() error
	// Owner, if set, stops the run unless the deployment belongs to this Terraform state once the lock is held.
	Owner *ownership.Claim
	// SkipPreflight skips the check of a backup repository, which a temporary pod may be unable to reach.
	SkipPreflight bool
}

// planExecution is one run of one plan.
type planExecution struct {
	Ports
	RunConfig
	plan              *planner.Plan
	watchCache        *watchCache
	lock              *deploymentLock
	evictionBlock     evictionBlock
	activeFaults      activeFaults
	history           *historyRecorder
	replication       replicationTracker
	health            healthReporter
	verifiedTemplates verifiedTemplates
	fullRestart       *fullRestartBaseline // nil until a full restart deletes the pods
	sharedReads       sharedReads
	expectedDown      expectedDown
	reachability      reachabilityProofs
	permits           stepPermits
	// hasProgressed is set if a step has finished since the plan was last built again.
	hasProgressed atomic.Bool
	runningSteps  atomic.Int32
	waitedForLock atomic.Bool
	loans         lockLoans
	// isDrain is set if the eviction webhook runs the guard.
	isDrain bool

	mu             sync.Mutex
	stepNumbers    map[string]int             // step ID → position, from 1
	pendingApply   map[string]bool            // StatefulSets whose overlay is still to be applied, as cluster/name
	maxReplicas    map[string]int             // the highest replica count seen for each StatefulSet
	created        map[string]bool            // StatefulSets that this run created, as cluster/name
	recreating     map[string]bool            // StatefulSets that this run is recreating without deleting their pods
	firstTemplates map[string]map[string]any  // the first pod template seen, if the plan has none
	startedByRun   map[regions.ReplicaID]bool // missing replicas that this run has started
	// offlineOnly has the StorageClasses whose driver refused to expand an attached volume during this run, as cluster/class.
	offlineOnly map[string]bool
	// rebalancedRules replaces the plan's replication rules once the run has seen the data rebalanced.
	rebalancedRules atomic.Pointer[[]regions.ReplicationRule]
}

// Run executes a plan, or returns where it stopped and what to do next. The plan must have no refusals. Clusters that were unreachable at
// planning time are skipped, and their replicas count as down.
func Run(ctx context.Context, ports Ports, config RunConfig, plan *planner.Plan) error {
	if len(plan.Refusals) > 0 {
		return fmt.Errorf("cannot run a refused plan: %s", texts.SafeLine(plan.Refusals[0].Message))
	}
	if plan.ReadOnly {
		return errors.New("cannot run a plan that was created with --read-only")
	}
	x := newPlanExecution(ports, config, plan)
	started := x.Now()
	if err := x.Journal.Append(journal.Entry{Event: journal.RunStarted, Detail: plan.Digest}); err != nil {
		return err
	}
	x.emitEvent(Event{Type: EventRunStart, Total: len(plan.Steps), Message: plan.Digest})
	err := x.runPlan(ctx)
	detail := "done"
	if err != nil {
		detail = err.Error()
	}
	end := Event{Type: EventRunEnd, Message: detail, Elapsed: x.Now().Sub(started), Total: len(plan.Steps)}
	if stopped, isCheck := errors.AsType[*CheckError](err); isCheck {
		end.Checks = &planner.CheckResult{Refusals: stopped.Refusals, Unknown: stopped.Unknown}
	}
	if errors.As(err, new(archive.GapError)) {
		end.Code = archive.CodeWALMissing
	}
	x.emitEvent(end)
	return errors.Join(err, x.Journal.Append(journal.Entry{Event: journal.RunEnded, Detail: detail}))
}

func newPlanExecution(ports Ports, config RunConfig, plan *planner.Plan) *planExecution {
	x := &planExecution{
		Ports: ports, RunConfig: config, plan: plan, watchCache: newWatchCache(), stepNumbers: map[string]int{},
		pendingApply: statefulSetsToApply(plan), maxReplicas: map[string]int{}, created: map[string]bool{},
		firstTemplates: map[string]map[string]any{},
		startedByRun:   map[regions.ReplicaID]bool{}, recreating: map[string]bool{}, offlineOnly: map[string]bool{},
		evictionBlock: evictionBlock{warned: map[string]bool{}},
		permits:       stepPermits{byStep: map[string]stepPermit{}, warned: map[string]bool{}},
	}
	x.lock = newDeploymentLock(x.Now, x.LeaseTTL)
	x.history = newHistoryRecorder(x)
	x.expectedDown.initFromPlan(plan)
	x.replication.initFromPlan(config.Profile.Hooks.HealthCheck, plan)
	for i, s := range plan.Steps {
		x.stepNumbers[s.ID] = i + 1
	}
	return x
}

// runPlan creates the namespaces, acquires the lock, runs the steps and records the result.
func (x *planExecution) runPlan(parent context.Context) error {
	ctx, abort := context.WithCancelCause(parent)
	cancel := func() { abort(nil) }
	defer cancel()
	if err := x.createNamespaces(ctx); err != nil {
		return err
	}
	x.Ports = lockCheckedPorts{x.Ports, x.lock}.wrapWriters() // before the Lease renewals start to read x.Ports
	x.State = stateWriterWithProgress{restoreGuard{x.State, x}, x.history}
	release, err := x.acquireLock(ctx)
	if err != nil {
		return err
	}
	defer release()
	defer x.releaseEvictionBlock(ctx)
	defer x.revertFaultsOnExit(ctx)
	wait := x.watchCache.startWatches(ctx, x.Ports, x.activeClusters())
	background := x.Clock.Group()
	background.Go(func() error { x.emitHealthEvents(ctx); return nil })
	background.Go(func() error { x.wakeWaitersOnStop(ctx); return nil })
	defer func() { cancel(); wait(); _ = background.Wait() }()
	x.awaitEvictedReplicas(ctx)
	if err := x.recheckPlanUnderLock(ctx); err != nil {
		return x.newStoppedError(ctx, err) // the history has no entry for a run that changed nothing
	}
	background.Go(func() error { x.abortOnStatefulSetDrift(ctx, abort); return nil })
	x.history.recordRunStart(ctx)
	x.recordTrustedCAs(ctx)
	err = x.recordOwnerBeforeApply(ctx)
	if err == nil {
		err = x.markVerificationPending(ctx)
	}
	if err == nil {
		err = x.attributeToDrain(x.runStepGraph(ctx))
	}
	if err == nil {
		err = x.verifyFinalState(ctx)
	}
	if err == nil {
		x.awaitFinalReadiness(ctx)
		err = x.verifyFinalQuorum(ctx)
	}
	var gap *archive.GapError
	if err == nil {
		gap, err = x.queryRestoreGap(ctx)
	}
	x.history.setOutcome(parent, err)
	if err == nil {
		err = x.markInstalled(ctx)
	}
	if err == nil {
		err = x.markVerificationDone(ctx)
	}
	defer x.history.recordRunEnd(parent, err)()
	if err != nil {
		return x.newStoppedError(ctx, x.explainFullRestartError(err))
	}
	if gap != nil { // the installation is recorded as complete, because nothing is left to resume
		return *gap
	}
	return nil
}

// createNamespaces runs before the lock is acquired, because a Lease needs a namespace.
func (x *planExecution) createNamespaces(ctx context.Context) error {
	for _, s := range x.plan.Steps {
		if !s.Traits().First {
			continue
		}
		if err := x.runStep(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// activeClusters returns the clusters that were reachable at planning time and are not evacuated, in plan order. A removed cluster is
// included until its Lease is retired.
func (x *planExecution) activeClusters() []string {
	out := make([]string, 0, len(x.plan.Clusters))
	for _, c := range x.plan.Clusters {
		if c.Reachable && !c.Evacuated && !x.lock.isLeaseRetired(c.Name) {
			out = append(out, c.Name)
		}
	}
	return out
}

// markInstalled records in every cluster that the first installation has finished. From then on the survival goal applies, even while no
// replica serves.
func (x *planExecution) markInstalled(ctx context.Context) error {
	if !x.plan.Lifecycle().IsNew() || x.plan.Destroys || x.plan.Discards || x.onlyRecordsOwner() {
		return nil // the apply step recorded it
	}
	if err := x.Journal.Append(journal.Entry{
		Event: journal.StepIntended, Step: "installed", Detail: "record the installation",
	}); err != nil {
		return err
	}
	for _, cluster := range x.activeClusters() {
		err := x.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			r.Database.Installed, r.Database.Unverified = x.Run, ""
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the installation in the state ConfigMap in %s (the next apply retries this): %w", cluster, err)
		}
	}
	return x.Journal.Append(journal.Entry{Event: journal.StepDone, Step: "installed"})
}

func (x *planExecution) waitTimeout() time.Duration { return x.Topology.Spec.Rollout.TimeoutDuration() }

func (x *planExecution) emitEvent(e Event) {
	e.Time, e.Run = x.Now(), x.Run
	x.history.trackEvent(e)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.Emit(e)
}

func (x *planExecution) newStepEvent(t EventType, s planner.Step, message string) Event {
	return Event{
		Type: t, Step: s.ID, Kind: string(s.Kind), Cluster: s.Cluster,
		Number: x.stepNumbers[s.ID], Total: len(x.plan.Steps), Message: message,
	}
}
