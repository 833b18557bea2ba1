package session

import (
	"context"
	"time"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// CheckRemoval has the database dry-run the removal of the members that a plan would remove, or of those of the replaced replicas. The
// observations must have the member list (AskMembers).
func (w *Clusters) CheckRemoval(ctx context.Context, observed []planner.Observation, replaced ...regions.ReplicaID) {
	exec := func(id regions.ReplicaID, argv []string, timeout time.Duration) answers.Output {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		result, err := PodsPort{w}.Exec(ctx, id, argv)
		if err != nil {
			return answers.Output{Failure: err.Error()}
		}
		return result.Output()
	}
	w.Given.RemovalCheck = planner.CheckRemoval(w.Input(observed), replaced, exec)
}
