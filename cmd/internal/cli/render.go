package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/kustomize/tree"
)

type renderCmd struct{ *app }

func renderCommand(a *app) *cobra.Command {
	c := renderCmd{a}
	var dir string
	var force bool
	cmd := &cobra.Command{
		Use:   "render -o DIR",
		Short: "Generate a kustomize base and one overlay per cluster",
		Long: "Generate the Kubernetes manifests as DIR/base and DIR/overlays/CLUSTER.\n\n" +
			"The output is plain kustomize, which also works with `kubectl apply -k`, Argo CD and Flux. render deletes only files that " +
			"it generated. It refuses to write to a directory that contains other files, or generated files that were edited manually. " +
			"The files are readable by the group or by others only if every input file is.",
		Example: "  quorate render -o rendered\n  kubectl kustomize rendered/overlays/use1",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.renderManifests(cmd.Context(), dir, force) },
	}
	cmd.Flags().StringVarP(&dir, "out", "o", "rendered", "output `directory`")
	cmd.Flags().BoolVar(&force, "force", false, "overwrite generated files that were edited manually")
	return cmd
}

func (a renderCmd) renderManifests(ctx context.Context, dir string, force bool) error {
	d, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return err
	}
	if err := session.CheckOutputDir(dir); err != nil {
		return err
	}
	if info, err := os.Stat(d.File); err == nil && info.Mode().IsRegular() { // its inline patches are copied
		d.Rendering.Umask |= fs.ModePerm &^ info.Mode()
	}
	if err := tree.Write(dir, d.Rendering, tree.Options{Force: force}); err != nil {
		err = fmt.Errorf("deployment %s (-o %s): %w", d.Topology.Metadata.Name, dir, err)
		if _, isPathErr := errors.AsType[*fs.PathError](err); isPathErr {
			return err // a file system error, not invalid input
		}
		return failure.WithHint(failure.InvalidInput(err), "resolve the problem with each file listed above, or choose another "+
			"directory with -o")
	}
	view.WriteProblems(a.err, a.stderrStyle(), d.File, d.Problems.Warnings())
	directories := map[string]string{}
	for _, overlay := range d.Rendering.Overlays {
		directories[overlay.Cluster] = filepath.ToSlash(filepath.Join(dir, overlay.Dir))
	}
	if a.wantsJSON() {
		return view.WriteOverlayDirsJSON(a.out, directories)
	}
	for _, overlay := range d.Rendering.Overlays {
		fmt.Fprintln(a.out, directories[overlay.Cluster])
	}
	return nil
}
