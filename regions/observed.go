package regions

import (
	"time"

	"quorate.dev/quorate/internal/texts"
)

// ClusterState is a snapshot of the deployment in one cluster, read from that cluster's API server.
type ClusterState struct {
	Cluster       string
	Region        string
	ServerVersion string // such as v1.37.2
	UID           string // the UID of namespace kube-system: the cluster's identity
	APIServer     string // the URL of its kubeconfig context; empty if not recorded
	Sandbox       bool   // the cluster is marked as a sandbox
	Namespace     string
	// NamespaceExists is false before the first installation.
	NamespaceExists bool
	// NamespaceTerminating is true while the namespace is being deleted. Nothing can be created in it.
	NamespaceTerminating bool
	StatefulSets         []StatefulSetState // by name, without terminating ones
	Pods                 []PodState         // by pool, then ordinal
	// Pools are the names of the StatefulSets that were looked for, whether or not they exist.
	Pools []string
	// ReadPool is the one of them that holds the read replicas, or empty if the profile has none.
	ReadPool string
	// Terminating lists the names of the terminating StatefulSets, sorted.
	Terminating []string
	// OrphanedRevisions are the pools' orphaned ControllerRevisions, oldest first. They remain when a StatefulSet is deleted with
	// --cascade=orphan.
	OrphanedRevisions []Revision
	PVCs              []PVCState       // PVCs, by name
	RetainedPVCs      []RetainedVolume // retained PVCs, by name
	Retained          []RetainedVolume // retained PVs that are not in RetainedPVCs (AddRetained); only read to list or delete them
	Nodes             []NodeState      // by name; empty if listing nodes is forbidden
	Stored            StateConfigMap
	Lease             *LeaseState // nil if no run has acquired it
	// DNSServer is the state of the in-cluster DNS server; nil if the topology has none, or if it was not read (as in a watch).
	DNSServer *DNSServerState
	// Webhook is nil without spec.evictionWebhook, or if it was not read (as in a watch).
	Webhook *EvictionWebhookState
	// Schedules is nil without spec.schedules and spec.monitor, or if they were not read (as in a watch).
	Schedules *SchedulesState
	// Proxies is nil without spec.endpoints, or if they were not read (as in a watch).
	Proxies *ProxiesState
	// Certificates is the state of the replicas' certificates; nil if quorate issues none, or if they were not read (as in a watch).
	Certificates *CertificatesState
	// LoadBalancers are the replicas' load balancer Services, by pool, then ordinal. They are not read for a deployment that has none.
	LoadBalancers []LoadBalancerState
	// HostNetwork is only read in host-network mode, for a plan or the preflight checks; nil otherwise.
	HostNetwork *HostNetworkState
	// ForeignServices are the other Services with a name like that of a replica's load balancer, sorted. They are not read in a watch.
	ForeignServices []string
	// MemberList is the list that replicas with empty volumes start with; nil if runs write none, or if it was not read (as in a watch).
	MemberList *MemberList
	// Members are the members in all clusters, as the database lists them; nil if the query was skipped or failed.
	Members DatabaseMembers
	// Neighbours are the other deployments with a state ConfigMap in this cluster, by namespace and name.
	Neighbours []ColocatedDeployment
	// ElsewhereNamespaces are the other namespaces with a state ConfigMap of this deployment, sorted. They show that the topology's
	// namespace was changed.
	ElsewhereNamespaces []string
	// Forbidden describes what could not be read for lack of permissions, sorted, such as UnreadOtherNamespaces or UnreadNodes. Those
	// objects may still exist.
	Forbidden []string
	// ZoneLabelCopy reports whether the API server copies a node's zone label to its pods; empty if not checked or unknown.
	ZoneCopy ZoneLabelCopy
	// ZoneCopyUnknown is the reason why that check was inconclusive, if it was.
	ZoneCopyUnknown string
	// Seen is the resourceVersion at which each resource (pods, statefulsets, …) was read. Later writes are based on it.
	Seen map[string]string
}

// ZoneLabelCopy is whether an API server copies topology.kubernetes.io/zone from a node to its pods (KEP-4742, admission plugin
// PodTopologyLabels, feature gate PodTopologyLabelsAdmission, on by default since 1.35).
type ZoneLabelCopy string

// The values of ZoneLabelCopy.
const (
	ZoneCopied    ZoneLabelCopy = "copied"
	ZoneNotCopied ZoneLabelCopy = "not copied"
)

// UnreadOtherNamespaces is in ClusterState.Forbidden if ElsewhereNamespaces could not be determined.
const UnreadOtherNamespaces = "records in other namespaces"

// StatefulSetState is one pool's StatefulSet.
type StatefulSetState struct {
	Name               string
	UID                string
	ResourceVersion    string
	Generation         int64
	ObservedGeneration int64  // 0: the controller has not reported yet
	Service            string // spec.serviceName
	Replicas           int    // spec.replicas
	Partition          int    // spec.updateStrategy.rollingUpdate.partition; 0 if missing
	OnDelete           bool   // updateStrategy is OnDelete
	Parallel           bool   // podManagementPolicy is Parallel
	TakesPVCs          bool   // persistentVolumeClaimRetentionPolicy.whenDeleted is Delete
	DropsPVCs          bool   // persistentVolumeClaimRetentionPolicy.whenScaled is Delete
	CurrentRevision    string
	UpdateRevision     string
	AvailableReplicas  int
	ReadyReplicas      int
	MinReadySeconds    int
	// Repairing is set if a run has switched to OnDelete in order to update one pod. Partition is then Replicas, so that a write which
	// keeps the partition restarts no pod.
	Repairing bool
	// Revisions are the ControllerRevisions that the StatefulSet owns.
	Revisions []Revision
	// ReplicasManagers and PartitionManagers are the field managers that own each field, sorted.
	ReplicasManagers  []string
	PartitionManagers []string
	// ReplicasTime is the last write by any of ReplicasManagers; zero if unknown.
	ReplicasTime time.Time
	// CreateFailure describes the controller's last failure to create a pod, and its time; empty if all pods exist or no failure was
	// reported.
	CreateFailure string
	// Volumes are its volumeClaimTemplates.
	Volumes []VolumeTemplate
	// AppliedBy is the GitOps controller that manages it (Argo CD or Flux), if any.
	AppliedBy string
	// TemplateWriters are the pod template fields that other field managers have set.
	TemplateWriters []FieldConflict
	// Epoch is that of the last run that fenced the StatefulSet (see Term); 0 if none did.
	Epoch int
}

// Revision is one ControllerRevision of a StatefulSet.
type Revision struct {
	Name     string
	Number   int64
	Template map[string]any // spec.template as the API server stores it
}

// PodState is one replica's pod.
type PodState struct {
	ID              ReplicaID
	UID             string
	ResourceVersion string
	Revision        string // label controller-revision-hash
	Phase           string // Pending, Running, Succeeded, Failed
	Ready           bool
	Created         time.Time // zero if unknown
	ReadySince      time.Time
	DownSince       time.Time // when it became unready; zero if it is ready or the time is unknown
	Terminating     bool
	IPs             []string
	Node            string
	Zone            string // label topology.kubernetes.io/zone of the pod (KEP-4742), else of its node
	Image           string // of the database container
	Restarts        int
	// Container is the state of the database container according to the kubelet; empty if it has reported none.
	Container ContainerState
	// Sidecars has the same for the other containers and the init containers, by name. It is nil while the pod is ready.
	Sidecars map[string]ContainerState
	// Waiting is the reason why the pod is not running, such as ImagePullBackOff, CrashLoopBackOff or Unschedulable, if known.
	Waiting        string
	WaitingMessage string
	// Event is the reason and message of a pending pod's latest warning Event, unless it repeats Waiting or cannot be read.
	Event string
	// StartFailure is set if one of its containers cannot be started.
	StartFailure StartFailure
	// CrashExpectedBy is set if the running container has restarted repeatedly without becoming ready. If it is still running at that
	// time, it has outlived its previous attempt.
	CrashExpectedBy time.Time
	// Orphaned is set if no StatefulSet owns the pod.
	Orphaned *OrphanedPod
	// Return is where a serving replica's pod could be scheduled if it were recreated unchanged, and ReturnUpdated the same with the
	// latest template. They are nil if listing nodes is forbidden, or if the state comes from a watch.
	Return, ReturnUpdated *Schedulability
}

// StartFailure is why a container's process could not be started at all, as opposed to a process that exits.
type StartFailure struct {
	// Reason has the container's name and image, and the kubelet's message; empty if there is no failure.
	Reason string
	// Permanent is true if retries have failed or cannot help. Otherwise the container runtime may only be overloaded.
	Permanent bool
}

// DeploymentProblem is why a Deployment lacks a running pod of its latest template. Its texts come from the cluster.
type DeploymentProblem struct {
	Pod, UID string // empty if the pod could not be created
	// Reason is the pod's state or Event, or the Deployment's condition ReplicaFailure; empty if no problem is known.
	Reason       string
	StartFailure StartFailure
}

// AppendTo adds the problem, if there is one, to a message about the Deployment.
func (p DeploymentProblem) AppendTo(message string) string {
	switch {
	case p.Reason == "" || message == "":
		return message
	case p.Pod == "":
		return message + "; " + texts.SafeValue(p.Reason)
	}
	return message + "; pod " + texts.SafeValue(p.Pod) + ": " + texts.SafeValue(p.Reason)
}

// ContainerState is whether a container's process is running.
type ContainerState string

// The values of ContainerState.
const (
	ContainerRunning ContainerState = "running"
	ContainerStopped ContainerState = "stopped" // waiting or terminated
)

// Running reports whether the pod's containers are running and it is not terminating.
func (p PodState) Running() bool { return p.Phase == "Running" && !p.Terminating && p.Waiting == "" }

// IsUp reports whether the replica is serving: running, ready, not terminating, and reachable by its DNS name.
func (p PodState) IsUp() bool {
	return p.Running() && p.Ready && (p.Orphaned == nil || p.Orphaned.IsServing())
}

// PVCState is one PersistentVolumeClaim of a replica.
type PVCState struct {
	Name  string
	UID   string
	Phase string // Pending, Bound, Lost
	Size  string // the requested size, such as 10Gi
	// Capacity is status.capacity; empty if the PVC is unbound. Class is its StorageClass.
	Capacity, Class string
	// Resize is set while Capacity is less than Size. A state from a watch lacks the details that come from Events.
	Resize Resize
	// Terminating is true if the PVC is being deleted, which completes once no pod uses it (see TerminatingPVCs).
	Terminating bool
	Volume      string // the name of its PV; empty if unbound
	// Reclaim is the PV's reclaim policy: Retain, Delete or Recycle. It is only read for terminating PVCs; empty if unknown.
	Reclaim string
	// NodeGone is the node that the PV is pinned to, if that node no longer exists. It is only read for replicas that are not running.
	NodeGone string
	// OnlyNode is that node if it exists, and Movable is set if the PV is pinned to none. They are only read for replicas without a pod on
	// a ready node.
	OnlyNode string
	Movable  bool
	// Event is the reason and message of the latest Event that explains why the PVC is pending, if there is one and it can be read.
	Event string
	// Created is by the API server's clock.
	Created time.Time
	// HasDataSource is set if its volume is filled from a snapshot, another PVC or a populator.
	HasDataSource bool
}

// LeaseState is one cluster's Lease (coordination.k8s.io/v1) of the deployment lock.
type LeaseState struct {
	Holder          string // the run; empty if there is none
	Drain           string // the node drain that holds it, possibly for the run
	HolderInfo      string // the holder's host, command and start time, for display
	RenewTime       time.Time
	DurationSeconds int
	Transitions     int
	ResourceVersion string
	Term            *Term // nil if no run has set it
	// ReadAt is when it was read, by this machine's clock; zero if unknown.
	ReadAt time.Time
}

// IsExpired reports whether the Lease had expired when it was read. Its holder may have renewed it since, however late now is.
func (l LeaseState) IsExpired(now time.Time) bool {
	if !l.ReadAt.IsZero() && l.ReadAt.Before(now) {
		now = l.ReadAt
	}
	return !now.Before(l.Expires())
}

// Expires returns when another run may acquire the Lease unless it is renewed, by the holder's clock.
func (l LeaseState) Expires() time.Time {
	return l.RenewTime.Add(time.Duration(l.DurationSeconds) * time.Second)
}

// StateConfigMap is the content of the ConfigMap in which quorate stores its state in each cluster.
type StateConfigMap struct {
	Exists    bool
	Created   time.Time         // by the API server's clock
	Inventory []ObjectRef       // every object that quorate owns in this cluster, sorted
	Clusters  map[string]string // the UID of every cluster of the deployment, by name
	Database  DatabaseRecord
	// Upgrade is the unfinalized database upgrade, if any.
	Upgrade *UpgradeRecord
	// Control holds the pause and the approvals.
	Control RunControl
	// Runs is the history of the latest runs.
	Runs RunHistory
	// Topologies are the topologies of those runs.
	Topologies TopologyHistory
	// Changes are the planned changes of those runs, newest first.
	Changes []RunChanges
	// Evacuations has the latest evacuation or restore of each cluster.
	Evacuations map[string]Evacuation
	// Rebuilt has the rebuilt clusters, by name.
	Rebuilt map[string]ClusterRebuild
	// Returning is, by pool, the number of replicas that a run began to restore in an emptied cluster. They are still members, although
	// their volumes are lost.
	Returning map[string]int
	// Drills are the latest drills.
	Drills []DrillRecord
	// DrillNotes has further details of those drills.
	DrillNotes []DrillNote
	// RestoreDrills are the latest restore drills.
	RestoreDrills RestoreDrills
	// Backups are the latest snapshots that `quorate backup create` has saved.
	Backups BackupRecords
	// Epoch is that of the last run that wrote (see Term); 0 if it had none.
	Epoch int
	// Trust has the CAs that this cluster's replicas trust.
	Trust TrustRecord
	// Restart has the unfinished restarts, if any.
	Restart *RestartRecord
	// MembershipChanges are the unfinished membership changes of this cluster's replicas.
	MembershipChanges []MembershipChange
	// RetainedInPlace are the volumes that were retained under their original PVC names.
	RetainedInPlace []RetainedVolumeRef
	// Discarded are the volumes that a run began to delete, under the PVC names that they had then.
	Discarded []RetainedVolumeRef
	// Profile is the directory profile whose commands may run in this cluster, if any.
	Profile *ProfileApproval
	// ScaleIn is the scale-in protection setting, and the removal that a user has approved.
	ScaleIn ScaleInRecord
	// Retained are the PVs that runs may have set to Retain.
	Retained RetainedPVRecords
	// Removed are the clusters that were removed from the deployment and may still have retained PVs.
	Removed ClusterRemovalRecords
	// Tombstones are the clusters that were removed without being cleaned up.
	Tombstones Tombstones
	// ReplicaIDs are the numeric IDs that the pools of all clusters have or had.
	ReplicaIDs ReplicaIDRanges
	// NonVoting are the pools that were last applied as non-voting.
	NonVoting NonVotingPools
	// LeaderRegions are the preferred leader regions that were last applied.
	LeaderRegions LeaderRegions
	// Schedules restrains the scheduled Jobs.
	Schedules ScheduleControl
	// StaleConfig are this cluster's pods that were running when a run changed a ConfigMap or Secret that they use.
	StaleConfig StaleConfigPods
	// LoadBalancers is set while this cluster may have load balancer Services.
	LoadBalancers *LoadBalancerRecord
	// Restore is the latest restore or recovery, if any.
	Restore *RestoreRecord
	// Owner is the undecoded JSON document that names the Terraform state which manages the deployment, if any.
	Owner string
	// Damaged lists the keys on which safety checks depend and whose values cannot be decoded. Their fields are zero.
	Damaged []string
}

// UpgradeRecord is a database upgrade that can still be rolled back.
type UpgradeRecord struct {
	From string `json:"from"` // the version of the data format, such as 25.4
	Run  string `json:"run"`  // the run that began the upgrade
	// Since is when the last replica was updated; zero until then.
	Since time.Time `json:"since,omitzero"`
}

// DatabaseRecord is the recorded state of the database's one-time initialisation.
type DatabaseRecord struct {
	// IntentRun and IntentReplica are the run and the replica (seed 0) that initialise the database. They are recorded before init runs,
	// so that a crash before ClusterID is recorded can be detected.
	IntentRun     string `json:"intentRun,omitempty"`
	IntentReplica string `json:"intentReplica,omitempty"`
	// ClusterID is the database's own cluster ID, recorded after init.
	ClusterID string `json:"clusterID,omitempty"`
	// Installed is the run that completed the first installation. Databases without a cluster ID have it too.
	Installed string `json:"installed,omitempty"`
	// Zone is the DNS zone in which the replicas advertise their names.
	Zone string `json:"zone,omitempty"`
	// Slots are the replicas behind the seed DNS names, in seed order.
	Slots []ReplicaID `json:"slots,omitempty"`
	// Unverified is the run that began to take down or add replicas, until it has checked database health afterwards.
	Unverified string `json:"unverified,omitempty"`
	// Released are this cluster's pools whose partition is no longer pinned, sorted. A pool whose partition is owned by quorate again is
	// not released, even if it is listed.
	Released []string `json:"released,omitempty"`
}

// ColocatedDeployment is another deployment in the same cluster.
type ColocatedDeployment struct {
	Deployment string
	Namespace  string
	Zone       string // its DNS zone; empty if not recorded
}

// StateConfigMapName returns the name of the state ConfigMap and of the lock's Lease.
func StateConfigMapName(deployment string) string { return "quorate-" + deployment }

// DrillObjectName returns the name of the objects with which a drill keeps pods down.
func DrillObjectName(deployment string) string { return "quorate-drill-" + deployment }
