package planner

import (
	"time"

	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/regions"
)

// Step is one action of a plan. Steps form an acyclic graph through Needs, and are listed in topological order.
type Step struct {
	ID      string   `json:"id"` // unique, such as use1/partition/bank-2
	Kind    Kind     `json:"kind"`
	Cluster string   `json:"cluster,omitempty"` // empty for all clusters
	Region  string   `json:"region,omitempty"`
	Needs   []string `json:"needs,omitempty"`
	// Disrupts are the replicas that the step takes down temporarily.
	Disrupts []regions.ReplicaID `json:"disrupts,omitempty"`
	// FaultTolerance is the fault tolerance while the step runs. It is set for disruptive steps, and for the health checks and soaks
	// between them.
	FaultTolerance *regions.FaultTolerance `json:"exposure,omitempty"`
	Summary        string                  `json:"summary"`
	Why            string                  `json:"why,omitempty"`
	Payload        Payload                 `json:"payload,omitzero"`
}

// Payload has the parameters of a step. Each kind uses a few fields; the comments name the kinds by their JSON values. Objects are
// referenced, never included, so that a plan contains no secrets.
type Payload struct {
	Objects  []regions.ObjectRef `json:"objects,omitempty"` // namespace, apply, retire
	Recreate []regions.ObjectRef `json:"anew,omitempty"`    // apply: immutable objects that are deleted first
	// apply: StatefulSets that are created with their previous pod template, and updated later
	PreviousObjects []regions.ObjectRef `json:"former,omitempty"`
	TakeOver        []regions.ObjectRef `json:"takeOver,omitempty"` // apply: objects in which other managers own equal values
	Force           []ForcedObject      `json:"force,omitempty"`    // apply: objects in which named managers are overwritten
	Fault           Fault               `json:"fault,omitempty"`    // fault, heal
	Pool            string              `json:"pool,omitempty"`     // partition, scale, replace
	Replicas        *int                `json:"replicas,omitempty"` // scale: the new count
	// scale: start the replicas in parallel, because the database is down; HookCertificates: all clusters at once
	Together bool `json:"together,omitempty"`
	// ChangedConfig has, by pool, the ConfigMaps and Secrets that the step changes and that running pods use (apply).
	ChangedConfig map[string][]regions.ConfigUse `json:"changedConfig,omitempty"`
	// scale: the replicas are already members, so no health check is needed first
	Missing   bool                `json:"missing,omitempty"`
	Partition *int                `json:"partition,omitempty"` // partition: the new partition
	Ordinal   *int                `json:"ordinal,omitempty"`   // partition: the first replica to update; absent when pinning
	Targets   []regions.ReplicaID `json:"targets,omitempty"`   // wait, verify-dns, init, replace, fault, heal, leave
	// wait, scale, partition, replace, verify-dns: what completes the step; soak: what must stay true
	Condition       Condition       `json:"condition,omitempty"`
	Duration        string          `json:"duration,omitempty"` // soak, probe, fault, hook HookEvacuated: a Go duration
	Within          string          `json:"within,omitempty"`   // probe, heal: a timeout that overrides rollout.timeout
	PrecedesScaleUp bool            `json:"growing,omitempty"`  // probe: a scale-up follows, so data may be under-replicated
	Hook            string          `json:"hook,omitempty"`     // hook: which one, such as HookClusterID
	Voters          int             `json:"voters,omitempty"`   // hook HookReplication
	Rebuilt         *RebuiltCluster `json:"rebuilt,omitempty"`  // hook HookRebuilt
	Version         string          `json:"version,omitempty"`  // HookFinalize: the resulting data version, such as 26.2, if known
	IsRequested     bool            `json:"asked,omitempty"`    // HookFinalize, HookApproveProfile: requested with its own command
	IsRevert        bool            `json:"back,omitempty"`     // HookFinalize: after a rollback; switch-dns: an unguarded revert
	// Generation is the resulting certificate generation. Certificates issued after IssuedAfter count as new (HookCertificates).
	Generation  int       `json:"generation,omitempty"`
	IssuedAfter time.Time `json:"issuedAfter,omitzero"`
	// Trust is set if the step changes only the trust bundle. Reissue is set if it waits for cert-manager to reissue the changed
	// Certificates (HookCertificates).
	Trust   bool `json:"trust,omitempty"`
	Reissue bool `json:"askedAnew,omitempty"`
	// Peers are the clusters for which tokens are issued (credentials). The tokens are written directly to their Secret. Tokens for
	// clusters outside the topology are always removed. For HookSecret and HookScripts, they are the clusters that get the object.
	Peers []string `json:"peers,omitempty"`
	// Release releases the partition, and Undo pins it again (partition).
	Release bool `json:"release,omitempty"`
	Undo    bool `json:"takeBack,omitempty"`
	// DiscardVolume is set if the step is part of --discard-volume (replace, wait, probe).
	DiscardVolume bool `json:"loseDisk,omitempty"`
	// Bootstraps enables bootstrap instead of disabling it. Reported disables it only once all initial members have started (list).
	// For HookCheckImage, Bootstraps is set if the run creates an empty database.
	Bootstraps bool `json:"founds,omitempty"`
	Reported   bool `json:"reported,omitempty"`
	// Replaces is set if the step is part of `quorate replace` (give-up, disk, remove, join, wait).
	Replaces bool `json:"replaces,omitempty"`
	// MovesData is set if the removal finishes only after the members' data is re-replicated (drain, remove, expel).
	MovesData bool `json:"movesData,omitempty"`
	// Stopped is set if an earlier step has stopped the member's pod (remove).
	Stopped bool `json:"stopped,omitempty"`
	// Rules are the replication rules that determine fault tolerance after the step (placement).
	Rules []regions.ReplicationRule `json:"rules,omitempty"`
	// Optional is set if the run continues with a warning when rebalancing stalls (placement).
	Optional bool `json:"optional,omitempty"`
	// Last is set if the members count as normal members until this step (remove).
	Last bool `json:"last,omitempty"`
	// KeepsVolume is set if the replica keeps its current volume (give-up).
	KeepsVolume bool `json:"keepsDisk,omitempty"`
	// Discards are the volumes to delete (discard).
	Discards []VolumeToDelete `json:"discards,omitempty"`
	// RemovedClusters are the removed clusters whose members are force-removed (expel).
	RemovedClusters []string `json:"leavers,omitempty"`
	// Down are the remaining replicas that were down at planning time. The step does not wait for them (expel).
	Down []regions.ReplicaID `json:"down,omitempty"`
	// Tombstone is the cluster's tombstone, if a majority of clusters list it (halt, detach, withdraw, drop-tombstone).
	// CleanedUp is set if earlier steps clean up the cluster (drop-tombstone).
	Tombstone *regions.Tombstone `json:"tombstone,omitempty"`
	CleanedUp bool               `json:"cleanedUp,omitempty"`
	// KeepPVCNames is set if retained PVCs keep their names (shrink).
	KeepPVCNames bool `json:"leaveClaims,omitempty"`
	// ScaleIn is what is written to every state ConfigMap (hook HookScaleIn).
	ScaleIn *regions.ScaleInUpdate `json:"scaleIn,omitempty"`
	// ApproveIn are the clusters in which the profile's digest is recorded (hook HookApproveProfile).
	ApproveIn []string `json:"approveIn,omitempty"`
	// DeclaredLost is set if the user declared the volume lost, so that it may be discarded without a quorum (disk).
	DeclaredLost bool `json:"declaredLost,omitempty"`
	// Phase is the phase that a restore enters (restore), or RestoreFenced if the cluster is marked as lost (halt).
	Phase regions.RestorePhase `json:"phase,omitempty"`
	// Staged are the staging volumes to fill (stage).
	Staged []regions.RetainedVolumeRef `json:"staged,omitempty"`
	// Trial is set if the step only provisions the staging volumes and tests the helper pods (stage).
	Trial bool `json:"trial,omitempty"`
	// Unconfirmed is set if the step does not wait for the kubelets, because the user accepts that replicas may keep running (halt).
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// DatabaseID is the ID to record (hook HookAcceptID).
	DatabaseID string `json:"databaseID,omitempty"`
	// Archive is the job to run (init, hooks HookBackup and HookPromote).
	Archive *archive.Request `json:"archive,omitempty"`
	// Import is the job to run (hook HookImport).
	Import *dbimport.Job `json:"import,omitempty"`
	// Tasks are the schedules that get tokens (hook HookScheduleTokens).
	Tasks []string `json:"tasks,omitempty"`
	// IsScheduled marks the steps of a Job, which must leave a pending change alone.
	IsScheduled bool `json:"scheduled,omitempty"`
	// Role gets a new password, with IsRequested even during an unfinished rotation. KeepsExisting leaves the databases and roles of a
	// backup as they are, apart from their passwords (hook HookAccounts).
	Role          string `json:"role,omitempty"`
	KeepsExisting bool   `json:"keepsExisting,omitempty"`
	// Recovers is the ID of the recovery whose survivors bootstrap (list).
	Recovers string `json:"recovers,omitempty"`
	// AcceptsOutage is set if the user accepts that the step loses quorum (fault, leave, any repair, or an installation).
	AcceptsOutage bool `json:"acceptsOutage,omitempty"`
	// Repairs is set if the target was sick at planning time, so that the step does not wait for it to be healthy (partition, replace,
	// restart). OutOfOrder is set if the step updates it under OnDelete, because a higher ordinal is still outdated (partition).
	Repairs    bool `json:"repairs,omitempty"`
	OutOfOrder bool `json:"outOfOrder,omitempty"`
	// Wave is the step's position, from 1, among those that add replicas together. The guard of the first covers them all (scale).
	Wave int `json:"wave,omitempty"`
	// LowersRetention is set if the new configuration expires backups earlier (hook HookConfigure).
	LowersRetention bool `json:"lowersRetention,omitempty"`
	// Provisional is set if the plan's settings come from scripts that an earlier step replaces (hook HookConfigure), or could not be
	// read (hook HookAccounts).
	Provisional bool `json:"provisional,omitempty"`
	// ReadReplica is set if the step affects only read replicas, so that it needs neither a quorum nor a healthy database.
	ReadReplica bool `json:"readReplica,omitempty"`
	// MayBeFull lets the step proceed if the database's only problem is an exhausted data quota.
	MayBeFull bool `json:"mayBeFull,omitempty"`
	// PVC is the PVC to expand, and Size is its new request (grow).
	PVC  string `json:"claim,omitempty"`
	Size string `json:"size,omitempty"`
	// Revisions has, by cluster/pool, the pod template revision whose data directories the plan has checked (fault).
	Revisions map[string]string `json:"revisions,omitempty"`
	// Remounts is set if a later step restarts the replica should online expansion fail (grow).
	Remounts bool `json:"remounts,omitempty"`
	// Order is the position of the restart among those that the configuration needs (restart-server).
	Order int `json:"order,omitempty"`
	// Published is set if the targets' DNS names point to their load balancers after the step (create-load-balancers, switch-dns).
	Published bool `json:"published,omitempty"`
	// NewVolumesOnly is set if the step is part of a migration to new volumes: no PVC is expanded first (remake), and the user did not name
	// the replica (give-up, disk, remove).
	NewVolumesOnly bool `json:"newDisks,omitempty"`
}

// Condition is what a step waits for.
type Condition string

// The conditions.
const (
	ConditionRunning   Condition = "running" // containers are running, and PVCs are bound
	ConditionReady     Condition = "ready"   // ready and available, with bound PVCs and correct DNS records
	ConditionRolledOut Condition = "settled" // the controller counts every replica as updated
	// ConditionDNSServerReady requires that all replicas of the cluster's DNS server are ready, run their latest template, and serve the
	// zone.
	ConditionDNSServerReady Condition = "standing"
)
