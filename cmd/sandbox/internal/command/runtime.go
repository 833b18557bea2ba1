package command

import (
	"context"
	"fmt"
	"io"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// runtime runs a sandbox's clusters, with either simulated nodes or real containers.
type runtime struct {
	sandboxProvisioner
	clusterController
}

// sandboxProvisioner brings up all clusters of a sandbox.
type sandboxProvisioner interface {
	Up(ctx context.Context, spec *state.Spec, progressOut io.Writer) error
	WriteKubeconfig(spec *state.Spec) error
}

// clusterController inspects, stops and starts clusters.
type clusterController interface {
	ClusterStatuses(ctx context.Context, spec *state.Spec) ([]clusters.ClusterStatus, error)
	Stop(ctx context.Context, spec *state.Spec, cluster state.Cluster) error
	Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error
}

// runtimeForSpec returns the sandbox's runtime, using the binaries with which the sandbox was created.
func (a *app) runtimeForSpec(spec *state.Spec) (runtime, error) {
	return a.runtimeWithBinaries(spec, binaries.Set{Dir: spec.BinariesDir})
}

func (a *app) runtimeWithBinaries(spec *state.Spec, set binaries.Set) (runtime, error) {
	if spec.Runtime == state.RuntimeContainers {
		return newContainersRuntime(a.dir, set)
	}
	manager := clusters.Manager{Dir: a.dir, Binaries: set}
	return runtime{manager, manager}, nil
}

func (a *app) requireContainersRuntime(spec *state.Spec, commandName string) error {
	if spec.Runtime == state.RuntimeContainers {
		return nil
	}
	return fmt.Errorf("%s requires real containers, but sandbox %s has simulated nodes; create a sandbox with `sandbox up --runtime "+
		"%s`", commandName, a.name, state.RuntimeContainers)
}

// exitCodeError makes the CLI exit with the given code without printing a message.
type exitCodeError int

// Error implements the error interface.
func (e exitCodeError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }
