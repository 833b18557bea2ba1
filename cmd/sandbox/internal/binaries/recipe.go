package binaries

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// recipe describes how to build a Set.
type recipe struct {
	name     string // prefix of the cache directory's name
	what     string // for messages
	duration string // on two cores, for messages
	sources  []string
	versions []string
	steps    func(out string) []step
	// finish adds the files that are not compiled, such as symlinks and images.
	finish func(out string) error
}

// linker strip symbols and debugging information. They are fixed, because different flags would force a full rebuild.
const linker = "-s -w"

// controlPlane builds the binaries that both runtimes need.
func controlPlane() recipe {
	return recipe{
		name: KubernetesVersion, what: "the control plane and its tools", duration: "ten minutes or more",
		sources:  []string{"go.mod", "go.sum", "controlplane/main.go"},
		versions: []string{KubernetesVersion, KustomizeVersion},
		steps:    controlPlaneSteps,
		finish:   func(out string) error { return nameComponents(out, "controlplane", components()) },
	}
}

// light builds the subset of the control plane that the demo needs.
func light() recipe {
	return recipe{
		name: "light-" + KubernetesVersion, what: "the control plane for the demo", duration: "about 9 minutes",
		sources: []string{
			"go.mod", "go.sum", "controlplane/light/main.go", "controlplane/light/controllers.go", "controlplane/light/jobs.go",
			"controlplane/light/scheduler.go", "controlplane/placement/placement.go",
		},
		versions: []string{KubernetesVersion},
		steps: func(out string) []step {
			return []step{kubernetesStep(out, "light", "./controlplane/light",
				"etcd, kube-apiserver, a few controllers and a small scheduler", quickly()...)}
		},
		finish: func(out string) error { return nameComponents(out, "light", lightComponents()) },
	}
}

// nameComponents links each component name to the multi-call binary.
func nameComponents(out, binary string, names []string) error {
	for _, name := range names {
		if err := os.Symlink(binary, filepath.Join(out, name)); err != nil {
			return fmt.Errorf("link a control plane component: %w", err)
		}
	}
	return nil
}

// quickly returns flags that disable inlining, which cuts the compile time of large packages by 10 to 50% and matters more than the
// control plane's speed. They cover only modules that no other build uses, so that shared packages are compiled once.
func quickly() []string {
	var flags []string
	for _, module := range []string{
		"k8s.io/kubernetes", "k8s.io/kube-aggregator", "k8s.io/component-helpers", "k8s.io/cloud-provider", "go.etcd.io/etcd/server/v3",
	} {
		flags = append(flags, "-gcflags="+module+"/...=-l "+noDebugger)
	}
	return flags
}

// kubernetesStep builds a multi-call Kubernetes binary without cgo.
func kubernetesStep(out, binary, source, what string, flags ...string) step {
	command := append([]string{"go", "build", "-v", "-tags", "controlplane"}, flags...)
	return step{
		what: what + " " + KubernetesVersion, short: "Kubernetes " + KubernetesVersion, dir: "src",
		command: append(command, "-ldflags", linker+" "+stamp(KubernetesVersion), "-o", filepath.Join(out, binary), source),
	}
}

func controlPlaneSteps(out string) []step {
	return []step{
		kubernetesStep(out, "controlplane", "./controlplane", "etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet, "+
			"kube-proxy, kubectl", quickly()...),
		{
			what:    "kustomize " + KustomizeVersion + " (10 seconds)",
			env:     []string{"GOBIN=" + out},
			command: []string{"go", "install", "-ldflags", linker, "sigs.k8s.io/kustomize/kustomize/v5@" + KustomizeVersion},
		},
	}
}

// containers builds what real nodes need in addition to base, the control plane's binaries.
func containers(base Set) recipe {
	modules := []string{"containerd", "runc", "cni", "coredns", "kube-router"}
	for _, version := range EtcdVersions() {
		modules = append(modules, etcdModule(version))
	}
	return recipe{
		name: "containers", what: "containerd, runc, network plugins and images", duration: "about 3 minutes",
		sources: append([]string{
			"go.mod", "pause/main.go", "components/coredns.go", "components/kube-router.go",
		}, moduleFiles(modules...)...),
		versions: []string{filepath.Base(base.Dir), "images 1"},
		steps:    containerSteps,
		finish: func(out string) error {
			if err := linkAll(base, out); err != nil {
				return err
			}
			return writeImages(Set{Dir: out})
		},
	}
}

// etcdModule returns etcd-v3.6 for v3.6.16.
func etcdModule(version string) string { return "etcd-" + series(version) }

func containerSteps(out string) []step {
	const containerd = "github.com/containerd/containerd/v2/cmd/"
	const plugins = "github.com/containernetworking/plugins/plugins/"
	steps := []step{
		{
			what: "containerd " + ContainerdVersion + " (1 minute)", dir: moduleDir("containerd"),
			command: compile(out, "no_btrfs no_zfs no_devmapper no_tracing",
				containerd+"containerd", containerd+"containerd-shim-runc-v2", containerd+"ctr"),
		},
		{
			// runc needs cgo: it enters a container's namespaces in C code, before the Go runtime starts.
			what: "runc " + RuncVersion + " (15 seconds; needs a C compiler and libseccomp's headers, Debian package libseccomp-dev)",
			dir:  moduleDir("runc"),
			env:  []string{"CGO_ENABLED=1"}, command: compile(out, "seccomp", "github.com/opencontainers/runc"),
		},
		{
			what: "network plugins " + CNIVersion + " (5 seconds)", dir: moduleDir("cni"),
			command: compile(out, "", plugins+"main/bridge", plugins+"main/loopback", plugins+"ipam/host-local"),
		},
		{
			what: "CoreDNS " + CoreDNSVersion + " (1 minute)", dir: moduleDir("coredns"),
			command: []string{"go", "build", "-ldflags", linker, "-o", filepath.Join(out, "coredns"), "go.go"},
		},
		{
			what: "kube-router " + KubeRouterVersion + " (half a minute)", dir: moduleDir("kube-router"),
			command: []string{"go", "build", "-ldflags", linker, "-o", filepath.Join(out, "kube-router"), "go.go"},
		},
		{what: "pause", dir: "src", command: compile(out, "", "./pause")},
	}
	for _, version := range EtcdVersions() {
		to := filepath.Join(out, "etcd-"+version)
		for _, binary := range [][2]string{{"etcd", "server"}, {"etcdctl", "etcdctl"}} {
			steps = append(steps, step{
				what: binary[0] + " " + version + " (1 minute)", dir: moduleDir(etcdModule(version)),
				command: []string{
					"go", "build", "-ldflags", linker,
					"-o", filepath.Join(to, binary[0]), "go.etcd.io/etcd/" + binary[1] + "/v3",
				},
			})
		}
	}
	return steps
}

// compile returns the command that builds each package into the directory out.
func compile(out, tags string, packages ...string) []string {
	return append([]string{"go", "build", "-tags", tags, "-ldflags", linker, "-o", out + string(filepath.Separator)}, packages...)
}

// moduleDir returns a component's module directory, relative to the temporary directory.
func moduleDir(component string) string { return filepath.Join("src", "components", component) }

// laidOut maps components/NAME.EXT to components/NAME/go.EXT, so a component's main program becomes go.go. The repository cannot use that
// layout, because go:embed skips directories that contain a go.mod.
func laidOut(name string) string {
	dir, file := path.Split(name)
	if dir != "components/" {
		return name
	}
	extension := path.Ext(file)
	return dir + strings.TrimSuffix(file, extension) + "/go" + extension
}

// linkAll links every binary of base into out, so that one directory contains all binaries.
func linkAll(base Set, out string) error {
	entries, err := os.ReadDir(base.Dir)
	if err != nil {
		return fmt.Errorf("list the binaries of the control plane: %w", err)
	}
	for _, entry := range entries {
		target := filepath.Join("..", filepath.Base(base.Dir), entry.Name())
		if err := os.Symlink(target, filepath.Join(out, entry.Name())); err != nil {
			return fmt.Errorf("link a control plane binary: %w", err)
		}
	}
	return nil
}
