package command

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// newProvisionerCommand returns the hidden command that runs on each control plane's emulated host.
func (a containerCommands) newProvisionerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    kubernetes.ProvisionerCommandName + " DIR CLUSTER",
		Short:  "Provision the sized volumes of a cluster of the sandbox in DIR (started by `up`)",
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		// Skip the lookup of the sandbox's directory, which is an argument.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := state.Dir{Name: filepath.Base(args[0]), Path: args[0]}
			return containers.Manager{Dir: dir}.ServeProvisioner(cmd.Context(), args[1], a.stderr)
		},
	}
}
