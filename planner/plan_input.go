package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// Input is everything from which a plan is built.
type Input struct {
	Topology *regions.Topology // must be valid: Parse returned no errors
	Profile  profiles.Profile
	// Desired has each cluster's built objects, in build order.
	Desired map[string][]map[string]any
	// Observed has one entry for each cluster of the topology, in any order.
	Observed []Observation
	// Offline plans a first installation without contacting any cluster; Observed is ignored.
	Offline bool
	// ReadOnly is set if Observed contains no dry runs.
	ReadOnly bool
	// ForceManagers are the field managers whose values the user allows to be overwritten.
	ForceManagers []string
	// Replication has the replication rules that the database reported (see ReadReplication), if any.
	Replication []regions.ReplicationRule
	// Placement is the progress of data placement across regions, or nil if it was not queried (see PlacementQuery).
	Placement *regions.RangePlacement
	// Groups are the replication groups, if an update may form batches.
	Groups []survival.Group
	// UserSecrets describes the user-managed Secrets of an adopted database before a multi-region expansion.
	UserSecrets UserSecrets
	// UpgradeBlockers are the upgrade blockers that the database reported, as sentences (see UpgradeBlockerQueries).
	UpgradeBlockers []string
	// Rotation is the requested certificate rotation. If it is empty, only certificates that are due are issued.
	Rotation Rotation
	// CA is set if the plan depends on the CA (see NeedsCAStatus).
	CA CA
	// NewCA allows a new CA if only the database's volumes remain.
	NewCA bool
	// ExcludedRegions has the regions that the user excluded from the lock quorum for this run.
	ExcludedRegions []string
	// Returns has the regions whose evacuation is ignored, because the plan evacuates or restores them.
	Returns []string
	// Rebuilt has the clusters that the user declared rebuilt, each with the UID that the user was shown. An empty UID stands for the
	// current one.
	Rebuilt map[string]string
	// Tombstoned are the clusters that were removed without being cleaned up (see SeparateTombstonedClusters).
	Tombstoned []TombstonedCluster
	// CleanUp are the tombstoned clusters to clean up, and DropTombstones those to forget as they are. The plan then does nothing else.
	CleanUp, DropTombstones []string
	// FileTopology is the topology with the tombstoned clusters that the file lists, if they were taken out of Topology.
	FileTopology *regions.Topology
	// Reapply allows pod templates that were rolled back to be re-applied.
	Reapply bool
	// IsRollback is set if the plan is a rollback.
	IsRollback bool
	// KeepsDefaults is set if another command builds the plan of an apply. It leaves changed defaults and restarts for fixes pending.
	KeepsDefaults bool
	// DefaultsDeferredBy is why an apply leaves the pod templates with the values in Topology.Installed.
	DefaultsDeferredBy string
	// ShiftedPatch is the topology's entry, such as spec.patches[0], that has the problem patch-index-shifted, if any.
	ShiftedPatch string
	// EarlierDigests are the topology's RollbackDigest with each of its EarlierValues, if the deployment lacks a default.
	EarlierDigests []string
	// ExpectNodes allows restarting replicas that no existing node could schedule.
	ExpectNodes bool
	// DiscardVolume is the replica that the user asked to restart with an empty volume, if any. The plan then does nothing else.
	DiscardVolume regions.ReplicaID
	// VolumesDenied are the clusters in which the user may not modify PVs, if the plan retains volumes (see ReplicasToRemove).
	VolumesDenied []string
	// KeepPVCNames allows retained PVCs to keep their names where they cannot be renamed.
	KeepPVCNames bool
	// ExpansionPrechecks has the results of the storage checks in clusters whose volumes change (see VolumesToCheck).
	ExpansionPrechecks map[string]regions.ExpansionPrecheck
	// NewVolumesOnly updates the volumeClaimTemplates without expanding any PVC, in preparation for `quorate replace --all`.
	NewVolumesOnly bool
	// RestartToExpand allows restarting replicas whose CSI driver does not support online expansion.
	RestartToExpand bool
	// AllowRemoval are the clusters from which the user allows replicas to be removed under scale-in protection.
	AllowRemoval []string
	// PromptsForRemoval is set if the caller prompts for the other clusters (Removal.Unconfirmed), so that the plan is not refused.
	PromptsForRemoval bool
	// GitOpsSuspended is the user's confirmation that Argo CD or Flux does not reconcile the StatefulSets during the run.
	GitOpsSuspended bool
	// ExpectsSync is set if Argo CD or Flux applies the overlays before the run. Conflicts with them are then not refused, but changes
	// that they cannot apply safely are.
	ExpectsSync bool
	// DeclaredLost is the replica whose volume the user declared lost, if any. It can be replaced without a quorum.
	DeclaredLost regions.ReplicaID
	// SkipControllerChecks skips the dry runs of a replacement's pod and PVCs. They use the user's identity, so a policy that admits only
	// the StatefulSet controller denies them.
	SkipControllerChecks bool
	// SkipDataVolumeChecks allows data directories that are not on a PVC, and updates that move them.
	SkipDataVolumeChecks bool
	// AllowVotingChange allows spec.nonVotingPools to change for pools that are running.
	AllowVotingChange bool
	// CheckManifests refuses faults in Desired that the plan would introduce (docs/reference/manifest-checks.md). Every command sets it,
	// except for the installation with which a simulation reproduces a running deployment.
	CheckManifests bool
	// TrustsImageTags judges images by their tags, in a rehearsal that cannot run the image check.
	TrustsImageTags bool
	// ConfigMaps has, by cluster, the live objects that ConfigMapsToRead names, as far as they could be read.
	ConfigMaps map[string][]map[string]any
	// FindingSources names the patch or component that causes each fault in the manifests, for messages. Its keys are opaque.
	FindingSources map[string]string
	// Prechecks has, by cluster, the results of dry-running the plan's destructive writes (WritesToPrecheck).
	Prechecks map[string]regions.Precheck
	// DataVersion is the version of the database's data, such as 26.2, if it was queried (see DataVersionQuery).
	DataVersion string
	// QuotaUsage has the members' data sizes according to a majority of clusters, if they were queried (see DataSizeQuery).
	QuotaUsage []dboutput.QuotaUsage
	// Hashes has the ready members' hashes of their data, if they were queried.
	Hashes map[regions.ReplicaID]string
	// Backup describes the latest backup, if rollout.requireBackup is set.
	Backup Backup
	// PreviousTemplates has the pod templates of the recorded topology. They are needed to recreate a missing StatefulSet if no
	// ControllerRevision remains (see NeedsPreviousTemplates).
	PreviousTemplates PodTemplates
	// PreviousWasIncomplete is set if the templates in PreviousTemplates are not known to have worked. Replicas without a pod are then not
	// recreated from them.
	PreviousWasIncomplete bool
	// Headroom describes the database's disk usage and load, if a region is evacuated or replicas are removed.
	Headroom Headroom
	// RemovalCheck is the result of the database's dry run, if members are removed or replaced (CheckRemoval).
	RemovalCheck RemovalCheck
	// Quorum has the replicas' quorum reports, if they were queried (see ReplicasToQueryForQuorum).
	Quorum []dboutput.QuorumStatus
	// Reports has what each running replica reports about itself, if the replicas were queried.
	Reports []regions.ReplicaReport
	// Leadership has the replicas' roles and, for a switchover, its target, if they were queried.
	Leadership leadership.Selection
	// Configuration has the replicas' comparisons of the stored configuration with the topology's, if they were queried.
	Configuration dbconfig.Reports
	// OutdatedScripts are the running replicas that lack the desired files of the profile's scripts, if they were queried.
	OutdatedScripts []regions.ReplicaID
	// OutdatedProxies are the clusters in which a ready proxy has not loaded the desired configuration, if they were queried.
	OutdatedProxies []string
	// BrokenProxies are the clusters in which a ready proxy has no route to the leader, or did not respond.
	BrokenProxies []string
	// Archive has the replicas' status of the archive, and Survivors the positions of the replicas that remain in a recovery.
	Archive, Survivors archive.Reports
	// UnfinishedImports are the databases whose import is not done, if they were queried.
	UnfinishedImports []string
	// SlotsAtRisk are the replicas' findings that block planned disruptions, if they were queried.
	SlotsAtRisk []diagnosis.Finding
	// Health names the ready replicas that fail the health check, and Participation has the replicas' reports of their votes and
	// acknowledgements, if they were queried.
	Health        participation.Health
	Participation []participation.Report
	// Accounts compares spec.databases, spec.roles and the connection Secrets with the topology.
	Accounts accounts.Summary
	// SecretOutdatedIn are the clusters that lack the current values of the profile's generatedSecrets, if they were read.
	SecretOutdatedIn []string
	// QueriesSkippedIn are the clusters in which a query did not run, because they have not approved the directory profile.
	QueriesSkippedIn []string
	// Evidence says which of the query results above are known. If it is nil, each counts as complete, and only the engine notices
	// that one is missing.
	Evidence evidence.Log
	// AssumeSafe names the safety checks whose unknown results the user overrides (see AssumableChecks).
	AssumeSafe []string
	// ExpectsOutage lets the repair of a sick replica stop it although the database needs it.
	ExpectsOutage bool
	// Now is the time at which the clusters were observed.
	Now time.Time
	// TopologyID identifies the text that a run records ([regions.TopologyID]). Only the eviction webhook and the Jobs need it.
	TopologyID string
	// ReplicasAt has, by cluster, the file:line at which the topology sets the replica count, for messages.
	ReplicasAt map[string]string
	// KeepsScripts leaves the update of the built-in scripts pending, for certificates, or because a saved plan has not shown it.
	KeepsScripts bool
	// savedPlan is the reviewed plan, if this one executes it.
	savedPlan *Plan
	// replanned is the running plan, if this one is built to check it.
	replanned *Plan
}

// Observation is the observed state of one cluster, or the reason why it could not be read.
type Observation struct {
	Cluster string
	State   regions.ClusterState
	Objects []regions.ObjectState
	// Unreachable is the reason why the cluster could not be read. It is empty for a reachable cluster.
	Unreachable string
}

const reasonNotContacted = "the cluster was not contacted"

// observationOf treats a cluster without an observation as unreachable. For an offline plan, every cluster is empty.
func (in Input) observationOf(cluster string) Observation {
	empty := Observation{Cluster: cluster, State: regions.ClusterState{Cluster: cluster}}
	if in.Offline {
		return empty
	}
	for i := range in.Observed {
		if in.Observed[i].Cluster == cluster {
			return in.maskIfUnusable(in.Observed[i])
		}
	}
	empty.Unreachable = reasonNotContacted
	return empty
}

// availableObservations returns the observations of the available clusters in topology order, so that the plan is deterministic.
func (in Input) availableObservations() []Observation {
	if in.Offline {
		return nil
	}
	var out []Observation
	names := regions.ClusterNames(in.Topology)
	for i, name := range names {
		if o := in.observationOf(name); in.unavailableReason(o) == "" {
			out = append(slices.Grow(out, len(names)-i), o)
		}
	}
	return out
}

// LockTerm returns the lock's current term according to the available clusters.
func (in Input) LockTerm() regions.Term {
	return in.withCleanUpEpoch(regions.ObservedTerm(in.Topology, in.availableStates()))
}

func (in Input) availableStates() []regions.ClusterState {
	return lists.Map(in.availableObservations(), func(o Observation) regions.ClusterState { return o.State })
}

// forcedManagers returns the field managers that the user named and that have conflicting values in the object.
func (in Input) forcedManagers(o regions.ObjectState) []string {
	return slices.DeleteFunc(conflictManagers(o.Conflicts), func(manager string) bool {
		return !slices.Contains(in.ForceManagers, manager)
	})
}

// databaseID returns the database ID in most of the state ConfigMaps.
func (in Input) databaseID() string {
	id, _ := regions.RecordedDatabaseID(in.availableStates()) // the run determines the real ID
	return id
}
