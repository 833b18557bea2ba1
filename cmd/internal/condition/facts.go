// Package condition says in one sentence how a deployment is: what matters most at 3 a.m., and the command that helps. Of decides
// by a table of states, in order of rank, and Say puts the one that was found into words. Both only know the facts that they get.
package condition

import (
	"time"

	"quorate.dev/quorate/regions"
)

// Facts are what was seen of a deployment. A zero value says that there was nothing to see.
type Facts struct {
	Now time.Time
	// Wrong says that a context leads to another cluster than the one on record, so that the rest may be about something else.
	Wrong string

	Answering int      // clusters that were seen
	Silent    []Silent // those that do not answer, without evacuated ones
	Nothing   bool     // all clusters answered, and none has anything of the deployment
	// NoWorkloads means that all clusters are reachable and none has a StatefulSet or pod of the deployment.
	NoWorkloads bool
	HasData     bool // the database was initialised

	Promise, WhileUpdating regions.Failure
	MayFail                regions.Exposure // now, with the replicas of silent clusters counted as down
	// Certain is what may fail if the replicas of silent clusters run after all.
	Certain regions.Exposure
	// Rule is the database's own replication, if that decides what may fail.
	Rule string

	Wanted, Ready int       // replicas that the topology asks for, without evacuated ones, and those of them that were seen ready
	Down          []Down    // seen not to serve, without evacuated ones
	Missing       []Missing // clusters with fewer replicas than the topology asks for
	Outdated      int       // replicas that run an older template than their StatefulSet has

	Replace []Replace // in the order of the topology
	List    *List     // nil: all are as they should be

	Evacuated []Evacuated
	Run       *Run   // at work now
	Left      *Run   // ended before it was done: the clusters show it
	WayBack   bool   // `quorate rollback` puts back what ran before a run that failed
	Paused    string // by whom and since when; empty: nobody paused runs

	Corrupt *Advice // the database has raised a corruption alarm
	NoSpace *Advice // the database takes no writes for lack of space
	Filling *Advice // a disk or the database's quota is nearly full
	Volumes *Volumes

	Lost         string // what is about to go with its data
	Ended        string // certificates that have ended, or that replicas do not get
	Ending       string // certificates that end soon
	Open         string // an upgrade that can still be taken back
	Other        string // the first of all other things that are not well
	NotLookedAt  string
	Restorations string // the commands that bring evacuated regions back now
}

// Silent is a cluster that does not answer.
type Silent struct {
	Cluster, Context string
	Replicas         int // that it should have
}

// Down is a replica that does not serve.
type Down struct {
	Replica string
	Since   time.Time // zero: not known
	Why     string
	Hangs   bool // it runs, but is not ready
	// Look is the command that shows why, for people.
	Look string
}

// Missing is a cluster that has fewer replicas than the topology asks for.
type Missing struct {
	Cluster      string
	Have, Wanted int
}

// Evacuated is a region whose replicas are kept away.
type Evacuated struct {
	Region string
	Since  time.Time
	Left   int // replicas that are still there
}

// Run is a run that is at work, or that ended before it was done.
type Run struct {
	Work  Work
	Who   string
	Where string // what it is about: a region, a cluster or a replica; empty: all
	Began time.Time
	// Ended is when it ended, and How says in which way; of a dead one, when it was last heard of.
	Ended time.Time
	How   string
	// Done of Total replicas are as the run wants them, as was seen; Total is 0 where that cannot be seen.
	Done, Total int
	// Ready are the times since which those are ready that it has done so far.
	Ready []time.Time
	// Moves: replicas are half in or half out. Now says which, and how far they are.
	Moves bool
	Now   string
	// Next is the command that goes on.
	Next string
	// OnlyLock is the ID of a run of which nothing but its lock is left: it may have died after its last change.
	OnlyLock string
}

// Work is what a run does.
type Work string

// The kinds of work. Each is also the code of the state in which a run does it.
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
	Changing   Work = "changing" // anything else
)
