// Package access computes the minimal RBAC permissions for each use of quorate from the overlay that is applied, and prints them as RBAC
// objects. Start reading at Requirements and Manifest.
package access

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Mode is a use of quorate that has its own set of permissions.
type Mode string

// The RBAC modes. Each of ReadOnly, Plan and Apply includes the previous one, and DestroyData includes Destroy.
const (
	ReadOnly Mode = "read-only" // status, and plan without dry runs
	Plan     Mode = "plan"      // plan with server-side dry runs, which are authorized as writes
	Apply    Mode = "apply"     // everything that a run does
	Drill    Mode = "drill"     // injecting and reverting failures
	Destroy  Mode = "destroy"   // removing a deployment from its clusters
	// DestroyData also deletes the deployment's data.
	DestroyData Mode = "destroy-data"
	Preflight   Mode = "preflight"  // the checks before an installation, which read the whole cluster
	Probe       Mode = "probe"      // Preflight, plus network checks from inside pods
	DNSServe    Mode = "dns-serve"  // dns serve outside the clusters, dns records, plan and apply
	DNSSync     Mode = "dns-sync"   // dns sync, which needs the Lease only in its home cluster
	DNSVerify   Mode = "dns-verify" // dns verify --from-clusters
	DNSStub     Mode = "dns-stub"   // dns stub, which edits the cluster DNS configuration
	SQL         Mode = "sql"        // sql, which only runs the database client in a replica
	// Volumes supplements Apply or DestroyData with retaining PVs and deleting retained PVCs. PVs are cluster-scoped, so only this mode,
	// Restore, BackupVerify, the restore drills and ProfileTest may write them.
	Volumes Mode = "volumes"
	// Resize supplements Apply with expanding PVCs and recreating StatefulSets without deleting their pods.
	Resize Mode = "resize"
	// Restore includes Apply, Volumes and Backup, and adds staging PVCs.
	Restore Mode = "restore"
	// Backup runs a helper pod in the deployment's namespace. BackupVerify runs one in a new namespace, so it is cluster-wide.
	Backup       Mode = "backup"
	BackupVerify Mode = "backup-verify"
	// RestoreDrill is like BackupVerify, but restricted to fixed names where RBAC allows that. It also queries the primary.
	// RestoreDrillInNamespace needs no namespace of its own.
	RestoreDrill            Mode = "restore-drill"
	RestoreDrillInNamespace Mode = "restore-drill-in-namespace"
	// ProfileTest installs a deployment in a new namespace, so it is cluster-wide.
	ProfileTest Mode = "profile-test"
	// Monitor reads no Secret and runs no command. MonitorExec supplements it with database queries.
	Monitor     Mode = "monitor"
	MonitorExec Mode = "monitor-exec"
	// Logs reads the logs of all pods in the namespace. It works alone, and lets a failed run show them.
	Logs Mode = "logs"
	// Schedules is granted to no user. It prints the namespaces and cluster-scoped objects of the schedules, which Apply may not write.
	Schedules Mode = "schedules"
	// Init reads whole clusters to generate a topology, so it does not depend on one.
	Init Mode = "init"
)

// Modes returns all modes.
func Modes() []Mode {
	return []Mode{
		ReadOnly, Plan, Apply, Drill, Destroy, DestroyData, Volumes, Resize, Preflight, Probe, DNSServe, DNSSync, DNSVerify, DNSStub, SQL,
		Backup, BackupVerify, RestoreDrill, RestoreDrillInNamespace, Restore, ProfileTest, Monitor, MonitorExec, Logs, Init,
		Schedules,
	}
}

// TargetCluster describes the part of a deployment in one cluster.
type TargetCluster struct {
	Deployment string
	Namespace  string
	// Objects are the overlay's objects. Those without a namespace are cluster-scoped.
	Objects []map[string]any
	// Owned are the objects in the recorded inventory, which a run may have to delete.
	Owned []regions.ObjectRef
	// ReadPool is the name of the read replicas' StatefulSet, if the profile has one.
	ReadPool string
	// Proxies is true with spec.endpoints.
	Proxies bool
	// Webhook is true with spec.evictionWebhook.
	Webhook bool
	// Tasks names the schedules and the monitor.
	Tasks []string
	// Inside is true if the DNS server runs inside the clusters. Others names the other clusters.
	Inside bool
	Others []string
	// Secure is true if the pods mount certificates, BringsCertificates if quorate does not issue them, and KeepsCA if this cluster
	// stores the CA's private key.
	Secure, BringsCertificates, KeepsCA bool
	// UsesUserCertificates is true if a multi-region expansion uses certificates from the user's manifests.
	UsesUserCertificates bool
	// CertificatesIssued lists the certificate files for which cert-manager writes a Secret.
	CertificatesIssued []string
	// CertificatesHandedOn is true if quorate copies cert-manager's Secrets into the Secrets that the pods mount.
	CertificatesHandedOn bool
	// ServesDNS is true if a run acts as the DNS server itself, or writes the records to a primary server.
	ServesDNS bool
	// ListsMembers is true if runs write the member list ConfigMap, which replicas with empty volumes use to join.
	ListsMembers bool
	// LoadBalancers is true if the replicas have load balancer Services, or may have. ProbesHairpin is true if a run checks them with
	// a probe pod.
	LoadBalancers, ProbesHairpin bool
	// GeneratesSecret is true if the profile has generatedSecrets, and ChecksImage if it has upgrade.imageCheck.
	GeneratesSecret, ChecksImage bool
	// ConnectionSecrets are those of spec.roles, and PasswordSecrets those that the roles name.
	ConnectionSecrets, PasswordSecrets []string
	// ImportSecret is the Secret of `quorate import`, if the profile supports that.
	ImportSecret string
	// ArchiveSecret is spec.archive.secret, if any.
	ArchiveSecret string
	// Execs is true if the profile has commands that run in replicas.
	Execs bool
	// UsesHTTP is true if the profile has commands that are HTTP requests to replicas.
	UsesHTTP bool
	// ClientUsesHTTP is true if the database client runs in the leader, which is found with an HTTP request.
	ClientUsesHTTP bool
	// NeedsProfileApproval is true if commands only run after the profile's digest was read from the state ConfigMap.
	NeedsProfileApproval bool
	// ReadsZoneLabel is true if replicas read their zone from labels that the API server copies to pods.
	ReadsZoneLabel bool
	// CreatesNamespace is true if the namespace does not exist yet.
	CreatesNamespace bool
	// IsBeingRemoved is true if the cluster was removed from the topology file.
	IsBeingRemoved bool
	// Recorded is true if the namespace has a state ConfigMap, so other namespaces need not be searched.
	Recorded bool
	// HostNetwork is true in host-network mode. ProbeLoadBalancer is true if the probe pods of preflight get a load balancer.
	HostNetwork, ProbeLoadBalancer bool
}

// Requirement is a permission and its purpose. If an Optional one is missing, quorate continues without it and reports that.
type Requirement struct {
	regions.Permission
	Why      string
	Optional bool
}

// Requirements returns the permissions that a mode needs in one cluster, sorted and without duplicates.
func Requirements(mode Mode, s TargetCluster) []Requirement {
	b := &requirementsBuilder{cluster: s}
	if add, standalone := map[Mode]func(){
		SQL: b.addDatabaseClient, Volumes: b.addVolumeRetention, Init: b.addDiscovery, Logs: b.addLogs,
		Resize: b.addVolumeExpansion, ProfileTest: b.addProfileTest, Monitor: b.addMonitor, MonitorExec: b.addMonitorExec,
		Schedules: func() {},
	}[mode]; standalone {
		add() // these modes do not need the reads below
		return b.sortedRequirements()
	}
	b.addClusterIdentityReads()
	if s.IsBeingRemoved && mode == Apply {
		b.addClusterRemoval()
		return b.sortedRequirements()
	}
	if add, found := map[Mode]func(){
		Backup: b.addBackup, BackupVerify: b.addBackupVerify,
		RestoreDrill: b.addRestoreDrillWithNamespace, RestoreDrillInNamespace: b.addRestoreDrillInNamespace,
	}[mode]; found {
		add()
	}
	switch mode {
	case DNSServe, DNSStub, DNSSync, DNSVerify:
		b.addDNSMode(mode)
	case Preflight, Probe:
		b.addPreflight(mode)
	case ReadOnly:
		b.addReadOnly()
	case Plan:
		b.addReadOnly()
		b.addSecretReads()
		b.addOverlayWrites(false)
	case Apply:
		b.addApply()
	case Restore:
		b.addRestore()
	case Drill:
		b.addDrill()
	case Destroy:
		b.addDestroy()
	case DestroyData:
		b.addDestroyData()
	default:
	}
	return b.sortedRequirements()
}

func (b *requirementsBuilder) addApply() {
	b.addReadOnly()
	b.addSecretReads()
	b.addOverlayWrites(true)
	b.addApplyPermissions()
	if slices.ContainsFunc(b.cluster.Objects, func(o map[string]any) bool {
		return objectRefOf(o).Kind == "NetworkPolicy" && objectRefOf(o).Name == regions.ProxyName(b.cluster.Deployment)
	}) {
		b.addEndpointProbe() // for the drill failover-failback
	}
}

// addDiscovery adds the permissions to generate a topology (regions/kube/cluster_discover.go and network_cidrs.go).
func (b *requirementsBuilder) addDiscovery() {
	const address = "to choose a free cluster IP for the in-cluster DNS server"
	b.addVerbs("to read the cluster's UID and detect duplicate contexts", false, coreGroup, "namespaces", "", systemNamespace, "get")
	b.addVerbs("to check whether the cluster is a sandbox", true, coreGroup, "configmaps", "", sandboxConfigMapName, "get")
	b.addVerbs("to read the region, availability zones and node sizes", false, coreGroup, "nodes", "", "", "list")
	b.addVerbs("to detect the pod CIDRs; without this permission they are read from the nodes", true, coreGroup, "pods", "", "", "list")
	b.addVerbs("to choose a StorageClass", false, "storage.k8s.io", "storageclasses", "", "", "list")
	b.addCSIDriverReads()
	b.addVerbs(address, false, coreGroup, "services", "", "", "list")
	b.addVerbs(address, false, coreGroup, "services", "", "kubernetes", "get")
	b.addVerbs(address, false, networkingGroup, "servicecidrs", "", "", "list")
	b.addVerbs("to find an API server address that pods can reach", true, discoveryGroup, "endpointslices", "", "kubernetes", "get")
	b.addVerbs("to read OpenShift's pod CIDRs", true, "config.openshift.io", "networks", "", "cluster", "get")
	b.addVerbs("to detect the Cluster Autoscaler", true, coreGroup, "configmaps", "", "cluster-autoscaler-status", "get")
}

func (b *requirementsBuilder) addPreflight(mode Mode) {
	b.addStateReads()
	b.addClusterResourceReads()
	b.addClusterDNSReads()
	if mode == Probe {
		b.addNetworkProbe()
	}
	if mode == Probe && b.cluster.ProbeLoadBalancer {
		b.addNamespaced("to manage the temporary load balancer of the network check", coreGroup, "services", "", "create", "get", "patch",
			"delete")
	}
}

func (b *requirementsBuilder) addDNSMode(mode Mode) {
	b.addStateReads()
	if mode == DNSStub {
		b.addClusterDNSWrites()
		return
	}
	b.addEndpointSliceWatch()
	switch mode {
	case DNSSync:
		b.addLeaderElection()
	case DNSVerify:
		b.addDNSVerification()
	default:
	}
}

// MissingRequirements returns the non-optional requirements whose permission is denied.
func MissingRequirements(required []Requirement, denied []regions.Permission) []Requirement {
	return lists.Filter(required, func(n Requirement) bool { return !n.Optional && slices.Contains(denied, n.Permission) })
}

// PermissionsOf returns the permission of each requirement.
func PermissionsOf(required []Requirement) []regions.Permission {
	out := make([]regions.Permission, 0, len(required))
	for _, n := range required {
		out = append(out, n.Permission)
	}
	return out
}
