package command

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/nodes"
	"quorate.dev/quorate/cmd/sandbox/internal/preflight"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func realContainers(dir state.Dir, set binaries.Set) (runtime, error) {
	manager := containers.Manager{Dir: dir, Binaries: set}
	return runtime{manager, manager}, nil
}

// claimer returns a function that creates the sandbox's network.
func claimer(dir state.Dir) func(addresses.Plan) error {
	return containers.Manager{Dir: dir}.Claim
}

// endContainers stops the sandbox's real containers, if any. It works without the sandbox's spec.
func endContainers(ctx context.Context, dir state.Dir) error {
	return containers.Manager{Dir: dir}.Down(ctx)
}

// missing lists what this machine lacks to run real containers.
func (a *app) missing(ctx context.Context, toBuild, policies bool) []string {
	lacks := preflight.Missing(ctx, a.paths.Sandboxes)
	if policies {
		lacks = append(lacks, preflight.MissingForPolicies(ctx)...)
	}
	if toBuild {
		lacks = append(lacks, preflight.MissingToBuild(ctx)...)
	}
	return lacks
}

// containerCommands implements the commands of the containers runtime.
type containerCommands struct{ *app }

func (a *app) linuxCommands() []*cobra.Command {
	c := containerCommands{a}
	return []*cobra.Command{c.partition(), c.heal(), c.kill(), c.run(), c.loadImage(), c.become(), c.nodeInit(), c.probe()}
}

// nodeInit returns the init process of an emulated host, which `up`, `start` and `run` launch.
func (a containerCommands) nodeInit() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:    namespaces.InitName,
		Short:  "Run as PID 1 of an emulated host (started by `up`)",
		Hidden: true,
		Args:   cobra.NoArgs,
		// Skip the lookup of the sandbox's directory: --file provides all configuration.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if os.Getpid() != 1 {
				return fmt.Errorf("%s must run as PID 1 in new namespaces; use `sandbox up` instead", namespaces.InitName)
			}
			return nodes.Run(cmd.Context(), file, os.Stdin, a.stderr)
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "path of the host's configuration file")
	return cmd
}

func (a containerCommands) probe() *cobra.Command {
	return &cobra.Command{
		Use:    preflight.ProbeCommand,
		Short:  "Test the privileges that emulated hosts need (started by `preflight`)",
		Hidden: true,
		Args:   cobra.NoArgs,
		// Skip the lookup of the sandbox's directory, which this command does not use.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if os.Getpid() != 1 {
				return fmt.Errorf("%s must run in new namespaces; use `sandbox preflight` instead", preflight.ProbeCommand)
			}
			for _, line := range preflight.Probe(cmd.Context()) {
				fmt.Fprintln(a.stdout, line)
			}
			return nil
		},
	}
}
