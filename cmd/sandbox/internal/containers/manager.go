//go:build linux

// Package containers creates, stops, starts and removes clusters with real kubelets and containers in Linux namespaces. Each control
// plane and node runs on an emulated host ([hosts.Host]) with its own init process ([hostinit.Run]). Running hosts are discovered from the
// process table, so a crash at any point can be repaired or cleaned up. Start with [Manager.Up].
package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Manager runs the clusters of one sandbox.
type Manager struct {
	Dir      state.Dir
	Binaries binaries.Set
}

func (m Manager) bridgeNetwork() network.Network { return network.Network{Tag: m.Dir.UniqueTag()} }

// cgroupPath returns the cgroup of a host's pods or, without an argument, of the whole sandbox.
func (m Manager) cgroupPath(host ...string) string {
	return cgroups.SandboxPath(m.Dir.Name+"-"+m.Dir.UniqueTag(), host...)
}

// CreateBridge creates the sandbox's bridge with the addresses of plan, for [state.Paths.AssignNetwork].
func (m Manager) CreateBridge(plan addresses.Plan) error { return m.bridgeNetwork().EnsureBridge(plan) }

// clusterConfig returns the values from which a cluster's configuration files are rendered.
func (m Manager) clusterConfig(spec *state.Spec, layout hosts.Layout, index int) kubernetes.Cluster {
	return kubernetes.Cluster{
		Sandbox: spec, Index: index, Dir: m.Dir, Binaries: m.Binaries, Layout: layout,
		PodCgroupRoot: func(host string) string { return cgroups.KubeletRoot(m.cgroupPath(host)) },
	}
}

// Up creates or starts all clusters concurrently, and leaves running clusters unchanged. A failure in one cluster does not stop the
// others; all failures are returned.
func (m Manager) Up(ctx context.Context, spec *state.Spec, progressOut io.Writer) error {
	layout, err := m.ensureNetwork(ctx, spec)
	if err != nil {
		return err
	}
	if err := m.loadMetalLBImage(ctx, spec); err != nil {
		return err
	}
	clientHostsErr := make(chan error, 1)
	go func() { clientHostsErr <- m.startAllClientHosts(ctx, spec, layout) }()
	err = clusters.ForEachCluster(spec.Clusters, func(cluster state.Cluster) error {
		started := time.Now()
		action, err := m.ensureClusterRunning(ctx, spec, layout, cluster)
		if err != nil {
			return fmt.Errorf("bring up cluster %s: %w", cluster.Name, err)
		}
		fmt.Fprintf(progressOut, "sandbox: cluster %s (%s) %s in %.1fs\n", cluster.Name, cluster.Region, action,
			time.Since(started).Seconds())
		return nil
	})
	return errors.Join(err, <-clientHostsErr, m.startSimulatedLoadBalancer(ctx, spec, layout))
}

// ensureNetwork creates the bridge, the links and this machine's routes and firewall rules, and returns the host layout.
func (m Manager) ensureNetwork(ctx context.Context, spec *state.Spec) (hosts.Layout, error) {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return layout, err
	}
	if err := m.bridgeNetwork().EnsureBridge(layout.Plan); err != nil {
		return layout, fmt.Errorf("create network %s for sandbox %s: %w", spec.Network, spec.Name, err)
	}
	if len(spec.Links) > 0 {
		if err := m.ApplyLinks(ctx, spec); err != nil {
			return layout, err
		}
	}
	return layout, errors.Join(m.bridgeNetwork().AddMachineRoutes(layout), m.bridgeNetwork().EnsureForwardRules(ctx))
}

// ensureClusterRunning brings a cluster from any state to running, and returns a description of the action taken.
func (m Manager) ensureClusterRunning(ctx context.Context, spec *state.Spec, layout hosts.Layout, cluster state.Cluster) (string, error) {
	index := clusterIndex(spec, cluster.Name)
	clusterConfig := m.clusterConfig(spec, layout, index)
	existed := fileExists(m.Dir.CredentialsDir(cluster.Name))
	err := credentials.Ensure(m.Dir.CredentialsDir(cluster.Name), cluster.Name, clusterConfig.CertificateSubjects(), time.Now())
	if err != nil {
		return "", err
	}
	since := time.Now()
	started, err := m.ensureHostsRunning(ctx, layout, clusterConfig, layout.HostsOnPartitionSide(cluster.Name))
	if err != nil {
		return "", err
	}
	waiter := readinessWaiter{m, spec, layout, cluster, index, map[string]time.Time{}}
	for _, host := range started {
		waiter.hostStartedAt[host] = since
	}
	if err := waiter.provisionAndWaitUntilReady(ctx, clusterConfig); err != nil {
		return "", err
	}
	switch {
	case !existed:
		return "created", nil
	case len(started) > 0:
		return "started", nil
	}
	return "already running; checked", nil
}

// ensureHostsRunning starts the stopped hosts concurrently and returns their names.
func (m Manager) ensureHostsRunning(ctx context.Context, layout hosts.Layout, c kubernetes.Cluster, wanted []hosts.Host) ([]string, error) {
	var mu sync.Mutex
	var started []string
	var all *multierror.Error
	var group sync.WaitGroup
	for _, host := range wanted {
		group.Go(func() {
			wasStarted, err := m.ensureHostRunning(ctx, layout, host, c.ConfigureHost)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				all = multierror.Append(all, fmt.Errorf("%s %s: %w; its log is %s", host.Kind, host.Name, err, m.initLogPath(host.Name)))
			} else if wasStarted {
				started = append(started, host.Name)
			}
		})
	}
	group.Wait()
	return started, all.ErrorOrNil()
}

// WriteKubeconfig writes one kubeconfig with admin credentials for all clusters.
func (m Manager) WriteKubeconfig(spec *state.Spec) error {
	return clusters.MergeKubeconfigs(m.Dir, spec, func(cluster string) (*clientcmdapi.Config, error) {
		return m.adminKubeconfig(spec, cluster)
	})
}

func (m Manager) adminKubeconfig(spec *state.Spec, cluster string) (*clientcmdapi.Config, error) {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return nil, err
	}
	server := m.clusterConfig(spec, layout, clusterIndex(spec, cluster)).APIServerURL()
	return credentials.BuildKubeconfig(m.Dir.CredentialsDir(cluster), kubernetes.AdminCertName, cluster, server)
}

// clusterIndex returns the cluster's index in the address plan, or -1.
func clusterIndex(spec *state.Spec, name string) int {
	for i, cluster := range spec.Clusters {
		if cluster.Name == name {
			return i
		}
	}
	return -1
}

func (m Manager) initLogPath(host string) string {
	return filepath.Join(m.Dir.HostDir(host), "logs", "init.log")
}

func (m Manager) componentLogPath(host, component string) string {
	return filepath.Join(m.Dir.HostDir(host), "logs", component+".log")
}
