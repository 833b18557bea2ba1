package binaries

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// OlderKubernetesVersions lists the supported versions other than KubernetesVersion, oldest first, one per minor version. The module
// files in components/ pin each version and its dependencies.
func OlderKubernetesVersions() []string { return []string{"v1.29.15", "v1.35.3"} }

// The names that can be requested instead of a version.
const (
	NewestKubernetes   = "newest"   // KubernetesVersion
	PrebuiltKubernetes = "prebuilt" // conda-forge's release if it can be downloaded, and otherwise the newest
)

// ResolveOlderVersion resolves a version such as v1.35 or v1.35.3 to one of OlderKubernetesVersions. It returns "" for the newest version
// or an empty request.
func ResolveOlderVersion(requested string) (string, error) {
	if slices.Contains([]string{"", NewestKubernetes, KubernetesVersion, minorVersion(KubernetesVersion)}, requested) {
		return "", nil
	}
	for _, version := range OlderKubernetesVersions() {
		if requested == version || requested == minorVersion(version) {
			return version, nil
		}
	}
	return "", fmt.Errorf("the sandbox cannot build Kubernetes %q: choose one of %s, including the leading \"v\", or %s or %s",
		requested, strings.Join(append(OlderKubernetesVersions(), KubernetesVersion), ", "), NewestKubernetes, PrebuiltKubernetes)
}

// EnsureKubernetesVersion is like Ensure for a version returned by ResolveOlderVersion. For an older version, it builds only the control
// plane.
func EnsureKubernetesVersion(ctx context.Context, cache string, sources fs.FS, version string, progressOut io.Writer) (Set, error) {
	if version == "" {
		return Ensure(ctx, cache, sources, progressOut)
	}
	return olderControlPlaneRecipe(version).ensureBuilt(ctx, cache, sources, progressOut)
}

// olderControlPlaneRecipe builds no tools and no kubelet; those of the newest version are used instead.
func olderControlPlaneRecipe(version string) buildRecipe {
	module := "kubernetes-" + minorVersion(version)
	return buildRecipe{
		name: version, description: "the control plane of Kubernetes " + version, typicalDuration: "ten minutes or more",
		sources: moduleFiles(module), versions: []string{version},
		steps: func(out string) []buildStep {
			steps := []buildStep{olderComponentBuildStep(out, module, version, "etcd", "go.etcd.io/etcd/server/v3")}
			for _, name := range coreComponentNames()[1:] {
				steps = append(steps, olderComponentBuildStep(out, module, version, name, "k8s.io/kubernetes/cmd/"+name))
			}
			return steps
		},
		postBuild: func(string) error { return nil },
	}
}

// olderComponentBuildStep builds one component without the in-tree cloud providers, which were large before 1.31. It disables inlining in
// all k8s.io packages to build faster, because none of them is shared with the newest version.
func olderComponentBuildStep(out, module, version, name, source string) buildStep {
	command := []string{"go", "build", "-v", "-tags", "providerless", noInliningFlag("k8s.io")}
	return buildStep{
		description: name + " of Kubernetes " + version, progressLabel: name, dir: moduleDir(module),
		command: append(command, "-ldflags", commonLDFlags+" "+versionLDFlags(version), "-o", filepath.Join(out, name), source),
	}
}

// minorVersion returns v1.35 for v1.35.3.
func minorVersion(version string) string { return version[:strings.LastIndexByte(version, '.')] }

// versionLDFlags returns the linker flags that set the version reported by Kubernetes components.
func versionLDFlags(version string) string {
	const variable = "-X k8s.io/component-base/version."
	major, minor, _ := strings.Cut(strings.TrimPrefix(minorVersion(version), "v"), ".")
	return variable + "gitVersion=" + version + " " + variable + "gitMajor=" + major + " " + variable + "gitMinor=" + minor
}
