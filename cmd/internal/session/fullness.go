package session

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// kubeletPatience is the time limit for all kubelets of a cluster together.
	kubeletPatience = 2 * time.Second
	kubeletsAtOnce  = 16
	// kubeletAge also applies to failures. Kubelets do not measure more often (--volume-stats-agg-period).
	kubeletAge = time.Minute
)

type kubeletAnswer struct {
	fullness.Node
	at time.Time
}

// AskFullness queries disk usage from the database in every cluster and, where permitted, from the kubelets, all in parallel.
func (w *Clusters) AskFullness(ctx context.Context, observed []planner.Observation) *fullness.Report {
	states, hooks := planner.States(observed), w.Input(observed).Commands().Hooks
	if !regions.HoldsData(w.Topology, states) {
		return nil
	}
	heard := make([]fullness.Heard, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		heard[i].State = state
		group.Go(func() { heard[i].Nodes = w.askKubelets(ctx, state) })
		group.Go(func() {
			if err := w.askSizes(ctx, hooks, &heard[i]); err != nil {
				heard[i].DatabaseProblem = err.Error()
			}
		})
	}
	group.Wait()
	var silent []string
	for _, o := range observed {
		if _, evacuated := planner.EvacuationOf(o.Cluster, observed, w.Now()); o.Unreachable != "" && !evacuated {
			silent = append(silent, o.Cluster)
		}
	}
	return fullness.Of(w.Topology, hooks, heard, silent)
}

// askSizes queries one cluster's replica for the database's disk and quota usage.
func (w *Clusters) askSizes(ctx context.Context, hooks kustomize.Hooks, into *fullness.Heard) error {
	var disksErr, membersErr error
	if how := hooks.Stores; how != nil {
		disksErr = w.database().StorageUsage(ctx, into.State, how.Show, func(stdout string) (err error) {
			into.Disks, err = answers.ReadDisks(*how, stdout)
			return err
		})
	}
	if how := hooks.Space; how != nil {
		membersErr = w.database().StorageUsage(ctx, into.State, how.Show, func(stdout string) (err error) {
			into.Members, err = answers.ReadSpace(*how, stdout)
			return err
		})
	}
	return errors.Join(disksErr, membersErr)
}

// askKubelets queries each node that runs a replica once, and stops after the first permission error.
func (w *Clusters) askKubelets(ctx context.Context, state regions.ClusterState) map[string]fullness.Node {
	ctx, cancel := context.WithTimeout(ctx, kubeletPatience)
	defer cancel()
	var nodes []string
	for _, pod := range state.Pods {
		if pod.Phase == "Running" && !slices.Contains(nodes, pod.Node) {
			nodes = append(nodes, pod.Node)
		}
	}
	said, now := make([]fullness.Node, len(nodes)), w.Now()
	var denied atomic.Bool
	var group errgroup.Group
	group.SetLimit(kubeletsAtOnce)
	for i, node := range nodes {
		group.Go(func() error {
			key := [2]string{state.Cluster, node}
			stored, _ := w.kubelets.Load(key)
			answer, known := stored.(kubeletAnswer)
			if !known || now.Sub(answer.at) >= kubeletAge {
				answer = kubeletAnswer{w.askKubelet(ctx, state, node, &denied), now}
				w.kubelets.Store(key, answer)
			}
			said[i] = answer.Node
			return nil
		})
	}
	_ = group.Wait() // no goroutine returns an error
	out := map[string]fullness.Node{}
	for i, node := range nodes {
		out[node] = said[i]
	}
	return out
}

func (w *Clusters) askKubelet(ctx context.Context, state regions.ClusterState, node string, denied *atomic.Bool) fullness.Node {
	switch {
	case denied.Load():
		return fullness.Node{Problem: kube.ErrKubeletsDenied.Error()}
	case slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == node && !n.Ready }):
		return fullness.Node{Problem: "the node is not ready"}
	}
	c, scope := w.at(state.Cluster)
	claims, err := c.VolumeUse(ctx, node, scope.Namespace)
	switch {
	case err == nil:
		return fullness.Node{Claims: claims}
	case errors.Is(err, kube.ErrKubeletsDenied):
		denied.Store(true)
	case ctx.Err() != nil:
		return fullness.Node{Problem: "the kubelet request timed out after " + kubeletPatience.String()}
	}
	return fullness.Node{Problem: err.Error()}
}
