// Package binaries builds and caches the programs that a sandbox runs, from Go modules: the control plane as one multi-call binary, and
// the kustomize binary against which overlays are compared. For the containers runtime, it also builds containerd, runc, the network
// plugins and the container images. Start with [Ensure]; build_recipes.go lists what is built. [Selector] downloads Kubernetes instead.
package binaries

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
)

// Component versions. The module files in components/ pin those of the containers runtime, with their dependencies.
const (
	KubernetesVersion = "v1.37.2"
	KustomizeVersion  = "v5.5.0"
	ContainerdVersion = "v2.4.2"
	RuncVersion       = "v1.5.2"
	CNIVersion        = "v1.9.1"
	CoreDNSVersion    = "v1.15.0"
	KubeRouterVersion = "v2.1.0"
	MetalLBVersion    = "v0.16.1"

	NATSVersion         = "v2.15.3"
	NATSPreviousVersion = "v2.15.2"
	NATSCLIVersion      = "v0.5.0"
)

// EtcdVersions lists the etcd versions that have an image: two consecutive releases, for upgrade tests.
func EtcdVersions() []string { return []string{"v3.6.16", "v3.7.3"} }

// OlderEtcdVersion is built only on demand, for the soak tests.
const OlderEtcdVersion = "v3.5.37"

func multiCallComponentNames() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl"}
}

func coreComponentNames() []string { return multiCallComponentNames()[:4] }

// Set is a directory of built binaries.
type Set struct{ Dir string }

// Path returns the path of a binary. Every set has etcd, kube-apiserver, kube-controller-manager and kube-scheduler. The full set of the
// newest version adds kubelet, kube-proxy, kubectl and kustomize. The containers runtime adds containerd, containerd-shim-runc-v2, ctr,
// runc, bridge, host-local, loopback, coredns, kube-router and pause.
func (s Set) Path(name string) string { return filepath.Join(s.Dir, name) }

// locateInCache returns the recipe's cache directory, which may not exist yet. Its name includes a digest of the sources, the versions, the
// platform and the Go version.
func (r buildRecipe) locateInCache(cache string, sources fs.FS) (Set, error) {
	sum := sha256.New()
	for _, name := range r.sources {
		data, err := fs.ReadFile(sources, name)
		if err != nil {
			return Set{}, fmt.Errorf("read the sources of %s: %w", r.description, err)
		}
		fmt.Fprintf(sum, "%s %d\n", name, len(data))
		sum.Write(data)
	}
	fmt.Fprintln(sum, r.versions, runtime.GOOS, runtime.GOARCH, runtime.Version())
	return Set{Dir: filepath.Join(cache, "bin", r.name+"-"+hex.EncodeToString(sum.Sum(nil))[:12])}, nil
}

// LocateInCache returns the cache directory of the simulated runtime's binaries, which may not exist yet.
func LocateInCache(cache string, sources fs.FS) (Set, error) {
	return controlPlaneRecipe().locateInCache(cache, sources)
}

// moduleFiles returns the paths of each component's go.mod and go.sum.
func moduleFiles(components ...string) []string {
	var files []string
	for _, component := range components {
		files = append(files, "components/"+component+".mod", "components/"+component+".sum")
	}
	return slices.Clip(files)
}
