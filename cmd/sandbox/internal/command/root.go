// Package command implements the sandbox CLI. Start with [Run] and newRootCommand; up.go shows how a sandbox is created.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// app holds the state that all commands share.
type app struct {
	sources fs.FS
	stdout  io.Writer // results
	stderr  io.Writer // progress and errors
	name    string
	timeout time.Duration
	paths   state.Paths
	dir     state.Dir
}

// defaultClusterWaitTimeout limits the wait for clusters and the simulator. It excludes the time to build the binaries.
const defaultClusterWaitTimeout = 3 * time.Minute

// Run executes a command line and returns its exit code. On failure, it prints the error and returns 1, unless the command sets its own
// exit code.
func Run(args []string, sources fs.FS, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a := &app{sources: sources, stdout: stdout, stderr: stderr}
	root := a.newRootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if code, ok := errors.AsType[exitCodeError](err); ok {
		return int(code)
	}
	if err != nil {
		fmt.Fprintf(stderr, "sandbox: %v\n", rewordExclusiveFlagsError(err))
		return 1
	}
	return 0
}

// newRootCommand returns the command tree, which resolves the sandbox's directory before a command runs.
func (a *app) newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "sandbox",
		Short:         "Run local Kubernetes clusters with simulated nodes and a simulated database",
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			var err error
			if a.paths, err = state.PathsFromEnv(os.Getenv); err != nil {
				return err
			}
			a.dir, err = a.paths.SandboxDir(a.name)
			return err
		},
	}
	root.PersistentFlags().StringVar(&a.name, "name", state.DefaultSandboxName, "sandbox name; several sandboxes can run at the same time")
	root.PersistentFlags().DurationVar(&a.timeout, "timeout", defaultClusterWaitTimeout, "how long to wait before failing")
	root.AddCommand(a.newBuildCommand(), a.newUpCommand(), a.newDownCommand(), a.newStatusCommand(), a.newKubeconfigCommand(),
		a.newStopCommand(), a.newStartCommand(), a.newRebuildCommand(), a.newSimulatorCommand(),
		databaseCommands{a}.newDBCommand(), writeCheckCommands{a}.newWitnessCommand(), a.newPreflightCommand())
	root.AddCommand(a.linuxCommands()...)
	return root
}

// contextWithTimeout applies --timeout.
func (a *app) contextWithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, a.timeout, fmt.Errorf("timed out after %s (see --timeout)", a.timeout))
}

func (a *app) withSandboxLock(ctx context.Context, do func() error) (err error) {
	unlock, err := a.dir.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return do()
}

func (a *app) newKubeconfigCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "kubeconfig",
		Short: "Print the kubeconfig path; contexts are named after the clusters",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if _, err := a.dir.LoadSpec(); err != nil {
				return err
			}
			if _, err := os.Stat(a.dir.KubeconfigFile()); err != nil {
				return fmt.Errorf("sandbox %s is not fully up: %w; run `sandbox up --name %s`", a.name, err, a.name)
			}
			fmt.Fprintln(a.stdout, a.dir.KubeconfigFile())
			return nil
		},
	}
}

var errSandboxSpecMismatch = errors.New("already exists with different clusters, nodes, network, feature gates, runtime or " +
	"Kubernetes version")

// rewordExclusiveFlagsError rewords Cobra's error for mutually exclusive flags, which has no type of its own. Other errors are returned
// unchanged.
func rewordExclusiveFlagsError(err error) error {
	_, set, found := strings.Cut(err.Error(), "none of the others can be; [")
	set, _, _ = strings.Cut(set, "]")
	names := strings.Fields(set)
	if !found || len(names) < 2 {
		return err
	}
	last := len(names) - 1
	return fmt.Errorf("--%s and --%s cannot be used together", strings.Join(names[:last], ", --"), names[last])
}
