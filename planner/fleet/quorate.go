package fleet

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// databaseClient returns a client that queries the simulated database without advancing the clock. The caller must hold f.mu.
func (f *Fleet) databaseClient(in planner.Input) dbclient.Client {
	return dbclient.Client{
		Topology: in.Topology, Port: in.Profile.SeedPort, Sequential: true, Forbidden: func(error) bool { return false },
		Exec: func(_ context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
			if !f.clusters[id.Cluster].pods[id.Pod()].runs() {
				return answers.Output{}, errors.New("container not running")
			}
			out := f.played.exec(id, argv).Output()
			if strings.HasPrefix(out.Stderr, unknownStatement) {
				return out, fmt.Errorf("%w: %s", errors.ErrUnsupported, out.Stderr)
			}
			return out, nil
		},
		OnError: func(_ context.Context, query, _ string, err error) {
			if _, malformed := errors.AsType[dbclient.ParseError](err); malformed {
				f.violation("cannot query the simulated database's %s: %v", query, err)
			}
		},
	}
}

// queryReplication returns the replication rules from the first cluster that responds.
func (f *Fleet) queryReplication(in planner.Input) []regions.Replication {
	db, hooks := f.databaseClient(in), in.Commands().Hooks
	for _, state := range planner.States(in.Observed) {
		pod, found := db.ReadyPod(state)
		if found && answers.AsksVoters(hooks) != nil && regions.HoldsData(in.Topology, []regions.ClusterState{state}) {
			if rules := db.ReplicationRules(context.Background(), pod, hooks); rules != nil {
				return rules
			}
		}
	}
	return nil
}

// queryForPlan runs the same database queries as the CLI does before it builds a plan.
func (f *Fleet) queryForPlan(in planner.Input) planner.Input {
	ctx, db := context.Background(), f.databaseClient(in)
	run := func(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
		out, _ := db.RunHook(ctx, dbclient.Pod{ID: id, Host: planner.Host(in.Topology, id)}, hook) // out includes the error
		return out
	}
	return db.QueryForPlan(ctx, in, func(in planner.Input) []answers.QuorumAnswer {
		if running := planner.AsksQuorum(in); len(running) > 0 {
			return db.Quorum(ctx, in.Commands().Hooks, running, run)
		}
		return nil
	})
}

// runs returns false for a nil pod.
func (p *pod) runs() bool {
	return p != nil && p.alive() && !p.database.refused[p.id]
}
