// Package disruption classifies an action that stops or adds replicas, and says which checks each class skips. The planner, the engine's
// guard and the eviction webhook share it. Start with [Facts.Class].
package disruption

import (
	"slices"

	"quorate.dev/quorate/regions/lifecycle"
)

// Facts describe an action and its targets. A plan holds a snapshot, and the guard observes them again on every read.
type Facts struct {
	Stage lifecycle.Stage
	// ReadReplica is set if the action affects only read replicas.
	ReadReplica bool
	// Planned is set for a drill or an evacuation.
	Planned bool
	// AcceptsOutage is set if the user has passed --expect-unavailable.
	AcceptsOutage bool
	// Harmless is set if the action stops no process that may be running.
	Harmless bool
	// Recovers is set if the action may restore health, by finishing an interrupted change or starting a replica.
	Recovers bool
	// Sick is set if the action is to repair targets that are unready or fail the health check.
	Sick bool
	// Down is set if no target is up or starting. PartlyDown is set if a planned outage has stopped some of them.
	Down, PartlyDown bool
	// OthersStayDown is set if the other members that are down will not recover before the targets are repaired.
	OthersStayDown bool
}

// Class is the kind of an action. The zero value skips no check.
type Class uint8

// The values of Class.
const (
	Normal          Class = iota
	Installation          // it is unfinished, and cannot be serving, stays running, or the user accepts an outage
	ReadReplica           // the database does not depend on the targets
	DownReadReplica       // the same, for targets that are down or sick
	Recovery              // see Facts.Recovers
	SickRepair            // the targets may still serve, so NeededReplica decides
	DownRepair            // the targets are down already
	JointRepair           // other members are down too, and waiting for them would deadlock
	PlannedOutage         // a drill or an evacuation, which needs a healthy database
	ResumedOutage         // a partly completed planned outage, resumed with --expect-unavailable
	FinishedOutage        // a planned outage whose targets are all down
)

// Class classifies the action.
func (f Facts) Class() Class {
	switch {
	case f.ReadReplica && (f.Recovers || f.Sick || f.Down):
		return DownReadReplica
	case f.ReadReplica:
		return ReadReplica
	case f.Recovers:
		return Recovery
	case f.isInstallation():
		return Installation
	case f.Sick:
		return SickRepair
	case f.Planned:
		return f.outageClass()
	case f.Down && f.OthersStayDown:
		return JointRepair
	case f.Down:
		return DownRepair
	}
	return Normal
}

func (f Facts) isInstallation() bool {
	return f.Stage == lifecycle.CannotServe || f.Stage == lifecycle.MayServe && (f.Harmless || f.AcceptsOutage)
}

func (f Facts) outageClass() Class {
	switch {
	case f.Down:
		return FinishedOutage
	case f.PartlyDown && f.AcceptsOutage:
		return ResumedOutage
	}
	return PlannedOutage
}

// Check names a safety check of the planner, or something that the guard does before an action.
type Check string

// The planner's safety checks that depend on the class. docs/reference/safety-checks.md describes them.
const (
	Quorum        Check = "quorum"
	Health        Check = "health"
	NeededReplica Check = "needed-replica"
	LastCopy      Check = "last-copy"
	RemovalDryRun Check = "removal-dry-run"
	Backup        Check = "backup"
	Slots         Check = "replication-slots"
)

// What the guard does.
const (
	AwaitControllers  Check = "await-controllers"  // every StatefulSet exists, and its controller has observed it
	AwaitReplicas     Check = "await-replicas"     // the other members are up, within maxUnavailable
	AwaitHealth       Check = "await-health"       // the database passes its health check
	AwaitTolerance    Check = "await-tolerance"    // the survival goal holds without the targets, and no query fails
	AwaitNodes        Check = "await-nodes"        // the targets' pods can be scheduled again
	AwaitReachability Check = "await-reachability" // the other members are reachable through their load balancers
	AwaitApproval     Check = "await-approval"     // rollout.approve and rollout.windows
	BlockEvictions    Check = "block-evictions"    // in the other clusters
	MoveLeader        Check = "move-leader"        // away from the target
	KeepVolumes       Check = "keep-volumes"       // no target's PVC is being deleted
)

//nolint:gochecknoglobals // a constant table, which the planner reads for every step and check
var (
	unneededByReaders = []Check{
		Quorum, Health, NeededReplica, LastCopy, RemovalDryRun, Slots,
		AwaitReplicas, AwaitHealth, AwaitTolerance, AwaitReachability, BlockEvictions, MoveLeader,
	}
	// These could block a repair that the database needs in order to pass them.
	blocksRepairs = []Check{Backup, Slots, AwaitHealth, AwaitTolerance}
	// The user starts an outage by hand, and Quorum shows whether the database tolerates it.
	unneededByOutages = []Check{NeededReplica, AwaitApproval}

	// skipped has the checks that each class skips. Only read replicas skip LastCopy.
	skipped = [...][]Check{
		Normal: nil,
		Installation: {
			Backup, Slots, AwaitControllers, AwaitReplicas, AwaitHealth, AwaitTolerance, AwaitNodes, AwaitReachability, BlockEvictions,
			MoveLeader, KeepVolumes,
		},
		ReadReplica:     unneededByReaders,
		DownReadReplica: slices.Concat(unneededByReaders, []Check{Backup, AwaitNodes, AwaitApproval}),
		Recovery:        slices.Concat(blocksRepairs, []Check{AwaitReplicas, AwaitNodes, AwaitReachability, AwaitApproval}),
		SickRepair:      slices.Concat(blocksRepairs, []Check{AwaitReplicas}),
		DownRepair:      slices.Concat(blocksRepairs, []Check{AwaitNodes}),
		JointRepair:     slices.Concat(blocksRepairs, []Check{AwaitReplicas, AwaitNodes}),
		PlannedOutage:   unneededByOutages,
		ResumedOutage:   slices.Concat(unneededByOutages, []Check{AwaitHealth}),
		FinishedOutage:  slices.Concat(unneededByOutages, blocksRepairs),
	}
)

// Skips reports whether the class is exempt from a check.
func (c Class) Skips(check Check) bool { return slices.Contains(skipped[c], check) }

// IsRepair reports whether the targets are down or sick, or the database may need the action.
func (c Class) IsRepair() bool {
	return slices.Contains([]Class{DownReadReplica, Recovery, SickRepair, DownRepair, JointRepair, FinishedOutage}, c)
}
