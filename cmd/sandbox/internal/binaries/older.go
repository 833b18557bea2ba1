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

// OlderKubernetes lists the supported versions other than KubernetesVersion, oldest first, one per minor version. The module files in
// components/ pin each version and its dependencies.
func OlderKubernetes() []string { return []string{"v1.29.15", "v1.35.3"} }

// FindOlder resolves a version such as v1.35 or v1.35.3 to one of OlderKubernetesVersions. It returns "" for the newest version or an
// empty request.
func FindOlder(asked string) (string, error) {
	if slices.Contains([]string{"", KubernetesVersion, series(KubernetesVersion)}, asked) {
		return "", nil
	}
	for _, version := range OlderKubernetes() {
		if asked == version || asked == series(version) {
			return version, nil
		}
	}
	return "", fmt.Errorf("the sandbox cannot build Kubernetes %q: choose one of %s", asked,
		strings.Join(append(OlderKubernetes(), KubernetesVersion), ", "))
}

// EnsureOlder is like Ensure for a version returned by ResolveOlderVersion. For an older version, it builds only the control plane.
func EnsureOlder(ctx context.Context, cache string, sources fs.FS, version string, narrate io.Writer) (Set, error) {
	if version == "" {
		return Ensure(ctx, cache, sources, narrate)
	}
	return older(version).ensure(ctx, cache, sources, narrate)
}

// older builds no tools and no kubelet; those of the newest version are used instead.
func older(version string) recipe {
	module := "kubernetes-" + series(version)
	return recipe{
		name: version, what: "the control plane of Kubernetes " + version, duration: "ten minutes or more",
		sources: moduleFiles(module), versions: []string{version},
		steps: func(out string) []step {
			steps := []step{olderStep(out, module, version, "etcd", "go.etcd.io/etcd/server/v3")}
			for _, name := range lightComponents()[1:] {
				steps = append(steps, olderStep(out, module, version, name, "k8s.io/kubernetes/cmd/"+name))
			}
			return steps
		},
		finish: func(string) error { return nil },
	}
}

// olderStep builds one component without the in-tree cloud providers, which were large before 1.31. It disables inlining in all k8s.io
// packages to build faster, because none of them is shared with the newest version.
func olderStep(out, module, version, name, source string) step {
	command := append([]string{"go", "build", "-v", "-tags", "providerless"}, append(quickly(), "-gcflags=k8s.io/...=-l "+noDebugger)...)
	return step{
		what: name + " of Kubernetes " + version, short: name, dir: moduleDir(module),
		command: append(command, "-ldflags", linker+" "+stamp(version), "-o", filepath.Join(out, name), source),
	}
}

// series returns v1.35 for v1.35.3.
func series(version string) string { return version[:strings.LastIndexByte(version, '.')] }

// stamp returns the linker flags that set the version reported by Kubernetes components.
func stamp(version string) string {
	const variable = "-X k8s.io/component-base/version."
	major, minor, _ := strings.Cut(strings.TrimPrefix(series(version), "v"), ".")
	return variable + "gitVersion=" + version + " " + variable + "gitMajor=" + major + " " + variable + "gitMinor=" + minor
}
