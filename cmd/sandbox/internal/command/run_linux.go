package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (a containerCommands) newRunCommand() *cobra.Command {
	var hostName string
	cmd := &cobra.Command{
		Use:   "run --at HOST -- COMMAND…",
		Short: "Run a command on a client host in the sandbox's network",
		Long: "Run a command in the foreground on a client host: a network namespace with its\n" +
			"own IP address that can reach the control planes, nodes and pods of all\n" +
			"clusters. The host is created on first use. `sandbox down` removes it and kills\n" +
			"its processes. The command uses this machine's file system, and `run` exits with\nthe command's exit code.\n\n" +
			"HOST can also be a node, such as us1-n0, which reaches its cluster's Services.",
		Example: "  sandbox run --at client -- curl -k https://198.18.0.16:6443/version",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if hostName == "" {
				return errors.New("run: --at HOST is required, for example --at client")
			}
			pid, run := 0, containers.RunOnHost
			err := a.withContainersManager(cmd.Context(), "run", func(ctx context.Context, m containers.Manager, spec *state.Spec) error {
				var err error
				if pid, err = m.NodeProcess(spec, hostName); pid != 0 || err != nil {
					run = containers.RunInNodeNetwork
					return err
				}
				if err := a.registerClientHost(spec, hostName); err != nil {
					return err
				}
				pid, err = m.EnsureClientHost(ctx, spec, hostName)
				return err
			})
			if err != nil {
				return err
			}
			return a.runOnClientHost(func(cmd *exec.Cmd) error { return run(pid, cmd) }, args)
		},
	}
	cmd.Flags().StringVar(&hostName, "at", "", "name of the client host; created if it does not exist")
	cmd.Flags().SetInterspersed(false)
	return cmd
}

// registerClientHost adds a client host to the sandbox's spec, which determines its IP address.
func (a containerCommands) registerClientHost(spec *state.Spec, name string) error {
	if slices.Contains(spec.ClientHosts, name) {
		return nil
	}
	if err := spec.ValidateClientHostName(name); err != nil {
		return err
	}
	if len(spec.ClientHosts) >= addresses.MaxClientHosts {
		return fmt.Errorf("cannot create client host %q: a sandbox has at most %d client hosts", name, addresses.MaxClientHosts)
	}
	spec.ClientHosts = append(spec.ClientHosts, name)
	return a.dir.SaveSpec(spec)
}

// runOnClientHost runs the command with this process's standard streams and propagates its exit code. Terminal signals reach both
// processes, but only the command acts on them.
func (a containerCommands) runOnClientHost(run func(*exec.Cmd) error, args []string) error {
	path, err := exec.LookPath(args[0])
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return fmt.Errorf("find the command to run: %w", err)
	}
	dir, err := os.Getwd()
	if err != nil {
		return fmt.Errorf("find the working directory: %w", err)
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locate the sandbox executable: %w", err)
	}
	cmd := exec.Command(self, append([]string{clientHostExecCommandName, path}, args...)...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = dir, os.Stdin, a.stdout, a.stderr
	err = runForwardingSignals(cmd, func() error { return run(cmd) })
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exitCodeError(shellExitCode(exit.ProcessState))
	}
	if err != nil {
		return fmt.Errorf("run %s: %w", args[0], err)
	}
	return nil
}

// shellExitCode returns the process's exit code, or 128 plus the number of the signal that killed it.
func shellExitCode(state *os.ProcessState) int {
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return state.ExitCode()
}

const clientHostExecCommandName = "run-inside"

// newClientHostExecCommand returns the hidden command that `run` starts on the client host. It replaces itself with the user's program.
func (a containerCommands) newClientHostExecCommand() *cobra.Command {
	return &cobra.Command{
		Use:                clientHostExecCommandName + " PATH NAME [ARGUMENT…]",
		Short:              "Execute a program inside a client host (started by `run`)",
		Hidden:             true,
		Args:               cobra.MinimumNArgs(2),
		DisableFlagParsing: true,
		PersistentPreRunE:  func(*cobra.Command, []string) error { return nil },
		RunE: func(_ *cobra.Command, args []string) error {
			return namespaces.ExecWithParentDeathSignal(args[0], args[1:], os.Environ())
		},
	}
}
