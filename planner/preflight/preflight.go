// Package preflight checks whether clusters can host a deployment, by comparing their observed state with its requirements. It is pure
// and deterministic. Start reading at RunChecks.
package preflight

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// Level is the result of a check.
type Level string

// The levels. Failed means that the installation would fail or violate the survival goal. Warning means that the result is uncertain,
// could not be checked, or may cause problems later.
const (
	OK      Level = "ok"
	Warning Level = "warning"
	Failed  Level = "failed"
)

// Finding is the result of one check.
type Finding struct {
	Cluster string `json:"cluster,omitempty"` // empty for a cross-cluster check
	Check   string `json:"check"`             // a stable ID, such as storage-class
	Code    string `json:"code,omitempty"`    // a stable ID of the result, for checks that distinguish several
	Level   Level  `json:"level"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"` // how to fix it; empty for OK
}

// Pool is what one StatefulSet needs from a cluster.
type Pool struct {
	Name     string
	Replicas int // replicas that are not scheduled yet
	// CPU (millicores) and Memory (bytes) are the requests of one replica. Containers holds the requests of each container.
	CPU, Memory int64
	Limits      ComputeResources // the limits of one replica, 0: none
	Containers  []ComputeResources
	// OnePerNode is true if two replicas never share a node.
	OnePerNode bool
	// Zones are the only zones in which replicas may run; empty: all.
	Zones        []string
	PVCTemplates []PVCTemplate
	// Pod is the rendered pod spec, with its node selector, affinity and tolerations.
	Pod corev1.PodSpec
}

// ComputeResources holds CPU in millicores and memory in bytes.
type ComputeResources struct{ CPU, Memory int64 }

// PVCTemplate is one volumeClaimTemplate of a StatefulSet.
type PVCTemplate struct {
	Name, Class string // an empty Class is the default StorageClass
	Size        int64  // bytes
}

// TargetCluster holds the deployment's requirements in one cluster, and that cluster's observed resources (Ground).
type TargetCluster struct {
	Cluster  string
	Zones    []string // declared
	PodCIDRs []string // declared
	// DNSServers are the declared cluster IPs of the in-cluster DNS server, and NameServer is its Service, as namespace/name.
	DNSServers []string
	NameServer string
	Pools      []Pool
	Resources  regions.ClusterResources
	// ZoneCopy is whether the API server copies zone labels to pods. ZoneCopyUnknown is the reason if that could not be checked.
	ZoneCopy        regions.ZoneLabelCopy
	ZoneCopyUnknown string
	// Mode is the RBAC mode to check, and Lacking describes the missing permissions. If Mode is empty, permissions are not checked.
	Mode    string
	Lacking []string
	// Trials are the results of creating each workload's pods with a dry run; nil: not attempted.
	Trials []regions.PodAdmissionResult
	// DNS is the cluster DNS that the pods use; nil: not checked.
	DNS *ClusterDNS
	// Probe holds the results of the network checks from inside a pod; nil: not run.
	Probe *ProbeReport
	// APIServerProblem is why the DNS servers of other clusters certainly cannot use the address of this cluster's API server.
	APIServerProblem string
	// NewLoadBalancers is the number of load balancer Services to create, each with LoadBalancerPorts node ports.
	NewLoadBalancers, LoadBalancerPorts int
	// Objects (the overlay), Replicas and HostNetwork are used by the checks of pod admission and host-network mode.
	Objects     []map[string]any
	Replicas    []regions.PodState
	HostNetwork *regions.HostNetworkState
}

// ClusterDNS describes the DNS service that a cluster's pods use.
type ClusterDNS struct {
	Program string // such as CoreDNS, behind NodeLocal DNSCache; empty: it was not recognised
	Unknown string // why it could not be checked
	// Direct is true if the replicas query the deployment's DNS server directly, so no stub domain entry is needed.
	Direct bool
}

// Settings holds the topology settings that the checks depend on.
type Settings struct {
	ZoneLabels bool // locality.zone is podLabel
	Flat       bool // network.mode is flat: pod IPs are routable across clusters
	// SecurityHint is the hint to show if a namespace rejects the pods.
	SecurityHint string
	// Topology enables the checks and the advice that depend on its network settings. It may be nil.
	Topology *regions.Topology
}

// RunChecks returns the findings of each cluster in order, followed by those of the cross-cluster checks.
func RunChecks(s Settings, clusters []TargetCluster) []Finding {
	ch := &checker{settings: s}
	for _, cluster := range clusters {
		ch.cluster = cluster
		ch.checkServerVersion()
		ch.checkPreStopSleep()
		ch.checkPodZoneLabel()
		ch.checkPermissions()
		ch.checkPodSecurity()
		ch.checkStorageClasses()
		ch.checkAvailabilityZones()
		ch.checkNodeCapacity()
		ch.checkResourceQuotas()
		ch.checkLimitRanges()
		ch.checkPodCIDRs()
		ch.checkDNSServerIPs()
		ch.checkClusterDNS()
		ch.checkNetworkProbe()
		ch.checkAPIServers()
	}
	if len(clusters) == 0 {
		return nil
	}
	ch.checkHostNetwork(clusters)
	ch.cluster = TargetCluster{}
	ch.checkVersionSkew(clusters)
	ch.checkPodCIDROverlap(clusters)
	ch.checkNetworkMode(clusters)
	ch.checkClockSkew(clusters)
	return ch.findings
}

// RunNetworkChecks runs only the checks of pod connectivity across clusters.
func RunNetworkChecks(clusters []TargetCluster) []Finding {
	ch := &checker{settings: Settings{Flat: true}}
	ch.checkPodCIDROverlap(clusters)
	for _, cluster := range clusters {
		ch.cluster = cluster
		ch.checkNetworkProbe()
	}
	return ch.findings
}

// WorstLevel returns the worst level among findings.
func WorstLevel(found []Finding) Level {
	worst := OK
	rank := []Level{OK, Warning, Failed}
	for _, f := range found {
		if slices.Index(rank, f.Level) > slices.Index(rank, worst) {
			worst = f.Level
		}
	}
	return worst
}

type checker struct {
	settings Settings
	cluster  TargetCluster // the cluster being checked
	findings []Finding
}

func (ch *checker) addFinding(level Level, check, message, hint string) {
	ch.findings = append(ch.findings, Finding{Cluster: ch.cluster.Cluster, Check: check, Level: level, Message: message, Hint: hint})
}

// skipIfForbidden adds a warning and returns true if one of the resources could not be listed for lack of permission.
func (ch *checker) skipIfForbidden(check string, resources ...string) bool {
	for _, w := range resources {
		if slices.Contains(ch.cluster.Resources.Forbidden, w) {
			ch.addFinding(Warning, check, "not checked: no permission to list "+w,
				"to see the required permissions, run `quorate rbac --mode preflight`")
			return true
		}
	}
	return false
}
