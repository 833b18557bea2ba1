package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/player"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

type upFlags struct {
	config         string
	clusters       []string
	regions        []string
	zonesPerRegion int
	nodesPerZone   int
	kubernetes     string
	featureGates   string
	runtime        string
	nodes          int
	policies       bool
	dualStack      bool
	light          bool
	quorate        string
}

func (a *app) up() *cobra.Command {
	flags := &upFlags{}
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the sandbox, or restart any components that are not running",
		Example: `  sandbox up
  sandbox up --cluster usw1=us-west1 --cluster use1=us-east1:us-east1-b,us-east1-c,us-east1-d
  sandbox up --runtime containers --nodes 2
  sandbox up --name rehearsal --regions eu-north1,eu-south1 --feature-gates MaxUnavailableStatefulSet=false`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runUp(cmd.Context(), flags) },
	}
	cmd.Flags().StringVar(&flags.config, "config", "", "YAML file: clusters: [{name, region, zones, nodesPerZone}], kubernetes, "+
		"featureGates, runtime, nodes, networkPolicies, dualStack")
	cmd.Flags().StringArrayVar(&flags.clusters, "cluster", nil, "NAME=REGION or NAME=REGION:ZONE,ZONE,…; repeat for each cluster")
	cmd.Flags().StringSliceVar(&flags.regions, "regions", nil, "create one cluster per region, named after the region")
	cmd.Flags().IntVar(&flags.zonesPerRegion, "zones-per-region", 3, "number of zones for clusters that list none, named <region>-a, -b, …")
	cmd.Flags().IntVar(&flags.nodesPerZone, "nodes-per-zone", 2, "number of nodes in each zone")
	kubernetesFlag(cmd, &flags.kubernetes)
	cmd.Flags().StringVar(&flags.featureGates, "feature-gates", "", "Kubernetes feature gates for all components, such as "+
		"MaxUnavailableStatefulSet=false")
	runtimeFlag(cmd, &flags.runtime, state.Simulated)
	cmd.Flags().IntVar(&flags.nodes, "nodes", 0, "number of real nodes per cluster, assigned to zones round-robin (with --runtime "+
		"containers; default 1)")
	cmd.Flags().BoolVar(&flags.policies, "network-policies", false, "enforce NetworkPolicies")
	cmd.Flags().BoolVar(&flags.dualStack, "dual-stack", false, "give pods and Services both IPv4 and IPv6 addresses (with --runtime "+
		"containers)")
	cmd.Flags().BoolVar(&flags.light, "light", false, "use a smaller control plane that builds faster, for demos (no DaemonSets or "+
		"autoscaling)")
	cmd.Flags().StringVar(&flags.quorate, "quorate", "", "quorate binary to run as the in-cluster DNS server (default: quorate in the "+
		"same directory as sandbox)")
	cmd.MarkFlagsMutuallyExclusive("config", "cluster", "regions")
	cmd.MarkFlagsMutuallyExclusive("nodes", "nodes-per-zone")
	return cmd
}

// request returns the requested configuration. explicit is false if the flags specify none.
func (f *upFlags) request() (request state.Request, asked bool, err error) {
	switch {
	case f.config != "":
		request, err = state.ReadRequest(f.config)
	case len(f.clusters) > 0:
		for _, text := range f.clusters {
			cluster, err := state.ParseCluster(text)
			if err != nil {
				return request, true, err
			}
			request.Clusters = append(request.Clusters, cluster)
		}
	case len(f.regions) > 0:
		for _, region := range f.regions {
			request.Clusters = append(request.Clusters, state.RequestedCluster{Name: region, Region: region})
		}
	default:
		request.Clusters = []state.RequestedCluster{
			{Name: "usw1", Region: "us-west1"}, {Name: "use1", Region: "us-east1"}, {Name: "euw1", Region: "europe-west1"},
		}
	}
	f.override(&request)
	if err == nil {
		request.Kubernetes, err = binaries.FindOlder(request.Kubernetes)
	}
	return request, f.asked(), err
}

// override gives the flags precedence over the --config file.
func (f *upFlags) override(request *state.Request) {
	request.Kubernetes = cmp.Or(f.kubernetes, request.Kubernetes)
	request.FeatureGates = cmp.Or(f.featureGates, request.FeatureGates)
	request.Nodes = cmp.Or(f.nodes, request.Nodes)
	if f.runtime == state.Containers {
		request.Runtime = f.runtime
	}
	request.Policies, request.DualStack = request.Policies || f.policies, request.DualStack || f.dualStack
}

func (f *upFlags) asked() bool {
	return f.config != "" || len(f.clusters) > 0 || len(f.regions) > 0 || f.kubernetes != "" || f.featureGates != "" || f.nodes != 0 ||
		f.quorate != "" || f.policies || f.dualStack
}

// runUp builds the binaries, saves the sandbox's spec and starts all components.
func (a *app) runUp(ctx context.Context, flags *upFlags) error {
	request, asked, err := flags.request()
	if err != nil {
		return err
	}
	wanted, err := request.Spec(a.name, flags.zonesPerRegion, flags.nodesPerZone)
	if err != nil {
		return err
	}
	wanted.Light = flags.light
	if wanted.Quorate, err = program(flags.quorate); err != nil {
		return fmt.Errorf("--quorate: %w", err)
	}
	if err := buildable(wanted); err != nil {
		return err
	}
	existing, err := a.dir.Load()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil {
		asked = asked || (wanted.Runtime != "" && wanted.Runtime != existing.Runtime)
		if !asked {
			wanted = existing
		}
	}
	set, err := a.provide(ctx, wanted)
	if err != nil {
		return err
	}
	wanted.Binaries = set.Dir
	started := time.Now()
	ctx, cancel := a.deadline(ctx)
	defer cancel()
	return a.locked(ctx, func() error {
		spec, err := a.describe(ctx, wanted, asked)
		if err != nil {
			return err
		}
		if err := a.bringUp(ctx, spec, set); err != nil {
			return err
		}
		fmt.Fprintf(a.stderr, "sandbox: %s is up, %d clusters, %.1fs; export KUBECONFIG=%s\n",
			a.name, len(spec.Clusters), time.Since(started).Seconds(), a.dir.Kubeconfig())
		return nil
	})
}

// program returns the absolute path of a program, or "" if name is empty.
func program(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// buildable rejects the option combinations for which no binaries can be built.
func buildable(wanted *state.Spec) error {
	switch {
	case wanted.Light && wanted.Runtime == state.Containers:
		return fmt.Errorf("--light requires simulated nodes and cannot be combined with --runtime %s", state.Containers)
	case wanted.Kubernetes != "" && wanted.Runtime == state.Containers:
		return fmt.Errorf("Kubernetes %s is not available with --runtime %s. Omit --kubernetes to use %s", wanted.Kubernetes,
			state.Containers, binaries.KubernetesVersion)
	case wanted.Kubernetes != "" && wanted.Light:
		return fmt.Errorf("--light supports only Kubernetes %s: omit --light to use %s", binaries.KubernetesVersion, wanted.Kubernetes)
	}
	return nil
}

// provide checks the runtime's prerequisites and builds any missing binaries.
func (a *app) provide(ctx context.Context, wanted *state.Spec) (binaries.Set, error) {
	if wanted.Light {
		return binaries.EnsureLight(ctx, a.paths.Cache, a.sources, a.stderr)
	}
	if wanted.Runtime != state.Containers {
		return binaries.EnsureOlder(ctx, a.paths.Cache, a.sources, wanted.Kubernetes, a.stderr)
	}
	if err := lacking(a.missing(ctx, false, wanted.Policies)); err != nil {
		return binaries.Set{}, err
	}
	return binaries.EnsureContainers(ctx, a.paths.Cache, a.sources, a.stderr)
}

func (a *app) bringUp(ctx context.Context, spec *state.Spec, set binaries.Set) error {
	runtime, err := a.runtimeWith(spec, set)
	if err != nil {
		return err
	}
	if spec.Runtime == state.Containers { // real containers need no simulator
		if err := runtime.Up(ctx, spec, a.stderr); err != nil {
			return err
		}
		return runtime.WriteKubeconfig(spec)
	}
	if err := runtime.WriteKubeconfig(spec); err != nil {
		return err
	}
	// Start both concurrently: the clusters wait for the simulator to make their nodes Ready.
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return player.Ensure(ctx, a.paths, a.dir, spec) })
	group.Go(func() error { return runtime.Up(ctx, spec, a.stderr) })
	return group.Wait()
}

// describe returns the saved spec if there is one. Otherwise, it assigns ports or a network to wanted, and saves it before anything
// starts.
func (a *app) describe(ctx context.Context, wanted *state.Spec, asked bool) (*state.Spec, error) {
	existing, err := a.dir.Load()
	switch {
	case err == nil && asked && !existing.SameShape(wanted):
		return nil, fmt.Errorf("sandbox %s %w; run `sandbox down --name %s` first, or choose another --name", a.name,
			errSandboxDiffers, a.name)
	case err == nil:
		return existing, nil
	case !errors.Is(err, os.ErrNotExist):
		return nil, err
	}
	if wanted.Runtime == state.Containers {
		return wanted, a.paths.AssignNetwork(ctx, a.dir, wanted, claimer(a.dir))
	}
	return wanted, a.paths.AssignPorts(ctx, a.dir, wanted)
}

func (a *app) down() *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the sandbox and delete its data; cached binaries are kept",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := a.deadline(cmd.Context())
			defer cancel()
			return a.locked(ctx, func() error {
				existed := a.dir.Exists()
				if err := player.End(ctx, a.dir); err != nil {
					return err
				}
				if err := endContainers(ctx, a.dir); err != nil {
					return err
				}
				if err := (clusters.Manager{Dir: a.dir}).Down(ctx); err != nil {
					return err
				}
				if existed {
					fmt.Fprintf(a.stderr, "sandbox: %s is down\n", a.name)
				} else {
					fmt.Fprintf(a.stderr, "sandbox: %s was not up\n", a.name)
				}
				return nil
			})
		},
	}
}
