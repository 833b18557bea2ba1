package planner

import "quorate.dev/quorate/regions"

// Kind is the type of a step. The set of kinds is closed, and is part of the saved plan format.
type Kind string

// The step kinds. Their traits are in traitsTable.
const (
	KindNamespace   Kind = "namespace"   // create a namespace
	KindApply       Kind = "apply"       // server-side apply of a cluster's objects
	KindCredentials Kind = "credentials" // give an in-cluster DNS server tokens for the other clusters
	KindDNS         Kind = "dns"         // publish record changes
	KindVerifyDNS   Kind = "verify-dns"  // wait until the DNS servers return the replicas' addresses
	KindInit        Kind = "init"        // initialise the database, once
	KindPartition   Kind = "partition"   // set a StatefulSet's partition: update one replica, or pin it
	KindReplace     Kind = "replace"     // delete pods that are down, so that the controller recreates them
	KindRestart     Kind = "restart"     // restart a replica at the user's request
	KindWait        Kind = "wait"        // wait for replicas to be running or ready
	KindProbe       Kind = "probe"       // check database health in all clusters
	KindSoak        Kind = "soak"        // check that all replicas stay ready for a duration
	KindScale       Kind = "scale"       // raise a StatefulSet's replicas
	KindRetire      Kind = "retire"      // delete objects that are no longer in the overlay
	KindHook        Kind = "hook"        // run a hook; each hook has a row of its own
	KindApprove     Kind = "approve"     // wait for an approval
	KindFault       Kind = "fault"       // inject a drill's failure
	KindHeal        Kind = "heal"        // recover from the injected failure
	KindStop        Kind = "stop"        // delete StatefulSets, and wait for their pods to terminate
	KindErase       Kind = "erase"       // delete the PVCs, certificates and state ConfigMap
	KindLeave       Kind = "leave"       // stop a region's replicas gracefully, and keep their PVCs
	KindList        Kind = "list"        // write the member list, which enables or disables bootstrap
	KindJoin        Kind = "join"        // add a learner, start its pod, and promote it to voter
	KindRemove      Kind = "remove"      // remove members from the database, but not their pods
	KindRecall      Kind = "recall"      // cancel the removal of members
	KindShrink      Kind = "shrink"      // delete the pod of a decommissioned member, and retain its PVC
	KindGiveUp      Kind = "give-up"     // record which member and volume of a replica are replaced
	KindDisk        Kind = "disk"        // retain a replica's volume, and give the replica an empty one
	KindExpel       Kind = "expel"       // remove the members of removed clusters in which none runs
	KindWithdraw    Kind = "withdraw"    // delete quorate's objects in a removed cluster, except its volumes
	KindForget      Kind = "forget"      // delete a removed cluster from the other state ConfigMaps
	KindDiscard     Kind = "discard"     // delete retained PVCs
	KindReach       Kind = "reach"       // check that replicas reach each other by their new DNS names
	KindGrow        Kind = "grow"        // expand a PVC, and wait for the file system resize
	KindRemount     Kind = "remount"     // restart a replica whose volumes cannot be expanded online
	KindRemake      Kind = "remake"      // recreate a StatefulSet without deleting its pods
)

// The hooks of a KindHook step.
const (
	HookClusterID   = "clusterID"   // records the database ID
	HookReplication = "replication" // raises the replication factor to survive.voters
	// HookCertificates issues the certificates of a cluster's replicas.
	HookCertificates = "certificates"
	HookSettings     = "settings"  // configures unset database settings
	HookHold         = "hold"      // pins the data version, so that an upgrade can be rolled back
	HookUpdated      = "updated"   // records when the last replica was updated
	HookFinalize     = "finalize"  // upgrades the data to the version that all replicas run
	HookEvacuated    = "evacuated" // marks a region as evacuated
	HookRestored     = "restored"  // marks a region as restored
	HookRebuilt      = "rebuilt"   // records that a cluster was rebuilt
	HookDisarm       = "disarm"    // clears a quota or corruption alarm
	HookPlacement    = "placement" // waits until every range tolerates the loss of a region
	HookReload       = "reload"    // reloads certificates that the user has renewed
	HookScaleIn      = "scaleIn"   // records the scale-in protection setting and the approved removal
	// HookRestart records which pods to restart, and HookRestarted marks the restart as complete.
	HookRestart   = "restart"
	HookRestarted = "restarted"
)

const comesBackNew = "a decommissioned member can rejoin only as a new member with an empty volume"

// kinds has at least one row per step kind. The first row that matches the payload applies.
var kinds = [...]Traits{ //nolint:gochecknoglobals // constant
	{Kind: KindNamespace, needs: []need{needsObjects}, First: true},
	{Kind: KindApply, only: func(p Payload) bool { return len(p.TakeOver) > 0 }, Overlay: true, Undo: undoTakeOver},
	{Kind: KindApply, Overlay: true, Undo: undoChange},
	{Kind: KindCredentials},
	{Kind: KindDNS}, // not used by any plan yet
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
	{Kind: KindHook, needs: []need{needsHook}}, // a hook from another version of quorate
	{Kind: KindApprove},                        // not used by any plan yet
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
