package command

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/daemon"
	"quorate.dev/quorate/cmd/sandbox/internal/kubelet"
)

// newSimulatorCommand returns `sandbox play`, the background process that `up` starts.
func (a *app) newSimulatorCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "play",
		Short:  "Run the simulator for pods, volumes and the database (started by `up`)",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			spec, err := a.dir.LoadSpec()
			if err != nil {
				return err
			}
			release, err := daemon.AcquireLock(cmd.Context(), a.dir)
			if err != nil {
				return err
			}
			defer release()
			return kubelet.Run(cmd.Context(), a.dir, spec, slog.New(slog.NewTextHandler(a.stderr, nil)))
		},
	}
}

// databaseCommands implements `sandbox db`.
type databaseCommands struct{ *app }

func (a databaseCommands) newDBCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "db", Short: "Inspect the simulated database and configure its delays"}
	cmd.AddCommand(a.newDBStateCommand(), a.newDBSetCommand())
	return cmd
}

func (a databaseCommands) newAdminClient() (admin.Client, error) {
	spec, err := a.dir.LoadSpec()
	if err != nil {
		return admin.Client{}, err
	}
	return admin.Client{Port: spec.AdminPort, Token: spec.AdminToken}, nil
}

func (a databaseCommands) newDBStateCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "state",
		Short: "Show the simulated databases and the state of their nodes",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := a.newAdminClient()
			if err != nil {
				return err
			}
			current, err := client.State(cmd.Context())
			if err != nil {
				return err
			}
			if output == "json" {
				return writeJSON(a.stdout, current)
			}
			return writeDatabaseTables(a.stdout, current)
		},
	}
	addOutputFlag(cmd, &output)
	return cmd
}

func writeDatabaseTables(out io.Writer, current admin.State) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, d := range current.Databases {
		id := d.ClusterID
		if !d.Initialised {
			id = "not initialised"
		}
		fmt.Fprintf(table, "database %d: %s, initialisations %d, quorum %t, under-replicated %t\n", d.Number, id, d.InitsAccepted,
			d.HasQuorum, d.UnderReplicated)
		fmt.Fprintln(table, "NODE\tCLUSTER\tPOD\tLIVE\tREADY\tBUILD\tADDRESS\tLOCALITY")
		for _, n := range d.Nodes {
			fmt.Fprintf(table, "%d\t%s\t%s/%s\t%t\t%t\t%s\t%s\t%s\n", n.NodeID, n.Cluster, n.Namespace, n.Pod, n.Live, n.Ready, n.Build,
				n.Address, n.Locality)
		}
	}
	if len(current.Databases) == 0 {
		fmt.Fprintln(table, "no simulated database: no pod runs CockroachDB")
	}
	return table.Flush()
}

func (a databaseCommands) newDBSetCommand() *cobra.Command {
	var change admin.SettingsPatch
	cmd := &cobra.Command{
		Use:     "set",
		Short:   "Set the delays of simulated pods and database nodes",
		Example: "  sandbox db set --start-delay 2s --cluster use1\n  sandbox db set --under-replicated-for 3s",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.runDBSet(cmd.Context(), change) },
	}
	cmd.Flags().StringVar(&change.Cluster, "cluster", "", "apply the pull, start, termination and crash delays to this cluster only")
	duration := func(target **time.Duration, name, usage string) {
		cmd.Flags().Var(&optionalDurationFlag{target}, name, usage)
	}
	duration(&change.PullDelay, "pull-delay", "time from scheduling a pod until its containers are running")
	duration(&change.StartDelay, "start-delay", "time from Running until a pod is Ready")
	duration(&change.TerminationDelay, "termination-delay", "time a deleted pod takes to terminate, capped at its grace period")
	duration(&change.CrashBackOff, "crash-back-off", "initial CrashLoopBackOff delay; doubles up to ten times this value")
	duration(&change.UnderReplicatedFor, "under-replicated-for", "how long ranges stay under-replicated after a node restarts")
	duration(&change.DeadAfter, "dead-after", "how long a node must be down before its ranges are re-replicated")
	duration(&change.DecommissionDuration, "hand-over-for", "how long a decommissioning node takes to move its range replicas away")
	return cmd
}

// runDBSet sends the patch and prints the resulting settings.
func (a databaseCommands) runDBSet(ctx context.Context, change admin.SettingsPatch) error {
	client, err := a.newAdminClient()
	if err != nil {
		return err
	}
	settings, err := client.PatchSettings(ctx, change)
	if err != nil {
		return err
	}
	return writeJSON(a.stdout, settings)
}

// optionalDurationFlag leaves its target nil unless the flag is set. It rejects negative durations.
type optionalDurationFlag struct{ target **time.Duration }

// Set parses a duration such as 2s.
func (o *optionalDurationFlag) Set(text string) error {
	parsed, err := time.ParseDuration(text)
	if err == nil && parsed < 0 {
		err = fmt.Errorf("%s is negative", text)
	}
	if err != nil {
		return err
	}
	*o.target = &parsed
	return nil
}

// String implements pflag.Value.
func (o *optionalDurationFlag) String() string {
	if o.target == nil || *o.target == nil {
		return ""
	}
	return (*o.target).String()
}

// Type implements pflag.Value.
func (o *optionalDurationFlag) Type() string { return "duration" }
