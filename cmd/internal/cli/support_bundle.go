package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/bundle"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/texts"
)

type supportBundleCmd struct {
	*app
	logs bool
}

func supportBundleCommand(a *app) *cobra.Command {
	c := &supportBundleCmd{app: a}
	cmd := &cobra.Command{
		Use: "support-bundle [FILE]", SuggestFor: []string{"report", "must-gather", "dump"},
		Short: "Write an archive with diagnostics from all clusters",
		Long: "Write a tar.gz archive with the versions, topology, status and run history, and with the deployment's objects and Events " +
			"from every reachable cluster. FILE must not exist. The default is quorate-DEPLOYMENT-TIME.tar.gz.\n\n" +
			"The archive contains no kubeconfig, and no values of Secrets, environment variables or your ConfigMaps. It does contain " +
			"user names, host names and IP addresses. See `quorate explain guides/troubleshooting`.\n\n" +
			"The command is read-only, and needs the permissions printed by `quorate rbac --mode read-only`. If a cluster is " +
			"unreachable, it still writes the archive, and exits with code 17.",
		Example: "  quorate support-bundle\n  quorate support-bundle incident.tar.gz --logs",
		Args:    atMostOneArg("at most one file name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.writeBundle(cmd.Context(), strings.Join(args, ""))
		},
	}
	cmd.Flags().BoolVar(&c.logs, "logs", false, "include each container's last 5000 log lines, which can contain data and secrets "+
		"(needs the RBAC mode logs)")
	addStatusTimeoutFlag(cmd, a)
	return cmd
}

func (c *supportBundleCmd) writeBundle(ctx context.Context, file string) error {
	const hint = "name a new file in a directory that you can write to"
	if _, err := os.Lstat(file); err == nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s already exists", file)), hint)
	} else if file == "-" {
		return failure.WithHint(failure.InvalidInput(errors.New("the archive cannot be written to standard output")), hint)
	}
	b, err := c.prepareBundle(ctx)
	if err != nil {
		return err
	}
	file = cmp.Or(file, "quorate-"+b.Deployment+"-"+b.Time.Format("20060102T150405Z")+".tar.gz")
	pending, err := atomicfile.Prepare(file, nil, func(f *os.File) error { return b.Write(ctx, f) })
	if err == nil {
		err = pending.Create(file)
	}
	if err != nil {
		return failure.WithHint(fmt.Errorf("%s was not written: %w", file, err), hint)
	}
	if err := c.printSummary(file, b.Manifest); err != nil || len(b.Unreachable) == 0 {
		return err
	}
	return failure.WithHint(failure.UnreachableClusters(fmt.Errorf("the archive lacks these unreachable clusters: %s",
		strings.Join(b.Unreachable, ", "))), "use the archive as it is, or write another when they are reachable")
}

func (c *supportBundleCmd) prepareBundle(ctx context.Context) (*bundle.Bundle, error) {
	w, observed, err := c.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
	if err != nil {
		return nil, err
	}
	b := &bundle.Bundle{Topology: w.Topology, Manifest: bundle.Manifest{
		Deployment: w.Topology.Metadata.Name, Time: c.now().UTC(), Quorate: strings.TrimSpace(versionLine()), Logs: c.logs,
		Kubernetes: map[string]string{},
	}}
	for _, o := range observed {
		b.Kubernetes[o.Cluster] = o.State.ServerVersion
		for _, source := range w.LogSources(o.Cluster) {
			b.Clusters = append(b.Clusters, bundle.Cluster{
				Source: source, Desired: w.Desired[o.Cluster], Owned: o.State.Stored.Inventory, ReadObject: w.ByName[o.Cluster].ReadObject,
				LoadBalancers: w.Topology.MayHaveLoadBalancers(),
			})
		}
	}
	status := statusCmd{c.app}.collectStatus(ctx, w, observed, w.VerifyClusterIdentities(slices.Clone(observed)))
	dnsErr := statusCmd{c.app}.addDNSStatus(ctx, w, observed, status)
	status.Check = new(status.CheckSurvival())
	known, historyErr := c.session.HistoryOf(w, observed)
	history := view.NewHistory(b.Deployment, known.Unreachable, known.Runs, c.now(), func(string) string { return "" })
	var statusText, statusJSON, historyJSON strings.Builder
	status.WriteText(&statusText, view.Style{})
	if err := errors.Join(dnsErr, historyErr, status.WriteJSON(&statusJSON), history.WriteJSON(&historyJSON)); err != nil {
		b.Problems = append(b.Problems, err.Error())
	}
	b.Files = map[string]string{"status.txt": statusText.String(), "status.json": statusJSON.String(), "history.json": historyJSON.String()}
	return b, nil
}

func (c *supportBundleCmd) printSummary(file string, m bundle.Manifest) error {
	if len(m.Problems) > 0 {
		fmt.Fprintf(c.err, "warning: the archive is incomplete, and its bundle.json lists all causes. The first: %s\n",
			texts.SafeLine(m.Problems[0]))
	}
	if m.Logs {
		fmt.Fprintln(c.err, "warning: logs can contain data from the database, and secrets. Review them before you "+
			"share the archive")
	}
	if c.wantsJSON() {
		return json.NewEncoder(c.out).Encode(struct {
			bundle.Manifest
			File string `json:"file"`
		}{m, file})
	}
	_, err := fmt.Fprintf(c.out, "Support bundle of %s written to %s\n", m.Deployment, file)
	return err
}
