//go:build linux

package kubernetes

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (c Cluster) nodeComponents(host hosts.Host) []hostinit.Component {
	etc := c.hostConfigDir(host.Name)
	components := []hostinit.Component{
		{
			Name: "containerd", Args: []string{
				c.Binaries.Path("containerd"), "--config", filepath.Join(etc, "containerd.toml"), "--log-level", "warn",
			},
		},
		{Name: "kubelet", WaitForSocket: ContainerdSocket, WaitForImages: true, Args: []string{
			c.Binaries.Path("kubelet"), "--config=" + filepath.Join(etc, "kubelet.yaml"),
			"--kubeconfig=" + filepath.Join(etc, "kubelet.kubeconfig"), "--hostname-override=" + host.Name,
			"--node-ip=" + joinWithCommas(c.addressPlan().DualStackAddresses(host.Address)),
			"--node-labels=topology.kubernetes.io/region=" + c.clusterSpec().Region +
				",topology.kubernetes.io/zone=" + host.Zone,
		}},
		{
			Name: "kube-proxy", WaitForAPIServer: c.apiServerDependency(), Args: []string{
				c.Binaries.Path("kube-proxy"), "--config=" + filepath.Join(etc, "kube-proxy.yaml"),
			},
		},
	}
	if c.Sandbox.NetworkPolicies {
		components = append(components, c.kubeRouterComponent(host))
	}
	return components
}

// kubeRouterComponent runs kube-router only to enforce NetworkPolicies.
func (c Cluster) kubeRouterComponent(host hosts.Host) hostinit.Component {
	return hostinit.Component{Name: "kube-router", WaitForAPIServer: c.apiServerDependency(), Args: []string{
		c.Binaries.Path("kube-router"), "--kubeconfig=" + filepath.Join(c.hostConfigDir(host.Name), "kube-router.kubeconfig"),
		"--hostname-override=" + host.Name, "--run-firewall=true", "--run-router=false", "--run-service-proxy=false", "--enable-cni=false",
		"--health-port=0", "--service-cluster-ip-range=" + c.cidrsForAllIPFamilies(c.addressPlan().ServiceCIDR(c.Index)),
		fmt.Sprintf("--enable-ipv6=%t", c.addressPlan().DualStack),
	}}
}

func (c Cluster) writeNodeConfigFiles(host hosts.Host) error {
	gates, err := c.parseFeatureGates()
	if err != nil {
		return err
	}
	etc := c.hostConfigDir(host.Name)
	data := map[string]any{
		"Name": host.Name, "Etc": etc, "Credentials": c.credentialsDir(), "Socket": ContainerdSocket, "Bin": c.Binaries.Dir,
		"DNS": c.addressPlan().DNSServiceIP(c.Index), "Pods": c.addressPlan().Networks(host.Pods),
		"ClusterPods": c.cidrsForAllIPFamilies(c.addressPlan().PodCIDR(c.Index)),
		"Cgroup":      c.PodCgroupRoot(host.Name), "PauseImage": binaries.PauseImage, "FeatureGates": gates,
	}
	for template, file := range map[string]string{
		"kubelet.yaml": "kubelet.yaml", "kube-proxy.yaml": "kube-proxy.yaml", "containerd.toml": "containerd.toml",
		"pods.conflist": "cni/pods.conflist",
	} {
		content, err := renderTemplate(template, data)
		if err != nil {
			return err
		}
		if err := state.WriteFileAtomic(filepath.Join(etc, file), content); err != nil {
			return err
		}
	}
	users := map[string]string{"kubelet": host.Name, "kube-proxy": "kube-proxy"}
	if c.Sandbox.NetworkPolicies {
		users["kube-router"] = "kube-router"
	}
	if c.Sandbox.NetworkPolicies && c.addressPlan().DualStack {
		if err := c.writeWrapperScripts(host); err != nil {
			return err
		}
	}
	for component, user := range users {
		if err := credentials.WriteKubeconfig(filepath.Join(etc, component+".kubeconfig"), c.credentialsDir(), user, c.clusterSpec().Name,
			c.APIServerURL()); err != nil {
			return err
		}
	}
	return state.WriteFileAtomic(filepath.Join(etc, "resolv.conf"), []byte("# no name server outside the clusters\n"))
}

// wrapperScriptDir returns the directory that comes first in the PATH of the host's components.
func (c Cluster) wrapperScriptDir(host string) string {
	return filepath.Join(c.hostConfigDir(host), "bin")
}

// writeWrapperScripts installs wrappers for the programs that kube-router calls in a dual-stack cluster. Each script explains its
// workaround.
func (c Cluster) writeWrapperScripts(host hosts.Host) error {
	dir := c.wrapperScriptDir(host.Name)
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove the previous wrapper scripts: %w", err)
	}
	scripts, err := fs.Sub(configTemplates, "templates/wrappers")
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

// kubeletGlobalSysctls returns the machine-wide sysctls that a kubelet writes (pkg/kubelet/cm, setupKernelTunables).
func kubeletGlobalSysctls() []string {
	return []string{
		"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops",
		"kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
	}
}

// ConfigureHost writes the files of a control plane or node host, and returns the configuration of its init process.
func (c Cluster) ConfigureHost(host hosts.Host) (hostinit.HostConfig, error) {
	dir := c.Dir.HostDir(host.Name)
	config := BaseHostConfig(c.Dir, c.addressPlan(), host.Name)
	// The binaries may be links into a sibling directory.
	config.KeepVisible = append(config.KeepVisible, filepath.Dir(c.Binaries.Dir))
	config.Environment = append(GoRuntimeEnv(runtime.NumCPU()),
		"PATH="+c.wrapperScriptDir(host.Name)+":"+c.Binaries.Dir+":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"HOME=/run")
	// The hostPath provisioner's directory is hard-coded (pkg/volume/hostpath). All nodes of the cluster share it, so a volume follows
	// its pod.
	volumes := hostinit.PrivateMount{Target: "/tmp/hostpath_pv", Source: c.Dir.VolumesDir(c.clusterSpec().Name), CreateTarget: true}
	config.Mounts = []hostinit.PrivateMount{{Target: "/run"}, {Target: "/tmp"}, volumes}
	directories := []string{c.Dir.VolumesDir(c.clusterSpec().Name), config.LogDir}
	var err error
	if host.Kind == hosts.ControlPlane {
		config.Components, config.VolumeDir = c.controlPlaneComponents(host), volumes.Target
		// The loop devices of the previous run may now belong to other volumes, so no kubelet may follow the links to them.
		err = errors.Join(os.RemoveAll(c.Dir.DevicesDir(host.Name)), c.controlPlaneConfig(host).WriteKubeconfigs())
	} else {
		config.IPForward, config.Sysctls, config.SysctlDir = true, kubeletGlobalSysctls(), filepath.Join(dir, "sysctls")
		config.Components = c.nodeComponents(host)
		config.Images = &hostinit.ImageImportConfig{
			Command:   []string{c.Binaries.Path("ctr"), "--address", ContainerdSocket, "--namespace", "k8s.io", "images", "import"},
			APIServer: *c.apiServerDependency(),
			ExtraDir:  c.Dir.ImagesDir(), MarkerDir: filepath.Join(dir, "imported"), DoneFile: filepath.Join(dir, "images-imported"),
			Socket: ContainerdSocket,
		}
		for _, archive := range c.Binaries.ImageArchives() {
			if archive.Ref == binaries.PauseImage || archive.Ref == binaries.CoreDNSImage {
				config.Images.RequiredArchives = append(config.Images.RequiredArchives, archive.Path)
			} else {
				config.Images.Archives = append(config.Images.Archives, archive.Path)
			}
		}
		for _, name := range []string{"lib", "log"} {
			config.Mounts = append(config.Mounts, hostinit.PrivateMount{Target: "/var/" + name, Source: filepath.Join(dir, name)})
			directories = append(directories, filepath.Join(dir, name))
		}
		directories = append(directories, config.SysctlDir)
		err = c.writeNodeConfigFiles(host)
	}
	for _, directory := range directories {
		err = errors.Join(err, os.MkdirAll(directory, 0o755))
	}
	if err != nil {
		return config, fmt.Errorf("configure %s: %w", host.Name, err)
	}
	return config, nil
}

// BaseHostConfig returns the configuration of an emulated host that runs no components.
func BaseHostConfig(dir state.Dir, plan addresses.Plan, host string) hostinit.HostConfig {
	return hostinit.HostConfig{
		HostName: host, StartedFile: filepath.Join(dir.HostDir(host), "started"),
		LogDir: filepath.Join(dir.HostDir(host), "logs"), KeepVisible: []string{dir.Path}, IPv6: plan.DualStack,
	}
}
