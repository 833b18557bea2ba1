//go:build linux

package containers

import (
	"context"
	"io"
	"log/slog"
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/volumes"
)

// ServeProvisioner runs the provisioner of a cluster's sized volumes until ctx is done. It must run on the cluster's control plane host,
// so that it releases its loop devices when the cluster stops.
func (m Manager) ServeProvisioner(ctx context.Context, cluster string, logOutput io.Writer) error {
	spec, err := m.Dir.LoadSpec()
	if err != nil {
		return err
	}
	if _, err := spec.FindCluster(cluster); err != nil {
		return err
	}
	disks, err := volumes.NewLoopDisks(filepath.Join(m.Dir.VolumesDir(cluster), "sized"), m.Dir.DevicesDir(cluster))
	if err != nil {
		return err
	}
	config, err := m.adminKubeconfig(spec, cluster)
	if err != nil {
		return err
	}
	client, err := clusters.NewClient(cluster, *config)
	if err != nil {
		return err
	}
	volumes.Controller{Client: client, Disks: disks, Log: slog.New(slog.NewTextHandler(logOutput, nil))}.Run(ctx)
	return nil
}
