package session

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/rollout"
)

// LogSources selects the replicas and DNS servers in the clusters.
func (w *Clusters) LogSources(clusters ...string) []podlogs.Source {
	connected := lists.Filter(clusters, func(name string) bool { return w.ByName[name] != nil })
	return lists.Map(connected, func(name string) podlogs.Source {
		client, scope := w.clientAndScope(name)
		return podlogs.Source{
			Cluster: name, Namespace: scope.Namespace, Deployment: scope.Deployment, Client: client.Clientset(), Pools: scope.Pools,
			DNSServers: true, DatabaseContainer: scope.Container,
		}
	})
}

// explainFailedRun adds the failing containers to the report of a run that stopped by itself, and prints their logs in a terminal.
func (s *Session) explainFailedRun(ctx context.Context, sources []podlogs.Source, began time.Time, err error) {
	stopped, isStopped := errors.AsType[*rollout.StoppedError](err)
	if !isStopped || errors.Is(err, rollout.ErrStopped) || ctx.Err() != nil {
		return
	}
	failures := podlogs.FindFailures(ctx, sources, began, err.Error())
	stopped.Pods = lists.FlatMap(failures, podlogs.Failure.Lines)
	podlogs.WriteTails(ctx, s.Terminal, failures)
}
