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
	"quorate.dev/quorate/cmd/sandbox/internal/daemon"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// sandboxStatus is the output of `status --output json`.
type sandboxStatus struct {
	FormatVersion    string                   `json:"format_version"`
	Name             string                   `json:"name"`
	Up               bool                     `json:"up"`
	SimulatorRunning bool                     `json:"player"`
	Kubeconfig       string                   `json:"kubeconfig,omitempty"`
	Clusters         []clusters.ClusterStatus `json:"clusters"`

	// These fields are set only with real containers.
	Runtime      string                   `json:"runtime,omitempty"`
	ClientHosts  []clusters.HostStatus    `json:"outside,omitempty"`
	Partitions   []state.NetworkPartition `json:"partitions,omitempty"`
	Links        []state.NetworkLink      `json:"links,omitempty"`
	Network      string                   `json:"network,omitempty"` // contains all IPv4 addresses of the sandbox
	PodNetwork   string                   `json:"pod_network,omitempty"`
	LoadBalancer *loadBalancerStatus      `json:"load_balancer,omitempty"`
}

func (a *app) newStatusCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the sandbox's clusters",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			status, err := a.readStatus(cmd.Context())
			if err != nil {
				return err
			}
			if output == "json" {
				return writeJSON(a.stdout, status)
			}
			return status.writeText(a.stdout)
		},
	}
	addOutputFlag(cmd, &output)
	return cmd
}

// addOutputFlag adds --output and validates it in PreRunE.
func addOutputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "text", "text or json")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *output != "text" && *output != "json" {
			return fmt.Errorf("--output %q: choose text or json", *output)
		}
		return nil
	}
}

// readStatus reads the state of the clusters and the simulator. A sandbox that is not up is not an error.
func (a *app) readStatus(ctx context.Context) (sandboxStatus, error) {
	status := sandboxStatus{FormatVersion: state.OutputFormatVersion, Name: a.name, Clusters: []clusters.ClusterStatus{}}
	spec, err := a.dir.LoadSpec()
	if errors.Is(err, os.ErrNotExist) {
		return status, nil
	}
	if err != nil {
		return status, err
	}
	runtime, err := a.runtimeForSpec(spec)
	if err != nil {
		return status, err
	}
	if status.Clusters, err = runtime.ClusterStatuses(ctx, spec); err != nil {
		return status, err
	}
	status.Kubeconfig = a.dir.KubeconfigFile()
	status.Up = true
	if spec.Runtime == state.RuntimeContainers {
		status.Runtime, status.ClientHosts, status.Partitions = spec.Runtime, clientHostStatuses(spec), spec.Partitions
		status.Network, status.PodNetwork, status.LoadBalancer = spec.Network, spec.PodNetwork, a.describeLoadBalancer(spec)
		status.Links = spec.Links
	} else if status.SimulatorRunning, err = daemon.IsRunning(a.dir); err != nil {
		return status, err
	} else {
		status.Up = status.SimulatorRunning
	}
	for _, cluster := range status.Clusters {
		status.Up = status.Up && cluster.State == clusters.StateRunning
	}
	return status, nil
}

func (d sandboxStatus) writeText(out io.Writer) error {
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
	if d.Runtime == state.RuntimeContainers {
		d.writeHostsAndPartitions(table)
		d.writeNetworks(table)
		fmt.Fprintf(table, "\nkubeconfig: %s\n", d.Kubeconfig)
		return table.Flush()
	}
	simulatorState := "stopped"
	if d.SimulatorRunning {
		simulatorState = "running"
	}
	fmt.Fprintf(table, "\nsimulator: %s\nkubeconfig: %s\n", simulatorState, d.Kubeconfig)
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

func (a *app) newStopCommand() *cobra.Command {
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

func (a *app) newStartCommand() *cobra.Command {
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
	ctx, cancel := a.contextWithTimeout(ctx)
	defer cancel()
	return a.withSandboxLock(ctx, func() error {
		spec, err := a.dir.LoadSpec()
		if err != nil {
			return err
		}
		cluster, err := spec.FindCluster(name)
		if err != nil {
			return err
		}
		runtime, err := a.runtimeForSpec(spec)
		if err != nil {
			return err
		}
		return do(runtime, ctx, spec, cluster)
	})
}
