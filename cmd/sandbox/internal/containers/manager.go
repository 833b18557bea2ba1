//go:build linux

// Package containers creates, stops, starts and removes clusters with real kubelets and containers in Linux namespaces. Each control
// plane and node runs on an emulated host ([places.Place]) with its own init process ([nodes.Run]). Running hosts are discovered from the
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
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Manager runs the clusters of one sandbox.
type Manager struct {
	Dir      state.Dir
	Binaries binaries.Set
}

func (m Manager) network() network.Network { return network.Network{Tag: m.Dir.Tag()} }

// cgroup returns the cgroup of a host's pods or, without an argument, of the whole sandbox.
func (m Manager) cgroup(place ...string) string {
	return cgroups.Path(m.Dir.Name+"-"+m.Dir.Tag(), place...)
}

// Claim creates the sandbox's bridge with the addresses of plan, for [state.Paths.AssignNetwork].
func (m Manager) Claim(plan addresses.Plan) error { return m.network().Claim(plan) }

// cluster returns the values from which a cluster's configuration files are rendered.
func (m Manager) cluster(spec *state.Spec, layout places.Map, index int) kubernetes.Cluster {
	return kubernetes.Cluster{
		Sandbox: spec, Index: index, Dir: m.Dir, Binaries: m.Binaries, Places: layout,
		CgroupOf: func(place string) string { return m.cgroup(place) },
	}
}

// Up creates or starts all clusters concurrently, and leaves running clusters unchanged. A failure in one cluster does not stop the
// others; all failures are returned.
func (m Manager) Up(ctx context.Context, spec *state.Spec, narrate io.Writer) error {
	layout, err := m.connect(spec)
	if err != nil {
		return err
	}
	outside := make(chan error, 1)
	go func() { outside <- m.ensureOutside(ctx, spec, layout) }()
	err = clusters.EachCluster(spec.Clusters, func(cluster state.Cluster) error {
		started := time.Now()
		did, err := m.ensureCluster(ctx, spec, layout, cluster)
		if err != nil {
			return fmt.Errorf("bring up cluster %s: %w", cluster.Name, err)
		}
		fmt.Fprintf(narrate, "sandbox: cluster %s (%s) %s in %.1fs\n", cluster.Name, cluster.Region, did, time.Since(started).Seconds())
		return nil
	})
	return errors.Join(err, <-outside)
}

// connect creates the bridge and this machine's routes, and returns the host layout.
func (m Manager) connect(spec *state.Spec) (places.Map, error) {
	layout, err := places.Of(spec)
	if err != nil {
		return layout, err
	}
	if err := m.network().Claim(layout.Plan); err != nil {
		return layout, fmt.Errorf("create network %s for sandbox %s: %w", spec.Network, spec.Name, err)
	}
	return layout, m.network().RouteMachine(layout)
}

// ensureCluster brings a cluster from any state to running, and returns a description of the action taken.
func (m Manager) ensureCluster(ctx context.Context, spec *state.Spec, layout places.Map, cluster state.Cluster) (string, error) {
	index := indexOf(spec, cluster.Name)
	rendered := m.cluster(spec, layout, index)
	existed := fileExists(m.Dir.Credentials(cluster.Name))
	err := credentials.Ensure(m.Dir.Credentials(cluster.Name), cluster.Name, rendered.Subjects(), time.Now())
	if err != nil {
		return "", err
	}
	since := time.Now()
	started, err := m.ensurePlaces(ctx, layout, rendered, layout.Of(cluster.Name))
	if err != nil {
		return "", err
	}
	waits := readiness{m, spec, layout, cluster, index, map[string]time.Time{}}
	for _, place := range started {
		waits.since[place] = since
	}
	if err := waits.serveAndSettle(ctx, rendered); err != nil {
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

// ensurePlaces starts the stopped hosts concurrently and returns their names.
func (m Manager) ensurePlaces(ctx context.Context, layout places.Map, cluster kubernetes.Cluster, wanted []places.Place) ([]string, error) {
	var mu sync.Mutex
	var started []string
	var all *multierror.Error
	var group sync.WaitGroup
	for _, place := range wanted {
		group.Go(func() {
			did, err := m.ensurePlace(ctx, layout, place, cluster.Describe)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				all = multierror.Append(all, fmt.Errorf("%s %s: %w; its log is %s", place.Kind, place.Name, err, m.initLog(place.Name)))
			} else if did {
				started = append(started, place.Name)
			}
		})
	}
	group.Wait()
	return started, all.ErrorOrNil()
}

// WriteKubeconfig writes one kubeconfig with admin credentials for all clusters.
func (m Manager) WriteKubeconfig(spec *state.Spec) error {
	return clusters.MergeKubeconfigs(m.Dir, spec, func(cluster string) (*clientcmdapi.Config, error) {
		return m.adminConfig(spec, cluster)
	})
}

func (m Manager) adminConfig(spec *state.Spec, cluster string) (*clientcmdapi.Config, error) {
	layout, err := places.Of(spec)
	if err != nil {
		return nil, err
	}
	server := m.cluster(spec, layout, indexOf(spec, cluster)).Server()
	return credentials.Kubeconfig(m.Dir.Credentials(cluster), kubernetes.AdminFile, cluster, server)
}

// indexOf returns the cluster's index in the address plan, or -1.
func indexOf(spec *state.Spec, name string) int {
	for i, cluster := range spec.Clusters {
		if cluster.Name == name {
			return i
		}
	}
	return -1
}

func (m Manager) initLog(place string) string {
	return filepath.Join(m.Dir.Place(place), "logs", "init.log")
}

func (m Manager) log(place, component string) string {
	return filepath.Join(m.Dir.Place(place), "logs", component+".log")
}
