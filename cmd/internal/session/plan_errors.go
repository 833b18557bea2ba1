package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// VerifyClusterIdentities returns an error if a context points to a different cluster than the recorded one. In an evacuated region, it
// instead marks the cluster as unreachable in observed.
func (w *Clusters) VerifyClusterIdentities(observed []planner.Observation) error {
	in := w.PlanInput(observed)
	copy(observed, planner.MaskUnusableClusters(in))
	var problems *multierror.Error
	for _, r := range in.WrongClusters() {
		problems = multierror.Append(problems, errors.New(texts.SafeLine(r.Message+"; "+r.Hint)))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.UnsafePlan(err)
	}
	return nil
}

// UnreachableError names the unreachable clusters with the reasons. It returns nil if all are reachable.
func UnreachableError(observed []planner.Observation) error {
	return newUnreachableError(observed, func(o planner.Observation) string {
		return fmt.Sprintf("%s (%s)", o.Cluster, texts.SafeLine(o.Unreachable))
	})
}

// BriefUnreachableError is UnreachableError without the reasons, for callers that have already printed them.
func BriefUnreachableError(observed []planner.Observation) error {
	return newUnreachableError(observed, func(o planner.Observation) string { return o.Cluster })
}

func newUnreachableError(observed []planner.Observation, describe func(planner.Observation) string) error {
	var unreachable []string
	for _, o := range observed {
		if o.Unreachable != "" {
			unreachable = append(unreachable, describe(o))
		}
	}
	if len(unreachable) == 0 {
		return nil
	}
	return failure.UnreachableClusters(fmt.Errorf("unreachable: %s", strings.Join(unreachable, ", ")))
}

// CheckPlanRunnable returns an error if the plan is refused. The error blames unreachable clusters if they may be the only cause.
func CheckPlanRunnable(plan *planner.Plan) error {
	codes := lists.Map(plan.Refusals, func(r planner.Refusal) string { return r.Code })
	if len(codes) == 0 {
		return nil
	}
	if unreachable := plan.UnreachableClusters(); len(unreachable) > 0 && !plan.IsRefusedRegardlessOfOutage() {
		names := strings.Join(unreachable, ", ")
		err := failure.UnreachableClusters(fmt.Errorf("cannot proceed while a cluster is unreachable: %s", names))
		next := "re-run the command when " + names + " can be reached"
		if slices.Contains(codes, "no-majority") {
			next += ". If the outage continues, run `quorate status`, and see `quorate explain guides/disaster-recovery`"
			err = failure.WithHint(err, next)
		}
		return WithRestoreRegionsHint(err, plan.RestorableRegions(), next)
	}
	if terminating := plan.ClustersWithTerminatingNamespace(); len(terminating) > 0 {
		next := "re-run the command when the namespace has been deleted"
		if !plan.Destroys {
			next += ". Alternatively, run `quorate apply`, which waits for the deletion"
		}
		return failure.WithHint(failure.UnreachableClusters(fmt.Errorf("cannot proceed while the namespace is being deleted in %s",
			strings.Join(terminating,
				", "))), next)
	}
	if plan.HasOnlyTransientRefusals() {
		return failure.WithHint(failure.UnreachableClusters(errors.New("cannot proceed yet (nothing was changed)")),
			"re-run the command later")
	}
	slices.Sort(codes)
	return failure.UnsafePlan(fmt.Errorf("refused: %s (nothing was changed)", strings.Join(slices.Compact(codes), ", ")))
}

// DeferredStepsError returns an error if the plan omits work, for example in unreachable clusters, so that the deployment will not match
// the topology after the run.
func DeferredStepsError(plan *planner.Plan) error {
	unreachable, terminating := plan.UnreachableClusters(), plan.ClustersWithTerminatingNamespace()
	_, isSwitchover := plan.Request.(planner.Switchover) // it has no step if the target is the leader already
	unknown := slices.IndexFunc(plan.Unknown, func(u planner.UnknownResult) bool { return u.Defers })
	switch {
	case unknown >= 0:
		u := plan.Unknown[unknown]
		return failure.WithHint(failure.UnreachableClusters(errors.New("some steps were deferred, because "+u.String())), u.Hint())
	case len(plan.Held) == 0 && (len(unreachable)+len(terminating) == 0 || isSwitchover ||
		slices.ContainsFunc(plan.Steps, completesRequest)):
		return nil
	case len(unreachable) == 0 && len(terminating) > 0:
		return newDeferredError(fmt.Errorf("some steps were deferred because the namespace is being deleted in %s",
			strings.Join(terminating, ", ")), plan,
			"re-run the command when the namespace has been deleted")
	case len(unreachable)+len(plan.EvacuatedRegions()) == 0 && len(plan.ToReplace) > 0:
		return failure.WithHint(failure.UnreachableClusters(errors.New("some steps were deferred until "+plan.DeferredUntil())),
			"run `quorate replace "+plan.ToReplace[0].String()+"`. To list all replicas that need replacing, run `quorate status`")
	case len(unreachable)+len(plan.EvacuatedRegions())+len(plan.DisksAtRisk) == 0 && plan.DeferredUntil() != "":
		return failure.WithHint(failure.UnreachableClusters(errors.New("some steps were deferred")),
			"re-run the command when "+plan.DeferredUntil())
	case len(unreachable)+len(plan.EvacuatedRegions()) == 0:
		return failure.WithHint(failure.UnreachableClusters(errors.New("some steps were deferred because volumes are at risk of "+
			"deletion: some "+
			"replicas have a terminating or lost PVC")),
			"run `quorate plan` and follow its notes")
	case len(unreachable) == 0:
		evacuated := plan.EvacuatedRegions()
		return failure.WithHint(failure.UnreachableClusters(fmt.Errorf("some steps were deferred because %s is evacuated",
			strings.Join(evacuated, ", "))),
			"end the evacuation with "+planner.RestoreRegionsHint(evacuated))
	}
	return newDeferredError(fmt.Errorf("some steps were deferred because these clusters could not be reached: %s",
		strings.Join(unreachable, ", ")), plan,
		"re-run the command when "+strings.Join(unreachable, ", ")+" can be reached")
}

// completesRequest reports whether the step does what the user asked for, even if a cluster is unreachable.
func completesRequest(s planner.Step) bool { return s.Traits().Completes || s.Payload.Replaces }

func newDeferredError(err error, plan *planner.Plan, rerunHint string) error {
	return WithRestoreRegionsHint(failure.WithHint(failure.UnreachableClusters(err), rerunHint), plan.RestorableRegions(), rerunHint)
}

// WithRestoreRegionsHint advises restoring evacuated regions before waiting for unreachable clusters: without both, the database may have
// no quorum.
func WithRestoreRegionsHint(err error, evacuated []string, then string) error {
	if err == nil || len(evacuated) == 0 {
		return err
	}
	return failure.WithHint(err, "end the evacuation with "+planner.RestoreRegionsHint(evacuated)+". Then "+then)
}

// ValidateExcludedRegions rejects --exclude-region for reachable or unknown regions. It ignores a region that has since been removed, so
// that the command that removed it can be re-run.
func (w *Clusters) ValidateExcludedRegions(observed []planner.Observation) error {
	var problems *multierror.Error
	reachable := planner.ReachableClusters(observed)
	for _, region := range w.PartialInput.ExcludedRegions {
		clusters := planner.ClustersInRegions(w.Topology, []string{region})
		switch {
		case len(clusters) == 0 && regions.WasRegionRecorded(planner.ReachableStates(observed), region, load.ParseRecorded):
			w.PartialInput.ExcludedRegions = slices.DeleteFunc(slices.Clone(w.PartialInput.ExcludedRegions),
				func(name string) bool { return name == region })
		case len(clusters) == 0:
			problems = multierror.Append(problems, fmt.Errorf("--exclude-region %s: no such region in the topology", region))
		case !slices.ContainsFunc(clusters, func(c string) bool { return !slices.Contains(reachable, c) }):
			problems = multierror.Append(problems, fmt.Errorf("--exclude-region %s: the region is reachable, and only unreachable "+
				"regions can be excluded. Remove the flag", region))
		}
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.InvalidInput(err)
	}
	return nil
}
