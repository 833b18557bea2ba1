// Package condition selects the most important state of a deployment and summarises it in one sentence, with a next step. Start with
// [Classify], which checks [Facts] against a table of states in priority order, and [Describe], which formats the result. It does no I/O.
package condition

import (
	"time"

	"quorate.dev/quorate/regions"
)

// Facts is the observed state of a deployment. A field's zero value means that there is nothing to report.
type Facts struct {
	Now time.Time
	// ClusterMismatch is set if a context points to a cluster other than the recorded one, so the other facts may be misleading.
	ClusterMismatch string

	ReachableClusters int
	Unreachable       []UnreachableCluster // excludes evacuated clusters
	NotInstalled      bool                 // all clusters are reachable, and none has the deployment's objects
	// NoWorkloads means that all clusters are reachable and none has a StatefulSet or pod of the deployment.
	NoWorkloads bool
	Initialised bool // the database has been bootstrapped

	SurvivalGoal, WhileUpdating regions.Failure
	FaultTolerance              regions.FaultTolerance // counts replicas in unreachable clusters as down
	// ToleranceUnknown means that FaultTolerance claims nothing, because the query for the replication rules failed.
	ToleranceUnknown bool
	// UnplacedRanges describes the ranges that depend on one region, if the database reports any.
	UnplacedRanges string
	// BestCaseTolerance is the fault tolerance if the replicas in unreachable clusters are still running.
	BestCaseTolerance regions.FaultTolerance
	// ReplicationRule is the database's replication rule, if it determines the fault tolerance.
	ReplicationRule string

	Quorum     QuorumFacts
	Tombstones TombstoneFacts

	Desired, Ready int                // replica counts, excluding evacuated replicas
	Down           []DownReplica      // excludes evacuated replicas
	Missing        []ReplicaShortfall // clusters with fewer replicas than the topology specifies
	Outdated       int                // replicas that run an outdated pod template
	MaxUnavailable int                // replicas that a rolling restart takes down at once

	NeedReplacement []ReplacementCandidate // in topology order
	MemberList      *MemberListProblem     // nil if all member lists are correct

	Evacuated     []EvacuatedRegion
	ActiveRun     *RunProgress
	IncompleteRun *RunProgress // stopped before it finished, according to the clusters
	CanRollBack   bool         // `quorate rollback` can revert the failed run
	Paused        string       // who paused runs and when; empty if not paused

	UnfinishedRestore *ProblemWithHint // a restore, recovery or undo that no run is working on
	Fenced            *ProblemWithHint // clusters that a recovery has stopped for good
	Corrupt           *ProblemWithHint // the database has raised a corruption alarm
	NoSpace           *ProblemWithHint // the database rejects writes because it is out of space
	NotWritable       *ProblemWithHint // a replica reports that no leader accepts writes
	HighUsage         *ProblemWithHint // a disk or the database's quota is nearly full
	Volumes           *VolumeMismatch

	PendingDataLoss    string // data that is about to be deleted
	CertificateError   string // certificates that have expired or are not mounted
	CertificateWarning string // certificates that expire soon
	UnfinalizedUpgrade string // an upgrade that can still be rolled back
	OtherProblem       string // the first of any other problems
	Warning            string // the first warning that a replica reports
	OnlyRestartPending bool   // every warning is about a fix that needs a restart
	SkippedChecks      string
	RestoreCommands    string // commands that restore the evacuated regions
}

// UnreachableCluster is a cluster whose API server did not respond.
type UnreachableCluster struct {
	Cluster, Context string
	Replicas         int // desired count
}

// DownReplica is a replica that is not serving.
type DownReplica struct {
	Replica         string
	Since           time.Time // zero if unknown
	Reason          string
	RunningNotReady bool
	// PodReady means that only the replica's own report shows the problem.
	PodReady bool
	// DiagnosticCommand is a command that the user can run to find the cause.
	DiagnosticCommand string
	// Next is the replica's own advice, if it reports a cause.
	Next string
	// LostNodeHint is the next step if the replica's node is lost.
	LostNodeHint string
}

// ReplicaShortfall is a cluster with fewer replicas than the topology specifies.
type ReplicaShortfall struct {
	Cluster          string
	Current, Desired int
}

// EvacuatedRegion is a region whose replicas are deliberately stopped.
type EvacuatedRegion struct {
	Region    string
	Since     time.Time
	Remaining int // replicas that still exist
}

// RunProgress describes a run that is in progress or that stopped before it finished.
type RunProgress struct {
	Operation Operation
	StartedBy string
	Target    string // a region, cluster or replica; empty for the whole deployment
	// Replicas are those that a replacement, an evacuation, a region's restore or a drill takes down. They are nil if unknown.
	Replicas  []string
	StartedAt time.Time
	// StoppedAt is when the run stopped or, if it was killed, when it was last seen. Outcome describes how it stopped.
	StoppedAt time.Time
	Outcome   string
	// Done of Total replicas have reached the run's target state. Total is 0 if progress cannot be observed.
	Done, Total int
	// ReadyTimes holds the time at which each finished replica became ready.
	ReadyTimes []time.Time
	// ChangesMembership is set while replicas are joining or being decommissioned. MembershipProgress describes their progress.
	ChangesMembership  bool
	MembershipProgress string
	ResumeCommand      string
	// StaleLockRunID is set if only the run's lock remains: the run may have been killed after its last change.
	StaleLockRunID string
}

// Operation is the kind of change that a run makes.
type Operation string

// Each operation is also the [Code] of the state in which such a run is in progress.
const (
	Installing           Operation = "installing"
	Updating             Operation = "updating"
	ScalingUp            Operation = "adding-replicas"
	ScalingDown          Operation = "removing-replicas"
	Replacing            Operation = "replacing"
	ChangingVolumes      Operation = "changing-volumes"
	Restarting           Operation = "restarting"
	RenewingCertificates Operation = "renewing-certificates"
	Evacuating           Operation = "evacuating"
	RestoringRegion      Operation = "restoring"
	RestoringData        Operation = "restoring-data" // a restore from a backup, its undo, or a recovery
	RunningDrill         Operation = "drilling"
	Uninstalling         Operation = "removing"
	Applying             Operation = "changing" // any other change
)
