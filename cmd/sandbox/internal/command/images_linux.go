package command

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/images"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (a containerCommands) newLoadImageCommand() *cobra.Command {
	var rootDir string
	cmd := &cobra.Command{
		Use:   "load-image REF BINARY…",
		Short: "Build an image from static binaries or a directory and load it on every node",
		Long: "Build an image from static binaries and import it on every node. The first\n" +
			"binary is the entry point. With --rootfs, the image contains a directory's files\n" +
			"instead, all owned by root, and the arguments after REF are its entry point.\n" +
			"There is no registry, so pods that use the image must set imagePullPolicy: Never.",
		Example: "  sandbox load-image quorate.test/quorate:dev bin/quorate\n" +
			"  sandbox load-image --rootfs ./chroot quorate.test/debian:dev /bin/bash",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if rootDir == "" && len(args) == 1 {
				return errors.New("load-image: specify at least one BINARY, or --rootfs DIR")
			}
			return a.withContainersManager(cmd.Context(), "load-image", func(ctx context.Context, m containers.Manager,
				spec *state.Spec,
			) error {
				if rootDir == "" {
					return m.LoadImage(ctx, spec, args[0], args[1:]...)
				}
				root, err := images.ReadRootFS(rootDir)
				if err != nil {
					return err
				}
				config := images.Config{Entrypoint: args[1:], Path: images.DefaultPath}
				return m.LoadArchive(ctx, spec, args[0], func(file string) error { return root.WriteArchive(file, args[0], config) })
			})
		},
	}
	cmd.Flags().StringVar(&rootDir, "rootfs", "", "directory to use as the image's root file system")
	return cmd
}

func (a containerCommands) newLoadDatabaseCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "load-database " + strings.Join(binaries.DatabaseNames(), "|"),
		Short: "Build the images of another database and load them on every node",
		Long: "Build the images of a database, import them on every node and print their names.\n" +
			"NATS and etcd are built from their Go modules, and ZooKeeper is copied from the\nDebian packages on this machine.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			// Build before locking the sandbox, so that other commands are not blocked.
			all, err := binaries.PrepareDatabaseImages(cmd.Context(), args[0], a.paths.Cache, a.sources, a.stderr)
			if err != nil {
				return err
			}
			return a.withContainersManager(cmd.Context(), "load-database", func(ctx context.Context, m containers.Manager,
				spec *state.Spec,
			) error {
				for _, image := range all {
					write := func(file string) error { return image.Files.WriteArchive(file, image.Ref, image.Config) }
					if err := m.LoadArchive(ctx, spec, image.Ref, write); err != nil {
						return err
					}
					fmt.Fprintln(a.stdout, image.Ref)
				}
				return nil
			})
		},
	}
}
