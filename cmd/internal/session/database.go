package session

import (
	"context"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// database returns the client for queries outside a run.
func (w *Clusters) database() dbclient.Client {
	return dbclient.Client{
		Topology: w.Topology, Port: w.Profile.SeedPort, Timeout: askingPatience, Forbidden: mayNotAsk,
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
			result, err := PodsPort{w}.Exec(ctx, id, argv)
			return result.Output(), err
		},
		OnError: func(ctx context.Context, query, cluster string, err error) {
			w.Log.DebugContext(ctx, "could not query the database's "+query, "cluster", cluster, "err", err)
		},
	}
}

// queryForPlan runs the database queries that the plan depends on, and stores the results in w.Given.
func (w *Clusters) queryForPlan(ctx context.Context, observed []planner.Observation) {
	in := w.database().QueryForPlan(ctx, w.Input(observed), func(in planner.Input) []answers.QuorumAnswer { return w.askQuorum(ctx, in) })
	w.Given.RemovalCheck, w.Given.Quorum, w.Given.Obstacles = in.RemovalCheck, in.Quorum, in.Obstacles
	w.Given.DataVersion, w.Given.Space, w.Given.Placing = in.DataVersion, in.Space, in.Placing
}

// AskRoom queries the disk usage of a database that re-replicates missing data automatically.
func (w *Clusters) AskRoom(ctx context.Context, observed []planner.Observation) {
	w.Given.Room = w.database().DiskUsage(ctx, w.Input(observed))
}

// CheckRemoval has the database dry-run the removal of the members that a plan would remove or replace. The observations must include the
// member list (QueryMembers).
func (w *Clusters) CheckRemoval(ctx context.Context, observed []planner.Observation, replaced ...regions.ReplicaID) {
	w.Given.RemovalCheck = w.database().CheckRemoval(ctx, w.Input(observed), replaced...)
}
