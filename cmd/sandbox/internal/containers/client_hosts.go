//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// EnsureClientHost starts the named client host, which must be in the spec, and returns the PID of its init process.
func (m Manager) EnsureClientHost(ctx context.Context, spec *state.Spec, name string) (int, error) {
	layout, err := m.ensureNetwork(ctx, spec)
	if err != nil {
		return 0, err
	}
	host, err := layout.FindHost(name, hosts.Client)
	if err != nil {
		return 0, err
	}
	if err := m.startClientHost(ctx, layout, host); err != nil {
		return 0, err
	}
	process, isRunning, err := m.runningInitProcess(name)
	if err != nil || !isRunning {
		return 0, errors.Join(fmt.Errorf("client host %s exited unexpectedly; see %s", name, m.initLogPath(name)), err)
	}
	return process.PID, nil
}

// NodeProcess returns the PID of a node's init process, or 0 if no node has that name.
func (m Manager) NodeProcess(spec *state.Spec, name string) (int, error) {
	layout, err := hosts.NewLayout(spec)
	if err != nil || !slices.ContainsFunc(layout.Hosts, func(h hosts.Host) bool { return h.Name == name && h.Kind == hosts.Node }) {
		return 0, err
	}
	process, isRunning, err := m.runningInitProcess(name)
	if err != nil || !isRunning {
		return 0, errors.Join(fmt.Errorf("node %s is not running; start its cluster with `sandbox start`", name), err)
	}
	return process.PID, nil
}

func (m Manager) startClientHost(ctx context.Context, layout hosts.Layout, host hosts.Host) error {
	_, err := m.ensureHostRunning(ctx, layout, host, func(host hosts.Host) (hostinit.HostConfig, error) {
		config := kubernetes.BaseHostConfig(m.Dir, layout.Plan, host.Name)
		return config, m.useLoadBalancerDNS(&config, layout)
	})
	if err != nil {
		return fmt.Errorf("start client host %s: %w; see %s", host.Name, err, m.initLogPath(host.Name))
	}
	return nil
}

func (m Manager) startAllClientHosts(ctx context.Context, spec *state.Spec, layout hosts.Layout) error {
	for _, name := range spec.ClientHosts {
		host, err := layout.FindHost(name, hosts.Client)
		if err == nil {
			err = m.startClientHost(ctx, layout, host)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RunOnHost runs cmd in the namespaces of a host's init process and waits for it. The command sees this machine's file system, and is
// killed when the host or this process exits.
func RunOnHost(pid int, cmd *exec.Cmd) error {
	return namespaces.RunInNamespaces(pid, cmd, namespaces.Network, namespaces.Mount, namespaces.PID, namespaces.UTS)
}

// RunInNodeNetwork is RunOnHost for a node, whose own mounts would hide this machine's /tmp.
func RunInNodeNetwork(pid int, cmd *exec.Cmd) error {
	return namespaces.RunInNamespaces(pid, cmd, namespaces.Network, namespaces.PID)
}

// ApplyPartitions enforces the spec's network partitions on every running host. Other hosts apply them when they start.
func (m Manager) ApplyPartitions(ctx context.Context, spec *state.Spec) error {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	var failures error
	for _, host := range layout.Hosts {
		process, isRunning, err := m.runningInitProcess(host.Name)
		if err == nil && isRunning {
			err = network.ApplyPartitionRules(ctx, layout, host, process.PID)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
