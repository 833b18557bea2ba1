package session

import (
	"context"
	"maps"
	"sync"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// ExecInterceptor wraps every command that runs in a replica. run executes the command.
type ExecInterceptor func(
	ctx context.Context, id regions.ReplicaID, argv []string, run func() (rollout.ExecResult, error),
) (rollout.ExecResult, error)

// EphemeralCA keeps a CA in memory, instead of in a namespace of its own.
type EphemeralCA struct {
	mu      sync.Mutex
	content map[string][]byte
}

// ephemeralCAStore stores everything except the CA in the cluster.
type ephemeralCAStore struct {
	*kube.Cluster
	ca *EphemeralCA
}

func (s ephemeralCAStore) ReadCA(context.Context, string) (map[string][]byte, error) {
	s.ca.mu.Lock()
	defer s.ca.mu.Unlock()
	return maps.Clone(s.ca.content), nil
}

func (s ephemeralCAStore) StoreCA(_ context.Context, _ string, content map[string][]byte) error {
	s.ca.mu.Lock()
	defer s.ca.mu.Unlock()
	s.ca.content = maps.Clone(content)
	return nil
}

// BuildScratchDeployment builds a topology that was derived from a valid one. edit can change the rendered files first. It does not check
// the patches again, because a patch may match nothing in the derived topology.
func (s *Session) BuildScratchDeployment(parsed TopologyFile, edit func(kustomize.Rendering)) (*Deployment, error) {
	parsed.editRendering = edit
	d, err := s.renderOverlays(parsed)
	if err != nil {
		return nil, err
	}
	d.Desired = map[string][]map[string]any{}
	for _, overlay := range d.Rendering.Overlays {
		built := build.AllObjects(d.Rendering.Files, []string{overlay.Dir})[0]
		if d.Desired[overlay.Cluster], err = d.validateOverlay(overlay, built); err != nil {
			return nil, failure.WithHint(failure.InvalidInput(err), hintFixOverlays)
		}
	}
	return d, nil
}

// ConnectToScratch creates the clients of a scratch deployment without contacting any cluster. They may run the profile's commands before
// the installation has recorded the profile, so the user must have approved them.
func (s *Session) ConnectToScratch(d *Deployment) (*Clusters, error) {
	w, err := s.createClusterClients(d)
	if err == nil {
		w.profileGuard.allowed = d.ClusterNames()
	}
	return w, err
}

// Pods returns access to the deployment's pods.
func (w *Clusters) Pods() PodsPort { return PodsPort{w} }

// CleanUpContext returns a context that outlives an interrupt of ctx, and is cancelled by the next interrupt.
func (s *Session) CleanUpContext(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	if s.Interrupts == nil {
		return ctx, func() { cancel(nil) }
	}
	previous := s.Interrupts.swapHandler(func() { cancel(ErrInterrupted) })
	return ctx, func() { s.Interrupts.swapHandler(previous); cancel(nil) }
}
