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
	// Wrong is set if a context points to a cluster other than the recorded one, so the other facts may be misleading.
	Wrong string

	Answering int
	Silent    []Silent // excludes evacuated clusters
	Nothing   bool     // all clusters are reachable, and none has the deployment's objects
	// NoWorkloads means that all clusters are reachable and none has a StatefulSet or pod of the deployment.
	NoWorkloads bool
	HasData     bool // the database has been bootstrapped

	Promise, WhileUpdating regions.Failure
	MayFail                regions.Exposure // counts replicas in unreachable clusters as down
	// Certain is the fault tolerance if the replicas in unreachable clusters are still running.
	Certain regions.Exposure
	// Rule is the database's replication rule, if it determines the fault tolerance.
	Rule string

	Wanted, Ready int       // replica counts, excluding evacuated replicas
	Down          []Down    // excludes evacuated replicas
	Missing       []Missing // clusters with fewer replicas than the topology specifies
	Outdated      int       // replicas that run an outdated pod template

	Replace []Replace // in topology order
	List    *List     // nil if all member lists are correct

	Evacuated []Evacuated
	Run       *Run
	Left      *Run   // stopped before it finished, according to the clusters
	WayBack   bool   // `quorate rollback` can revert the failed run
	Paused    string // who paused runs and when; empty if not paused

	Corrupt *Advice // the database has raised a corruption alarm
	NoSpace *Advice // the database rejects writes because it is out of space
	Filling *Advice // a disk or the database's quota is nearly full
	Volumes *Volumes

	Lost         string // data that is about to be deleted
	Ended        string // certificates that have expired or are not mounted
	Ending       string // certificates that expire soon
	Open         string // an upgrade that can still be rolled back
	Other        string // the first of any other problems
	NotLookedAt  string
	Restorations string // commands that restore the evacuated regions
}

// Silent is a cluster whose API server did not respond.
type Silent struct {
	Cluster, Context string
	Replicas         int // desired count
}

// Down is a replica that is not serving.
type Down struct {
	Replica string
	Since   time.Time // zero if unknown
	Why     string
	Hangs   bool
	// Look is a command that the user can run to find the cause.
	Look string
}

// Missing is a cluster with fewer replicas than the topology specifies.
type Missing struct {
	Cluster      string
	Have, Wanted int
}

// Evacuated is a region whose replicas are deliberately stopped.
type Evacuated struct {
	Region string
	Since  time.Time
	Left   int // replicas that still exist
}

// Run describes a run that is in progress or that stopped before it finished.
type Run struct {
	Work  Work
	Who   string
	Where string // a region, cluster or replica; empty for the whole deployment
	Began time.Time
	// Ended is when the run stopped or, if it was killed, when it was last seen. Outcome describes how it stopped.
	Ended time.Time
	How   string
	// Done of Total replicas have reached the run's target state. Total is 0 if progress cannot be observed.
	Done, Total int
	// Ready holds the time at which each finished replica became ready.
	Ready []time.Time
	// Moves is set while replicas are joining or being decommissioned. MembershipProgress describes their progress.
	Moves bool
	Now   string
	Next  string
	// OnlyLock is set if only the run's lock remains: the run may have been killed after its last change.
	OnlyLock string
}

// Work is the kind of change that a run makes.
type Work string

// Each operation is also the [Code] of the state in which such a run is in progress.
const (
	Installing Work = "installing"
	Updating   Work = "updating"
	Adding     Work = "adding-replicas"
	Shrinking  Work = "removing-replicas"
	Replacing  Work = "replacing"
	Resizing   Work = "changing-volumes"
	Restarting Work = "restarting"
	Renewing   Work = "renewing-certificates"
	Evacuating Work = "evacuating"
	Restoring  Work = "restoring"
	Drilling   Work = "drilling"
	Removing   Work = "removing"
	Changing   Work = "changing" // any other change
)
