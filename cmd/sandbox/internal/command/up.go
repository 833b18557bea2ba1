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

	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/daemon"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

type upFlags struct {
	config          string
	clusters        []string
	regions         []string
	zonesPerRegion  int
	nodesPerZone    int
	kubernetes      string
	featureGates    string
	runtime         string
	nodes           int
	networkPolicies bool
	dualStack       bool
	podNetwork      string
	loadBalancer    string
	light           bool
	binariesDir     string
	quorateBinary   string
}

func (a *app) newUpCommand() *cobra.Command {
	flags := &upFlags{}
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the sandbox, or restart any components that are not running",
		Example: `  sandbox up
  sandbox up --cluster usw1=us-west1 --cluster use1=us-east1:us-east1-b,us-east1-c,us-east1-d
  sandbox up --runtime containers --nodes 2
  sandbox up --runtime containers --pod-network overlay --load-balancer simulated
  sandbox up --name rehearsal --regions eu-north1,eu-south1 --feature-gates MaxUnavailableStatefulSet=false`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runUp(cmd.Context(), flags) },
	}
	cmd.Flags().StringVar(&flags.config, "config", "", "YAML file: clusters: [{name, region, zones, nodesPerZone}], kubernetes, "+
		"featureGates, runtime, nodes, networkPolicies, dualStack, podNetwork, loadBalancer")
	cmd.Flags().StringArrayVar(&flags.clusters, "cluster", nil, "NAME=REGION or NAME=REGION:ZONE,ZONE,…; repeat for each cluster")
	cmd.Flags().StringSliceVar(&flags.regions, "regions", nil, "create one cluster per region, named after the region")
	cmd.Flags().IntVar(&flags.zonesPerRegion, "zones-per-region", 3, "number of zones for clusters that list none, named <region>-a, -b, …")
	cmd.Flags().IntVar(&flags.nodesPerZone, "nodes-per-zone", 2, "number of nodes in each zone")
	addKubernetesVersionFlag(cmd, &flags.kubernetes)
	cmd.Flags().StringVar(&flags.featureGates, "feature-gates", "", "Kubernetes feature gates for all components, such as "+
		"MaxUnavailableStatefulSet=false")
	addRuntimeFlag(cmd, &flags.runtime, state.RuntimeSimulated)
	cmd.Flags().IntVar(&flags.nodes, "nodes", 0, "number of real nodes per cluster, assigned to zones round-robin (with --runtime "+
		"containers; default 1)")
	cmd.Flags().BoolVar(&flags.networkPolicies, "network-policies", false, "enforce NetworkPolicies")
	cmd.Flags().BoolVar(&flags.dualStack, "dual-stack", false, "give pods and Services both IPv4 and IPv6 addresses (with --runtime "+
		"containers)")
	cmd.Flags().StringVar(&flags.podNetwork, "pod-network", "", "flat (default); overlay: identical pod CIDRs and no routes between "+
		"clusters' pods; isolated: no traffic between clusters' nodes either (with --runtime containers)")
	cmd.Flags().StringVar(&flags.loadBalancer, "load-balancer", "", "implementation of Services of type LoadBalancer: simulated or "+
		"metallb (with --runtime containers)")
	cmd.Flags().BoolVar(&flags.light, "light", false, "with containers, build less: no NetworkPolicies, and one etcd image")
	cmd.Flags().StringVar(&flags.binariesDir, "binaries", "", "directory with etcd, kube-apiserver, kube-controller-manager and "+
		"kube-scheduler to run instead of compiling them")
	cmd.Flags().StringVar(&flags.quorateBinary, "quorate", "", "quorate binary to run as the in-cluster DNS server (default: quorate in "+
		"the "+
		"same directory as sandbox)")
	cmd.MarkFlagsMutuallyExclusive("config", "cluster", "regions")
	cmd.MarkFlagsMutuallyExclusive("nodes", "nodes-per-zone")
	return cmd
}

// buildRequest returns the requested configuration. explicit is false if the flags specify none.
func (f *upFlags) buildRequest() (request state.UpRequest, explicit bool, err error) {
	switch {
	case f.config != "":
		request, err = state.ReadUpRequest(f.config)
	case len(f.clusters) > 0:
		for _, text := range f.clusters {
			cluster, err := state.ParseClusterFlag(text)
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
	f.overrideConfigFile(&request)
	if err == nil {
		request.Kubernetes, err = resolveKubernetesVersion(request.Kubernetes, request.Runtime)
	}
	return request, f.hasExplicitConfig(), err
}

// overrideConfigFile gives the flags precedence over the --config file.
func (f *upFlags) overrideConfigFile(request *state.UpRequest) {
	request.Kubernetes = cmp.Or(f.kubernetes, request.Kubernetes)
	request.FeatureGates = cmp.Or(f.featureGates, request.FeatureGates)
	request.Nodes = cmp.Or(f.nodes, request.Nodes)
	request.PodNetwork, request.LoadBalancer = cmp.Or(f.podNetwork, request.PodNetwork), cmp.Or(f.loadBalancer, request.LoadBalancer)
	if f.runtime == state.RuntimeContainers {
		request.Runtime = f.runtime
	}
	request.NetworkPolicies, request.DualStack = request.NetworkPolicies || f.networkPolicies, request.DualStack || f.dualStack
}

func (f *upFlags) hasExplicitConfig() bool {
	return f.config != "" || len(f.clusters) > 0 || len(f.regions) > 0 || f.kubernetes != "" || f.featureGates != "" || f.nodes != 0 ||
		f.quorateBinary != "" || f.networkPolicies || f.dualStack || f.podNetwork != "" || f.loadBalancer != "" || f.binariesDir != ""
}

// runUp builds the binaries, saves the sandbox's spec and starts all components.
func (a *app) runUp(ctx context.Context, flags *upFlags) error {
	request, explicit, err := flags.buildRequest()
	if err != nil {
		return err
	}
	wanted, err := request.ToSpec(a.name, flags.zonesPerRegion, flags.nodesPerZone)
	if err != nil {
		return err
	}
	wanted.LightControlPlane, wanted.BinariesDir = flags.light, flags.binariesDir
	if wanted.QuorateBinary, err = resolveExecutablePath(flags.quorateBinary); err != nil {
		return fmt.Errorf("--quorate: %w", err)
	}
	if err := errors.Join(validateBuildOptions(wanted), resolvePrebuilt(ctx, wanted)); err != nil {
		return err
	}
	existing, err := a.dir.LoadSpec()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil {
		explicit = explicit || (wanted.Runtime != "" && wanted.Runtime != existing.Runtime)
		if !explicit {
			wanted = existing
		}
	}
	set, err := a.ensureBinaries(ctx, wanted)
	if err != nil {
		return err
	}
	wanted.BinariesDir = set.Dir
	started := time.Now()
	ctx, cancel := a.contextWithTimeout(ctx)
	defer cancel()
	return a.withSandboxLock(ctx, func() error {
		spec, err := a.loadOrCreateSpec(ctx, wanted, explicit)
		if err != nil {
			return err
		}
		runtime, err := a.runtimeWithBinaries(spec, set)
		if err != nil {
			return err
		}
		startAll := func(ctx context.Context) error { return runtime.Up(ctx, spec, a.stderr) }
		if err := a.startSandbox(ctx, runtime, spec, startAll); err != nil {
			return err
		}
		fmt.Fprintf(a.stderr, "sandbox: %s is up, %d clusters, %.1fs; export KUBECONFIG=%s\n",
			a.name, len(spec.Clusters), time.Since(started).Seconds(), a.dir.KubeconfigFile())
		return nil
	})
}

// resolveExecutablePath returns the absolute path of a program, or "" if name is empty.
func resolveExecutablePath(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// startSandbox calls startClusters, writes the kubeconfig, and starts the simulator if the runtime needs it.
func (a *app) startSandbox(ctx context.Context, runtime runtime, spec *state.Spec, startClusters func(context.Context) error) error {
	if spec.Runtime == state.RuntimeContainers { // real containers need no simulator
		if err := startClusters(ctx); err != nil {
			return err
		}
		return runtime.WriteKubeconfig(spec)
	}
	if err := runtime.WriteKubeconfig(spec); err != nil {
		return err
	}
	// Start both concurrently: the clusters wait for the simulator to make their nodes Ready.
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return daemon.EnsureRunning(ctx, a.paths, a.dir, spec) })
	group.Go(func() error { return startClusters(ctx) })
	return group.Wait()
}

// loadOrCreateSpec returns the saved spec if there is one. Otherwise, it assigns ports or a network to wanted, and saves it before anything
// starts.
func (a *app) loadOrCreateSpec(ctx context.Context, wanted *state.Spec, explicit bool) (*state.Spec, error) {
	existing, err := a.dir.LoadSpec()
	switch {
	case err == nil && explicit && !existing.EqualIgnoringAllocations(wanted):
		return nil, fmt.Errorf("sandbox %s %w; run `sandbox down --name %s` first, or choose another --name", a.name,
			errSandboxSpecMismatch, a.name)
	case err == nil:
		return existing, nil
	case !errors.Is(err, os.ErrNotExist):
		return nil, err
	}
	if wanted.Runtime == state.RuntimeContainers {
		return wanted, a.paths.AssignNetwork(ctx, a.dir, wanted, networkCreator(a.dir))
	}
	return wanted, a.paths.AssignPorts(ctx, a.dir, wanted)
}

func (a *app) newDownCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the sandbox and delete its data; cached binaries are kept",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := a.contextWithTimeout(cmd.Context())
			defer cancel()
			return a.withSandboxLock(ctx, func() error {
				existed := a.dir.Exists()
				if err := daemon.Stop(ctx, a.dir); err != nil {
					return err
				}
				if err := tearDownContainers(ctx, a.dir); err != nil {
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
