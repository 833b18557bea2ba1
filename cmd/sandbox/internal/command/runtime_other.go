//go:build !linux

package command

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

var errNeedsLinux = errors.New("real containers require Linux namespaces: use Linux, or the simulated runtime")

func newContainersRuntime(state.Dir, binaries.Set) (runtime, error) { return runtime{}, errNeedsLinux }

func networkCreator(state.Dir) func(addresses.Plan) error {
	return func(addresses.Plan) error { return errNeedsLinux }
}

func tearDownContainers(context.Context, state.Dir) error { return nil }

func (a *app) missingPrerequisites(context.Context, bool, bool) []string {
	return []string{errNeedsLinux.Error()}
}

func (a *app) linuxCommands() []*cobra.Command { return nil }
