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
	bringer
	switcher
}

// bringer brings up all clusters of a sandbox.
type bringer interface {
	Up(ctx context.Context, spec *state.Spec, narrate io.Writer) error
	WriteKubeconfig(spec *state.Spec) error
}

// switcher inspects, stops and starts clusters.
type switcher interface {
	Health(ctx context.Context, spec *state.Spec) ([]clusters.Health, error)
	Stop(ctx context.Context, spec *state.Spec, cluster state.Cluster) error
	Start(ctx context.Context, spec *state.Spec, cluster state.Cluster) error
}

// runtime returns the sandbox's runtime, using the binaries with which the sandbox was created.
func (a *app) runtime(spec *state.Spec) (runtime, error) {
	return a.runtimeWith(spec, binaries.Set{Dir: spec.Binaries})
}

func (a *app) runtimeWith(spec *state.Spec, set binaries.Set) (runtime, error) {
	if spec.Runtime == state.Containers {
		return realContainers(a.dir, set)
	}
	manager := clusters.Manager{Dir: a.dir, Binaries: set}
	return runtime{manager, manager}, nil
}

func (a *app) onlyContainers(spec *state.Spec, what string) error {
	if spec.Runtime == state.Containers {
		return nil
	}
	return fmt.Errorf("%s requires real containers, but sandbox %s has simulated nodes; create a sandbox with `sandbox up --runtime "+
		"%s`", what, a.name, state.Containers)
}

// exitCode makes the CLI exit with the given code without printing a message.
type exitCode int

// Error implements the error interface.
func (e exitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }
