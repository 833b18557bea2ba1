package session

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// replication is what the database says about its voters. The first cluster that shows a replica that is up is asked; if
// that gives no answer, the next one is.
type replication struct {
	mu    sync.Mutex
	rules []regions.Replication
	at    time.Time // when the first question was asked that led to the rules, or to none
}

// due tells whether to ask now. A database that does not answer in one cluster is not waited for in each of the others.
func (r *replication) due(now time.Time) bool {
	age := now.Sub(r.at)
	return age >= replicationAge || r.rules == nil && age < askingPatience
}

// replicationAge is how long an answer, or the lack of one, counts for a command that keeps looking.
const replicationAge = time.Minute

// askingPatience is how long a plan waits for an answer: a database without a quorum gives none.
const askingPatience = 5 * time.Second

// CountVoters makes a look ask the database how many voters its data has.
func CountVoters(w *Clusters) { w.countsVoters = true }

// Replication returns the database's own rules for how many voters its data has; none if it did not say.
func (w *Clusters) Replication() []regions.Replication {
	w.replication.mu.Lock()
	defer w.replication.mu.Unlock()
	return w.replication.rules
}

// askReplication asks a replica of a cluster. Without the right to run a command in it, or without an answer, the topology's number counts.
func (w *Clusters) askReplication(ctx context.Context, state regions.ClusterState) {
	hooks := w.Input([]planner.Observation{{Cluster: state.Cluster, State: state}}).Commands().Hooks
	hook, up := answers.AsksVoters(hooks), slices.IndexFunc(state.Pods, regions.PodState.Up)
	if hook == nil || up < 0 || !regions.HoldsData(w.Topology, []regions.ClusterState{state}) {
		return
	}
	w.replication.mu.Lock()
	defer w.replication.mu.Unlock()
	now := w.Now()
	if !w.replication.due(now) {
		return
	}
	if now.Sub(w.replication.at) >= replicationAge {
		w.replication.rules, w.replication.at = nil, now
	}
	stdout, err := w.askDatabase(ctx, state, state.Pods[up].ID, *hook)
	if err == nil {
		w.replication.rules, err = answers.ReadRules(hooks, stdout)
	}
	if err != nil {
		w.Log.DebugContext(ctx, "could not query the database's replication factor", "cluster", state.Cluster, "err", err)
	}
}

// askDatabase runs a command that changes nothing in a replica, and returns what it prints.
func (w *Clusters) askDatabase(ctx context.Context, state regions.ClusterState, id regions.ReplicaID, hook kustomize.Hook) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askingPatience)
	defer cancel()
	result, err := PodsPort{w}.Exec(ctx, id, hook.Command(planner.HostNow(w.Topology, state, id), w.Profile.SeedPort))
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("%s: exit code %d: %s", id, result.ExitCode, strings.TrimSpace(result.Stderr))
	}
	return result.Stdout, err
}

// askObstacles asks what would keep an upgrade from being finished, if the plan upgrades the database. It also names what
// could not be asked: that stops no upgrade, since the data is kept at its version until the upgrade ends.
func (w *Clusters) askObstacles(ctx context.Context, observed []planner.Observation) {
	w.Given.Obstacles = nil
	asks := planner.UpgradeAsks(w.Input(observed))
	if len(asks) == 0 || w.Given.ReadOnly {
		return
	}
	for _, state := range planner.States(observed) {
		up := slices.IndexFunc(state.Pods, regions.PodState.Up)
		if up < 0 {
			continue
		}
		found, away := make([][]string, len(asks)), planner.Away(w.Topology, planner.States(observed))
		var group sync.WaitGroup
		for i, ask := range asks {
			group.Go(func() {
				stdout, err := w.askDatabase(ctx, state, state.Pods[up].ID, ask.Hook)
				found[i] = ask.Answer(stdout, err, away...)
			})
		}
		group.Wait()
		w.Given.Obstacles = slices.Concat(found...)
		return
	}
}
