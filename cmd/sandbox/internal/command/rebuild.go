package command

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/daemon"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (a *app) newRebuildCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rebuild CLUSTER",
		Short: "Replace a cluster with an empty one of the same name",
		Long: "Delete a cluster and all its data, then create an empty cluster with the same\n" +
			"name and address. The new cluster has a different UID. With simulated nodes, it\n" +
			"also has a new CA, so the kubeconfig is regenerated.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withCluster(cmd.Context(), args[0], a.runRebuild)
		},
	}
}

// runRebuild also restarts the simulator, which loads the certificates of all clusters only at startup.
//
//nolint:revive // the parameters are those of runtime.Stop and runtime.Start
func (a *app) runRebuild(runtime runtime, ctx context.Context, spec *state.Spec, cluster state.Cluster) error {
	dirs := []string{a.dir.HostDir(cluster.Name), a.dir.CredentialsDir(cluster.Name)}
	if spec.Runtime == state.RuntimeContainers {
		layout, err := hosts.NewLayout(spec)
		if err != nil {
			return err
		}
		dirs = []string{a.dir.VolumesDir(cluster.Name)} // the credentials remain, because the load balancer has loaded them
		for _, host := range layout.HostsOnPartitionSide(cluster.Name) {
			dirs = append(dirs, a.dir.HostDir(host.Name))
		}
	} else if err := daemon.Stop(ctx, a.dir); err != nil {
		return err
	}
	if err := runtime.Stop(ctx, spec, cluster); err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("delete the data of cluster %s: %w", cluster.Name, err)
		}
	}
	return a.startSandbox(ctx, runtime, spec, func(ctx context.Context) error { return runtime.Start(ctx, spec, cluster) })
}
