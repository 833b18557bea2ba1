package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// OutputFormatVersion is the version of the commands' JSON output and of the simulator's state file.
const OutputFormatVersion = "1.0"

// specFormatVersion is the version of sandbox.json. A sandbox with another version has different processes and files.
const specFormatVersion = "2.0"

// ProvisionerName identifies the simulator as the provisioner in the sandbox's StorageClasses.
const ProvisionerName = "sandbox.quorate.dev/volume"

// AnnotationNodeInternalIP marks a simulated node and holds its InternalIP.
const AnnotationNodeInternalIP = "sandbox.quorate.dev/internal-ip"

// Spec describes a sandbox: the options of `up`, and the ports and networks that it allocated.
type Spec struct {
	FormatVersion     string    `json:"format_version"`
	Name              string    `json:"name"`
	Kubernetes        string    `json:"kubernetes,omitempty"`    // an older version, such as v1.35.3; empty means the newest
	FeatureGates      string    `json:"feature_gates,omitempty"` // Name=bool,…
	BinariesDir       string    `json:"binaries"`                // the binaries with which the sandbox was created
	LightControlPlane bool      `json:"light,omitempty"`
	PrebuiltVersion   string    `json:"prebuilt_version,omitempty"` // the Kubernetes version, if the sandbox did not compile it
	NetworkPolicies   bool      `json:"policies,omitempty"`
	QuorateBinary     string    `json:"quorate,omitempty"` // runs the in-cluster DNS servers
	AdminPort         int       `json:"admin_port"`        // the simulator's port for `sandbox db`
	AdminToken        string    `json:"admin_token"`       // authenticates requests to AdminPort
	Clusters          []Cluster `json:"clusters"`

	// The remaining fields apply only to RuntimeContainers.
	Runtime     string             `json:"runtime,omitempty"` // empty means RuntimeSimulated
	Nodes       int                `json:"nodes,omitempty"`   // per cluster
	DualStack   bool               `json:"dual_stack,omitempty"`
	Network     string             `json:"network,omitempty"`    // the sandbox's address block; see package addresses
	ClientHosts []string           `json:"outside,omitempty"`    // in address order
	Partitions  []NetworkPartition `json:"partitions,omitempty"` // currently active
	Links       []NetworkLink      `json:"links,omitempty"`

	PodNetwork           string               `json:"pod_network,omitempty"`   // empty means PodNetworkFlat
	LoadBalancer         string               `json:"load_balancer,omitempty"` // empty means none
	LoadBalancerSettings LoadBalancerSettings `json:"load_balancer_settings,omitzero"`
	MetalLBDir           string               `json:"metallb_binaries,omitempty"`
}

// The pod networks of the containers runtime.
const (
	PodNetworkFlat     = "flat"     // every host can reach every pod
	PodNetworkOverlay  = "overlay"  // all clusters have the same pod CIDR, and traffic that leaves a cluster is masqueraded
	PodNetworkIsolated = "isolated" // like PodNetworkOverlay, and nodes of different clusters cannot reach each other
)

// HasOverlayNetwork reports whether pods are reachable only inside their cluster.
func (s *Spec) HasOverlayNetwork() bool {
	return s.PodNetwork == PodNetworkOverlay || s.PodNetwork == PodNetworkIsolated
}

// The implementations of Services of type LoadBalancer.
const (
	LoadBalancerSimulated = "simulated"
	LoadBalancerMetalLB   = "metallb"
)

// LoadBalancerHostName is the name of the emulated host that runs the simulated load balancer.
const LoadBalancerHostName = "load-balancer"

// LoadBalancerDNSZone contains the host names of the simulated load balancers. The top-level domain is reserved (RFC 6761).
const LoadBalancerDNSZone = "lb.quorate.test"

// LoadBalancerSettings control the simulated load balancer. They can be changed while it runs.
type LoadBalancerSettings struct {
	AddressDelay time.Duration `json:"address_delay_ns"` // to assign an address, to publish a host name, and to delete a load balancer
	TargetDelay  time.Duration `json:"target_delay_ns"`  // to register a new pod
	Hairpin      bool          `json:"hairpin"`          // forward connections from the Service's own cluster
}

// The supported runtimes.
const (
	RuntimeSimulated  = "simulated"  // simulated nodes
	RuntimeContainers = "containers" // real kubelets and containers in Linux namespaces
)

// NetworkPartition blocks traffic between two sides, each a cluster or a client host.
type NetworkPartition struct {
	From   string `json:"from"`
	To     string `json:"to"`
	OneWay bool   `json:"one_way,omitempty"` // blocks only new connections from From to To
}

// IsBetween reports whether the partition separates a and b, in either order.
func (p NetworkPartition) IsBetween(a, b string) bool {
	return (p.From == a && p.To == b) || (p.From == b && p.To == a)
}

// Cluster is one Kubernetes cluster of a sandbox.
type Cluster struct {
	Name         string   `json:"name"`
	Region       string   `json:"region"`
	Zones        []string `json:"zones"`
	NodesPerZone int      `json:"nodes_per_zone"`
	PodCIDR      string   `json:"pod_cidr"`
	ServiceCIDR  string   `json:"service_cidr"`
	NodeCIDR     string   `json:"node_cidr"` // the nodes' InternalIPs, which are not reachable for simulated nodes
	Ports        Ports    `json:"ports"`
}

// Ports holds the loopback ports of one cluster.
type Ports struct {
	APIServer         int `json:"api_server"`
	Etcd              int `json:"etcd"`
	EtcdPeer          int `json:"etcd_peer"`
	ControllerManager int `json:"controller_manager"`
	Scheduler         int `json:"scheduler"`
	Kubelet           int `json:"kubelet"` // the simulator's kubelet API for all nodes
}

func (p *Ports) portPointers() []*int {
	return []*int{&p.APIServer, &p.Etcd, &p.EtcdPeer, &p.ControllerManager, &p.Scheduler, &p.Kubelet}
}

// FindCluster returns the named cluster, or an error that lists the existing ones.
func (s *Spec) FindCluster(name string) (Cluster, error) {
	var known []string
	for _, cluster := range s.Clusters {
		if cluster.Name == name {
			return cluster, nil
		}
		known = append(known, cluster.Name)
	}
	return Cluster{}, fmt.Errorf("sandbox %s has no cluster %q; available: %v", s.Name, name, known)
}

// EqualIgnoringAllocations reports whether both specs have the same clusters and options. It ignores allocated ports and networks, the
// directory of compiled binaries, LightControlPlane, client hosts, partitions, links and LoadBalancerSettings.
func (s *Spec) EqualIgnoringAllocations(other *Spec) bool {
	return s.hasSameKubernetes(other) && s.FeatureGates == other.FeatureGates && s.Runtime == other.Runtime &&
		s.Nodes == other.Nodes && s.QuorateBinary == other.QuorateBinary &&
		s.NetworkPolicies == other.NetworkPolicies && s.DualStack == other.DualStack &&
		s.PodNetwork == other.PodNetwork && s.LoadBalancer == other.LoadBalancer &&
		slices.EqualFunc(s.Clusters, other.Clusters, func(a, b Cluster) bool {
			return a.Name == b.Name && a.Region == b.Region && slices.Equal(a.Zones, b.Zones) && a.NodesPerZone == b.NodesPerZone
		})
}

func (s *Spec) hasSameKubernetes(other *Spec) bool {
	return s.Kubernetes == other.Kubernetes && s.PrebuiltVersion == other.PrebuiltVersion &&
		(s.PrebuiltVersion == "" || s.Runtime == RuntimeContainers || s.BinariesDir == other.BinariesDir)
}

// LoadSpec reads the sandbox's spec. If the sandbox does not exist, the error wraps os.ErrNotExist.
func (d Dir) LoadSpec() (*Spec, error) {
	data, err := os.ReadFile(d.SpecFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("sandbox %s is not up: run `sandbox up --name %s` (%w)", d.Name, d.Name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("read sandbox %s: %w", d.Name, err)
	}
	spec := &Spec{}
	if err := json.Unmarshal(data, spec); err != nil {
		return nil, fmt.Errorf("read %s: %w; run `sandbox down --name %s` to remove the sandbox", d.SpecFile(), err, d.Name)
	}
	if spec.FormatVersion != specFormatVersion {
		return nil, fmt.Errorf("sandbox %s was created by a different version of this program (%s has format %s, expected %s); remove "+
			"it with `sandbox down --name %s`", d.Name, d.SpecFile(), spec.FormatVersion, specFormatVersion, d.Name)
	}
	return spec, nil
}

// SaveSpec writes the sandbox's spec atomically.
func (d Dir) SaveSpec(spec *Spec) error {
	spec.FormatVersion = specFormatVersion
	data, err := json.MarshalIndent(spec, "", "  ")
	if err != nil {
		return fmt.Errorf("encode sandbox %s: %w", d.Name, err)
	}
	return WriteFileAtomic(d.SpecFile(), append(data, '\n'))
}

// WriteFileAtomic replaces the file at path atomically, with mode 0600.
func WriteFileAtomic(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create %s: %w", filepath.Dir(path), err)
	}
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	_, err = temp.Write(data)
	err = errors.Join(err, temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name())
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
