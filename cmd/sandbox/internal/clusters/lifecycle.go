package clusters

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/processes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// endTimeout bounds the wait for killed processes to be gone.
const endTimeout = 20 * time.Second

// Up makes or starts every cluster of the sandbox, all at once, and leaves those alone that run.
// One cluster's failure does not stop the others; all failures are reported.
func (m Manager) Up(ctx context.Context, spec *state.Spec, narrate io.Writer) error {
	return EachCluster(spec.Clusters, func(cluster state.Cluster) error {
		started := time.Now()
		did, err := m.ensure(ctx, spec, cluster)
		if err != nil {
			return fmt.Errorf("bring up cluster %s: %w; its logs are in %s", cluster.Name, err, m.logs(cluster.Name))
		}
		fmt.Fprintf(narrate, "sandbox: cluster %s (%s) %s in %.1fs\n", cluster.Name, cluster.Region, did, time.Since(started).Seconds())
		return nil
	})
}

// EachCluster runs do for all clusters at once and gathers what failed, in the clusters' order.
func EachCluster(clusters []state.Cluster, do func(state.Cluster) error) error {
	failures := make([]error, len(clusters))
	var group sync.WaitGroup
	for i, cluster := range clusters {
		group.Go(func() { failures[i] = do(cluster) })
	}
	group.Wait()
	var all *multierror.Error
	for _, err := range failures {
		if err != nil {
			all = multierror.Append(all, err)
		}
	}
	return all.ErrorOrNil()
}

// ensure brings one cluster to the running state, whatever state it is in, and says what it did.
func (m Manager) ensure(ctx context.Context, spec *state.Spec, cluster state.Cluster) (string, error) {
	did, err := m.begin(cluster.Name)
	if err != nil {
		return "", err
	}
	plane, err := m.plane(spec, cluster)
	if err != nil {
		return did, err
	}
	if err := m.prepare(plane); err != nil {
		return did, err
	}
	client, err := m.client(cluster)
	if err != nil {
		return did, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	serving, kept := make(chan struct{}), make(chan error, 1)
	go func() {
		err := m.keep(ctx, plane, serving)
		stop(err) // nothing else is worth waiting for
		kept <- err
	}()
	err = WaitServing(ctx, client, cluster.Name)
	if err == nil {
		close(serving)
		err = provision(ctx, client, spec.Name, cluster)
	}
	stop(nil)
	return did, errors.Join(<-kept, err)
}

// begin says what is about to be done to a cluster.
func (m Manager) begin(cluster string) (string, error) {
	running, err := m.running(cluster)
	switch {
	case err != nil:
		return "", err
	case !fileExists(filepath.Join(m.Dir.Place(cluster), "etcd")):
		return "created", nil
	case !isWhole(running):
		return "started", nil
	}
	return "already running; checked", nil
}

// Start starts a stopped cluster and waits until it serves and its nodes are Ready.
func (m Manager) Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	if _, err := m.ensure(ctx, spec, cluster); err != nil {
		return fmt.Errorf("start cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Stop ends the whole control plane of a cluster and keeps its data. What it played (pods, the
// database's nodes) is not told: as when a real control plane fails, it runs on unobserved.
func (m Manager) Stop(ctx context.Context, _ *state.Spec, cluster state.Cluster) error {
	err := m.end(ctx, func() ([]processes.Process, error) { return m.running(cluster.Name) })
	if err != nil {
		return fmt.Errorf("stop cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Down ends every process that was started for the sandbox, also those nobody knows any more, and
// removes its directory. A sandbox that is not there is no error.
func (m Manager) Down(ctx context.Context) error {
	if err := m.end(ctx, m.everything); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	if err := os.RemoveAll(m.Dir.Path); err != nil {
		return fmt.Errorf("remove sandbox %s: %w", m.Dir.Name, err)
	}
	return nil
}

// everything are the processes that work for the sandbox: the components of its control planes, and whatever is called as
// a program in the sandbox's directory: the player, and all components in sandboxes of former versions.
func (m Manager) everything() ([]processes.Process, error) {
	components, err := processes.Under(m.Dir.Path, kubernetes.ProcessNames()...)
	if err != nil {
		return nil, err
	}
	others, err := processes.From(m.Dir.Path)
	return append(components, others...), err
}

// end kills the processes that find gives. The sandbox's lock is held: none of them is another command's.
func (m Manager) end(ctx context.Context, find func() ([]processes.Process, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, endTimeout, errors.New("processes are still running after SIGKILL"))
	defer cancel()
	return processes.End(ctx, 0, find)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
