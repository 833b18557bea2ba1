package session

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// queryQuorum checks for quorum on every replica that may be running.
func (w *Clusters) queryQuorum(ctx context.Context, in planner.Input, running []regions.ReplicaID) []dboutput.QuorumStatus {
	cancelNotice := (&noticePrinter{out: w.Narration}).printFuncIfSlow(func() string {
		return fmt.Sprintf("too few replicas are ready; querying %d replicas to check whether the database has quorum", len(running))
	})
	defer cancelNotice()
	return w.database().Quorum(ctx, in.EffectiveProfile().Hooks, running, w.execHook)
}

// execHook runs a read-only command in a replica, with the hook's timeout.
func (w *Clusters) execHook(ctx context.Context, id regions.ReplicaID, hook profiles.Hook) dboutput.Output {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv := hook.Command(w.currentAdvertisedHost(ctx, id), w.Profile.SeedPort)
	result, err := w.database().Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return dboutput.FailedOutput(argv, "timed out")
	case err != nil:
		return dboutput.FailedOutput(argv, kube.WithoutClusterName(err).Error())
	}
	return result
}
