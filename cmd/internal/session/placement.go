package session

import (
	"context"
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// askPlacement asks how many ranges still depend on one region, if a plan counts on that. Credentials that may not ask make no plan wait.
func (w *Clusters) askPlacement(ctx context.Context, observed []planner.Observation) {
	w.Given.Placing = nil
	if hook := planner.PlacementAsks(w.Input(observed)); hook != nil && !w.Given.ReadOnly {
		if placing, allowed := w.placing(ctx, observed, *hook); allowed {
			w.Given.Placing = &placing
		}
	}
}

// Rules returns the rules by which a status counts failures: with those ranges that are not known to be spread over the regions.
func (w *Clusters) Rules(ctx context.Context, observed []planner.Observation) []regions.Replication {
	in := w.Input(observed)
	if hook := planner.PlacementAsks(in); hook != nil {
		placing, _ := w.placing(ctx, observed, *hook)
		in.Placing = &placing
	}
	return planner.Rules(in)
}

// placing asks one cluster after the other, for as long as the hook may take in all: the answer takes longer with more ranges. A
// database that did not tell its rules is not waited for again.
func (w *Clusters) placing(
	ctx context.Context, observed []planner.Observation, hook kustomize.Hook,
) (placing regions.Placing, allowed bool) {
	patience := hook.TimeoutDuration()
	if len(w.Replication()) == 0 {
		patience = askingPatience
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, state := range planner.States(observed) {
		up := slices.IndexFunc(state.Pods, regions.PodState.Up)
		if up < 0 {
			continue
		}
		id := state.Pods[up].ID
		result, err := PodsPort{w}.Exec(ctx, id, hook.Command(planner.HostNow(w.Topology, state, id), w.Profile.SeedPort))
		allowed = allowed || !mayNotAsk(err)
		if err == nil {
			if placing, err = answers.ReadPlacing(hook, result.Stdout); err == nil && result.ExitCode == 0 {
				return placing, true
			}
		}
		w.Log.DebugContext(ctx, "could not query the database's voter placement", "cluster", state.Cluster, "err", err)
	}
	return regions.Placing{Unknown: true}, allowed
}
