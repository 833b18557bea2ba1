package session

import (
	"context"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// database returns the client for queries outside a run.
func (w *Clusters) database() dbclient.Client { return w.databaseWithTimingGroup("") }

// databaseWithTimingGroup returns a client whose response times are compared only with those of clients in the same group.
func (w *Clusters) databaseWithTimingGroup(group string) dbclient.Client {
	return dbclient.Client{
		Topology: w.Topology, Port: w.Profile.SeedPort, Timeout: w.stragglers.queryTimeout(dbQueryTimeout), Forbidden: isForbidden,
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
			return w.stragglers.exec(ctx, id, group+commandKey(id, argv), func(ctx context.Context) (answers.Output, error) {
				result, err := PodsPort{w}.Exec(ctx, id, argv)
				return result.Output(), err
			})
		},
		OnError: func(ctx context.Context, query, cluster string, err error) {
			w.Log.DebugContext(ctx, "could not query the database's "+query, "cluster", cluster, "err", err)
		},
	}
}

// queryForPlan runs the database queries that the plan depends on, and stores the results in w.Given.
func (w *Clusters) queryForPlan(ctx context.Context, observed []planner.Observation) {
	in := w.database().QueryForPlan(ctx, w.PlanInput(observed),
		func(in planner.Input) []answers.QuorumStatus { return w.queryQuorumIfNeeded(ctx, in) })
	w.PartialInput.RemovalCheck, w.PartialInput.Quorum, w.PartialInput.Obstacles = in.RemovalCheck, in.Quorum, in.Obstacles
	w.PartialInput.DataVersion, w.PartialInput.Space, w.PartialInput.Placing = in.DataVersion, in.Space, in.Placing
}

// QueryDiskHeadroom queries the disk usage of a database that re-replicates missing data automatically.
func (w *Clusters) QueryDiskHeadroom(ctx context.Context, observed []planner.Observation) {
	w.PartialInput.Room = w.database().DiskUsage(ctx, w.PlanInput(observed))
}

// DryRunMemberRemoval has the database dry-run the removal of the members that a plan would remove or replace. The observations must
// include the member list (QueryMembers).
func (w *Clusters) DryRunMemberRemoval(ctx context.Context, observed []planner.Observation, replaced ...regions.ReplicaID) {
	w.PartialInput.RemovalCheck = w.database().CheckRemoval(ctx, w.PlanInput(observed), replaced...)
}
