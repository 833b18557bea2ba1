//go:build linux

package kubernetes

import (
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/nodes"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
)

// etcd listens on loopback in the control plane's own network namespace, so the default ports are always free.
const (
	etcdClient = "http://127.0.0.1:2379"
	etcdPeer   = "http://127.0.0.1:2380"
)

func (c Cluster) plane(place places.Place) Plane {
	return Plane{
		Cluster: place.Name, Binaries: c.Binaries, Dir: c.Dir.Place(place.Name), Credentials: c.credentials(),
		Server: c.Server(), Etcd: etcdClient, Peer: etcdPeer, Services: c.families(c.plan().Services(c.Index)),
		Gates: c.Sandbox.FeatureGates,
		APIServer: []string{
			"--advertise-address=" + place.Address.String(), "--bind-address=0.0.0.0", "--secure-port=6443",
			"--kubelet-preferred-address-types=InternalIP",
			// The control plane runs no kube-proxy, so it reaches Services, such as webhooks, through their endpoints.
			"--enable-aggregator-routing=true",
		},
		ControllerManager: []string{"--use-service-account-credentials=true", "--enable-hostpath-provisioner=true"},
	}
}

func (c Cluster) controlPlane(place places.Place) []nodes.Component {
	var all []nodes.Component
	for _, process := range c.plane(place).Processes() {
		component := nodes.Component{Name: process.Name, Args: process.Args}
		if process.NeedsAPI {
			component.API = c.api()
		}
		all = append(all, component)
	}
	return all
}

// api identifies the API server for components that must wait for it.
func (c Cluster) api() *nodes.API {
	return &nodes.API{URL: c.Server(), Authority: filepath.Join(c.credentials(), "ca.crt")}
}
