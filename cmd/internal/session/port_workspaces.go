package session

import (
	"context"

	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions/kube"
)

// workspacesPort translates the errors of the methods that write Kubernetes objects.
type workspacesPort struct{ *helperpod.Workspaces }

func (w *Clusters) newWorkspacesPort() workspacesPort {
	return workspacesPort{&helperpod.Workspaces{
		Topology: w.Topology, Profile: w.Profile, Desired: w.Desired, Snapshot: w.Snapshot,
		Cluster: func(name string) (helperpod.StagingClient, kube.Scope) { return w.clientAndScope(name) },
	}}
}

func (p workspacesPort) Start(ctx context.Context, w rollout.Workspace) error {
	return toEngineError(p.Workspaces.Start(ctx, w))
}

func (p workspacesPort) Stop(ctx context.Context, cluster string) (bool, error) {
	gone, err := p.Workspaces.Stop(ctx, cluster)
	return gone, toEngineError(err)
}
