package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/player"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// statusDocument is the output of `status --output json`.
type statusDocument struct {
	FormatVersion string            `json:"format_version"`
	Name          string            `json:"name"`
	Up            bool              `json:"up"`
	Player        bool              `json:"player"`
	Kubeconfig    string            `json:"kubeconfig,omitempty"`
	Clusters      []clusters.Health `json:"clusters"`

	// These fields are set only with real containers.
	Runtime    string            `json:"runtime,omitempty"`
	Outside    []clusters.Place  `json:"outside,omitempty"`
	Partitions []state.Partition `json:"partitions,omitempty"`
}

func (a *app) status() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the sandbox's clusters",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			document, err := a.readStatus(cmd.Context())
			if err != nil {
				return err
			}
			if output == "json" {
				return writeJSON(a.stdout, document)
			}
			return document.writeText(a.stdout)
		},
	}
	outputFlag(cmd, &output)
	return cmd
}

// outputFlag adds --output and validates it in PreRunE.
func outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "text", "text or json")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *output != "text" && *output != "json" {
			return fmt.Errorf("--output %q: choose text or json", *output)
		}
		return nil
	}
}

// readStatus reads the state of the clusters and the simulator. A sandbox that is not up is not an error.
func (a *app) readStatus(ctx context.Context) (statusDocument, error) {
	document := statusDocument{FormatVersion: state.FormatVersion, Name: a.name, Clusters: []clusters.Health{}}
	spec, err := a.dir.Load()
	if errors.Is(err, os.ErrNotExist) {
		return document, nil
	}
	if err != nil {
		return document, err
	}
	runtime, err := a.runtime(spec)
	if err != nil {
		return document, err
	}
	if document.Clusters, err = runtime.Health(ctx, spec); err != nil {
		return document, err
	}
	document.Kubeconfig = a.dir.Kubeconfig()
	document.Up = true
	if spec.Runtime == state.Containers {
		document.Runtime, document.Outside, document.Partitions = spec.Runtime, outsideOf(spec), spec.Partitions
	} else if document.Player, err = player.Runs(a.dir); err != nil {
		return document, err
	} else {
		document.Up = document.Player
	}
	for _, cluster := range document.Clusters {
		document.Up = document.Up && cluster.State == clusters.Running
	}
	return document, nil
}

func (d statusDocument) writeText(out io.Writer) error {
	if len(d.Clusters) == 0 {
		_, err := fmt.Fprintf(out, "sandbox %s is not up\n", d.Name)
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "CLUSTER\tREGION\tSTATE\tNODES READY\tSERVER\tZONES")
	for _, c := range d.Clusters {
		fmt.Fprintf(table, "%s\t%s\t%s\t%d/%d\t%s\t%s\n", c.Name, c.Region, c.State, c.NodesReady, c.Nodes, c.Server,
			strings.Join(c.Zones, ","))
	}
	if d.Runtime == state.Containers {
		d.writePlaces(table)
		fmt.Fprintf(table, "\nkubeconfig: %s\n", d.Kubeconfig)
		return table.Flush()
	}
	player := "stopped"
	if d.Player {
		player = "running"
	}
	fmt.Fprintf(table, "\nsimulator: %s\nkubeconfig: %s\n", player, d.Kubeconfig)
	return table.Flush()
}

func writeJSON(out io.Writer, document any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(document); err != nil {
		return fmt.Errorf("print the result: %w", err)
	}
	return nil
}

func (a *app) stop() *cobra.Command {
	return &cobra.Command{
		Use:   "stop CLUSTER",
		Short: "Stop a cluster and keep its data",
		Long: "Stop a cluster's control plane and keep its data. Simulated pods keep running.\n" +
			"With real containers, the nodes are killed too, as in a regional power failure.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withCluster(cmd.Context(), args[0], runtime.Stop)
		},
	}
}

func (a *app) start() *cobra.Command {
	return &cobra.Command{
		Use:   "start CLUSTER",
		Short: "Start a stopped cluster and wait until its nodes are Ready",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withCluster(cmd.Context(), args[0], runtime.Start)
		},
	}
}

// withCluster calls do for the named cluster while holding the sandbox's lock.
func (a *app) withCluster(ctx context.Context, name string, do func(runtime, context.Context, *state.Spec, state.Cluster) error) error {
	ctx, cancel := a.deadline(ctx)
	defer cancel()
	return a.locked(ctx, func() error {
		spec, err := a.dir.Load()
		if err != nil {
			return err
		}
		cluster, err := spec.Cluster(name)
		if err != nil {
			return err
		}
		runtime, err := a.runtime(spec)
		if err != nil {
			return err
		}
		return do(runtime, ctx, spec, cluster)
	})
}
