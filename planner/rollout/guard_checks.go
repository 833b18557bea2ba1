package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file runs the planner's safety checks (planner.StepCheck) immediately before a step's write. The guard calls them, and
// journalIntent calls them for a step that does not use the guard, so no step can omit them.

const (
	// checkRetryWindow is how long a failed query is retried before the run stops.
	checkRetryWindow = time.Minute
	// lostClusterTimeout limits the attempt to read a cluster that the user declared lost.
	lostClusterTimeout = 5 * time.Second
)

// CheckError is the error of a run that stopped because a safety check was unsafe or unknown when it was repeated.
type CheckError struct {
	// Refusals are the unsafe results. If there are none, Unknown has the checks whose queries kept failing.
	Refusals []planner.Refusal
	Unknown  []planner.UnknownResult
	// Unchanged is set if the run stopped before its first step.
	Unchanged bool
}

func (e *CheckError) Error() string {
	reasons := lists.Map(e.Refusals, func(r planner.Refusal) string { return texts.SafeLine(r.Message) + " [" + r.Code + "]" })
	text := "refused: " + summarisePending(reasons)
	if len(reasons) == 0 {
		text = summarisePending(lists.Map(e.Unknown, planner.UnknownResult.String))
	}
	if e.Unchanged {
		text += " (nothing was changed)"
	}
	return text
}

// Is matches ErrOutdated for an unsafe result, because the check passed when the plan was built.
func (e *CheckError) Is(target error) bool { return target == ErrOutdated && len(e.Refusals) > 0 }

func (e *CheckError) hint() string {
	if len(e.Refusals) == 0 {
		return e.Unknown[0].Hint()
	}
	if hint := e.Refusals[0].Hint; hint != "" {
		return texts.SafeLine(hint)
	}
	return "re-run the command to create a new plan"
}

// stepPermit records how far a step's safety checks have got.
type stepPermit struct {
	checked bool // the checks have passed, and the step has not waited since
	healthy bool // the step has verified that the deployment is healthy
	// settled is set once journalIntent must no longer check: the guard does that itself, or a write is acknowledged and the step has to
	// finish.
	settled      bool
	loans        int       // how often the step has lent the lock to a node drain
	blockedSince time.Time // when a retried result first blocked the step
	wasBlocked   bool      // the last evaluation had a refusal or such a result
}

// stepPermits has the permit of each step, by ID.
type stepPermits struct {
	mu     sync.Mutex
	byStep map[string]stepPermit
	warned map[string]bool // the unknown results that the run has reported
}

// updatePermit returns the step's permit after the change, which may be nil.
func (b stepBase) updatePermit(change func(*stepPermit)) stepPermit {
	all := &b.run.permits
	all.mu.Lock()
	defer all.mu.Unlock()
	permit := all.byStep[b.step.ID]
	if change != nil {
		change(&permit)
		all.byStep[b.step.ID] = permit
	}
	return permit
}

func (b stepBase) settlePermit() { b.updatePermit(func(p *stepPermit) { p.settled = true }) }

func (b stepBase) newStepCheck() planner.StepCheck {
	return planner.StepCheck{Plan: b.run.plan, Step: b.step, Departing: b.run.expectedDown.removalProgress()}
}

// requirePermit runs the step's safety checks unless they have just passed. A step that takes replicas down gets the whole guard.
func (b stepBase) requirePermit(ctx context.Context) error {
	permit, check := b.updatePermit(nil), b.newStepCheck()
	switch {
	case permit.settled || permit.checked:
		return nil
	case !permit.healthy && b.run.plan.NeedsGuard(b.step):
		return b.disruptionGuard().runWhenSafe(ctx, b.step.Disrupts, func(context.Context, clusterSnapshot) error { return nil })
	case !check.HasChecks():
		return nil
	}
	err := b.waiter().pollUntil(ctx, waitSpec{
		clusters: b.run.activeClusters(), timeout: b.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := b.run.observeAll(ctx, b.run.activeClusters())
			if err != nil {
				return nil, err
			}
			return b.evaluateChecks(check, b.collectEvidence(ctx, check, seen))
		},
	})
	b.updatePermit(func(p *stepPermit) { p.checked = err == nil })
	return err
}

// collectEvidence returns the planner's input for the step's checks.
func (b stepBase) collectEvidence(ctx context.Context, check planner.StepCheck, seen clusterSnapshot) planner.Input {
	in := b.plannerInput(seen)
	if !check.HasChecks() {
		return in
	}
	kinds := check.Evidence(in)
	if slices.Contains(kinds, evidence.Reports) {
		in.Observed = append(in.Observed, b.observeLostClusters(ctx)...)
	}
	queries := b.newCollector()
	queries.ConfigMapClusters = check.TargetClusters()
	return queries.Collect(ctx, in, b.run.plan, kinds...)
}

func (b stepBase) plannerInput(seen clusterSnapshot) planner.Input {
	return b.withObservations(planner.Input{
		Topology: b.run.Topology, Profile: b.run.Profile, Desired: b.run.Desired, PreviousTemplates: b.run.PreviousTemplates,
		Evidence: evidence.Log{},
	}, seen)
}

func (b stepBase) newCollector() collector.Collector {
	c := collector.Collector{Database: b.databaseClient().client(), ConfigMap: b.run.ConfigMaps.ConfigMap}
	c.Database.Forbidden = func(err error) bool { return errors.Is(err, ErrForbidden) }
	return c
}

// withObservations returns the input with a newer read of the clusters. The member list comes from the database, so it is kept.
func (b stepBase) withObservations(in planner.Input, seen clusterSnapshot) planner.Input {
	var members regions.DatabaseMembers
	if len(in.Observed) > 0 {
		members = in.Observed[0].State.Members
	}
	in.Now, in.Observed = b.run.Now(), lists.Map(seen.sortedStates(), func(state regions.ClusterState) planner.Observation {
		if members != nil {
			state.Members = members
		}
		return planner.Observation{Cluster: state.Cluster, State: state}
	})
	return in
}

// observeLostClusters tries the lost clusters again, even those that were unreachable when the plan was built. It omits the ones that
// still are, and a context that points to another cluster.
func (b stepBase) observeLostClusters(ctx context.Context) (out []planner.Observation) {
	ctx, cancel := b.run.Clock.WithTimeout(ctx, lostClusterTimeout)
	defer cancel()
	recovery := b.run.plan.Recovery
	for _, state := range b.run.Ports.observeReachable(ctx, recovery.Lost).sortedStates() {
		isSame := func(l planner.RemovedClusterView) bool { return l.Name == state.Cluster && l.UID == state.UID }
		if slices.Contains(recovery.Stopped, state.Cluster) || slices.ContainsFunc(b.run.plan.RemovedClusters, isSame) {
			out = append(out, planner.Observation{Cluster: state.Cluster, State: state})
		}
	}
	return out
}

// evaluateChecks returns what the step has to wait for, or the error that stops it.
func (b stepBase) evaluateChecks(check planner.StepCheck, in planner.Input) ([]string, error) {
	if !check.HasChecks() {
		return nil, nil
	}
	result := check.Evaluate(in)
	if len(result.Refusals) > 0 {
		b.updatePermit(func(p *stepPermit) { p.wasBlocked = true })
		b.run.recordSafetyChecks(false)
	}
	switch {
	case !result.MayPass():
		return nil, &CheckError{Refusals: result.Refusals}
	case len(result.Refusals) > 0:
		return describeBlockers(result), nil
	case len(result.Blocking()) == 0:
		b.warnOfUnknownResults(result.Unknown)
	}
	return b.retryOrStop(result)
}

// retryOrStop returns a result that is not safe as pending for checkRetryWindow, and then as an error.
func (b stepBase) retryOrStop(result planner.CheckResult) ([]string, error) {
	missing, now := describeBlockers(result), b.run.Now()
	if b.updatePermit(nil).wasBlocked || len(missing) > 0 {
		b.run.recordSafetyChecks(len(missing) == 0) // the plan's fault tolerance may no longer hold
	}
	permit := b.updatePermit(func(p *stepPermit) {
		if p.wasBlocked = len(missing) > 0; !p.wasBlocked {
			p.blockedSince = time.Time{}
		} else if p.blockedSince.IsZero() {
			p.blockedSince = now
		}
	})
	if len(missing) > 0 && now.Sub(permit.blockedSince) >= min(checkRetryWindow, b.waitTimeout()/2) {
		return nil, &CheckError{Refusals: result.Refusals, Unknown: result.Blocking()}
	}
	return missing, nil
}

func describeBlockers(result planner.CheckResult) []string {
	return slices.Concat(
		lists.Map(result.Refusals, func(r planner.Refusal) string {
			return fmt.Sprintf("the step to become safe (%s)", texts.SafeLine(strings.TrimSuffix(r.Message, ".")))
		}),
		lists.Map(result.Blocking(), func(u planner.UnknownResult) string { return "a query to succeed: " + u.String() }))
}

// warnOfUnknownResults reports once per run what was not checked, unless the plan has said so.
func (b stepBase) warnOfUnknownResults(results []planner.UnknownResult) {
	for _, u := range results {
		isShown := slices.ContainsFunc(b.run.plan.Unknown, func(shown planner.UnknownResult) bool {
			return shown.Check == u.Check && (shown.Assumed || shown.Status == evidence.Unsupported)
		})
		b.run.permits.mu.Lock()
		isShown, b.run.permits.warned[u.Check] = isShown || b.run.permits.warned[u.Check], true
		b.run.permits.mu.Unlock()
		if !isShown {
			b.emitNote(u.String() + ". The step runs without this check")
		}
	}
}
