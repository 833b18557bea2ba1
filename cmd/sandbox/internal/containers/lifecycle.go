//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
	"quorate.dev/quorate/cmd/sandbox/internal/processes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// imported returns the file that a node creates after importing all images.
func (m Manager) imported(node string) string {
	return filepath.Join(m.Dir.Place(node), "images-imported")
}

// Stop kills a cluster's control plane and nodes simultaneously, as in a regional power failure, and keeps their data.
func (m Manager) Stop(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	layout, err := places.Of(spec)
	if err != nil {
		return err
	}
	return m.endPlaces(ctx, layout.Of(cluster.Name))
}

// Kill sends SIGKILL to all processes of a node.
func (m Manager) Kill(ctx context.Context, spec *state.Spec, node string) error {
	layout, err := places.Of(spec)
	if err != nil {
		return err
	}
	place, err := layout.Find(node, places.Node)
	if err != nil {
		return err
	}
	return m.endPlaces(ctx, []places.Place{place})
}

// endPlaces kills the hosts simultaneously, then cleans up after each.
func (m Manager) endPlaces(ctx context.Context, ending []places.Place) error {
	var inits []processes.Process
	for _, place := range ending {
		found, err := m.inits(place.Name)
		if err != nil {
			return err
		}
		inits = append(inits, found...)
	}
	failure := namespaces.Kill(ctx, inits...)
	for _, place := range ending {
		if err := m.endPlace(ctx, place.Name); err != nil {
			failure = errors.Join(failure, fmt.Errorf("stop %s: %w", place.Name, err))
		}
	}
	return failure
}

// Start starts a cluster's stopped hosts and waits until the cluster is ready.
func (m Manager) Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	layout, err := m.connect(spec)
	if err != nil {
		return err
	}
	if _, err := m.ensureCluster(ctx, spec, layout, cluster); err != nil {
		return fmt.Errorf("start cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Down kills all of the sandbox's hosts, including orphaned ones, and removes its network links and cgroups. [clusters.Manager.Down] then
// kills any other processes and removes the directory. Down needs no spec, and succeeds if the sandbox does not exist.
func (m Manager) Down(ctx context.Context) error {
	inits, err := namespaces.Inits(m.Dir.Path)
	if err != nil {
		return err
	}
	if err := namespaces.Kill(ctx, inits...); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	if err := errors.Join(m.network().Remove(), cgroups.Remove(ctx, m.cgroup())); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	return nil
}
