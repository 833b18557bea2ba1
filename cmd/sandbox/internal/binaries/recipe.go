package binaries

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// recipe is how a set of binaries is made.
type recipe struct {
	name     string // of the directory, before the digest
	what     string // is made, for people
	duration string // it usually takes on two cores, for people
	sources  []string
	versions []string
	steps    func(out string) []step
	// finish adds what no compiler makes.
	finish func(out string) error
}

// linker drops symbols and debugging information; the flags are fixed, because other flags compile
// everything again.
const linker = "-s -w"

// controlPlane is what both runtimes need.
func controlPlane() recipe {
	return recipe{
		name: KubernetesVersion, what: "the control plane and its tools", duration: "ten minutes or more",
		sources:  []string{"go.mod", "go.sum", "controlplane/main.go"},
		versions: []string{KubernetesVersion, KustomizeVersion},
		steps:    controlPlaneSteps,
		finish:   func(out string) error { return nameComponents(out, "controlplane", components()) },
	}
}

// light is as much of the control plane as the demo needs.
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

// nameComponents gives a multi-call binary the names that it answers to.
func nameComponents(out, binary string, names []string) error {
	for _, name := range names {
		if err := os.Symlink(binary, filepath.Join(out, name)); err != nil {
			return fmt.Errorf("link a control plane component: %w", err)
		}
	}
	return nil
}

// quickly are flags that leave the compiler less to do, a tenth to a half in large packages: it inlines no calls. They
// are for modules that nothing else here is built with, so that everything else is compiled once. Who waits for a
// control plane gains more by it than the control plane loses.
func quickly() []string {
	var flags []string
	for _, module := range []string{
		"k8s.io/kubernetes", "k8s.io/kube-aggregator", "k8s.io/component-helpers", "k8s.io/cloud-provider", "go.etcd.io/etcd/server/v3",
	} {
		flags = append(flags, "-gcflags="+module+"/...=-l "+noDebugger)
	}
	return flags
}

// kubernetesStep builds a multi-call binary of Kubernetes, with CGO off.
func kubernetesStep(out, binary, source, what string, flags ...string) step {
	command := append([]string{"go", "build", "-v", "-tags", "controlplane"}, flags...)
	return step{
		what: what + " " + KubernetesVersion, short: "Kubernetes " + KubernetesVersion, dir: "src",
		command: append(command, "-ldflags", linker+" "+stamp(KubernetesVersion), "-o", filepath.Join(out, binary), source),
	}
}

// controlPlaneSteps builds everything that tests run.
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

// containers is what real nodes need beside base, a set of the control plane.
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

// etcdModule is the module of a version such as v3.6.16: etcd-v3.6.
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
			// Its start of a container is C code that runs before Go's.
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

// compile builds packages into out, each under its own name.
func compile(out, tags string, packages ...string) []string {
	return append([]string{"go", "build", "-tags", tags, "-ldflags", linker, "-o", out + string(filepath.Separator)}, packages...)
}

// moduleDir is where a component's module file is laid out, relative to the temporary directory.
func moduleDir(component string) string { return filepath.Join("src", "components", component) }

// laidOut is where a source file belongs: a component's files get a directory, and the names that Go wants, which the
// repository cannot hold, since embedding stops at a go.mod. A program of its own is go.go there.
func laidOut(name string) string {
	dir, file := path.Split(name)
	if dir != "components/" {
		return name
	}
	extension := path.Ext(file)
	return dir + strings.TrimSuffix(file, extension) + "/go" + extension
}

// linkAll gives out every binary of base, so that one directory has all.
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
