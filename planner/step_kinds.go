package planner

import "quorate.dev/quorate/regions"

// Kind is the type of a step. The set of kinds is closed, and is part of the saved plan format.
type Kind string

// The step kinds. Their traits are in traitsTable.
const (
	KindNamespace           Kind = "namespace"   // create a namespace
	KindApply               Kind = "apply"       // server-side apply of a cluster's objects
	KindCredentials         Kind = "credentials" // give an in-cluster DNS server tokens for the other clusters
	KindDNS                 Kind = "dns"         // publish record changes
	KindVerifyDNS           Kind = "verify-dns"  // wait until the DNS servers return the replicas' addresses
	KindInit                Kind = "init"        // initialise the database, once
	KindPartition           Kind = "partition"   // set a StatefulSet's partition: update one replica, or pin it
	KindRecreatePod         Kind = "replace"     // delete pods that are down, so that the controller recreates them
	KindRestart             Kind = "restart"     // restart a replica at the user's request
	KindWait                Kind = "wait"        // wait for replicas to be running or ready
	KindHealthCheck         Kind = "probe"       // check database health in all clusters
	KindSoak                Kind = "soak"        // check that all replicas stay ready for a duration
	KindScale               Kind = "scale"       // raise a StatefulSet's replicas
	KindPrune               Kind = "retire"      // delete objects that are no longer in the overlay
	KindHook                Kind = "hook"        // run a hook; each hook has a row of its own
	KindApprove             Kind = "approve"     // wait for an approval
	KindFault               Kind = "fault"       // inject a drill's failure
	KindHeal                Kind = "heal"        // recover from the injected failure
	KindStop                Kind = "stop"        // delete StatefulSets, and wait for their pods to terminate
	KindDeleteData          Kind = "erase"       // delete the PVCs, certificates and state ConfigMap
	KindEvacuate            Kind = "leave"       // stop a region's replicas gracefully, and keep their PVCs
	KindMemberList          Kind = "list"        // write the member list, which enables or disables bootstrap
	KindJoin                Kind = "join"        // add a learner, start its pod, and promote it to voter
	KindDecommission        Kind = "remove"      // remove members from the database, but not their pods
	KindCancelRemoval       Kind = "recall"      // cancel the removal of members
	KindScaleDown           Kind = "shrink"      // delete the pod of a decommissioned member, and retain its PVC
	KindMarkForReplacement  Kind = "give-up"     // record which member and volume of a replica are replaced
	KindReplaceVolume       Kind = "disk"        // retain a replica's volume, and give the replica an empty one
	KindForceRemoveMembers  Kind = "expel"       // remove the members of removed clusters in which none runs
	KindUninstallCluster    Kind = "withdraw"    // delete quorate's objects in a removed cluster, except its volumes
	KindUnregisterCluster   Kind = "forget"      // delete a removed cluster from the other state ConfigMaps
	KindDeleteRetainedPVCs  Kind = "discard"     // delete retained PVCs
	KindCheckConnectivity   Kind = "reach"       // check that replicas reach each other by their new DNS names
	KindExpandPVC           Kind = "grow"        // expand a PVC, and wait for the file system resize
	KindRemount             Kind = "remount"     // restart a replica whose volumes cannot be expanded online
	KindRecreateStatefulSet Kind = "remake"      // recreate a StatefulSet without deleting its pods
	KindRecordRestore       Kind = "restore"     // record the next phase of a restore in every cluster
	KindStageVolumes        Kind = "stage"       // restore the data onto staging PVCs, and verify it
	KindStopReplicas        Kind = "halt"        // retain a cluster's PVs, and stop all its replicas
	KindDetachVolumes       Kind = "detach"      // move a stopped cluster's PVs to retained PVCs
	KindAttachVolumes       Kind = "attach"      // give staged or retained PVs the replicas' PVC names
	KindResetLock           Kind = "relock"      // make the remaining clusters the lock quorum
)

// KindSwitchover transfers leadership to its target if Payload.IsRequested is set, and otherwise to a preferred region.
const KindSwitchover Kind = "switchover"

// KindRestartServer restarts the database process in a running pod, for a changed parameter.
const KindRestartServer Kind = "restart-server"

// KindRestartPod restarts a member that runs without a fix in the profile's scripts.
const KindRestartPod Kind = "restart-pod"

// KindDropTombstone deletes the tombstone of a removed cluster from the state ConfigMaps.
const KindDropTombstone Kind = "drop-tombstone"

// The step kinds that a profile puts before the removal of a member.
const (
	KindDrainMember Kind = "drain"       // move a member's data to the other members
	KindStopMember  Kind = "stop-member" // stop a member's pod, and leave its PVC alone
)

// The step kinds for the replicas' load balancer Services.
const (
	KindCreateLoadBalancers Kind = "create-load-balancers" // create Services, accept their addresses, and make them select their pods
	KindUpdateLoadBalancer  Kind = "update-load-balancer"  // change the settings of a Service that is in use
	KindSwitchDNS           Kind = "switch-dns"            // point a replica's DNS name to its load balancer or to its pod IP
	KindDeleteLoadBalancers Kind = "delete-load-balancers" // delete Services, and wait until they are gone
)

// The hooks of a KindHook step.
const (
	HookClusterID   = "clusterID"   // records the database ID
	HookReplication = "replication" // raises the replication factor to survive.voters
	// HookCertificates issues the certificates of a cluster's replicas.
	HookCertificates        = "certificates"
	HookSettings            = "settings"  // configures unset database settings
	HookBlockFinalization   = "hold"      // pins the data version, so that an upgrade can be rolled back
	HookStartRollbackWindow = "updated"   // records when the last replica was updated
	HookFinalize            = "finalize"  // upgrades the data to the version that all replicas run
	HookEvacuated           = "evacuated" // marks a region as evacuated
	HookRestored            = "restored"  // marks a region as restored
	HookRebuilt             = "rebuilt"   // records that a cluster was rebuilt
	HookDisarm              = "disarm"    // clears a quota or corruption alarm
	HookPlacement           = "placement" // waits until every range tolerates the loss of a region
	HookReload              = "reload"    // reloads certificates that the user has renewed
	HookScaleIn             = "scaleIn"   // records the scale-in protection setting and the approved removal
	HookOwner               = "owner"     // records the owner ID of a Terraform state
	HookAcceptID            = "acceptID"  // replaces the recorded database ID
	// HookLeaderRegions records spec.preferredLeaderRegions. Payload.IsRequested is set if the user has changed the field.
	HookLeaderRegions = "leaderRegions"
	// HookConfigure stores spec.parameters and spec.clientAuthentication in the database. HookConfigured checks that no restart is pending.
	HookConfigure  = "configure"
	HookConfigured = "configured"
	// HookBackup takes a backup in the archive, and HookPromote initialises a recovered database.
	HookBackup  = "backup"
	HookPromote = "promote"
	// HookCheckImage runs the profile's upgrade.imageCheck, and HookSecret writes its generatedSecrets.
	HookCheckImage = "checkImage"
	HookSecret     = "secret"
	// HookCheckRepository runs the profile's archive.check in each of Payload.Peers. Payload.Pool is set if only an update needs that.
	HookCheckRepository = "checkRepository"
	// HookScripts updates and tests the ConfigMap with the profile's scripts, in one cluster at a time.
	HookScripts = "scripts"
	// HookProxies waits until a cluster's proxies have loaded their configuration, and meet Payload.Condition.
	HookProxies = "proxies"
	// HookWebhook issues the credentials of a cluster's eviction webhook or, with a Payload.Condition, waits until the API server calls it.
	HookWebhook = "webhook"
	// HookScheduleTokens gives a cluster's Payload.Tasks new tokens for Payload.Peers.
	HookScheduleTokens = "scheduleTokens"
	// HookAccounts reconciles spec.databases, spec.roles and the connection Secrets or, with Payload.Trust, only the Secrets' CA bundle.
	HookAccounts = "accounts"
	// HookImport starts, cuts over or aborts an import.
	HookImport = "import"
	// HookApproveProfile records the digest of a directory profile.
	HookApproveProfile = "approveProfile"
	// HookRestart records which pods to restart, and HookRestarted marks the restart as complete.
	HookRestart   = "restart"
	HookRestarted = "restarted"
)

const reasonDecommissionIrreversible = "a decommissioned member can rejoin only as a new member with an empty volume"

// traitsTable has at least one row per step kind. The first row that matches the payload applies.
var traitsTable = [...]Traits{ //nolint:gochecknoglobals // constant
	{Kind: KindNamespace, requirements: []payloadRequirement{requireObjects}, First: true},
	{Kind: KindApply, matches: func(p Payload) bool { return len(p.TakeOver) > 0 }, Overlay: true, Undo: undoTakeOwnership},
	{Kind: KindApply, Overlay: true, Undo: undoTopologyChange},
	{Kind: KindCredentials},
	{Kind: KindDNS}, // not used by any plan yet
	{Kind: KindVerifyDNS},
	{Kind: KindCheckConnectivity, requirements: []payloadRequirement{requireTargets}, IsAuxiliary: true},
	{Kind: KindInit, requirements: []payloadRequirement{requireOneTarget}, Everywhere: true, Initialises: true},
	{
		Kind: KindPartition, matches: Payload.isBatch, requirements: []payloadRequirement{requirePool, requirePartition},
		Replicas: EffectRestarts, RestartsTogether: true, UsesLatestTemplate: true, Backup: true, Undo: undoUpdate,
	},
	{
		Kind: KindPartition, matches: func(p Payload) bool { return p.Ordinal != nil }, requirements: []payloadRequirement{
			requirePool,
			requirePartition, requireOneTarget,
		},
		Replicas: EffectRestarts, UsesLatestTemplate: true, Backup: true, Undo: undoUpdate,
	},
	{
		Kind: KindPartition, matches: func(p Payload) bool { return p.Release }, requirements: []payloadRequirement{
			requirePool,
			requirePartition,
		}, UsesLatestTemplate: true,
		Undo: undoPartitionRelease,
	},
	{
		Kind: KindPartition, matches: func(p Payload) bool { return p.Undo }, requirements: []payloadRequirement{
			requirePool,
			requirePartition,
		}, UsesLatestTemplate: true,
		Undo: undoPartitionPin,
	},
	{Kind: KindPartition, requirements: []payloadRequirement{requirePool, requirePartition}, UsesLatestTemplate: true},
	{
		Kind: KindRecreatePod, matches: func(p Payload) bool { return p.DiscardVolume }, requirements: []payloadRequirement{
			requirePool,
			requireTargets,
		}, Replicas: EffectRestarts,
		Destroys: true, Final: "the data on the old volume is discarded", HistoryChange: regions.ChangeRepaired,
	},
	{
		Kind: KindRecreatePod, requirements: []payloadRequirement{requirePool, requireTargets}, Replicas: EffectRestarts,
		HistoryChange: regions.ChangeRepaired,
	},
	{
		Kind: KindRestart, requirements: []payloadRequirement{requireOneTarget}, Replicas: EffectRestarts, KeepsTemplate: true,
		HasNamedTargets: true,
	},
	{
		Kind: KindRestartServer, requirements: []payloadRequirement{requireOneTarget}, Replicas: EffectRestarts,
		HistoryChange: regions.ChangeConfiguration,
	},
	{
		Kind: KindRestartPod, requirements: []payloadRequirement{requireOneTarget}, Replicas: EffectRestarts, Backup: true,
		HistoryChange: regions.ChangeRestarted,
	},
	{Kind: KindWait, Replicas: EffectChecks, LeavesReady: true},
	{
		Kind: KindHealthCheck, requirements: []payloadRequirement{requireDuration}, Replicas: EffectChecks, IsAuxiliary: true,
		IsHealthCheck: true,
		InlineLabel:   "gate",
	},
	{
		Kind: KindSoak, requirements: []payloadRequirement{requireDuration}, Replicas: EffectChecks, IsAuxiliary: true, Soaks: true,
		InlineLabel: "soak",
	},
	{
		Kind: KindScale, matches: Payload.isScaleUp, requirements: []payloadRequirement{requirePool, requireReplicas}, Replicas: EffectAdds,
		Undo: undoUpdate, UnboundedWork: "data replication",
	},
	{Kind: KindScale, requirements: []payloadRequirement{requirePool, requireReplicas}, Replicas: EffectAdds},
	{Kind: KindPrune, requirements: []payloadRequirement{requireObjects}, DeletesObjects: true, Undo: undoTopologyChange},
	{Kind: KindHook, Hook: HookClusterID},
	{Kind: KindHook, Hook: HookAcceptID, KeepsTemplate: true, Everywhere: true, HistoryChange: regions.ChangeDatabaseID},
	{
		Kind: KindHook, Hook: HookReplication, ManagesDatabase: true, UnboundedWork: "data replication",
		settingChanges: replicationSettingChange,
	},
	{Kind: KindHook, Hook: HookPlacement, ManagesDatabase: true, UnboundedWork: "data replication"},
	{Kind: KindHook, Hook: HookReload, requirements: []payloadRequirement{requireTargets}, IsAuxiliary: true},
	{Kind: KindHook, Hook: HookCertificates, HistoryChange: regions.ChangeCertificates},
	{Kind: KindHook, Hook: HookSettings, ManagesDatabase: true, IsAuxiliary: true, settingChanges: changesForUnsetSettings},
	{Kind: KindHook, Hook: HookBlockFinalization, ManagesDatabase: true, IsAuxiliary: true, settingChanges: pinVersionSettingChange},
	{Kind: KindHook, Hook: HookStartRollbackWindow, ManagesDatabase: true},
	{
		Kind: KindHook, Hook: HookFinalize, ManagesDatabase: true, matches: func(p Payload) bool { return p.IsRevert },
		settingChanges: unpinVersionSettingChange,
	},
	{
		Kind: KindHook, Hook: HookFinalize, ManagesDatabase: true, Final: "returning to the previous version requires restoring a backup",
		HistoryChange: regions.ChangeFinalized,
		UnboundedWork: "data migrations", settingChanges: unpinVersionSettingChange,
	},
	{Kind: KindHook, Hook: HookEvacuated, Undo: undoEvacuate, HistoryChange: regions.ChangeEvacuated},
	{Kind: KindHook, Hook: HookRestored, RestoresReplicas: true, Undo: undoRegionRestore, HistoryChange: regions.ChangeRestored},
	{Kind: KindHook, Hook: HookRebuilt, HistoryChange: regions.ChangeRebuilt},
	{Kind: KindHook, Hook: HookDisarm, ManagesDatabase: true, HistoryChange: regions.ChangeAlarmDisarmed},
	{
		Kind: KindHook, Hook: HookApproveProfile, matches: func(p Payload) bool { return p.IsRequested }, Everywhere: true,
		KeepsTemplate: true,
		HistoryChange: regions.ChangeProfile,
	},
	{Kind: KindHook, Hook: HookApproveProfile, Everywhere: true, HistoryChange: regions.ChangeProfile},
	{Kind: KindHook, Hook: HookOwner, Everywhere: true, KeepsTemplate: true, Completes: true},
	{
		Kind: KindHook, Hook: HookLeaderRegions, matches: func(p Payload) bool { return p.IsRequested },
		HistoryChange: regions.ChangeLeaderRegions,
	},
	{Kind: KindHook, Hook: HookLeaderRegions},
	{
		Kind: KindHook, Hook: HookConfigure, matches: func(p Payload) bool { return p.LowersRetention }, Everywhere: true,
		HistoryChange:  regions.ChangeConfiguration,
		Final:          "the next backup deletes the backups and the log that are older than the new retention",
		settingChanges: configurationSettingChanges,
	},
	{
		Kind: KindHook, Hook: HookConfigure, Everywhere: true, HistoryChange: regions.ChangeConfiguration, Undo: undoUpdate,
		settingChanges: configurationSettingChanges,
	},
	{Kind: KindHook, Hook: HookConfigured},
	{Kind: KindHook, Hook: HookAccounts, matches: func(p Payload) bool { return p.Trust }, Everywhere: true},
	{
		Kind: KindHook, Hook: HookAccounts, matches: func(p Payload) bool { return p.Role != "" }, Everywhere: true, KeepsTemplate: true,
		Completes: true, HistoryChange: regions.ChangeAccounts, Final: "the previous password stops working",
		settingChanges: accountsSettingChanges,
	},
	{Kind: KindHook, Hook: HookAccounts, Everywhere: true, HistoryChange: regions.ChangeAccounts, settingChanges: accountsSettingChanges},
	{Kind: KindHook, Hook: HookBackup, UnboundedWork: "the backup"},
	{Kind: KindHook, Hook: HookPromote, Everywhere: true, RBACMode: "restore", UnboundedWork: "replaying the log"},
	{
		Kind: KindHook, Hook: HookImport, KeepsTemplate: true, Everywhere: true, Completes: true, HistoryChange: regions.ChangeImport,
		UnboundedWork: "the import",
	},
	{Kind: KindHook, Hook: HookCheckImage, requirements: []payloadRequirement{requirePool}, IsAuxiliary: true, TestsInPod: true},
	{Kind: KindHook, Hook: HookCheckRepository, matches: func(p Payload) bool { return p.Pool != "" }, IsAuxiliary: true, TestsInPod: true},
	{Kind: KindHook, Hook: HookCheckRepository, TestsInPod: true},
	{Kind: KindHook, Hook: HookSecret, Everywhere: true},
	{
		Kind: KindHook, Hook: HookScripts, Everywhere: true, HistoryChange: regions.ChangeObjects,
		UnboundedWork: "the kubelets' update of the files",
		TestsInPod:    true,
	},
	{Kind: KindHook, Hook: HookProxies, UnboundedWork: "the kubelets' update of the files", TestsInPod: true},
	{Kind: KindHook, Hook: HookWebhook, UnboundedWork: "the start of the webhook's pods"},
	{Kind: KindHook, Hook: HookScheduleTokens},
	{Kind: KindHook, Hook: HookScaleIn, Everywhere: true},
	{Kind: KindHook, Hook: HookRestart, IsAuxiliary: true, Everywhere: true, HistoryChange: regions.ChangeRestarted},
	{
		Kind: KindHook, Hook: HookRestarted, KeepsTemplate: true, Everywhere: true, Completes: true, HistoryChange: regions.ChangeRestarted,
	},
	{Kind: KindHook, requirements: []payloadRequirement{requireHook}}, // a hook from another version of quorate
	{Kind: KindApprove}, // not used by any plan yet
	{
		Kind: KindFault, requirements: []payloadRequirement{requireTargets, requireFault}, Replicas: EffectRestarts, IsPlannedOutage: true,
		Backup: true, RBACMode: "drill",
		HistoryChange: regions.ChangeDrilled,
	},
	{
		Kind: KindSwitchover, matches: func(p Payload) bool { return p.IsRequested }, requirements: []payloadRequirement{requireOneTarget},
		KeepsTemplate: true, Everywhere: true, Completes: true, HistoryChange: regions.ChangeLeader, MovesLeader: true,
	},
	{Kind: KindSwitchover, MovesLeader: true},
	{Kind: KindHeal, RestoresReplicas: true, LeavesReady: true},
	{
		Kind: KindStop, requirements: []payloadRequirement{requireObjects}, Replicas: EffectStops, Destroys: true, DeletesObjects: true,
		StopVerb: "terminate",
		Undo:     undoDestroy,
	},
	{
		Kind: KindDeleteData, requirements: []payloadRequirement{requireObjects}, Erases: true, Destroys: true, DeletesObjects: true,
		RBACMode: "destroy-data",
		Final:    "the data can only be recovered from a backup",
	},
	{Kind: KindEvacuate, Replicas: EffectStops, IsPlannedOutage: true, StopVerb: "stop (PVCs are kept)", Undo: undoEvacuate},
	{
		Kind: KindDeleteRetainedPVCs, requirements: []payloadRequirement{requireVolumesToDelete}, KeepsTemplate: true, Completes: true,
		HistoryChange: regions.ChangeVolumesDeleted,
		Destroys:      true, Final: "the data on deleted volumes cannot be recovered",
	},
	{
		Kind: KindExpandPVC, requirements: []payloadRequirement{requireOneTarget, requirePVCAndSize}, Resizes: true,
		HistoryChange: regions.ChangeStorage, UnboundedWork: "volume expansion",
		Final: "volumes cannot shrink",
	},
	{
		Kind: KindRemount, requirements: []payloadRequirement{requirePool, requireOneTarget}, Replicas: EffectRestarts,
		HasNamedTargets: true,
		Resizes:         true, Orphans: true,
	},
	{
		Kind: KindRecreateStatefulSet, requirements: []payloadRequirement{requirePool}, Resizes: true, Orphans: true,
		HistoryChange: regions.ChangeStorage, Undo: undoTopologyChange,
	},
	{Kind: KindMemberList, HistoryChange: regions.ChangeMemberList},
	{
		Kind: KindJoin, matches: Payload.isReplacement, requirements: joinStepRequirements(), Replicas: EffectAdds,
		ChangesMemberCount: true,
		KeepsTemplate:      true,
		HistoryChange:      regions.ChangeReplaced,
	},
	{Kind: KindJoin, requirements: joinStepRequirements(), Replicas: EffectAdds, ChangesMemberCount: true, Undo: undoUpdate},
	{
		Kind: KindDecommission, matches: Payload.isReplacement, requirements: []payloadRequirement{requireOneTarget},
		Replicas: EffectChangesMembership, ChangesMemberCount: true, KeepsTemplate: true,
		HistoryChange: regions.ChangeReplaced,
	},
	{
		Kind: KindDecommission, requirements: []payloadRequirement{requireTargets}, Replicas: EffectChangesMembership,
		ChangesMemberCount: true,
		Removes:            true, Backup: true, Everywhere: true,
		Final: reasonDecommissionIrreversible,
	},
	{
		Kind: KindDrainMember, requirements: []payloadRequirement{requireOneTarget}, Replicas: EffectChangesMembership,
		PreparesRemoval: true, Backup: true, Everywhere: true,
	},
	{
		Kind: KindStopMember, requirements: []payloadRequirement{requirePool, requireReplicas, requireOneTarget}, Replicas: EffectStops,
		PreparesRemoval: true, Backup: true, Everywhere: true,
	},
	{
		Kind: KindCancelRemoval, requirements: []payloadRequirement{requireTargets}, Replicas: EffectChangesMembership,
		Undo:          undoTopologyChange,
		HistoryChange: regions.ChangeRemovalCancelled,
	},
	{
		Kind: KindScaleDown, matches: func(p Payload) bool { return p.ReadReplica }, Replicas: EffectStops, Undo: undoTopologyChange,
		requirements: []payloadRequirement{requirePool, requireReplicas, requireOneTarget},
	},
	{
		Kind: KindScaleDown, requirements: []payloadRequirement{requirePool, requireReplicas, requireOneTarget}, Replicas: EffectStops,
		Removes: true, RetainsVolumes: true,
	},
	{
		Kind: KindMarkForReplacement, requirements: []payloadRequirement{requireOneTarget}, KeepsTemplate: true, HasNamedTargets: true,
		HistoryChange: regions.ChangeReplaced,
		Final:         "the old volume is retained, but a replica cannot use it to rejoin the database",
	},
	{
		Kind: KindReplaceVolume, requirements: []payloadRequirement{requirePool, requireOneTarget}, Replicas: EffectRestarts,
		KeepsTemplate: true, HasNamedTargets: true, RetainsVolumes: true,
		HistoryChange: regions.ChangeReplaced,
	},
	{
		Kind: KindForceRemoveMembers, requirements: []payloadRequirement{requireRemovedClusters}, Replicas: EffectChangesMembership,
		ChangesMemberCount: true, Everywhere: true, Final: reasonDecommissionIrreversible,
	},
	{
		Kind: KindDropTombstone, matches: func(p Payload) bool { return p.CleanedUp }, Everywhere: true, KeepsTemplate: true,
		HistoryChange: regions.ChangeClusterCleanedUp, Final: "the cluster's replicas can only return as new members with empty volumes",
	},
	{
		Kind: KindDropTombstone, Everywhere: true, KeepsTemplate: true, HistoryChange: regions.ChangeTombstoneDropped,
		Final: "quorate can no longer clean up the cluster",
	},
	{Kind: KindUninstallCluster, requirements: []payloadRequirement{requireObjects}, Destroys: true, DeletesObjects: true},
	{
		Kind: KindUnregisterCluster, Everywhere: true, HistoryChange: regions.ChangeClusterRemoved,
		Final: "a removed cluster can only be added again as a new cluster",
	},
	{Kind: KindRecordRestore, KeepsTemplate: true, Everywhere: true},
	{Kind: KindStageVolumes, Everywhere: true, RBACMode: "restore", UnboundedWork: "copying the data"},
	{Kind: KindStopReplicas, matches: Payload.isCleanUp, Replicas: EffectStops, KeepsTemplate: true, StopVerb: "stop"},
	{Kind: KindStopReplicas, Replicas: EffectStops, KeepsTemplate: true, RBACMode: "restore", StopVerb: "stop"},
	{Kind: KindDetachVolumes, matches: Payload.isCleanUp, KeepsTemplate: true, MovesVolumes: true},
	{Kind: KindDetachVolumes, KeepsTemplate: true, MovesVolumes: true, RBACMode: "restore"},
	{Kind: KindAttachVolumes, MovesVolumes: true, RBACMode: "restore"},
	{Kind: KindResetLock, KeepsTemplate: true, Everywhere: true},
	{
		Kind: KindCreateLoadBalancers, matches: func(p Payload) bool { return len(p.Targets) > 0 },
		UnboundedWork: "load balancer provisioning",
	},
	{Kind: KindCreateLoadBalancers},
	{
		Kind: KindUpdateLoadBalancer, requirements: []payloadRequirement{requireOneTarget}, Reroutes: true, UpdatesLoadBalancer: true,
		HistoryChange: regions.ChangeLoadBalancers, Undo: undoTopologyChange, UnboundedWork: "load balancer provisioning",
	},
	{Kind: KindSwitchDNS, matches: func(p Payload) bool { return p.IsRevert }, requirements: []payloadRequirement{requireOneTarget}},
	{
		Kind: KindSwitchDNS, requirements: []payloadRequirement{requireOneTarget}, Reroutes: true, SwitchesMode: true, Everywhere: true,
		HistoryChange: regions.ChangeLoadBalancers, Undo: undoTopologyChange,
	},
	{
		Kind: KindDeleteLoadBalancers, matches: func(p Payload) bool { return p.Condition == ConditionReady }, Reroutes: true,
		requirements: []payloadRequirement{requireOneTarget}, HistoryChange: regions.ChangeLoadBalancers, Undo: undoTopologyChange,
		deletesLoadBalancers: true,
	},
	{Kind: KindDeleteLoadBalancers, deletesLoadBalancers: true},
}
