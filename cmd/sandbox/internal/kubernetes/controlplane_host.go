//go:build linux

package kubernetes

import (
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
)

// ProvisionerCommandName is the hidden sandbox command that provisions the volumes of the StorageClass "sized".
const ProvisionerCommandName = "provisioner"

// etcd listens on loopback in the control plane's own network namespace, so the default ports are always free.
const (
	etcdClientURL = "http://127.0.0.1:2379"
	etcdPeerURL   = "http://127.0.0.1:2380"
)

func (c Cluster) controlPlaneConfig(host hosts.Host) ControlPlane {
	return ControlPlane{
		Cluster: host.Name, Binaries: c.Binaries, Dir: c.Dir.HostDir(host.Name), CredentialsDir: c.credentialsDir(),
		APIServerURL: c.APIServerURL(), EtcdClientURL: etcdClientURL, EtcdPeerURL: etcdPeerURL,
		ServiceCIDRs: c.cidrsForAllIPFamilies(c.addressPlan().ServiceCIDR(c.Index)),
		FeatureGates: c.Sandbox.FeatureGates,
		APIServerFlags: []string{
			"--advertise-address=" + host.Address.String(), "--bind-address=0.0.0.0", "--secure-port=6443",
			"--kubelet-preferred-address-types=InternalIP",
			// The control plane runs no kube-proxy, so it reaches Services, such as webhooks, through their endpoints.
			"--enable-aggregator-routing=true",
		},
		ControllerManagerFlags: []string{"--use-service-account-credentials=true", "--enable-hostpath-provisioner=true"},
	}
}

func (c Cluster) controlPlaneComponents(host hosts.Host) []hostinit.Component {
	var all []hostinit.Component
	for _, process := range c.controlPlaneConfig(host).ComponentProcesses() {
		component := hostinit.Component{Name: process.Name, Args: process.Args}
		if process.NeedsAPIServer {
			component.WaitForAPIServer = c.apiServerDependency()
		}
		all = append(all, component)
	}
	return append(all, hostinit.Component{
		Name: ProvisionerCommandName, Args: []string{"/proc/self/exe", ProvisionerCommandName, c.Dir.Path, host.Name},
		WaitForAPIServer: c.apiServerDependency(),
	})
}

// apiServerDependency identifies the API server for components that must wait for it.
func (c Cluster) apiServerDependency() *hostinit.APIServer {
	return &hostinit.APIServer{URL: c.APIServerURL(), CAFile: filepath.Join(c.credentialsDir(), "ca.crt")}
}
