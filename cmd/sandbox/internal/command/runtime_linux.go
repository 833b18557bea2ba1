package command

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/preflight"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func newContainersRuntime(dir state.Dir, set binaries.Set) (runtime, error) {
	manager := containers.Manager{Dir: dir, Binaries: set}
	return runtime{manager, manager}, nil
}

// networkCreator returns a function that creates the sandbox's network.
func networkCreator(dir state.Dir) func(addresses.Plan) error {
	return containers.Manager{Dir: dir}.CreateBridge
}

// tearDownContainers stops the sandbox's real containers, if any. It works without the sandbox's spec.
func tearDownContainers(ctx context.Context, dir state.Dir) error {
	return containers.Manager{Dir: dir}.Down(ctx)
}

// missingPrerequisites lists what this machine lacks to run real containers.
func (a *app) missingPrerequisites(ctx context.Context, toBuild, policies bool) []string {
	missing := preflight.MissingPrerequisites(ctx, a.paths.Sandboxes)
	if policies {
		missing = append(missing, preflight.MissingNetworkPolicyTools(ctx)...)
	}
	if toBuild {
		missing = append(missing, preflight.MissingBuildTools(ctx)...)
	}
	return missing
}

// containerCommands implements the commands of the containers runtime.
type containerCommands struct{ *app }

func (a *app) linuxCommands() []*cobra.Command {
	c := containerCommands{a}
	return []*cobra.Command{
		c.newPartitionCommand(), c.newHealCommand(), c.newKillCommand(), c.newRunCommand(), c.newLoadImageCommand(),
		c.newLoadDatabaseCommand(), c.newClientHostExecCommand(), c.newNodeInitCommand(), c.newPrivilegeProbeCommand(),
		c.newLoadBalancerCommand(), c.newLinkCommand(), c.newProvisionerCommand(),
	}
}

// newNodeInitCommand returns the init process of an emulated host, which `up`, `start` and `run` launch.
func (a containerCommands) newNodeInitCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:    namespaces.InitCommandName,
		Short:  "Run as PID 1 of an emulated host (started by `up`)",
		Hidden: true,
		Args:   cobra.NoArgs,
		// Skip the lookup of the sandbox's directory: --file provides all configuration.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if os.Getpid() != 1 {
				return fmt.Errorf("%s must run as PID 1 in new namespaces; use `sandbox up` instead", namespaces.InitCommandName)
			}
			return hostinit.Run(cmd.Context(), file, os.Stdin, a.stderr)
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "path of the host's configuration file")
	return cmd
}

func (a containerCommands) newPrivilegeProbeCommand() *cobra.Command {
	return &cobra.Command{
		Use:    preflight.ProbeCommandName,
		Short:  "Test the privileges that emulated hosts need (started by `preflight`)",
		Hidden: true,
		Args:   cobra.NoArgs,
		// Skip the lookup of the sandbox's directory, which this command does not use.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if os.Getpid() != 1 {
				return fmt.Errorf("%s must run in new namespaces; use `sandbox preflight` instead", preflight.ProbeCommandName)
			}
			for _, line := range preflight.ProbePrivileges(cmd.Context()) {
				fmt.Fprintln(a.stdout, line)
			}
			return nil
		},
	}
}
