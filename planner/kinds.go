package planner

import "quorate.dev/quorate/regions"

// Kind is what a step does. The set of kinds is closed, and part of the format of saved plans.
type Kind string

// The kinds of steps. The table below says what is true of each.
const (
	KindNamespace   Kind = "namespace"   // create a namespace
	KindApply       Kind = "apply"       // server-side apply of a cluster's objects
	KindCredentials Kind = "credentials" // let the name server inside one cluster watch the others
	KindDNS         Kind = "dns"         // publish record changes
	KindVerifyDNS   Kind = "verify-dns"  // the name servers answer rightly for every named replica
	KindInit        Kind = "init"        // initialise the database, once
	KindPartition   Kind = "partition"   // move a StatefulSet's partition: update one replica, or hold all
	KindReplace     Kind = "replace"     // delete pods that are down, so that the controller creates them again
	KindRestart     Kind = "restart"     // delete the pod of a replica that people want restarted
	KindWait        Kind = "wait"        // wait for replicas to be running or ready
	KindProbe       Kind = "probe"       // the database's own health, over all clusters
	KindSoak        Kind = "soak"        // stay healthy for a while
	KindScale       Kind = "scale"       // raise a StatefulSet's replicas
	KindRetire      Kind = "retire"      // delete objects that are no longer in the overlay
	KindHook        Kind = "hook"        // run a hook; each hook has a row of its own
	KindApprove     Kind = "approve"     // wait for somebody's approval
	KindFault       Kind = "fault"       // break something, for a drill
	KindHeal        Kind = "heal"        // end the fault
	KindStop        Kind = "stop"        // delete StatefulSets, and wait until their replicas have ended
	KindErase       Kind = "erase"       // delete the data, and what is needed to come back to it
	KindLeave       Kind = "leave"       // end the replicas of a region in good order, and keep their disks
	KindList        Kind = "list"        // write what replicas with empty disks are told: found the database, or stay out
	KindJoin        Kind = "join"        // tell the database of a new member, start it, and give it its vote
	KindRemove      Kind = "remove"      // take members out of the database; their pods stay
	KindRecall      Kind = "recall"      // let members stay that were leaving
	KindShrink      Kind = "shrink"      // lower a StatefulSet's replicas by one that is no member, and keep its disk aside
	KindGiveUp      Kind = "give-up"     // put on record which member and which disk of a replica are replaced
	KindDisk        Kind = "disk"        // keep a replica's disk aside, so that it gets an empty one
	KindExpel       Kind = "expel"       // take the members of leaving clusters out of the database, where none of them runs
	KindWithdraw    Kind = "withdraw"    // delete what quorate made in a cluster that leaves, but for its disks
	KindForget      Kind = "forget"      // take that cluster off the records of the others
	KindDiscard     Kind = "discard"     // delete disks that replicas have given up
	KindReach       Kind = "reach"       // the replicas reach one another under the names that they are about to get
	KindGrow        Kind = "grow"        // enlarge a volume, and wait until its file system has grown
	KindRemount     Kind = "remount"     // restart a replica whose volumes grow only while they are not mounted
	KindRemake      Kind = "remake"      // make a StatefulSet anew around its pods, with other volume templates
)

// The hooks of a step.
const (
	HookClusterID   = "clusterID"   // reads the database's own ID, and records it
	HookReplication = "replication" // gives the data as many voters as the promises need
	// HookCertificates issues the certificates of a cluster's replicas.
	HookCertificates = "certificates"
	HookSettings     = "settings"  // changes settings of the database that nobody has set yet
	HookHold         = "hold"      // keeps the data at the version that it has, so that an upgrade can be taken back
	HookUpdated      = "updated"   // records when the last replica was updated, while the data is still kept at its version
	HookFinalize     = "finalize"  // lets the data move to the version that all replicas run
	HookEvacuated    = "evacuated" // records that the replicas of a region stay away
	HookRestored     = "restored"  // records that they may come back
	HookRebuilt      = "rebuilt"   // records that a cluster was rebuilt
	HookDisarm       = "disarm"    // has a database that was full take writes again
	HookPlacement    = "placement" // waits until no range would lose its quorum with one region
	HookReload       = "reload"    // has replicas read the certificates that people have renewed
	HookScaleIn      = "scaleIn"   // records the scale-in protection setting and the approved removal
	// HookRestart records which pods are to be restarted, and HookRestarted that all of them are.
	HookRestart   = "restart"
	HookRestarted = "restarted"
)

const comesBackNew = "a decommissioned member can rejoin only as a new member with an empty volume"

// kinds has one row for each kind of step. If a kind has several, the first that fits the payload applies.
var kinds = [...]Traits{ //nolint:gochecknoglobals // constant
	{Kind: KindNamespace, needs: []need{needsObjects}, First: true},
	{Kind: KindApply, only: func(p Payload) bool { return len(p.TakeOver) > 0 }, Overlay: true, Undo: undoTakeOver},
	{Kind: KindApply, Overlay: true, Undo: undoChange},
	{Kind: KindCredentials},
	{Kind: KindDNS}, // no plan has it yet
	{Kind: KindVerifyDNS},
	{Kind: KindReach, needs: []need{needsTargets}, Serves: true},
	{Kind: KindInit, needs: []need{needsTarget}, Everywhere: true, Initialises: true},
	{
		Kind: KindPartition, only: func(p Payload) bool { return p.Ordinal != nil }, needs: []need{needsPool, needsPartition, needsTarget},
		Replicas: Restarts, Renews: true, Backup: true, Undo: undoUpdate,
	},
	{
		Kind: KindPartition, only: func(p Payload) bool { return p.Release }, needs: []need{needsPool, needsPartition}, Renews: true,
		Undo: undoRelease,
	},
	{
		Kind: KindPartition, only: func(p Payload) bool { return p.TakeBack }, needs: []need{needsPool, needsPartition}, Renews: true,
		Undo: undoHold,
	},
	{Kind: KindPartition, needs: []need{needsPool, needsPartition}, Renews: true},
	{
		Kind: KindReplace, only: func(p Payload) bool { return p.LoseDisk }, needs: []need{needsPool, needsTargets}, Replicas: Restarts,
		Destroys: true, Final: "the data on the old volume is discarded", News: regions.ChangeRepaired,
	},
	{Kind: KindReplace, needs: []need{needsPool, needsTargets}, Replicas: Restarts, News: regions.ChangeRepaired},
	{Kind: KindRestart, needs: []need{needsTarget}, Replicas: Restarts, AsTheyWere: true, Named: true},
	{Kind: KindWait, Replicas: Looks, Whole: true},
	{Kind: KindProbe, needs: []need{needsDuration}, Replicas: Looks, Serves: true, Gate: true, Beside: "gate"},
	{Kind: KindSoak, needs: []need{needsDuration}, Replicas: Looks, Serves: true, Soaks: true, Beside: "soak"},
	{
		Kind: KindScale, only: Payload.grows, needs: []need{needsPool, needsReplicas}, Replicas: Adds,
		Undo: undoUpdate, Open: "data replication",
	},
	{Kind: KindScale, needs: []need{needsPool, needsReplicas}, Replicas: Adds},
	{Kind: KindRetire, needs: []need{needsObjects}, DeletesObjects: true, Undo: undoChange},
	{Kind: KindHook, Hook: HookClusterID},
	{Kind: KindHook, Hook: HookReplication, Open: "data replication", settings: voterSetting},
	{Kind: KindHook, Hook: HookPlacement, Open: "data replication"},
	{Kind: KindHook, Hook: HookReload, needs: []need{needsTargets}, Serves: true},
	{Kind: KindHook, Hook: HookCertificates, News: regions.ChangeCertificates},
	{Kind: KindHook, Hook: HookSettings, Serves: true, settings: unsetSettings},
	{Kind: KindHook, Hook: HookHold, Serves: true, settings: keptVersion},
	{Kind: KindHook, Hook: HookUpdated},
	{Kind: KindHook, Hook: HookFinalize, only: func(p Payload) bool { return p.Back }, settings: releasedVersion},
	{
		Kind: KindHook, Hook: HookFinalize, Final: "returning to the previous version requires restoring a backup",
		News: regions.ChangeFinalized,
		Open: "data migrations", settings: releasedVersion,
	},
	{Kind: KindHook, Hook: HookEvacuated, Undo: undoEvacuate, News: regions.ChangeEvacuated},
	{Kind: KindHook, Hook: HookRestored, BringsBack: true, Undo: undoRestore, News: regions.ChangeRestored},
	{Kind: KindHook, Hook: HookRebuilt, News: regions.ChangeRebuilt},
	{Kind: KindHook, Hook: HookDisarm, News: regions.ChangeDisarmed},
	{Kind: KindHook, Hook: HookScaleIn, Everywhere: true},
	{Kind: KindHook, Hook: HookRestart, Serves: true, Everywhere: true, News: regions.ChangeRestarted},
	{
		Kind: KindHook, Hook: HookRestarted, AsTheyWere: true, Everywhere: true, Completes: true, News: regions.ChangeRestarted,
	},
	{Kind: KindHook, needs: []need{needsHook}}, // of another version of quorate
	{Kind: KindApprove},                        // no plan has it yet
	{
		Kind: KindFault, needs: []need{needsTargets, needsFault}, Replicas: Restarts, Calm: true, Backup: true, Rights: "drill",
		News: regions.ChangeDrilled,
	},
	{Kind: KindHeal, BringsBack: true, Whole: true},
	{
		Kind: KindStop, needs: []need{needsObjects}, Replicas: Ends, Destroys: true, DeletesObjects: true, End: "terminate",
		Undo: undoDestroy,
	},
	{
		Kind: KindErase, needs: []need{needsObjects}, Erases: true, Destroys: true, DeletesObjects: true, Rights: "destroy-data",
		Final: "the data can only be recovered from a backup",
	},
	{Kind: KindLeave, Replicas: Ends, Calm: true, End: "stop (PVCs are kept)", Undo: undoEvacuate},
	{
		Kind: KindDiscard, needs: []need{needsDiscards}, AsTheyWere: true, Completes: true, News: regions.ChangeDiscarded,
		Destroys: true, Final: "the data on deleted volumes cannot be recovered",
	},
	{
		Kind: KindGrow, needs: []need{needsTarget, needsClaim}, Resizes: true, News: regions.ChangeStorage, Open: "volume expansion",
		Final: "volumes cannot shrink",
	},
	{Kind: KindRemount, needs: []need{needsPool, needsTarget}, Replicas: Restarts, Named: true, Resizes: true, Orphans: true},
	{Kind: KindRemake, needs: []need{needsPool}, Resizes: true, Orphans: true, News: regions.ChangeStorage, Undo: undoChange},
	{Kind: KindList, News: regions.ChangeListed},
	{
		Kind: KindJoin, only: Payload.replaces, needs: joinNeeds(), Replicas: Adds, Counts: true, AsTheyWere: true,
		News: regions.ChangeReplaced,
	},
	{Kind: KindJoin, needs: joinNeeds(), Replicas: Adds, Counts: true, Undo: undoUpdate},
	{
		Kind: KindRemove, only: Payload.replaces, needs: []need{needsTarget}, Replicas: Regroups, Counts: true, AsTheyWere: true,
		News: regions.ChangeReplaced,
	},
	{
		Kind: KindRemove, needs: []need{needsTargets}, Replicas: Regroups, Counts: true, Removes: true, Backup: true, Everywhere: true,
		Final: comesBackNew,
	},
	{Kind: KindRecall, needs: []need{needsTargets}, Replicas: Regroups, Undo: undoChange, News: regions.ChangeRecalled},
	{
		Kind: KindShrink, needs: []need{needsPool, needsReplicas, needsTarget}, Replicas: Ends, Removes: true, KeepsDisks: true,
	},
	{
		Kind: KindGiveUp, needs: []need{needsTarget}, AsTheyWere: true, Named: true, News: regions.ChangeReplaced,
		Final: "the old volume is retained, but a replica cannot use it to rejoin the database",
	},
	{
		Kind: KindDisk, needs: []need{needsPool, needsTarget}, Replicas: Restarts, AsTheyWere: true, Named: true, KeepsDisks: true,
		News: regions.ChangeReplaced,
	},
	{Kind: KindExpel, needs: []need{needsLeavers}, Replicas: Regroups, Counts: true, Everywhere: true, Final: comesBackNew},
	{Kind: KindWithdraw, needs: []need{needsObjects}, Destroys: true, DeletesObjects: true},
	{Kind: KindForget, Everywhere: true, News: regions.ChangeLeft, Final: "a removed cluster can only be added again as a new cluster"},
}
