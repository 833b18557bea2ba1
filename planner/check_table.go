package planner

import (
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/planner/safety/evidence"
)

// safetyCheck is one row of the table of safety checks. The planner evaluates it for every step that has one of the effects, unless an
// exemption applies. The engine repeats it under the lock and after every wait, by building the plan again (CompareWithApproved).
type safetyCheck struct {
	// name is stable: it appears in JSON output, and --assume-safe takes it.
	name string
	// effects selects the steps. everyPlan also selects a plan without steps.
	effects    effects
	exemptions []exemption
	// evidence returns what must be known to evaluate the check for a step, besides the clusters' objects. If it is not known, the
	// result is unknown. It may be nil.
	evidence func(*planState, *Plan, Step) []evidence.Kind
	// evaluate adds a refusal to b if the steps are unsafe.
	evaluate func(ps *planState, b *planBuilder, steps []Step)
	// precondition is set if evaluate ignores the steps, so that an operation may run it before it adds any (checkPreconditions).
	precondition bool
	// beforeStep is set if the engine also evaluates the check immediately before each step's write (StepCheck).
	beforeStep bool
	// waitsOn lists the refusal codes that may pass by themselves. The engine waits for that instead of stopping.
	waitsOn []string
}

// exemption says why a check does not apply to a step. For a precondition, the step may be zero. Package disruption has the exemptions of
// repairs, read replicas and planned outages.
type exemption struct {
	applies func(*Plan, Step) bool
	reason  string
}

// The names of the checks that code refers to.
const (
	checkLockQuorum      = "lock-quorum"
	checkSplitBrain      = "split-brain"
	checkStateKeys       = "state"
	checkQuorum          = string(disruption.Quorum)
	checkHealth          = string(disruption.Health)
	checkNeededReplica   = string(disruption.NeededReplica)
	checkLastCopy        = string(disruption.LastCopy)
	checkBackup          = string(disruption.Backup)
	checkArchiveGap      = "archive-gap"
	checkSlots           = string(disruption.Slots)
	checkVolumeExpansion = "volume-expansion"
	checkUpgradeVersions = "upgrade-path"
	checkDataVersion     = "data-version"
	checkQuota           = "data-quota"
	checkDataHashes      = "data-hashes"
	checkUserSecrets     = "user-secrets"
	checkManifestObjects = "manifests"
	checkPause           = "pause"
	checkLostClusters    = "lost-clusters"
	checkVolumeAtRisk    = "volume-at-risk"
	checkCorruptionAlarm = "corruption-alarm"
	checkGitOpsSuspended = "gitops-suspended"
)

// safetyChecks returns the table, in the order of evaluation. docs/reference/safety-checks.md describes every row.
func safetyChecks() []safetyCheck {
	const changesDatabase = effectTakesDown | effectRemovesMember | effectReleasesVolume | effectIrreversible | effectMovesLeader
	destroy := exemption{isDestroy, "the user has confirmed by name that the whole database stops"}
	recovery := exemption{isRecovery, "a restore or recovery stops all replicas, and must work without a quorum"}
	cleanUp := exemption{isCleanUp, "a tombstoned cluster is no longer part of the database"}
	removed := exemption{stopsRemovedMember, "another region has confirmed that the member is removed"}
	volumesDelete := exemption{deletesRetainedVolumes, "no replica uses a retained volume, which the step verifies"}
	replacesAllData := exemption{isRecovery, "a restore or recovery replaces all members, and starts them with the topology's template"}
	return []safetyCheck{
		{name: "cluster-identity", effects: everyPlan, precondition: true, evaluate: ignoringSteps(refuseWrongClusters)},
		{
			name: checkPause, effects: effectPlannedOutage | effectFinalizes | effectMovesLeader | effectImports, beforeStep: true,
			evaluate: refuseWhilePaused,
		},
		{
			name: "membership-change", effects: changesDatabase | effectReleasesPartition, precondition: true,
			evaluate: ignoringSteps(refuseDuringMembershipChange), exemptions: []exemption{
				{isApply, "an apply finishes or cancels the change"},
				{isReplace, "a replacement may be what the change is waiting for"},
				{isFinalize, "finalizing changes no member"},
				replacesAllData, cleanUp, volumesDelete,
				{isDestroy, "volume-at-risk refuses a destroy while the change can still finish"},
			},
		},
		{
			name: "dropped-clusters", effects: changesDatabase, precondition: true, evaluate: ignoringSteps(refuseDroppedClusters),
			exemptions: []exemption{
				{isApplyOfTopology, "an apply removes the cluster; `topology` refuses if it cannot"},
				{isRecovery, "a restore or recovery requires every cluster to be available or declared lost"},
				{isDestroy, "removing a lost cluster from the topology is the way to destroy the rest"},
				{isCleanUp, "`tombstones` refuses while a removal is unfinished"},
				volumesDelete,
			},
		},
		{name: "steady-state", effects: effectPlannedOutage, precondition: true, evaluate: ignoringSteps(refuseUnlessSteadyState)},
		{
			name: checkLockQuorum, effects: effectAppliesTopology | effectMovesLeader | effectImports, precondition: true,
			evaluate:   whenOnline(refuseUnreachableMajority, refuseLostLockState),
			exemptions: []exemption{{isRecovery, "a restore or recovery needs the Lease of every remaining cluster instead"}},
		},
		{
			name: "topology", effects: effectAppliesTopology, precondition: true, exemptions: []exemption{replacesAllData},
			evaluate: whenOnline(refuseUnknownClusters, refuseRevertToLocalHostnames, refuseStaticMemberListChange,
				refuseRolledBackTemplates, refuseChangedInitialMembers, checkReplicaIdentity, refuseUnsafeMemberChanges,
				refuseInstallationDuringMove, refuseLowerFaultTolerance, refuseReplicasOutsideZones),
		},
		{
			name: checkManifestObjects, effects: effectAppliesTopology, precondition: true,
			evaluate: ignoringSteps(refuseUnsafeManifests, checkManifests, refuseLongMemberNames),
		},
		{name: "dns", effects: effectAppliesTopology, precondition: true, evaluate: ignoringSteps(refuseUnresolvableNames)},
		{name: "certificates", effects: effectAppliesTopology, precondition: true, evaluate: whenOnline(refuseUnsafeTLSChanges)},
		{
			name: "certificate-secret", effects: effectStartsPods | effectPlannedOutage, evaluate: refuseMissingCertificates,
			exemptions: []exemption{
				{isApplyOfTopology, "an apply issues the certificates first"},
				{isRecovery, "a restore or recovery issues the certificates first"},
				{func(_ *Plan, s Step) bool { return !s.Disruptive() && !s.Payload.Replaces }, "the step only starts a missing pod"},
				{func(_ *Plan, s Step) bool { return s.Traits().IsPlannedOutage && s.Payload.Fault == "" }, "an evacuation starts no pod"},
			},
		},
		{name: "network", effects: effectAppliesTopology, precondition: true, evaluate: ignoringSteps(checkNetwork)},
		{
			name: "gitops-sync", effects: effectAppliesTopology, precondition: true, evaluate: ignoringSteps(refuseUnsyncableChanges),
			exemptions: []exemption{{isRecovery, "a restore or recovery applies the overlays itself"}},
		},
		{
			name: checkVolumeExpansion, effects: effectAppliesTopology | effectResizesVolume,
			evidence: always(evidence.ExpansionDryRuns), evaluate: ignoringSteps(checkVolumeChanges),
			exemptions: []exemption{{isRecovery, "a restore or recovery creates new volumes"}},
		},
		{
			name: checkUpgradeVersions, effects: effectChangesTemplate, evaluate: ignoringSteps(checkUpgradePath, checkSidecarUpgrades),
			exemptions: []exemption{{isInstallation, "a new database has no data to upgrade"}},
		},
		{
			name: checkDataVersion, effects: effectAppliesTopology | effectStartsPods, beforeStep: true, evidence: dataVersionEvidence,
			evaluate: ignoringSteps(checkImageAgainstData),
		},
		{
			name: checkQuota, effects: effectChangesTemplate, evidence: dataQuotaEvidence, evaluate: ignoringSteps(checkDataQuota),
			exemptions: []exemption{{isInstallation, "a new database has no data"}},
		},
		{
			name: checkDataHashes, effects: effectChangesTemplate | effectTakesDown, evidence: explicitHashesEvidence,
			evaluate: ignoringSteps(refuseDataChecksOnDivergedData),
		},
		{
			name: checkUserSecrets, effects: effectChangesTemplate, evaluate: ignoringSteps(checkUserCertificates, refuseMissingSecrets),
			exemptions: []exemption{{isInstallation, "only an adopted database has Secrets that quorate does not manage"}},
		},
		{name: checkGitOpsSuspended, effects: effectRecreatesStatefulSet | effectRemovesPartition, evaluate: refuseReconciledStatefulSets},
		{
			name: checkLostNode, effects: effectTakesDown | effectStartsPods | effectRemovesMember | effectAwaitsReplicas, beforeStep: true,
			evaluate: refuseLostNodes, exemptions: []exemption{
				{func(p *Plan, _ Step) bool { return isRequest[evictionRequest](p) }, "an eviction waits for no pod"},
				{func(_ *Plan, s Step) bool { return s.Traits().IsPlannedOutage }, "a region may be evacuated because it has lost nodes"},
				{func(p *Plan, s Step) bool { return isFailback(p, s) || s.Traits().RestoresReplicas }, "it only brings replicas back"},
			},
		},
		{
			name: checkQuorum, effects: effectTakesDown, beforeStep: true, evidence: quorumEvidence, evaluate: refuseQuorumLoss,
			waitsOn: []string{codeBreaksGoal, codeOutage}, exemptions: []exemption{destroy, recovery, cleanUp},
		},
		{
			name: "voter-placement", effects: effectPlannedOutage, beforeStep: true, evidence: placementEvidence,
			evaluate: refuseMisplacedVoters, waitsOn: []string{codeOutage},
		},
		{
			// The plan has health check steps, and the engine's guard repeats them. A plan is not refused, because health may return.
			name: checkHealth, effects: effectTakesDown, evaluate: checkHealthEverywhere,
			exemptions: []exemption{destroy, recovery, cleanUp, removed},
		},
		{
			// A repair skips `quorum` and `health`, but not this check.
			name: checkNeededReplica, effects: effectTakesDown | effectReleasesVolume | effectRemovesMember, beforeStep: true,
			evidence: neededReplicaEvidence, evaluate: refuseNeededReplicas, waitsOn: []string{checkNeededReplica},
			exemptions: []exemption{
				destroy, recovery, cleanUp, removed,
				{acceptsOutage, "the user has accepted an outage with --expect-unavailable"},
				{stopsNoReplica, "`survival-goal` covers the removal of a member that keeps running"},
			},
		},
		{
			name: checkLastCopy, effects: effectReleasesVolume | effectRemovesMember, beforeStep: true, evidence: lastCopyEvidence,
			evaluate: refuseLastCopies, exemptions: []exemption{
				destroy, recovery,
				{isDeclaredLost, "the user has declared the volume lost"},
				{keepsAllData, "the database has removed the member, and its volume is retained"},
			},
		},
		{
			name: "survival-goal", effects: effectRemovesMember, beforeStep: true, evidence: removalEvidence,
			evaluate: refuseRemovalsBelowGoal, waitsOn: []string{codeBreaksGoal}, exemptions: []exemption{
				{isReplace, "the member returns, and `quorum` covers the time without it"},
				{removesLostMembers, "the members are lost already; the step verifies that the others keep their quorum"},
			},
		},
		{
			name: "capacity", effects: effectPlannedOutage | effectRemovesMember, evidence: capacityEvidence, evaluate: refuseOverload,
			exemptions: []exemption{
				{isReplace, "the replica returns with a new volume"},
				{removesLostMembers, "the members' capacity is lost already"},
				{endsAtOnce, "the replicas return before any data moves, or keep serving"},
				{acceptsOutage, "the user has accepted an outage with --expect-unavailable"},
			},
		},
		{
			name: string(disruption.RemovalDryRun), effects: effectRemovesMember, evidence: removalDryRunEvidence,
			evaluate: ignoringSteps(refuseFailedRemovalCheck), exemptions: []exemption{recovery},
		},
		{
			name: checkCorruptionAlarm, effects: effectRemovesMember, beforeStep: true, evidence: corruptionEvidence,
			evaluate: refuseReplacementDuringCorruption, exemptions: []exemption{
				{func(p *Plan, s Step) bool { return !s.Payload.Replaces }, "the alarm fails the health check before a scale-down"},
			},
		},
		{
			name: "write-dry-runs", effects: effectRemovesMember | effectReleasesVolume | effectRecreatesStatefulSet | effectDeletesObjects,
			evidence: writeDryRunEvidence, evaluate: ignoringSteps(refuseFailedPrechecks),
			exemptions: []exemption{{isRecovery, "the dry runs would deny writes that depend on earlier steps of the restore"}},
		},
		{
			name: "destructive-flags", effects: effectStartsPods, beforeStep: true, evidence: configMapEvidence,
			evaluate: refuseDestructiveFlags,
		},
		{
			name: "volume-retention", effects: effectTakesDown, beforeStep: true, evaluate: refusePVCDeletionByController,
			exemptions: []exemption{
				{deletesData, "the user asked to delete the data"},
				{func(p *Plan, s Step) bool { return isRecovery(p, s) || isCleanUp(p, s) }, "every PV is retained before a pod stops"},
				{keepsStatefulSetSize, "the retention policy applies only if the StatefulSet is scaled down or deleted"},
				{removesReplica, "the step retains the PV first, or verifies the retention policy"},
				{func(_ *Plan, s Step) bool { return s.removesReadReplica() }, "its volume holds nothing that the members lack"},
			},
		},
		{
			// The engine's guard repeats the rule (VolumeAtRiskReason) on the read that its write is based on.
			name: checkVolumeAtRisk, effects: everyPlan, evaluate: ignoringSteps(refuseVolumeLoss),
			exemptions: []exemption{{isRecovery, "every PV is retained before a pod stops"}},
		},
		{name: checkBackup, effects: effectNeedsBackup, evidence: backupEvidence, evaluate: refuseWithoutBackup},
		{
			name: checkArchiveGap, effects: effectMovesLeader, beforeStep: true, evidence: archiveGapEvidence, evaluate: refuseArchiveGap,
			exemptions: []exemption{{
				func(p *Plan, s Step) bool { return s.Payload.IsRequested && !s.Payload.IsScheduled || isRecovery(p, s) },
				"the plan warns, because a switchover may be what repairs archiving, and a recovery ends with a backup",
			}},
		},
		{
			name: checkSlots, effects: effectTakesDown | effectMovesLeader, beforeStep: true, evidence: slotsEvidence,
			evaluate: refuseSlotsAtRisk, waitsOn: []string{checkSlots}, exemptions: []exemption{destroy, recovery, cleanUp, removed},
		},
		{
			// The engine's guard repeats the rule (Plan.NodeWaitConditions) on the read that its write is based on.
			name: "schedulability", effects: effectTakesDown, evaluate: ignoringSteps(checkSchedulability),
		},
		{
			name: checkLostClusters, effects: effectBeginsRecovery, beforeStep: true, evidence: lostClustersEvidence,
			evaluate: refuseRecoveryWithQuorum, waitsOn: []string{codeQuorumUnknown}, exemptions: []exemption{{
				func(p *Plan, _ Step) bool { return p.Recovery == nil || p.Recovery.Operation != OperationRecover },
				"a restore or undo replaces data that the user has named, and fences every lost cluster that is reachable",
			}},
		},
		{
			name: "gitops-recovery", effects: effectTakesDown | effectAppliesTopology | effectStartsPods | effectCleansUp,
			evaluate: ignoringSteps(refuseReconciledRecovery), exemptions: []exemption{{
				func(p *Plan, s Step) bool { return !isRecovery(p, s) && !isCleanUp(p, s) },
				"`gitops-sync` and `gitops-suspended` cover the other operations",
			}},
		},
		{name: "tombstones", effects: effectCleansUp, precondition: true, evaluate: ignoringSteps(refuseUnsafeTombstoneChanges)},
		{
			name: checkStateKeys, effects: changesDatabase | effectAppliesTopology | effectStartsPods, evidence: always(evidence.StateKeys),
			exemptions: []exemption{destroy, recovery, volumesDelete},
		},
		{
			name: checkSplitBrain, effects: everyPlan, evidence: splitBrainEvidence, evaluate: ignoringSteps(refuseSplitBrain),
			exemptions: []exemption{
				destroy, {isRecovery, "a restore or recovery resolves a split brain"}, {isFailback, "it only reverts a drill"},
			},
		},
		{
			name: "unfinished-restore", effects: everyPlan, evaluate: ignoringSteps(refuseDuringRestore),
			exemptions: []exemption{{isDestroy, "a destroy starts nothing"}, {isRecovery, "it finishes or undoes the restore"}},
		},
		{name: "voting-change", effects: everyPlan, evaluate: ignoringSteps(checkVotingChange)},
	}
}

// ignoringSteps adapts planning passes that examine the whole plan.
func ignoringSteps(passes ...planningPass) func(*planState, *planBuilder, []Step) {
	return func(ps *planState, b *planBuilder, _ []Step) {
		for _, pass := range passes {
			pass(ps, b)
		}
	}
}

// whenOnline is ignoringSteps for passes that need the clusters' state.
func whenOnline(passes ...planningPass) func(*planState, *planBuilder, []Step) {
	return func(ps *planState, b *planBuilder, steps []Step) {
		if !ps.Offline {
			ignoringSteps(passes...)(ps, b, steps)
		}
	}
}

func always(kinds ...evidence.Kind) func(*planState, *Plan, Step) []evidence.Kind {
	return func(*planState, *Plan, Step) []evidence.Kind { return kinds }
}

// The conditions of the exemptions.

func isDestroy(p *Plan, _ Step) bool { return p.Destroys }

func isRecovery(p *Plan, _ Step) bool             { return p.Recovery != nil || isRequest[RecoveryRequest](p) }
func isCleanUp(p *Plan, _ Step) bool              { return p.CleansUp }
func isInstallation(p *Plan, _ Step) bool         { return p.Lifecycle().IsNew() }
func deletesRetainedVolumes(p *Plan, _ Step) bool { return p.Discards }
func isApply(p *Plan, _ Step) bool                { return isRequest[applyRequest](p) }
func isFailback(p *Plan, _ Step) bool             { return isRequest[failbackRequest](p) }
func isFinalize(p *Plan, _ Step) bool             { return isRequest[finalizeRequest](p) }
func isReplace(p *Plan, s Step) bool              { return s.Payload.Replaces || isRequest[replaceRequest](p) }
func acceptsOutage(_ *Plan, s Step) bool          { return s.Payload.AcceptsOutage }
func removesLostMembers(_ *Plan, s Step) bool     { return len(s.Payload.RemovedClusters) > 0 }
func removesReplica(_ *Plan, s Step) bool         { return s.Traits().Removes || s.Traits().PreparesRemoval }
func stopsRemovedMember(_ *Plan, s Step) bool     { return s.Traits().Removes }
func keepsStatefulSetSize(_ *Plan, s Step) bool   { return s.Traits().Replicas != EffectStops }

func deletesData(p *Plan, _ Step) bool { return p.HasStep(func(t Traits) bool { return t.Erases }) }

func isApplyOfTopology(p *Plan, s Step) bool { return isApply(p, s) && !s.Payload.DiscardVolume }

func endsAtOnce(_ *Plan, s Step) bool {
	return s.Payload.Fault != "" && !Drill{Fault: s.Payload.Fault}.KeepsReplicasDown()
}
