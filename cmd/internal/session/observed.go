package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// WrongClusters returns an error if a context points to a different cluster than the recorded one. In an evacuated region, it instead
// marks the cluster as unreachable in observed.
func (w *Clusters) WrongClusters(observed []planner.Observation) error {
	in := w.Input(observed)
	copy(observed, planner.SetAside(in))
	var problems *multierror.Error
	for _, r := range in.WrongClusters() {
		problems = multierror.Append(problems, errors.New(regions.OneLine(r.Message+"; "+r.Hint)))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.Unsafe(err)
	}
	return nil
}

// Silence names the unreachable clusters with the reasons. It returns nil if all are reachable.
func Silence(observed []planner.Observation) error {
	return silenceOf(observed, func(o planner.Observation) string {
		return fmt.Sprintf("%s (%s)", o.Cluster, regions.OneLine(o.Unreachable))
	})
}

// SilenceShown is UnreachableError without the reasons, for callers that have already printed them.
func SilenceShown(observed []planner.Observation) error {
	return silenceOf(observed, func(o planner.Observation) string { return o.Cluster })
}

func silenceOf(observed []planner.Observation, describe func(planner.Observation) string) error {
	var silent []string
	for _, o := range observed {
		if o.Unreachable != "" {
			silent = append(silent, describe(o))
		}
	}
	if len(silent) == 0 {
		return nil
	}
	return failure.Silent(fmt.Errorf("unreachable: %s", strings.Join(silent, ", ")))
}

// Runnable returns an error if the plan is refused. The error blames unreachable clusters if they may be the only cause.
func Runnable(plan *planner.Plan) error {
	var codes []string
	for _, r := range plan.Refusals {
		codes = append(codes, r.Code)
	}
	if len(codes) == 0 {
		return nil
	}
	if silent := plan.Mute(); len(silent) > 0 && !plan.Firm() {
		return RestoreFirst(failure.Silent(fmt.Errorf("cannot proceed while a cluster is unreachable: %s", strings.Join(silent, ", "))),
			plan.Restorable(), "re-run the command when "+strings.Join(silent, ", ")+" can be reached")
	}
	if going := plan.NamespacesGoing(); len(going) > 0 {
		next := "re-run the command when the namespace has been deleted"
		if !plan.Destroys {
			next += ". Alternatively, run `quorate apply`, which waits for the deletion"
		}
		return failure.Advise(failure.Silent(fmt.Errorf("cannot proceed while the namespace is being deleted in %s", strings.Join(going,
			", "))), next)
	}
	if plan.Early() {
		return failure.Advise(failure.Silent(errors.New("cannot proceed yet (nothing was changed)")),
			"re-run the command later")
	}
	slices.Sort(codes)
	return failure.Unsafe(fmt.Errorf("refused: %s (nothing was changed)", strings.Join(slices.Compact(codes), ", ")))
}

// LeftOut returns an error if the plan omits work, for example in unreachable clusters, so that the deployment will not match the
// topology after the run.
func LeftOut(plan *planner.Plan) error {
	silent, going := plan.Mute(), plan.NamespacesGoing()
	switch {
	case len(plan.Held) == 0 && (len(silent)+len(going) == 0 || plan.Has(func(t planner.Traits) bool { return t.Completes })):
		return nil
	case len(silent) == 0 && len(going) > 0:
		return without(fmt.Errorf("some steps were deferred because the namespace is being deleted in %s", strings.Join(going, ", ")), plan,
			"re-run the command when the namespace has been deleted")
	case len(silent)+len(plan.Evacuated()) == 0 && len(plan.ToReplace) > 0:
		return failure.Advise(failure.Silent(errors.New("some steps were deferred until "+plan.Until())),
			"run `quorate replace "+plan.ToReplace[0].String()+"`. To list all replicas that need replacing, run `quorate status`")
	case len(silent)+len(plan.Evacuated())+len(plan.DisksAtRisk) == 0 && plan.Until() != "":
		return failure.Advise(failure.Silent(errors.New("some steps were deferred")), "re-run the command when "+plan.Until())
	case len(silent)+len(plan.Evacuated()) == 0:
		return failure.Advise(failure.Silent(errors.New("some steps were deferred because volumes are at risk of deletion: some "+
			"replicas have a terminating or lost PVC")),
			"run `quorate plan` and follow its notes")
	case len(silent) == 0:
		evacuated := plan.Evacuated()
		return failure.Advise(failure.Silent(fmt.Errorf("some steps were deferred because %s is evacuated", strings.Join(evacuated, ", "))),
			"end the evacuation with "+planner.BringBack(evacuated))
	}
	return without(fmt.Errorf("some steps were deferred because these clusters could not be reached: %s", strings.Join(silent, ", ")), plan,
		"re-run the command when "+strings.Join(silent, ", ")+" can be reached")
}

func without(err error, plan *planner.Plan, again string) error {
	return RestoreFirst(failure.Advise(failure.Silent(err), again), plan.Restorable(), again)
}

// RestoreFirst advises restoring evacuated regions before waiting for unreachable clusters: without both, the database may have no
// quorum.
func RestoreFirst(err error, evacuated []string, then string) error {
	if err == nil || len(evacuated) == 0 {
		return err
	}
	return failure.Advise(err, "end the evacuation with "+planner.BringBack(evacuated)+". Then "+then)
}

// CheckWithout rejects --exclude-region for reachable or unknown regions. It ignores a region that has since been removed, so that the
// command that removed it can be re-run.
func (w *Clusters) CheckWithout(observed []planner.Observation) error {
	var problems *multierror.Error
	answering := planner.Answering(observed)
	for _, region := range w.Given.Without {
		clusters := planner.ClustersOf(w.Topology, []string{region})
		switch {
		case len(clusters) == 0 && regions.HadRegion(planner.States(observed), region):
			w.Given.Without = slices.DeleteFunc(slices.Clone(w.Given.Without), func(name string) bool { return name == region })
		case len(clusters) == 0:
			problems = multierror.Append(problems, fmt.Errorf("--exclude-region %s: no such region in the topology", region))
		case !slices.ContainsFunc(clusters, func(c string) bool { return !slices.Contains(answering, c) }):
			problems = multierror.Append(problems, fmt.Errorf("--exclude-region %s: the region is reachable, and only unreachable "+
				"regions can be excluded. Remove the flag", region))
		}
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.Invalid(err)
	}
	return nil
}
