package regions

import (
	"time"

	"quorate.dev/quorate/regions/addresses"
)

// ClusterResources is the capacity that a cluster offers to a deployment, for preflight checks. CPU is in millicores; memory and storage
// are in bytes.
type ClusterResources struct {
	Cluster        string
	ServerVersion  string
	StorageClasses []StorageClass // by name
	Nodes          []NodeHeadroom // ready, uncordoned nodes, by name
	// ClassZones are the availability zones of the StorageClasses whose allowedTopologies restrict them, by class.
	ClassZones map[string][]string
	Platform   Platform
	// Scaler is the node autoscaler, such as Karpenter, if one was detected.
	Scaler string
	Quotas []Quota // of the namespace, by name and resource
	Limits []Limit // of the namespace's LimitRanges, for containers and PVCs
	Pods   addresses.Pods
	// Services is nil unless it was requested.
	Services *addresses.Services
	// Clock is the API server's clock minus the local one, accurate to within ClockError.
	Clock, ClockError time.Duration
	// Forbidden lists what could not be read for lack of permissions, sorted: "nodes", "pods of all namespaces", "storage classes",
	// "quotas", "limit ranges".
	Forbidden []string
}

// StorageClass is one storage.k8s.io/v1 StorageClass.
type StorageClass struct {
	Name, Provisioner string
	Disk              string // the result of CloudDiskType
	MinSize           int64  // the result of MinVolumeSize
	Default           bool   // it is used for a PVC that names no class
	Expandable        bool   // allowVolumeExpansion
	LateBinding       bool   // volumeBindingMode WaitForFirstConsumer
}

// NodeHeadroom is a node's free capacity: allocatable minus requested.
type NodeHeadroom struct {
	Name, Zone string
	PodCIDRs   []string
	CPU        int64 // millicores
	Memory     int64 // bytes
	Pods       int64
	Labels     map[string]string
	Taints     []Taint // only those that prevent scheduling
	Addresses  NodeAddresses
}

// Taint is a taint of a node (core/v1 Taint).
type Taint struct{ Key, Value, Effect string }

// Quota is one resource of a ResourceQuota: CPU in millicores, everything else in units.
type Quota struct {
	Name, Resource string
	Hard, Used     int64
}

// Limit is a LimitRange's bounds for a container's cpu or memory, or a PVC's storage; nil means unbounded. Units are as in Quota.
type Limit struct {
	Name, Resource string
	Min, Max       *int64
}
