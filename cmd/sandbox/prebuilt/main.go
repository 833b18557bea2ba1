// Command prebuilt selects, and if necessary downloads, the control plane binaries for `make demo`. It prints their Kubernetes version and
// their directory on one line, or nothing if the demo should use the source build.
//
// It is separate from the sandbox because it does not import client-go: it compiles in seconds, and downloads while the rest compiles.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintf(os.Stderr, "sandbox: select a control plane: %v\n", err)
		os.Exit(1)
	}
}

func run() error {
	selector := binaries.Selector{Installers: binaries.FindCondaInstallers(os.Getenv), Progress: os.Stderr}
	sources := flag.String("sources", ".", "directory of the sandbox's Go module")
	flag.StringVar(&selector.Dir, "dir", "", "directory of binaries to try first")
	flag.DurationVar(&selector.DownloadTimeout, "timeout", binaries.DefaultDownloadTimeout, "how long to wait for the download")
	flag.Func("failed", "directory of binaries that failed to start; may be repeated", func(dir string) error {
		selector.Failed = append(selector.Failed, dir)
		return nil
	})
	flag.Parse()
	paths, err := state.PathsFromEnv(os.Getenv)
	if err != nil {
		return err
	}
	selector.Cache, selector.Sources = paths.Cache, os.DirFS(*sources)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	selected, err := selector.Select(ctx)
	if err == nil && selected.Dir != "" {
		fmt.Fprintln(os.Stdout, selected.Version, selected.Dir)
	}
	return err
}
