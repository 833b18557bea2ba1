//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/processes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// imagesImportedMarkerPath returns the file that a node creates after importing all images.
func (m Manager) imagesImportedMarkerPath(node string) string {
	return filepath.Join(m.Dir.HostDir(node), "images-imported")
}

// Stop kills a cluster's control plane and nodes simultaneously, as in a regional power failure, and keeps their data.
func (m Manager) Stop(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	return m.killHosts(ctx, layout.HostsOnPartitionSide(cluster.Name))
}

// KillNode sends SIGKILL to all processes of a node.
func (m Manager) KillNode(ctx context.Context, spec *state.Spec, node string) error {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	host, err := layout.FindHost(node, hosts.Node)
	if err != nil {
		return err
	}
	return m.killHosts(ctx, []hosts.Host{host})
}

// killHosts kills the hosts simultaneously, then cleans up after each.
func (m Manager) killHosts(ctx context.Context, targets []hosts.Host) error {
	var inits []processes.Process
	for _, host := range targets {
		found, err := m.findInitProcesses(host.Name)
		if err != nil {
			return err
		}
		inits = append(inits, found...)
	}
	failure := namespaces.KillInitProcesses(ctx, inits...)
	for _, host := range targets {
		if err := m.killHost(ctx, host.Name); err != nil {
			failure = errors.Join(failure, fmt.Errorf("stop %s: %w", host.Name, err))
		}
	}
	return failure
}

// Start starts a cluster's stopped hosts and waits until the cluster is ready.
func (m Manager) Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	layout, err := m.ensureNetwork(ctx, spec)
	if err != nil {
		return err
	}
	if _, err := m.ensureClusterRunning(ctx, spec, layout, cluster); err != nil {
		return fmt.Errorf("start cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Down kills all of the sandbox's hosts, including orphaned ones, and removes its network and cgroups. [clusters.Manager.Down] then
// kills any other processes and removes the directory. Down needs no spec, and succeeds if the sandbox does not exist.
func (m Manager) Down(ctx context.Context) error {
	inits, err := namespaces.FindInitProcesses(m.Dir.Path)
	if err != nil {
		return err
	}
	if err := namespaces.KillInitProcesses(ctx, inits...); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	bridge := m.bridgeNetwork()
	if err := errors.Join(bridge.DeleteLinks(), bridge.DeleteForwardRules(ctx), cgroups.Remove(ctx, m.cgroupPath())); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	return nil
}
