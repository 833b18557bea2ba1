package binaries

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// buildRecipe describes how to build a Set.
type buildRecipe struct {
	name            string // prefix of the cache directory's name
	description     string // for messages
	typicalDuration string // on two cores, for messages
	sources         []string
	versions        []string
	steps           func(out string) []buildStep
	// postBuild adds the files that are not compiled, such as symlinks and images.
	postBuild func(out string) error
}

// commonLDFlags strip symbols and debugging information. They are fixed, because different flags would force a full rebuild.
const commonLDFlags = "-s -w"

// controlPlaneRecipe builds the binaries that both runtimes need.
func controlPlaneRecipe() buildRecipe {
	return buildRecipe{
		name: KubernetesVersion, description: "the control plane and its tools", typicalDuration: "ten minutes or more",
		sources:   []string{"go.mod", "go.sum", "controlplane/main.go"},
		versions:  []string{KubernetesVersion, KustomizeVersion},
		steps:     controlPlaneBuildSteps,
		postBuild: func(out string) error { return symlinkComponents(out, "controlplane", multiCallComponentNames()) },
	}
}

// symlinkComponents links each component name to the multi-call binary.
func symlinkComponents(out, binary string, names []string) error {
	for _, name := range names {
		if err := os.Symlink(binary, filepath.Join(out, name)); err != nil {
			return fmt.Errorf("link a control plane component: %w", err)
		}
	}
	return nil
}

// kubernetesBuildStep builds a multi-call Kubernetes binary without cgo.
func kubernetesBuildStep(out, binary, source, description string) buildStep {
	command := []string{"go", "build", "-v", "-tags", "controlplane"}
	return buildStep{
		description: description + " " + KubernetesVersion, progressLabel: "Kubernetes " + KubernetesVersion, dir: "src",
		command: append(command, "-ldflags", commonLDFlags+" "+versionLDFlags(KubernetesVersion), "-o", filepath.Join(out, binary), source),
	}
}

func controlPlaneBuildSteps(out string) []buildStep {
	return []buildStep{
		kubernetesBuildStep(out, "controlplane", "./controlplane", "etcd, kube-apiserver, kube-controller-manager, kube-scheduler, "+
			"kubelet, kube-proxy, kubectl"),
		kustomizeBuildStep(out),
	}
}

func kustomizeBuildStep(out string) buildStep {
	return buildStep{
		description: "kustomize " + KustomizeVersion + " (10 seconds)",
		env:         []string{"GOBIN=" + out},
		command:     []string{"go", "install", "-ldflags", commonLDFlags, "sigs.k8s.io/kustomize/kustomize/v5@" + KustomizeVersion},
	}
}

// recipe builds what real nodes need in addition to Kubernetes.
func (r ContainersRuntime) recipe() buildRecipe {
	modules := []string{"containerd", "runc", "cni", "coredns", "kube-router"}
	for _, version := range EtcdVersions() {
		modules = append(modules, etcdModuleName(version))
	}
	return buildRecipe{
		name: "containers", description: "containerd, runc, network plugins and images", typicalDuration: "about 5 minutes",
		sources: append([]string{
			"go.mod", "pause/main.go", "components/coredns.go", "components/kube-router.go",
		}, moduleFiles(modules...)...),
		versions: []string{filepath.Base(r.Kubernetes.Dir), "images 1", fmt.Sprint(r.Light)},
		steps:    r.buildSteps,
		postBuild: func(out string) error {
			if err := symlinkBaseBinaries(r.Kubernetes, out); err != nil {
				return err
			}
			return writeImages(Set{Dir: out})
		},
	}
}

// etcdModuleName returns etcd-v3.6 for v3.6.16.
func etcdModuleName(version string) string { return "etcd-" + minorVersion(version) }

func (r ContainersRuntime) buildSteps(out string) []buildStep {
	const containerd = "github.com/containerd/containerd/v2/cmd/"
	const plugins = "github.com/containernetworking/plugins/plugins/"
	steps := []buildStep{
		{
			description: "containerd " + ContainerdVersion + " (1 minute)", dir: moduleDir("containerd"),
			command: goBuildCommand(out, "no_btrfs no_zfs no_devmapper no_tracing",
				containerd+"containerd", containerd+"containerd-shim-runc-v2", containerd+"ctr"),
		},
		{
			// runc needs cgo: it enters a container's namespaces in C code, before the Go runtime starts.
			description: "runc " + RuncVersion + " (15 seconds; needs a C compiler and libseccomp's headers, Debian package " +
				"libseccomp-dev)",
			dir: moduleDir("runc"),
			env: []string{"CGO_ENABLED=1"}, command: goBuildCommand(out, "seccomp", "github.com/opencontainers/runc"),
		},
		{
			description: "network plugins " + CNIVersion + " (5 seconds)", dir: moduleDir("cni"),
			command: goBuildCommand(out, "", plugins+"main/bridge", plugins+"main/loopback", plugins+"ipam/host-local"),
		},
		{
			description: "CoreDNS " + CoreDNSVersion + " (1 minute)", dir: moduleDir("coredns"),
			command: []string{"go", "build", "-ldflags", commonLDFlags, "-o", filepath.Join(out, "coredns"), "go.go"},
		},
		{description: "pause", dir: "src", command: goBuildCommand(out, "", "./pause")},
	}
	if r.Light {
		return append(steps, etcdBuildSteps(out, EtcdVersions()[0])...)
	}
	for _, version := range EtcdVersions() {
		steps = append(steps, etcdBuildSteps(out, version)...)
	}
	return append(steps, buildStep{
		description: "kube-router " + KubeRouterVersion + " (half a minute)", dir: moduleDir("kube-router"),
		command: []string{"go", "build", "-ldflags", commonLDFlags, "-o", filepath.Join(out, "kube-router"), "go.go"},
	})
}

func etcdBuildSteps(out, version string) (steps []buildStep) {
	for _, binary := range [][2]string{{"etcd", "server"}, {"etcdctl", "etcdctl"}, {"etcdutl", "etcdutl"}} {
		steps = append(steps, buildStep{
			description: binary[0] + " " + version + " (1 minute)", dir: moduleDir(etcdModuleName(version)),
			command: []string{
				"go", "build", "-ldflags", commonLDFlags,
				"-o", filepath.Join(out, "etcd-"+version, binary[0]), "go.etcd.io/etcd/" + binary[1] + "/v3",
			},
		})
	}
	return steps
}

// goBuildCommand returns the command that builds each package into the directory out.
func goBuildCommand(out, tags string, packages ...string) []string {
	return append([]string{"go", "build", "-tags", tags, "-ldflags", commonLDFlags, "-o", out + string(filepath.Separator)}, packages...)
}

// moduleDir returns a component's module directory, relative to the temporary directory.
func moduleDir(component string) string { return filepath.Join("src", "components", component) }

// sourcePathInBuildDir maps components/NAME.EXT to components/NAME/go.EXT, so a component's main program becomes go.go. The repository
// cannot use that layout, because go:embed skips directories that contain a go.mod.
func sourcePathInBuildDir(name string) string {
	dir, file := path.Split(name)
	if dir != "components/" {
		return name
	}
	extension := path.Ext(file)
	return dir + strings.TrimSuffix(file, extension) + "/go" + extension
}

// symlinkBaseBinaries links every binary of base into out, so that one directory contains all binaries. Those in out take precedence.
func symlinkBaseBinaries(base Set, out string) error {
	entries, err := os.ReadDir(base.Dir)
	if err != nil {
		return fmt.Errorf("list the binaries of the control plane: %w", err)
	}
	for _, entry := range entries {
		target := filepath.Join("..", filepath.Base(base.Dir), entry.Name())
		if err := os.Symlink(target, filepath.Join(out, entry.Name())); err != nil && !os.IsExist(err) {
			return fmt.Errorf("link a control plane binary: %w", err)
		}
	}
	return nil
}
