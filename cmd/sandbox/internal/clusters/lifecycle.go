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

const processExitTimeout = 20 * time.Second

// Up creates or starts all clusters concurrently, and leaves running clusters unchanged. A failure in one cluster does not stop the
// others; all failures are returned.
func (m Manager) Up(ctx context.Context, spec *state.Spec, progressOut io.Writer) error {
	return ForEachCluster(spec.Clusters, func(cluster state.Cluster) error {
		started := time.Now()
		action, err := m.ensureClusterRunning(ctx, spec, cluster)
		if err != nil {
			return fmt.Errorf("bring up cluster %s: %w; its logs are in %s", cluster.Name, err, m.logDir(cluster.Name))
		}
		fmt.Fprintf(progressOut, "sandbox: cluster %s (%s) %s in %.1fs\n", cluster.Name, cluster.Region, action,
			time.Since(started).Seconds())
		return nil
	})
}

// ForEachCluster calls do for all clusters concurrently and returns the errors in cluster order.
func ForEachCluster(clusters []state.Cluster, do func(state.Cluster) error) error {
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

// ensureClusterRunning brings a cluster from any state to running, and returns a description of the action taken.
func (m Manager) ensureClusterRunning(ctx context.Context, spec *state.Spec, cluster state.Cluster) (string, error) {
	action, err := m.describeStartAction(cluster.Name)
	if err != nil {
		return "", err
	}
	plane, err := m.controlPlaneConfig(spec, cluster)
	if err != nil {
		return action, err
	}
	if err := m.writeControlPlaneFiles(plane); err != nil {
		return action, err
	}
	client, err := m.newAdminClient(cluster)
	if err != nil {
		return action, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	serving, supervisorErr := make(chan struct{}), make(chan error, 1)
	go func() {
		err := m.superviseControlPlane(ctx, plane, serving)
		stop(err) // abort the waits below
		supervisorErr <- err
	}()
	err = WaitForAPIServer(ctx, client, cluster.Name)
	if err == nil {
		close(serving)
		err = provisionCluster(ctx, client, spec.Name, cluster)
	}
	if err == nil && spec.PrebuiltVersion != "" { // a compiled scheduler is known to work
		err = waitForScheduler(ctx, client, cluster.Name)
	}
	stop(nil)
	return action, errors.Join(<-supervisorErr, err)
}

func (m Manager) describeStartAction(cluster string) (string, error) {
	running, err := m.runningComponents(cluster)
	switch {
	case err != nil:
		return "", err
	case !fileExists(filepath.Join(m.Dir.HostDir(cluster), "etcd")):
		return "created", nil
	case !hasAllComponents(running):
		return "started", nil
	}
	return "already running; checked", nil
}

// Start starts a stopped cluster and waits until its API server and nodes are ready.
func (m Manager) Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	if _, err := m.ensureClusterRunning(ctx, spec, cluster); err != nil {
		return fmt.Errorf("start cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Stop kills a cluster's control plane and keeps its data. Its simulated pods and database nodes keep running, as they would after a real
// control plane failure.
func (m Manager) Stop(ctx context.Context, _ *state.Spec, cluster state.Cluster) error {
	err := m.killProcesses(ctx, func() ([]processes.Process, error) { return m.runningComponents(cluster.Name) })
	if err != nil {
		return fmt.Errorf("stop cluster %s: %w", cluster.Name, err)
	}
	return nil
}

// Down kills all of the sandbox's processes, including orphaned ones, and removes its directory. It succeeds if the sandbox does not
// exist.
func (m Manager) Down(ctx context.Context) error {
	if err := m.killProcesses(ctx, m.allSandboxProcesses); err != nil {
		return fmt.Errorf("stop sandbox %s: %w", m.Dir.Name, err)
	}
	if err := os.RemoveAll(m.Dir.Path); err != nil {
		return fmt.Errorf("remove sandbox %s: %w", m.Dir.Name, err)
	}
	return nil
}

// allSandboxProcesses returns the control plane components and every process whose program path is in the sandbox's directory. The latter
// include the simulator, and all components of sandboxes created by previous versions.
func (m Manager) allSandboxProcesses() ([]processes.Process, error) {
	components, err := processes.FindByArgsUnderDir(m.Dir.Path, kubernetes.ComponentNames()...)
	if err != nil {
		return nil, err
	}
	others, err := processes.FindByExecutableUnderDir(m.Dir.Path)
	return append(components, others...), err
}

// killProcesses kills the processes that find returns. The caller holds the sandbox's lock, so no other command is using them.
func (m Manager) killProcesses(ctx context.Context, find func() ([]processes.Process, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, processExitTimeout, errors.New("processes are still running after SIGKILL"))
	defer cancel()
	return processes.TerminateAll(ctx, 0, find)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
