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
func (f *Simulator) databaseClient(in planner.Input) dbclient.Client {
	return dbclient.Client{
		Topology: in.Topology, Port: in.Profile.SeedPort, Sequential: true, Forbidden: func(error) bool { return false },
		Exec: func(_ context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
			if !f.clusters[id.Cluster].pods[id.Pod()].canExec() {
				return answers.Output{}, errors.New("container not running")
			}
			out := f.databaseOf(id).execCommand(id, argv).Output()
			if strings.HasPrefix(out.Stderr, unknownStatement) {
				return out, fmt.Errorf("%w: %s", dbclient.ErrNotSimulated, out.Stderr)
			}
			return out, nil
		},
		OnError: func(_ context.Context, query, _ string, err error) {
			if _, malformed := errors.AsType[dbclient.ParseError](err); malformed {
				f.reportViolation("cannot query the simulated database's %s: %v", query, err)
			}
		},
	}
}

// queryReplication returns the replication rules from the first cluster that responds.
func (f *Simulator) queryReplication(in planner.Input) []regions.ReplicationRule {
	db, hooks := f.databaseClient(in), in.EffectiveProfile().Hooks
	for _, state := range planner.ReachableStates(in.Observed) {
		pod, found := db.ReadyPod(state)
		if found && answers.VoterCountHook(hooks) != nil && regions.DatabaseHasData(in.Topology, []regions.ClusterState{state}) {
			if rules := db.ReplicationRules(context.Background(), pod, hooks); rules != nil {
				return rules
			}
		}
	}
	return nil
}

// queryForPlan runs the same database queries as the CLI does before it builds a plan.
func (f *Simulator) queryForPlan(in planner.Input) planner.Input {
	ctx, db := context.Background(), f.databaseClient(in)
	run := func(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
		out, _ := db.RunHook(ctx, dbclient.Pod{ID: id, Host: planner.Hostname(in.Topology, id)}, hook) // out includes the error
		return out
	}
	return db.QueryForPlan(ctx, in, func(in planner.Input) []answers.QuorumStatus {
		if running := planner.ReplicasToQueryForQuorum(in); len(running) > 0 {
			return db.Quorum(ctx, in.EffectiveProfile().Hooks, running, run)
		}
		return nil
	})
}

// canExec returns false for a nil pod.
func (p *fakePod) canExec() bool {
	return p != nil && p.isProcessRunning() && !p.sim.database.execDenied[p.id]
}
