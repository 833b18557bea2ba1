package view

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/suggest"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// Status is the current state of a deployment, with its clusters in rollout order.
type Status struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// State is the most important condition. Sentence describes it and suggests a command.
	State          condition.Code         `json:"state"`
	Sentence       string                 `json:"sentence"`
	Time           time.Time              `json:"time"`
	DatabaseID     string                 `json:"database_id,omitempty"`
	SurvivalGoal   regions.Failure        `json:"promise"`
	WhileUpdating  regions.Failure        `json:"while_updating"`
	FaultTolerance regions.FaultTolerance `json:"exposure"` // counting the replicas that are down now
	// MissingEvidence names the failed query on which the fault tolerance depends. FaultTolerance is then only a lower bound.
	MissingEvidence evidence.Kind `json:"missing_evidence,omitempty"`
	// Check is set only by `quorate status --check`.
	Check *safety.SurvivalCheck `json:"check,omitempty"`
	// Conditional means that the survival goal is met only if the replicas form one database, which the profile cannot verify.
	Conditional bool `json:"survival_conditional,omitempty"`
	// StaleConfig lists the ConfigMaps and Secrets that changed after running pods started.
	StaleConfig []planner.StaleConfig `json:"stale_config,omitempty"`
	// Quorum is omitted until the database exists, and if its quorum model is unknown.
	Quorum *QuorumStatus `json:"quorum,omitempty"`
	// Leadership is omitted if the database has no single leader, or was not queried.
	Leadership *LeadershipStatus `json:"leadership,omitempty"`
	// Restore is omitted unless a restore or recovery is recorded.
	Restore *RestoreStatus `json:"restore,omitempty"`
	// Replication holds the database's rules from which the fault tolerance is computed, weakest first. If it is empty, survive.voters
	// applies.
	Replication []regions.ReplicationRule `json:"replication,omitempty"`
	Upgrade     *UpgradeStatus            `json:"upgrade,omitempty"`
	Pause       *regions.Pause            `json:"pause,omitempty"` // set while all runs are paused
	// SharedNames lists the host names that several replicas advertise, so that peers may reach the wrong one.
	SharedNames []planner.NameCollision `json:"shared_names,omitempty"`
	// Rollback is set if a run failed and a rollback would not be refused.
	Rollback *regions.RollbackSuggestion `json:"way_out,omitempty"`
	// HealthProblems lists the problems that the database reports, or why it did not respond.
	HealthProblems []string `json:"unwell,omitempty"`
	// UnreadySidecars names the container whose log explains why a running replica is not ready, unless it is the database's.
	UnreadySidecars map[regions.ReplicaID]string `json:"-"`
	// Writable is omitted unless a replica reports whether the database accepts writes. NotWritableCause says why it does not.
	Writable         *bool              `json:"writable,omitempty"`
	NotWritableCause *diagnosis.Finding `json:"not_writable_cause,omitempty"`
	// Warnings are the replicas' findings. docs/reference/states.md lists those that affect Check.
	Warnings []diagnosis.Finding `json:"warnings,omitempty"`
	// Followers is omitted unless the leader reports which replicas acknowledge commits.
	Followers []diagnosis.Follower `json:"followers,omitempty"`
	// Corruption is omitted unless the database has an active corruption alarm.
	Corruption *planner.Corruption `json:"corruption,omitempty"`
	// MembershipChanges are in progress. Replacements are the replicas that can only return as new members.
	MembershipChanges []MembershipChangeStatus `json:"moves,omitempty"`
	Replacements      []ReplicaReplacement     `json:"replace,omitempty"`
	// DiskUsage is omitted until the database exists. Volumes lists those that differ from the topology.
	DiskUsage *diskusage.Report `json:"fullness,omitempty"`
	Volumes   []VolumeStatus    `json:"volumes,omitempty"`
	// LastBackup is omitted unless a backup of this database is recorded.
	LastBackup *BackupStatus `json:"last_backup,omitempty"`
	// Archive is omitted without spec.archive. SingleCopy is omitted unless a recovered database has had no standby yet.
	Archive    *ArchiveStatus     `json:"archive,omitempty"`
	SingleCopy archive.SingleCopy `json:"single_copy,omitempty"`
	// Schedules has the schedules and the monitor. It is omitted if there are none, or the database is not installed.
	Schedules []schedules.Health `json:"schedules,omitempty"`
	// Certificates describes the certificate that expires first, if any.
	Certificates *CertificateStatus `json:"certificates,omitempty"`
	Zone         string             `json:"zone"`
	DNSCheckNote string             `json:"authority"`
	Clusters     []ClusterStatus    `json:"clusters"`
	// Tombstones are the clusters that were removed without being cleaned up. They are not in Clusters.
	Tombstones []TombstoneStatus `json:"tombstones,omitempty"`
	// WrongClusterError is set if a context points to a different cluster than the recorded one.
	WrongClusterError string `json:"-"`
	// ProfileNotApprovedIn are the clusters in which no command of the directory profile ran, because they do not record its digest.
	ProfileNotApprovedIn []string `json:"profile_not_approved_in,omitempty"`
	// HasHealthCheck means that the profile can check the database's health.
	HasHealthCheck bool `json:"-"`
	// HealthUnchecked means that the database was not queried.
	HealthUnchecked bool `json:"-"`
	// CanRemoveMembers means that the profile can decommission members.
	CanRemoveMembers bool `json:"-"`
	// CanRebuild means that the profile can rebuild the database from a surviving member.
	CanRebuild bool `json:"-"`
	// DesiredDigest identifies what a rollback would revert (see [planner.RollbackDigest]).
	DesiredDigest string `json:"-"`
	// Suggestions completes the commands in the summary and the next step, which JSON has too.
	Suggestions *suggest.Completer `json:"-"`
	// HasRunExited reports whether a run has exited although its lock has not expired. It may be nil.
	HasRunExited       func(describeRun string) bool `json:"-"`
	topology           *regions.Topology
	states             []regions.ClusterState // of the reachable clusters
	databaseIDConflict error                  // set if the state ConfigMaps disagree on the database ID
	podIPs             map[string][]string    // by the replica's DNS name
	tolerance          safety.Tolerance
	evidence           evidence.Log
	tone               condition.Severity
	activity           condition.Operation // of the active run, if any
	summary            string              // the first part of Sentence
	nextStep           string              // the rest of Sentence, if any
	keepCommand        string              // fences the tombstoned clusters
	separateClusters   []string            // the tombstoned clusters that have a quorum of their own
	tombstonesConflict bool
	omitTimeDependent  bool // for detecting changes in watch mode
}

// UpgradeStatus is an upgrade that can still be rolled back.
type UpgradeStatus struct {
	From string `json:"from"` // the previous version, such as 25.4
	// Until is the time after which the next apply finalizes the upgrade. It is omitted while replicas are being updated, or if the run
	// itself finalizes it.
	Until time.Time `json:"until,omitzero"`
}

func newUpgradeStatus(t *regions.Topology, states []regions.ClusterState) *UpgradeStatus {
	upgrade, until := planner.UnfinalizedUpgrade(t, states)
	if upgrade == nil {
		return nil
	}
	return &UpgradeStatus{From: upgrade.From, Until: until.UTC()}
}

// ClusterStatus is the status of one cluster.
type ClusterStatus struct {
	Name      string       `json:"name"`
	Region    string       `json:"region"`
	Reachable bool         `json:"reachable"`
	Error     string       `json:"error,omitempty"`
	Version   string       `json:"version,omitempty"`
	Lease     *LeaseStatus `json:"lease,omitempty"`
	Pools     []PoolStatus `json:"pools"`
	// Endpoint is omitted without spec.endpoints, and if the cluster is unreachable.
	Endpoint *endpoints.Health `json:"endpoint,omitempty"`
	// Drains is omitted without spec.evictionWebhook, and if the cluster is unreachable.
	Drains *drains.Health `json:"drains,omitempty"`
	// Evacuation is set while the cluster is evacuated.
	Evacuation           *regions.Evacuation `json:"evacuation,omitempty"`
	NamespaceTerminating bool                `json:"namespace_goes,omitempty"`
	// Fenced means that a recovery has declared the cluster lost and stopped its replicas.
	Fenced bool `json:"fenced,omitempty"`
	// PendingRemoval means that the cluster is no longer in the topology file. Context is then its recorded kubeconfig context.
	PendingRemoval bool   `json:"leaves,omitempty"`
	Context        string `json:"context,omitempty"`
	// MemberList is closed, founding, open or missing. It is omitted if quorate manages no member list.
	MemberList   string              `json:"member_list,omitempty"`
	RetainedPVCs []RetainedPVCStatus `json:"kept,omitempty"`
}

// LeaseStatus shows which run holds a cluster's lock.
type LeaseStatus struct {
	Held bool `json:"held"`
	// Expired means that the Lease was not renewed in time, by the local clock, so its holder has probably crashed.
	Expired bool      `json:"expired,omitempty"`
	Holder  string    `json:"holder,omitempty"`
	Renewed time.Time `json:"renewed,omitzero"`
	run     string    // the holder's ID
}

// PoolStatus is the status of one StatefulSet.
type PoolStatus struct {
	Name           string          `json:"name"`
	Desired        int             `json:"want"`
	Replicas       int             `json:"replicas"`
	Partition      int             `json:"partition"`
	PartitionState string          `json:"hold"` // held | updating | not held | released | gone | not installed
	Members        []ReplicaStatus `json:"members"`
	// NonVoting means that spec.nonVotingPools lists the pool.
	NonVoting bool `json:"non_voting,omitempty"`
	// ClaimTemplatesDiffer means that the size or StorageClass in volumeClaimTemplates differs from the topology.
	ClaimTemplatesDiffer bool `json:"other_volumes,omitempty"`
	// BeingDeleted means that a finalizer blocks the deletion. PartitionState is then that of a missing StatefulSet.
	BeingDeleted   bool `json:"being_deleted,omitempty"`
	scaledManually bool // another field manager owns spec.replicas
}

// ReplicaStatus is the status of one replica.
type ReplicaStatus struct {
	ID           regions.ReplicaID `json:"id"`
	Ready        bool              `json:"ready"`
	Problem      string            `json:"trouble,omitempty"`
	VolumeAtRisk string            `json:"disk_goes,omitempty"` // why its volume would be lost if its pod terminated now
	Zone         string            `json:"zone,omitempty"`
	Node         string            `json:"node,omitempty"`
	Image        string            `json:"image,omitempty"`
	Revision     string            `json:"revision,omitempty"`
	Updated      bool              `json:"updated"` // runs the newest template
	DNSName      string            `json:"name"`
	DNSState     string            `json:"name_state"` // right | wrong | unknown
	DNSAnswer    []string          `json:"answer,omitempty"`
	// LostNode is set if the replica is down because of its node.
	LostNode *regions.LostNode `json:"lost_node,omitempty"`
	// LoadBalancer is omitted if the replica neither has nor needs one.
	LoadBalancer *LoadBalancerStatus `json:"load_balancer,omitempty"`
	// MemberState is set if the pod is ready, but the replica does not serve. Ready is then false.
	MemberState safety.MemberState `json:"member_state,omitempty"`
	// DNSError is set if the DNS server could not be queried.
	DNSError         string                       `json:"name_error,omitempty"`
	MembershipChange regions.MembershipChangeKind `json:"move,omitempty"`
	Surplus          bool                         `json:"unwanted,omitempty"` // not in the topology

	dnsMismatch string // describes a wrong answer, if the deployment may have load balancers
}

// NewStatus builds a status from the observations.
func NewStatus(t *regions.Topology, observed []planner.Observation, now time.Time, rules ...regions.ReplicationRule) *Status {
	s := &Status{
		FormatVersion: planner.FormatVersion, Deployment: t.Metadata.Name, Time: now.UTC(),
		SurvivalGoal: t.Spec.Survive.Failure, WhileUpdating: t.Spec.Survive.WhileUpdating,
		Zone: t.Spec.DNS.Zone, topology: t, podIPs: map[string][]string{},
	}
	for _, c := range t.OrderedClusters() {
		o := findObservation(observed, c.Name)
		s.MembershipChanges = append(s.MembershipChanges, membershipChangesIn(o.State)...)
		s.MembershipChanges = append(s.MembershipChanges, unrecordedRemovalsIn(c.Name, o.State, observed)...)
		s.Clusters = append(s.Clusters, s.newClusterStatus(c, o))
		s.Clusters[len(s.Clusters)-1].Drains = s.webhookHealth(o.State, observed)
		if e, evacuated := planner.EvacuationOf(c.Name, observed, now); evacuated && !c.IsBeingRemoved {
			s.Clusters[len(s.Clusters)-1].Evacuation = &e
		}
		if o.Unreachable != "" {
			continue
		}
		s.states = append(s.states, o.State)
	}
	s.DatabaseID, s.databaseIDConflict = regions.RecordedDatabaseID(s.states)
	s.Conditional, s.StaleConfig = t.IsSurvivalConditional(), planner.RecordedStaleConfig(s.states)
	s.Replication, s.LastBackup = regions.DistinctRules(rules), s.newBackupStatus()
	quorumSection{s}.assess(nil)
	s.SharedNames, s.Replacements = planner.FindNameCollisions(t, s.states), membersSection{s}.findReplacements()
	s.Upgrade, s.Certificates, s.Pause = newUpgradeStatus(t, s.states), newCertificateStatus(t, s.states), regions.ActivePause(s.states)
	if slices.ContainsFunc(s.states, func(state regions.ClusterState) bool { return len(state.StatefulSets) > 0 }) {
		s.Schedules = schedules.HealthOf(t, s.states, now)
	}
	if s.Restore = newRestoreStatus(s.states); s.isRestoreBlockingRuns() {
		s.Replacements = nil // the restore has taken the volumes off their PVC names
	}
	return s
}

func findObservation(observed []planner.Observation, cluster string) planner.Observation {
	for _, o := range observed {
		if o.Cluster == cluster {
			return o
		}
	}
	return planner.Observation{Cluster: cluster, Unreachable: "not contacted"}
}

func (s *Status) newClusterStatus(c regions.Cluster, o planner.Observation) ClusterStatus {
	out := ClusterStatus{
		Name: c.Name, Region: s.topology.RegionOf(c.Name), Reachable: o.Unreachable == "", Error: o.Unreachable,
		Version: o.State.ServerVersion, Lease: newLeaseStatus(o.State.Lease, s.Time), Pools: []PoolStatus{},
		NamespaceTerminating: o.State.NamespaceTerminating, MemberList: memberListState(o.State), RetainedPVCs: retainedPVCsIn(o.State),
	}
	out.Fenced = o.State.Stored.Restore != nil && o.State.Stored.Restore.Phase == regions.RestoreFenced
	if c.IsBeingRemoved {
		out.PendingRemoval, out.Context = true, c.Context
	}
	if o.Unreachable != "" || c.IsBeingRemoved && len(o.State.StatefulSets) == 0 {
		return out
	}
	for _, p := range s.topology.Pools(c) {
		out.Pools = append(out.Pools, s.newPoolStatus(o.State, p))
	}
	return out
}

func newLeaseStatus(l *regions.LeaseState, now time.Time) *LeaseStatus {
	if l == nil {
		return nil
	}
	if l.Holder == "" {
		return &LeaseStatus{}
	}
	return &LeaseStatus{
		Held: true, Expired: l.IsExpired(now), Holder: cmp.Or(l.HolderInfo, l.Holder), Renewed: l.RenewTime.UTC(), run: l.Holder,
	}
}

func (s *Status) newPoolStatus(state regions.ClusterState, size regions.PoolSize) PoolStatus {
	out := PoolStatus{Name: size.Name, Desired: size.Replicas, Members: []ReplicaStatus{}, NonVoting: !s.topology.IsVotingPool(size.Name)}
	sts := planner.FindStatefulSet(state, size.Name)
	if sts == nil {
		return s.poolWithoutStatefulSet(state, out)
	}
	out.Replicas, out.Partition, out.PartitionState = sts.Replicas, sts.Partition, partitionState(state, sts)
	out.scaledManually = len(sts.ReplicasManagers) > 0 && !slices.Contains(sts.ReplicasManagers, planner.RolloutManager)
	for ordinal := range sts.Replicas {
		replica := s.newReplicaStatus(state, sts, regions.ReplicaID{Cluster: state.Cluster, Pool: size.Name, Ordinal: ordinal})
		replica.Surplus = ordinal >= size.Replicas
		out.Members = append(out.Members, replica)
	}
	return out
}

// poolWithoutStatefulSet handles a StatefulSet that was never created or was deleted. It may have orphaned pods.
func (s *Status) poolWithoutStatefulSet(state regions.ClusterState, out PoolStatus) PoolStatus {
	out.PartitionState, out.BeingDeleted = "not installed", slices.Contains(state.Terminating, out.Name)
	if state.Stored.Database.Installed != "" {
		out.PartitionState = "gone"
	}
	for _, pod := range state.OrphanedPods(out.Name) {
		out.PartitionState, out.Replicas = "gone", out.Replicas+1
		replica := s.newReplicaStatus(state, &regions.StatefulSetState{UpdateRevision: pod.Revision}, pod.ID)
		if pod.IsUp() {
			replica.Ready, replica.Problem = true, ""
		}
		out.Members = append(out.Members, replica)
	}
	return out
}

// partitionState describes whether a template change could restart pods.
func partitionState(state regions.ClusterState, sts *regions.StatefulSetState) string {
	switch {
	case planner.IsPartitionReleased(state, *sts):
		return "released"
	case sts.Partition >= sts.Replicas:
		return "held"
	case sts.CurrentRevision != sts.UpdateRevision:
		return "updating"
	}
	return "not held"
}

func (s *Status) newReplicaStatus(state regions.ClusterState, sts *regions.StatefulSetState, id regions.ReplicaID) ReplicaStatus {
	out := ReplicaStatus{ID: id, DNSName: strings.TrimSuffix(dns.ReplicaName(s.topology, id), "."), DNSState: dnsStateUnknown}
	out.Problem = strings.TrimPrefix(planner.ReadinessBlockerVerbatim(state, id, planner.ConditionReady), id.String()+": ")
	out.Ready, out.MembershipChange = out.Problem == "", membersSection{s}.membershipChangeOf(id)
	out.LoadBalancer, out.LostNode = newLoadBalancerStatus(s.topology, state, id), regions.FindLostNode(state, id)
	if out.MembershipChange == "" { // during a membership change, a run deletes the PVC but retains the PV
		out.VolumeAtRisk = strings.TrimPrefix(planner.VolumeAtRiskReason(state, id), id.String()+": ")
	}
	if pod := planner.FindPod(state, id); pod != nil {
		out.Zone, out.Node, out.Image, out.Revision = pod.Zone, pod.Node, pod.Image, pod.Revision
		out.Updated = pod.Revision == sts.UpdateRevision
		s.podIPs[out.DNSName] = pod.IPs
	}
	return out
}

func (s *Status) hasUnreachableCluster() bool {
	return slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return !c.Reachable })
}

// isNotInstalled reports whether all clusters are reachable and none has any part of the database.
func (s *Status) isNotInstalled() bool {
	return !s.hasUnreachableCluster() && s.DatabaseID == "" && s.databaseIDConflict == nil && !slices.ContainsFunc(s.states,
		func(state regions.ClusterState) bool {
			return len(state.StatefulSets)+len(state.Pods)+len(state.PVCs) > 0 || state.Stored.Database.Installed != ""
		})
}

// WriteJSON prints the status as one document.
func (s *Status) WriteJSON(w io.Writer) error {
	s.evaluateCondition()
	return writeJSONDocument(w, s)
}
