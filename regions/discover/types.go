// Package discover generates an initial topology for `quorate init` from facts about the clusters: regions, zones, StorageClasses and
// versions. Comments in the generated file explain every choice and omission.
//
// Start with Propose. The package is pure and deterministic.
package discover

import (
	"net/netip"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
	"quorate.dev/quorate/regions/load"
)

// Facts describes the cluster of one kubeconfig context.
type Facts struct {
	Context string
	// Version is the API server version, such as v1.37.2.
	Version string
	// UID is the UID of namespace kube-system, which identifies the cluster.
	UID     string
	Sandbox bool // the cluster is marked as a sandbox
	Nodes   []Node
	Classes []Class
	Pods    addresses.Pods
	// Services is nil if the Service addresses were not read.
	Services *addresses.Services
	// Forbidden lists the resources that RBAC did not allow reading: Nodes, StorageClasses.
	Forbidden  []string
	Platform   regions.Platform
	Kubeconfig KubeconfigEntry
	// APIEndpoints are the ready endpoints of Service default/kubernetes.
	APIEndpoints []netip.AddrPort
	// ConfiguredPodCIDRs are the ranges in the cluster's own network configuration, if it has one.
	ConfiguredPodCIDRs []netip.Prefix
	// Autoscaler names the node autoscaler, if one is visible. SizesNodesForPods is set if it picks a size for each new node.
	Autoscaler        string
	SizesNodesForPods bool
}

// KubeconfigEntry is the cluster entry of a context.
type KubeconfigEntry struct {
	Name    string
	Host    string // of the server
	Proxied bool   // it has a proxy-url
	// Problem is why pods cannot verify the API server with this entry, at any address.
	Problem string
}

// The values of Facts.Forbidden.
const (
	Nodes          = "nodes"
	StorageClasses = "storage classes"
)

// Node is a node that is neither cordoned nor reserved for the control plane.
type Node struct {
	Name     string
	Region   string   // label topology.kubernetes.io/region
	Zone     string   // label topology.kubernetes.io/zone
	PodCIDRs []string // spec.podCIDRs, if set
	MilliCPU int64    // allocatable millicores; 0 if unknown
	Memory   int64    // allocatable bytes; 0 if unknown
	// ProviderID is spec.providerID.
	ProviderID string
	// Tainted is set if a taint reserves the node for other pods.
	Tainted bool
	// Windows is set if it can run no Linux container.
	Windows bool
	// DiskTypes are the disk types that a GKE node can attach. It is empty if the node does not list them.
	DiskTypes []string
}

// Class is a StorageClass.
type Class struct {
	Name    string
	Default bool
	// Immediate is set for volumeBindingMode Immediate, which picks a volume's zone before the pod is scheduled.
	Immediate   bool
	Disk        string // the result of [regions.CloudDiskType]
	Provisioner string
	MinSize     int64 // the smallest volume in bytes; 0 if unknown
}

// UnreachableContext is a context whose cluster could not be read. Reason is short and stable across retries.
type UnreachableContext struct {
	Context string
	Reason  string
}

// Choices holds the user's input, which cannot be discovered.
type Choices struct {
	Name      string // deployment name
	Namespace string // defaults to Name
	Profile   string
	Base      string // only for a profile without manifests
	Image     string
	Zone      string // the DNS zone
	// DNSServers lists the DNS servers (host:port) that already serve the zone.
	DNSServers []string
	// Registry hosts quorate's images, such as registry.example.com/team. If it is set, a DNS server and the eviction
	// webhook run in every cluster.
	Registry string
	// Release is quorate's version, used as its image tag.
	Release string
	// Issuer and IssuerKind name the cert-manager issuer of the replicas' certificates. If they are empty, quorate issues them.
	Issuer, IssuerKind string

	Size     string // volume size per replica, as a Kubernetes quantity
	Class    string // StorageClass; chosen automatically if empty
	Replicas int    // per cluster
	// ContextReplicas maps contexts to replica counts, overriding Replicas.
	ContextReplicas map[string]int
	// PreferProfileReplicas uses the total that the profile recommends instead of Replicas, if the clusters suit it.
	PreferProfileReplicas bool
	// Regions maps contexts to regions, overriding node labels.
	Regions map[string]string
	// Zones, PodCIDRs and APIServers map contexts to the cluster's fields of those names, overriding what was discovered.
	Zones      map[string][]string
	PodCIDRs   map[string][]netip.Prefix
	APIServers map[string]string
	// LeaderRegion is the preferred leader region. If it is empty and the profile can move the leader, it is the largest region.
	LeaderRegion string
	// OpenProfile opens Profile, if that is a directory.
	OpenProfile load.ProfileOpener
}

// ProposedCluster is a cluster in the proposal.
type ProposedCluster struct {
	Context  string   `json:"context"`
	Cluster  string   `json:"cluster"` // its name in the topology
	Region   string   `json:"region"`
	Zones    []string `json:"zones"`
	Version  string   `json:"version"`
	UID      string   `json:"uid"`
	Nodes    int      `json:"nodes"`
	Replicas int      `json:"replicas"`

	facts        Facts
	windowsNodes int      // they are not in facts
	remarks      []string // for the comment above the cluster
	usedRanges   addresses.UsedRanges
	network      clusterNetwork
	apiServer    apiServerChoice
}

// SkippedContext is a context that appears in the proposal only as a comment.
type SkippedContext struct {
	Context string `json:"context"`
	Reason  string `json:"reason"`
}

// Proposal is a generated topology.
type Proposal struct {
	Text     []byte // the YAML file
	Profile  string
	Clusters []ProposedCluster
	LeftOut  []SkippedContext
	// Problems holds the file's validation errors and warnings.
	Problems regions.Problems
	// Ahead lists what the user must do before the first apply.
	Ahead []string
	// MissingFlags are the arguments of `quorate init` for the values that could not be discovered, with upper-case placeholders.
	MissingFlags []string
}
