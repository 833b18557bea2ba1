package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/kustomize/tree"
)

// renderCmd is one call of `quorate render`.
type renderCmd struct{ *app }

func renderCommand(a *app) *cobra.Command {
	c := renderCmd{a}
	var dir string
	var force bool
	cmd := &cobra.Command{
		Use:   "render -o DIR",
		Short: "Write the kustomize base and one overlay for each cluster",
		Long: "render writes DIR/base and DIR/overlays/<cluster>. These are plain kustomize directories, which also work with\n" +
			"kubectl apply -k, Argo CD or Flux. It removes only files that it wrote itself. It refuses a directory that has\n" +
			"other files in it, or files of its own that were changed by hand.",
		Example: "  quorate render -o rendered\n  kubectl kustomize rendered/overlays/use1",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.render(cmd.Context(), dir, force) },
	}
	cmd.Flags().StringVarP(&dir, "out", "o", "rendered", "the `directory` to write")
	cmd.Flags().BoolVar(&force, "force", false, "overwrite files of quorate that were changed by hand")
	return cmd
}

func (a renderCmd) render(ctx context.Context, dir string, force bool) error {
	d, err := a.session.Load(ctx)
	if err != nil {
		return err
	}
	if err := session.WritesOut(dir); err != nil {
		return err
	}
	if err := tree.Write(dir, d.Rendering, tree.Options{Force: force}); err != nil {
		err = fmt.Errorf("render %s into %s: %w", d.Topology.Metadata.Name, dir, err)
		if _, disk := errors.AsType[*fs.PathError](err); disk {
			return err // a problem of the disk, not of the input
		}
		return failure.Advise(failure.Invalid(err), "do what is said of each file above, or name another directory with -o")
	}
	view.Problems(a.err, a.narrationStyle(), d.File, d.Problems.Warnings())
	directories := map[string]string{}
	for _, overlay := range d.Rendering.Overlays {
		directories[overlay.Cluster] = filepath.ToSlash(filepath.Join(dir, overlay.Dir))
	}
	if a.json() {
		return view.RenderedJSON(a.out, directories)
	}
	for _, overlay := range d.Rendering.Overlays {
		fmt.Fprintln(a.out, directories[overlay.Cluster])
	}
	return nil
}
