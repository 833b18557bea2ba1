//go:build linux

package kubernetes

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/nodes"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (c Cluster) node(place places.Place) []nodes.Component {
	etc := c.etc(place.Name)
	components := []nodes.Component{
		{
			Name: "containerd", Args: []string{
				c.Binaries.Path("containerd"), "--config", filepath.Join(etc, "containerd.toml"), "--log-level", "warn",
			},
		},
		{Name: "kubelet", Socket: Socket, Images: true, Args: []string{
			c.Binaries.Path("kubelet"), "--config=" + filepath.Join(etc, "kubelet.yaml"),
			"--kubeconfig=" + filepath.Join(etc, "kubelet.kubeconfig"), "--hostname-override=" + place.Name,
			"--node-ip=" + joined(c.plan().Addresses(place.Address)), "--node-labels=topology.kubernetes.io/region=" + c.spec().Region +
				",topology.kubernetes.io/zone=" + place.Zone,
		}},
		{
			Name: "kube-proxy", API: c.api(), Args: []string{
				c.Binaries.Path("kube-proxy"), "--config=" + filepath.Join(etc, "kube-proxy.yaml"),
			},
		},
	}
	if c.Sandbox.Policies {
		components = append(components, c.policies(place))
	}
	return components
}

// policies runs kube-router only to enforce NetworkPolicies.
func (c Cluster) policies(place places.Place) nodes.Component {
	return nodes.Component{Name: "kube-router", API: c.api(), Args: []string{
		c.Binaries.Path("kube-router"), "--kubeconfig=" + filepath.Join(c.etc(place.Name), "kube-router.kubeconfig"),
		"--hostname-override=" + place.Name, "--run-firewall=true", "--run-router=false", "--run-service-proxy=false", "--enable-cni=false",
		"--health-port=0", "--service-cluster-ip-range=" + c.families(c.plan().Services(c.Index)),
		fmt.Sprintf("--enable-ipv6=%t", c.plan().DualStack),
	}}
}

func (c Cluster) writeNode(place places.Place) error {
	gates, err := c.featureGates()
	if err != nil {
		return err
	}
	etc := c.etc(place.Name)
	data := map[string]any{
		"Name": place.Name, "Etc": etc, "Credentials": c.credentials(), "Socket": Socket, "Bin": c.Binaries.Dir,
		"DNS": c.plan().DNS(c.Index), "Pods": c.plan().Networks(place.Pods), "ClusterPods": c.families(c.plan().Pods(c.Index)),
		"Cgroup": c.CgroupOf(place.Name), "PauseImage": binaries.PauseImage, "FeatureGates": gates,
	}
	for template, file := range map[string]string{
		"kubelet.yaml": "kubelet.yaml", "kube-proxy.yaml": "kube-proxy.yaml", "containerd.toml": "containerd.toml",
		"pods.conflist": "cni/pods.conflist",
	} {
		content, err := render(template, data)
		if err != nil {
			return err
		}
		if err := state.WriteFile(filepath.Join(etc, file), content); err != nil {
			return err
		}
	}
	users := map[string]string{"kubelet": place.Name, "kube-proxy": "kube-proxy"}
	if c.Sandbox.Policies {
		users["kube-router"] = "kube-router"
	}
	if c.Sandbox.Policies && c.plan().DualStack {
		if err := c.writeWrappers(place); err != nil {
			return err
		}
	}
	for component, user := range users {
		if err := credentials.WriteKubeconfig(filepath.Join(etc, component+".kubeconfig"), c.credentials(), user, c.spec().Name,
			c.Server()); err != nil {
			return err
		}
	}
	return state.WriteFile(filepath.Join(etc, "resolv.conf"), []byte("# no name server outside the clusters\n"))
}

// wrappers returns the directory that comes first in the PATH of the host's components.
func (c Cluster) wrappers(place string) string { return filepath.Join(c.etc(place), "bin") }

// writeWrappers installs wrappers for the programs that kube-router calls in a dual-stack cluster. Each script explains its workaround.
func (c Cluster) writeWrappers(place places.Place) error {
	dir := c.wrappers(place.Name)
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove the previous wrapper scripts: %w", err)
	}
	scripts, err := fs.Sub(templates, "templates/wrappers")
	if err == nil {
		err = os.CopyFS(dir, scripts)
	}
	for _, name := range []string{"ip6tables-restore", "ipset"} {
		err = errors.Join(err, os.Chmod(filepath.Join(dir, name), 0o700))
	}
	if err != nil {
		return fmt.Errorf("write the wrapper scripts for kube-router: %w", err)
	}
	return nil
}

// machineSysctls returns the machine-wide sysctls that a kubelet writes (pkg/kubelet/cm, setupKernelTunables).
func machineSysctls() []string {
	return []string{
		"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops",
		"kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
	}
}

// Describe writes the files of a control plane or node host, and returns the configuration of its init process.
func (c Cluster) Describe(place places.Place) (nodes.Description, error) {
	dir := c.Dir.Place(place.Name)
	description := Empty(c.Dir, c.plan(), place.Name)
	// The binaries may be links into a sibling directory.
	description.Keep = append(description.Keep, filepath.Dir(c.Binaries.Dir))
	description.Environment = append(description.Environment,
		"PATH="+c.wrappers(place.Name)+":"+c.Binaries.Dir+":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/run")
	// The hostPath provisioner's directory is hard-coded (pkg/volume/hostpath). All nodes of the cluster share it, so a volume follows
	// its pod.
	volumes := nodes.Cover{Target: "/tmp/hostpath_pv", Source: c.Dir.Volumes(c.spec().Name), Make: true}
	description.Covers = []nodes.Cover{{Target: "/run"}, {Target: "/tmp"}, volumes}
	directories := []string{c.Dir.Volumes(c.spec().Name), description.Logs}
	var err error
	if place.Kind == places.ControlPlane {
		description.Components, description.Volumes = c.controlPlane(place), volumes.Target
		err = c.plane(place).WriteFiles()
	} else {
		description.Forward, description.Sysctls, description.SysctlDir = true, machineSysctls(), filepath.Join(dir, "sysctls")
		description.Components = c.node(place)
		description.Images = &nodes.Images{
			Command: []string{c.Binaries.Path("ctr"), "--address", Socket, "--namespace", "k8s.io", "images", "import"},
			API:     *c.api(),
			Extra:   c.Dir.Images(), Notes: filepath.Join(dir, "imported"), All: filepath.Join(dir, "images-imported"), Socket: Socket,
		}
		for _, archive := range c.Binaries.Images() {
			if archive.Ref == binaries.PauseImage || archive.Ref == binaries.CoreDNSImage {
				description.Images.Needed = append(description.Images.Needed, archive.Path)
			} else {
				description.Images.Archives = append(description.Images.Archives, archive.Path)
			}
		}
		for _, name := range []string{"lib", "log"} {
			description.Covers = append(description.Covers, nodes.Cover{Target: "/var/" + name, Source: filepath.Join(dir, name)})
			directories = append(directories, filepath.Join(dir, name))
		}
		directories = append(directories, description.SysctlDir)
		err = c.writeNode(place)
	}
	for _, directory := range directories {
		err = errors.Join(err, os.MkdirAll(directory, 0o755))
	}
	if err != nil {
		return description, fmt.Errorf("configure %s: %w", place.Name, err)
	}
	return description, nil
}

// Empty returns the configuration of an emulated host that runs no components.
func Empty(dir state.Dir, plan addresses.Plan, place string) nodes.Description {
	return nodes.Description{
		HostName: place, Started: filepath.Join(dir.Place(place), "started"),
		Logs: filepath.Join(dir.Place(place), "logs"), Keep: []string{dir.Path}, IPv6: plan.DualStack,
	}
}
