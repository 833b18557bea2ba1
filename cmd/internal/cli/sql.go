package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"k8s.io/client-go/tools/remotecommand"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type sqlCmd struct{ *app }

type sqlOptions struct {
	cluster, replica, statement string
	// statementSet is true if --execute was passed, even with an empty value, such as an unset variable in a script.
	statementSet     bool
	replicaSpecified bool // the same for --replica
}

func sqlCommand(a *app) *cobra.Command {
	c := sqlCmd{a}
	var o sqlOptions
	cmd := &cobra.Command{
		Use: "sql [-- ARGUMENT...]", Aliases: []string{"client"}, SuggestFor: []string{"shell", "connect", "exec"},
		Short: "Run the database's command-line client in a replica",
		Long: "Run the database's own client in the container of a ready replica, with the required certificates.\n\n" +
			"By default, sql uses the leader if the profile sets client.runOn, and otherwise the first cluster that responds. " +
			"It prints which replica it selected. In a terminal it opens the " +
			"client's interactive shell, if there is one. Piped input is passed to the client, and standard output contains only the " +
			"client's output. If the profile has loaders, the input may also be a compressed or binary dump.\n\n" +
			"Arguments after -- are passed to the client. They are visible in process lists and in the cluster's " +
			"audit log, so pass secrets on standard input.\n\nThe command needs the permissions printed by `quorate rbac --mode sql`. " +
			"It takes no lock, and exits with code 18 if the client fails, or if the connection ends before the client has exited.",
		Example: "  quorate sql\n" +
			"  quorate sql --execute 'SHOW DATABASES' --cluster use1\n" +
			"  quorate sql < schema.sql\n" +
			"  quorate client -- put greeting hello",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.statementSet, o.replicaSpecified = cmd.Flags().Changed("execute"), cmd.Flags().Changed("replica")
			return c.runDatabaseClient(cmd.Context(), o, args)
		},
	}
	cmd.Flags().StringVarP(&o.statement, "execute", "e", "", "run this `statement` and exit")
	cmd.Flags().StringVar(&o.cluster, "cluster", "", "use a replica in this `cluster`")
	cmd.Flags().StringVar(&o.replica, "replica", "", "use the replica `cluster/pod`, even if it is not ready")
	return cmd
}

// clientError means that the database client has failed, or was not seen to exit. It hides its cause, because the exit code of an
// unreachable cluster would invite a script to repeat the statements.
type clientError struct{ error }

const checkEffectsHint = "check in the database what was executed before you run it again"

func (a sqlCmd) runDatabaseClient(ctx context.Context, o sqlOptions, args []string) error {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	replica, err := o.validateTarget(w)
	if err != nil {
		return err
	}
	if args, err = o.clientArgs(w, args); err != nil {
		return err
	}
	target, err := o.selectReplica(ctx, w, replica)
	if err != nil {
		return err
	}
	fmt.Fprintln(a.err, "using replica "+target.ID.String())
	code, err := a.runWithStdio(ctx, func(ctx context.Context, streams kube.Streams) (int, error) {
		if o.statementSet && streams.Sizes == nil {
			streams.In = nil // do not consume the input of a calling shell loop
		}
		if streams.In == nil || streams.Sizes != nil {
			return w.RunDatabaseClient(ctx, target, nil, streams, args...)
		}
		return a.runWithInput(ctx, w, target, streams, args)
	})
	return explainClientResult(ctx, code, err)
}

// explainClientResult returns nil if the client has exited with code 0.
func explainClientResult(ctx context.Context, code int, err error) error {
	switch {
	case errors.Is(err, kube.ErrUnknownOutcome):
		return failure.WithHint(clientError{err}, checkEffectsHint)
	case err != nil && ctx.Err() != nil:
		return failure.WithHint(fmt.Errorf("%w. The client may still be running", err), checkEffectsHint)
	case err == nil && code < 0:
		return failure.WithHint(clientError{errors.New("the database client failed")}, "see the client's error message above")
	case err == nil && code > 0:
		return failure.WithHint(clientError{fmt.Errorf("the database client exited with code %d", code)},
			"see the client's error message above")
	}
	return err
}

// validateTarget checks --cluster and --replica, and returns the replica if one is specified.
func (o sqlOptions) validateTarget(w *session.Clusters) (regions.ReplicaID, error) {
	var none regions.ReplicaID
	names := replicaNames(w.Topology)
	switch {
	case o.cluster != "" && !slices.Contains(w.ClusterNames(), o.cluster):
		return none, failure.InvalidInput(unknownClusterError("--cluster", o.cluster, w.Deployment))
	case !o.replicaSpecified:
		return none, nil
	case o.cluster != "":
		return none, failure.InvalidInput(errors.New("--replica already includes the cluster: remove --cluster"))
	case !slices.Contains(names, o.replica):
		return none, failure.WithHint(failure.InvalidInput(fmt.Errorf("--replica %s: replica not found in %s", texts.SafeValue(o.replica),
			w.File)), "specify the replica as CLUSTER/POD, as shown by `quorate status`")
	}
	return regions.ParseReplicaID(o.replica)
}

func (o sqlOptions) selectReplica(ctx context.Context, w *session.Clusters, replica regions.ReplicaID) (session.ExecTarget, error) {
	if o.replicaSpecified {
		return w.ExecTargetForReplica(ctx, replica)
	}
	if o.cluster == "" {
		w.ExcludeTombstonedClusters(ctx) // their replicas may be running a separate database
		if w.Profile.Client.RunsOnLeader() {
			return w.FindLeaderExecTarget(ctx)
		}
	}
	return w.FindExecTarget(ctx, o.cluster)
}

// clientArgs returns the arguments to append to the profile's client command.
func (o sqlOptions) clientArgs(w *session.Clusters, args []string) ([]string, error) {
	client := w.Profile.Client
	switch {
	case client == nil:
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("profile \"%s\" does not define a database client for deployment %s",
			w.Profile.Name, w.Topology.Metadata.Name)), "run the client manually: "+kubectlExecHint(w, o.cluster))
	case o.statementSet && client.Statement == "":
		return nil, failure.WithHint(failure.InvalidInput(errors.New("--execute is not supported by this database's client")),
			"pass arguments to the client instead: "+client.Usage())
	case o.statementSet:
		return append(slices.Clone(args), client.Statement+o.statement), nil
	case len(args) == 0 && !client.Shell:
		return nil, failure.WithHint(failure.InvalidInput(errors.New("this database's client has no interactive shell")),
			"pass a command to the client: "+client.Usage())
	}
	return args, nil
}

// kubectlExecHint returns the equivalent kubectl command line.
func kubectlExecHint(w *session.Clusters, cluster string) string {
	for _, r := range w.Topology.Replicas() {
		c, _ := w.Topology.ClusterByName(r.ID.Cluster)
		if cluster != "" && cluster != c.Name {
			continue
		}
		container := w.Scopes[c.Name].Container
		if container != "" {
			container = " --container " + container
		}
		return fmt.Sprintf("kubectl --context %s --namespace %s exec --stdin --tty %s%s -- CLIENT", texts.SafeValue(c.Context),
			c.Namespace,
			r.ID.Pod(), container)
	}
	return "kubectl exec"
}

// runWithStdio calls run with the standard streams. If both input and output are a terminal, it switches to raw mode, so that run receives
// every key, including Ctrl-C. The terminal is always restored afterwards.
func (a sqlCmd) runWithStdio(ctx context.Context, run func(context.Context, kube.Streams) (int, error)) (int, error) {
	file, isFile := a.in.(*os.File)
	if !a.inTerminal || !a.outTerminal || !isFile {
		streams := kube.Streams{In: a.in, Out: a.dataOut, Err: view.Verbatim(a.err)}
		if a.inTerminal || isFile && isNullDevice(file) {
			streams.In = nil // there is no input, or the user sees no prompt for it
		}
		return run(ctx, streams)
	}
	before, err := term.MakeRaw(int(file.Fd()))
	if err != nil {
		return 0, fmt.Errorf("cannot attach the terminal to the client: %w", err)
	}
	defer func() { _ = term.Restore(int(file.Fd()), before) }() // fails only if the terminal is gone
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return run(ctx, kube.Streams{In: file, Out: a.rawOut, Sizes: watchTerminalSize(ctx, file)})
}

func isNullDevice(file *os.File) bool {
	info, _ := file.Stat()
	null, _ := os.Stat(os.DevNull)
	return os.SameFile(info, null) // false if either is missing
}

// terminalSizePollInterval is needed because not every platform signals a terminal resize.
const terminalSizePollInterval = 200 * time.Millisecond

// watchTerminalSize sends the current size and every change, until ctx is done.
func watchTerminalSize(ctx context.Context, file *os.File) <-chan remotecommand.TerminalSize {
	out := make(chan remotecommand.TerminalSize)
	go func() {
		defer close(out)
		tick := time.NewTicker(terminalSizePollInterval)
		defer tick.Stop()
		var last remotecommand.TerminalSize
		for {
			width, height, err := term.GetSize(int(file.Fd()))
			size := remotecommand.TerminalSize{Width: uint16(width), Height: uint16(height)} //nolint:gosec // cannot overflow
			if err == nil && size != last {
				select {
				case out <- size:
					last = size
				case <-ctx.Done():
					return
				}
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}
