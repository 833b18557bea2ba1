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
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type sqlCmd struct{ *app }

type sqlOptions struct {
	cluster, replica, statement string
	// states is true if --execute was passed, even with an empty value, such as an unset variable in a script.
	states bool
	names  bool // the same for --replica
}

func sqlCommand(a *app) *cobra.Command {
	c := sqlCmd{a}
	var o sqlOptions
	cmd := &cobra.Command{
		Use: "sql [-- ARGUMENT...]", Aliases: []string{"client"}, SuggestFor: []string{"shell", "connect", "exec"},
		Short: "Run the database's command-line client in a replica",
		Long: "Run the database's own client in the container of a ready replica, with the required certificates.\n\n" +
			"By default, sql uses the first cluster that responds, and prints which replica it selected. In a terminal it opens the " +
			"client's interactive shell, if there is one. Piped input is passed to the client, and standard output contains only the " +
			"client's output.\n\nArguments after -- are passed to the client. They are visible in process lists and in the cluster's " +
			"audit log, so pass secrets on standard input.\n\nThe command needs the permissions printed by `quorate rbac --mode sql`. " +
			"It takes no lock, and exits with code 18 if the client fails.",
		Example: "  quorate sql\n" +
			"  quorate sql --execute 'SHOW DATABASES' --cluster use1\n" +
			"  quorate sql < schema.sql\n" +
			"  quorate client -- put greeting hello",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.states, o.names = cmd.Flags().Changed("execute"), cmd.Flags().Changed("replica")
			return c.work(cmd.Context(), o, args)
		},
	}
	cmd.Flags().StringVarP(&o.statement, "execute", "e", "", "run this `statement` and exit")
	cmd.Flags().StringVar(&o.cluster, "cluster", "", "use a replica in this `cluster`")
	cmd.Flags().StringVar(&o.replica, "replica", "", "use the replica `cluster/pod`, even if it is not ready")
	return cmd
}

// failedClient reports a non-zero exit code of the database client, which has printed its own error.
type failedClient struct{ code int }

func (f failedClient) Error() string {
	if f.code < 0 {
		return "the database client failed"
	}
	return fmt.Sprintf("the database client exited with code %d", f.code)
}

func (a sqlCmd) work(ctx context.Context, o sqlOptions, words []string) error {
	w, err := a.session.Open(ctx)
	if err != nil {
		return err
	}
	named, err := o.place(w)
	if err != nil {
		return err
	}
	if words, err = o.arguments(w, words); err != nil {
		return err
	}
	seat, err := o.seat(ctx, w, named)
	if err != nil {
		return err
	}
	fmt.Fprintln(a.err, "using replica "+seat.ID.String())
	code, err := a.attached(ctx, func(ctx context.Context, streams kube.Streams) (int, error) {
		if o.states && streams.Sizes == nil {
			streams.In = nil // do not consume the input of a calling shell loop
		}
		return w.Work(ctx, seat, streams, words...)
	})
	if err == nil && code != 0 {
		return failure.Advise(failedClient{code}, "see the client's error message above")
	}
	return err
}

// place checks --cluster and --replica, and returns the replica if one is specified.
func (o sqlOptions) place(w *session.Clusters) (regions.ReplicaID, error) {
	var none regions.ReplicaID
	names := replicaNames(w.Topology)
	switch {
	case o.cluster != "" && !slices.Contains(w.Names(), o.cluster):
		return none, failure.Invalid(noSuchCluster("--cluster", o.cluster, w.Deployment))
	case !o.names:
		return none, nil
	case o.cluster != "":
		return none, failure.Invalid(errors.New("--replica already includes the cluster: remove --cluster"))
	case !slices.Contains(names, o.replica):
		return none, failure.Advise(failure.Invalid(fmt.Errorf("--replica %s: replica not found in %s", regions.InLine(o.replica),
			w.File)), "specify the replica as CLUSTER/POD, as shown by `quorate status`")
	}
	return regions.ParseReplicaID(o.replica)
}

func (o sqlOptions) seat(ctx context.Context, w *session.Clusters, named regions.ReplicaID) (session.Seat, error) {
	if o.names {
		return w.SeatOf(ctx, named)
	}
	return w.FindSeat(ctx, o.cluster)
}

// arguments returns the arguments to append to the profile's client command.
func (o sqlOptions) arguments(w *session.Clusters, words []string) ([]string, error) {
	client := w.Profile.Client
	switch {
	case client == nil:
		return nil, failure.Advise(failure.Invalid(fmt.Errorf("profile \"%s\" does not define a database client for deployment %s",
			w.Profile.Name, w.Topology.Metadata.Name)), "run the client manually: "+byHand(w, o.cluster))
	case o.states && client.Statement == "":
		return nil, failure.Advise(failure.Invalid(errors.New("--execute is not supported by this database's client")),
			"pass arguments to the client instead: "+client.Usage())
	case o.states:
		return append(slices.Clone(words), client.Statement+o.statement), nil
	case len(words) == 0 && !client.Shell:
		return nil, failure.Advise(failure.Invalid(errors.New("this database's client has no interactive shell")),
			"pass a command to the client: "+client.Usage())
	}
	return words, nil
}

// byHand returns the equivalent kubectl command line.
func byHand(w *session.Clusters, cluster string) string {
	for _, r := range w.Topology.Replicas() {
		c, _ := w.Topology.ClusterByName(r.ID.Cluster)
		if cluster != "" && cluster != c.Name {
			continue
		}
		container := w.Scopes[c.Name].Container
		if container != "" {
			container = " --container " + container
		}
		return fmt.Sprintf("kubectl --context %s --namespace %s exec --stdin --tty %s%s -- CLIENT", regions.InLine(c.Context), c.Namespace,
			r.ID.Pod(), container)
	}
	return "kubectl exec"
}

// attached calls run with the standard streams. If both input and output are a terminal, it switches to raw mode, so that run receives
// every key, including Ctrl-C. The terminal is always restored afterwards.
func (a sqlCmd) attached(ctx context.Context, run func(context.Context, kube.Streams) (int, error)) (int, error) {
	file, isFile := a.in.(*os.File)
	if !a.inTerminal || !a.outTerminal || !isFile {
		streams := kube.Streams{In: a.in, Out: a.files, Err: a.err}
		if a.inTerminal {
			streams.In = nil // the user sees no prompt, so do not wait for input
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
	return run(ctx, kube.Streams{In: file, Out: a.bare, Sizes: terminalSizes(ctx, file)})
}

// sizeLook is needed because not every platform signals a terminal resize.
const sizeLook = 200 * time.Millisecond

// terminalSizes sends the current size and every change, until ctx is done.
func terminalSizes(ctx context.Context, file *os.File) <-chan remotecommand.TerminalSize {
	out := make(chan remotecommand.TerminalSize)
	go func() {
		defer close(out)
		tick := time.NewTicker(sizeLook)
		defer tick.Stop()
		var last remotecommand.TerminalSize
		for {
			width, height, err := term.GetSize(int(file.Fd()))
			now := remotecommand.TerminalSize{Width: uint16(width), Height: uint16(height)} //nolint:gosec // no terminal is that big
			if err == nil && now != last {
				select {
				case out <- now:
					last = now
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
