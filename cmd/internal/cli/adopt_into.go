package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/netcheck"
	"quorate.dev/quorate/kustomize/adopt"
)

// regionExpansionOptions holds the flags of `quorate adopt` that prepare a multi-region expansion.
type regionExpansionOptions struct {
	into      []string // NAME=CONTEXT@REGION
	replicas  []string // CLUSTER=N
	probe     netcheck.Options
	skipProbe bool
}

func (o *regionExpansionOptions) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&o.into, "into", nil, "new cluster to expand the database into, as `NAME=CONTEXT@REGION` (repeatable)")
	flags.StringArrayVar(&o.replicas, "replicas", nil, "with --into: target replica count of a cluster, as `CLUSTER=N` (default: enough "+
		"to tolerate the loss of one region)")
	flags.StringVar(&o.probe.Image, "probe-image", "", "with --into: quorate `image` for the temporary pods that check connectivity "+
		"between the clusters")
	flags.DurationVar(&o.probe.PodStartTimeout, "probe-timeout", 45*time.Second, "how long to wait for the --probe-image pods to start")
	flags.BoolVar(&o.skipProbe, "skip-probe", false, "with --into: skip the check of pod connectivity between the clusters")
	cmd.MarkFlagsMutuallyExclusive("probe-image", "skip-probe")
}

// parseReplicaCounts parses --replicas, and validates the other flags that require --into.
func (o *regionExpansionOptions) parseReplicaCounts(clusters []adopt.Cluster) (map[string]int, []error) {
	var errs []error
	if len(o.into) == 0 && (len(o.replicas) > 0 || o.probe.Image != "" || o.skipProbe) {
		errs = append(errs, errors.New("--replicas, --probe-image and --skip-probe require --into"))
	}
	if o.probe.PodStartTimeout < time.Second || o.probe.PodStartTimeout > netcheck.MaxPodStartTimeout {
		errs = append(errs, fmt.Errorf("--probe-timeout %s is out of range: must be between 1s and %s", o.probe.PodStartTimeout,
			netcheck.MaxPodStartTimeout))
	}
	out := map[string]int{}
	for _, text := range o.replicas {
		name, number, _ := strings.Cut(text, "=")
		switch n, err := strconv.Atoi(number); {
		case err != nil || n < 1:
			errs = append(errs, fmt.Errorf("--replicas %q is invalid: expected CLUSTER=N with N at least 1, such as use1=2", text))
		case !slices.ContainsFunc(clusters, func(c adopt.Cluster) bool { return c.Name == name }):
			errs = append(errs, fmt.Errorf("--replicas %q: cluster %s is not defined by any --cluster or --into flag", text, name))
		default:
			out[name] = n
		}
	}
	return out, errs
}

// checkPodConnectivity tests the pod network between all clusters, unless --skip-probe is set.
func (a adoptCmd) checkPodConnectivity(ctx context.Context, o adoptOptions, clusters []adopt.Cluster, result adopt.Result) error {
	switch {
	case o.skipProbe:
		fmt.Fprintf(a.err, "warning: pod connectivity between the clusters was not checked; to check it, run: quorate preflight -f %s "+
			"--probe-image IMAGE\n", filepath.Join(o.dir, adopt.RegionExpansionFile))
		return nil
	case o.probe.Image == "":
		return failure.WithHint(failure.InvalidInput(errors.New("--probe-image is required with --into, to check pod connectivity "+
			"between the "+
			"clusters (no file or cluster was changed)")), "set --probe-image to a quorate image that all clusters can pull, or pass "+
			"--skip-probe to skip the check")
	}
	return a.session.ProbeClusterConnectivity(ctx, clusters, result.Files[adopt.RegionExpansionFile], o.probe)
}

func (a adoptCmd) printExpansionCommands(o adoptOptions, scaledDown []string) {
	current, expanded := filepath.Join(o.dir, "topology.yaml"), filepath.Join(o.dir, adopt.RegionExpansionFile)
	fmt.Fprintf(a.err, "%s describes the multi-region deployment. After adopting the database, expand it with:\n", expanded)
	fmt.Fprintf(a.err, "  quorate dns stub -f %s  # show the DNS forwarding configuration for each cluster\n", expanded)
	fmt.Fprintf(a.err, "  quorate rehearse --from %s -f %s\n", current, expanded)
	apply := []string{"quorate apply -f", expanded}
	for _, cluster := range scaledDown {
		apply = append(apply, "--allow-removal", cluster)
	}
	fmt.Fprintf(a.err, "  %s\n", strings.Join(apply, " "))
	fmt.Fprintf(a.err, "  mv %s %s\n", expanded, current)
}
