package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (a *app) newBuildCommand() *cobra.Command {
	var printPath, containers, nats, olderEtcd bool
	wanted := &state.Spec{}
	cmd := &cobra.Command{
		Use:   "build",
		Short: "Build or download the Kubernetes binaries, and cache them (compiling takes 10+ minutes on two cores)",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if containers {
				wanted.Runtime = state.RuntimeContainers
			}
			var set binaries.Set
			switch {
			case olderEtcd:
				set, err = binaries.EnsureOlderEtcd(cmd.Context(), a.paths.Cache, a.sources, a.stderr)
			case nats:
				set, err = binaries.EnsureNATS(cmd.Context(), a.paths.Cache, a.sources, a.stderr)
			default:
				set, err = a.buildWithTools(cmd.Context(), wanted)
			}
			if err == nil && printPath {
				fmt.Fprintln(a.stdout, set.Dir)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&containers, "containers", false, "also build the containers runtime (about 5 more minutes the first time)")
	cmd.Flags().BoolVar(&wanted.LightControlPlane, "light", false, "build only the binaries for \"up --light\"")
	cmd.Flags().BoolVar(&nats, "nats", false, "build only the binaries for \"load-database nats\" (about a minute the first time)")
	cmd.Flags().BoolVar(&olderEtcd, "older-etcd", false, "build only etcd "+binaries.OlderEtcdVersion+" (about a minute the first time)")
	addKubernetesVersionFlag(cmd, &wanted.Kubernetes)
	for _, flag := range []string{"containers", "light", "kubernetes"} {
		cmd.MarkFlagsMutuallyExclusive(flag, "nats", "older-etcd")
	}
	cmd.Flags().BoolVar(&printPath, "print-path", false, "print the directory of the binaries")
	return cmd
}

func addKubernetesVersionFlag(cmd *cobra.Command, version *string) {
	cmd.Flags().StringVar(version, "kubernetes", "", fmt.Sprintf("Kubernetes version: %s; %s or %s (default with simulated nodes); or %s "+
		"(default with containers), which downloads conda-forge's release, and compiles the newest if it cannot",
		strings.Join(binaries.OlderKubernetesVersions(), ", "), binaries.KubernetesVersion, binaries.NewestKubernetes,
		binaries.PrebuiltKubernetes))
}

// resolveKubernetesVersion returns an older version, [binaries.PrebuiltKubernetes], or "" for the newest version.
func resolveKubernetesVersion(requested, runtime string) (string, error) {
	if requested == binaries.PrebuiltKubernetes || requested == "" && runtime == state.RuntimeContainers {
		return binaries.PrebuiltKubernetes, nil
	}
	return binaries.ResolveOlderVersion(requested)
}

// buildWithTools is buildBinaries for `sandbox build`. It adds kustomize, which a downloaded control plane lacks and no sandbox needs.
func (a *app) buildWithTools(ctx context.Context, wanted *state.Spec) (set binaries.Set, err error) {
	if wanted.Kubernetes, err = resolveKubernetesVersion(wanted.Kubernetes, wanted.Runtime); err != nil {
		return set, err
	}
	if err := validateBuildOptions(wanted); err != nil {
		return set, err
	}
	set, err = a.buildBinaries(ctx, wanted)
	if err != nil || wanted.PrebuiltVersion == "" || wanted.Runtime == state.RuntimeContainers {
		return set, err
	}
	return binaries.EnsureKustomize(ctx, set, a.paths.Cache, a.stderr)
}

// validateBuildOptions rejects the option combinations for which no binaries can be built.
func validateBuildOptions(wanted *state.Spec) error {
	hasContainers := wanted.Runtime == state.RuntimeContainers
	switch {
	case hasContainers && wanted.LightControlPlane && wanted.NetworkPolicies:
		return errors.New("the light containers runtime cannot enforce NetworkPolicies: omit --light or --network-policies")
	case hasContainers && wanted.Kubernetes != "" && wanted.Kubernetes != binaries.PrebuiltKubernetes:
		return fmt.Errorf("version %s of Kubernetes is not available with --runtime %s. Use --kubernetes %s or %s", wanted.Kubernetes,
			state.RuntimeContainers, binaries.PrebuiltKubernetes, binaries.NewestKubernetes)
	}
	return nil
}

// resolvePrebuilt checks the directory of --binaries, if any, and sets its absolute path and its version in wanted.
func resolvePrebuilt(ctx context.Context, wanted *state.Spec) error {
	if wanted.BinariesDir == "" {
		return nil
	}
	if wanted.LightControlPlane || wanted.Kubernetes != "" || wanted.Runtime == state.RuntimeContainers {
		return fmt.Errorf("--binaries cannot be combined with --light, --kubernetes or --runtime %s", state.RuntimeContainers)
	}
	prebuilt, err := binaries.InspectPrebuilt(ctx, wanted.BinariesDir)
	if err != nil {
		return fmt.Errorf("--binaries %s: %w\nOmit --binaries to compile the control plane", wanted.BinariesDir, err)
	}
	wanted.BinariesDir, wanted.PrebuiltVersion = prebuilt.Dir, prebuilt.Version
	return nil
}

// ensureBinaries checks the runtime's prerequisites and builds any missing binaries. It sets wanted.MetalLBDir.
func (a *app) ensureBinaries(ctx context.Context, wanted *state.Spec) (binaries.Set, error) {
	if wanted.Runtime == state.RuntimeContainers {
		if err := missingPrerequisitesError(a.missingPrerequisites(ctx, false, wanted.NetworkPolicies)); err != nil {
			return binaries.Set{}, err
		}
	}
	if wanted.PrebuiltVersion != "" { // --binaries, or an existing sandbox, whose version must not change
		if _, err := os.Stat(wanted.BinariesDir); err != nil {
			return binaries.Set{}, fmt.Errorf("find the sandbox's binaries: %w; remove it with `sandbox down --name %s`", err, a.name)
		}
		return binaries.Set{Dir: wanted.BinariesDir}, nil
	}
	set, err := a.buildBinaries(ctx, wanted)
	if err != nil || wanted.LoadBalancer != state.LoadBalancerMetalLB {
		return set, err
	}
	metalLB, err := binaries.EnsureMetalLB(ctx, a.paths.Cache, a.sources, a.stderr)
	wanted.MetalLBDir = metalLB.Dir
	return set, err
}

// buildBinaries builds or downloads Kubernetes and the runtime. It replaces a request for a download with the version that was selected.
func (a *app) buildBinaries(ctx context.Context, wanted *state.Spec) (set binaries.Set, err error) {
	if wanted.Kubernetes == binaries.PrebuiltKubernetes {
		downloaded, err := binaries.Selector{
			Cache: a.paths.Cache, Installers: binaries.FindCondaInstallers(os.Getenv), DownloadTimeout: binaries.DefaultDownloadTimeout,
			Progress: a.stderr,
		}.SelectWithNodes(ctx)
		if err != nil {
			return set, err
		}
		set, wanted.Kubernetes, wanted.PrebuiltVersion = downloaded.Set, "", downloaded.Version
	}
	if wanted.PrebuiltVersion != "" {
		set, err = binaries.EnsureStorageEtcd(ctx, set, a.paths.Cache, a.sources, a.stderr)
	} else {
		set, err = binaries.EnsureKubernetesVersion(ctx, a.paths.Cache, a.sources, wanted.Kubernetes, a.stderr)
	}
	if err != nil || wanted.Runtime != state.RuntimeContainers {
		return set, err
	}
	return binaries.ContainersRuntime{Kubernetes: set, Light: wanted.LightControlPlane}.Ensure(ctx, a.paths.Cache, a.sources, a.stderr)
}
