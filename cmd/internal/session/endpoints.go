package session

import (
	"context"
	"fmt"
	"sync"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type proxiesPort struct{ w *Clusters }

func (p proxiesPort) Report(ctx context.Context, cluster, pod string) (string, error) {
	hook := p.w.Profile.Endpoints.Status
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	c, scope := p.w.clientAndScope(cluster)
	result, err := c.Exec(ctx, kube.ExecRequest{Namespace: scope.Namespace, Pod: pod, Container: regions.ProxyComponent, Argv: hook.Argv})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, texts.SafeLine(result.Stderr))
	}
	return result.Stdout, err
}

// CheckEndpoints returns the health of the endpoint in each reachable cluster, or nil without spec.endpoints.
func (w *Clusters) CheckEndpoints(ctx context.Context, observed []planner.Observation, queriesProxies bool) map[string]endpoints.Health {
	if w.Topology.Spec.Endpoints == nil {
		return nil
	}
	if w.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.Timeout)
		defer cancel()
	}
	var mu sync.Mutex
	var group sync.WaitGroup
	out := map[string]endpoints.Health{}
	for _, state := range planner.ReachableStates(observed) {
		var query func(pod string) (string, error)
		if queriesProxies && (w.job == nil || w.job.Cluster == state.Cluster) { // a token for another cluster may not
			query = func(pod string) (string, error) { return proxiesPort{w}.Report(ctx, state.Cluster, pod) }
		}
		if state.Proxies == nil || regions.IsClusterBeingRemoved(w.Topology, state.Cluster) {
			continue
		}
		group.Go(func() {
			health := endpoints.Check(*state.Proxies, query)
			mu.Lock()
			defer mu.Unlock()
			out[state.Cluster] = health
		})
	}
	group.Wait()
	return out
}
