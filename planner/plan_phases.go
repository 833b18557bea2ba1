package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Build builds the plan for an apply. It never fails: a forbidden change becomes a refusal, and a cluster that could not be read is
// marked unreachable. The same input yields the same plan, regardless of the order of its observations.
func Build(in Input) *Plan { return buildApply(in, in.Rotation == "") }

func buildApply(in Input, appliesDatabaseSettings bool) *Plan {
	return buildApplyRequest(in, applyRequest{}, appliesDatabaseSettings)
}

func buildApplyRequest(in Input, request applyRequest, appliesDatabaseSettings bool) *Plan {
	if in.ChangesTombstones() {
		return buildCleanUp(in)
	}
	ps := newPlanState(in)
	steps := installPasses()
	if ps.stage.IsInstalled() {
		steps = existingDatabasePasses()
	}
	if in.DiscardVolume != (regions.ReplicaID{}) {
		return runPlanningPasses(ps, applyRequest{}, []planningPass{restartWithEmptyVolume})
	}
	ps.approvesProfile, ps.appliesDatabaseSettings, ps.restoreSource = true, appliesDatabaseSettings, request.Restore
	first := []planningPass{
		refuseOmittedIssuerKind,
		postponeProxies, refuseRestoreOverData, repairLoadBalancers, ensureMemberListsFirst, checkUpdatedImages, removeReadReplicas,
		removeClusters,
	}
	last := slices.Concat([]planningPass{takeFirstBackup}, forRemainingClusters(finishReadReplicas), []planningPass{listDNSChanges})
	return runPlanningPasses(ps.withMembershipChanges(), request,
		slices.Concat(validationPasses(), first, forRemainingClusters(steps...), last),
		summariseRemoval, requireRemovalApproval, recordScaleInState, noteLostRegions, noteStaleConfig, notePendingPodRestarts, noteBatches,
		noteSmallerBatches)
}

// planningPass is one part of planning: it reads the planState and adds steps, notes or refusals to the planBuilder.
type planningPass func(*planState, *planBuilder)

// validationPasses returns the operations that diff the objects and refuse unsafe changes before any step is added.
func validationPasses() []planningPass {
	return append([]planningPass{checkPreconditions(effectAppliesTopology)}, forRemainingClusters(compareObjects,
		checkNow(checkVolumeExpansion), noteVolumesNotRolledBack, markReadOnlyPlan, noteUnusedForceManagers)...)
}

// installPasses returns the operations that install a new database, in step order.
func installPasses() []planningPass {
	return []planningPass{
		applyObjects,
		noteOrderedReadyPolicy,
		noteManifestPitfalls,
		startWebhooks,
		issueScheduleTokens,
		startDNSServers,
		prepareLoadBalancers,
		ensureCertificates,
		createGeneratedSecret,
		checkFirstImages,
		checkRepository,
		installDatabase,
		pinPartitions,
		startProxies,
		reconcileAccounts,
		checkWebhooks,
		deleteUnusedLoadBalancers,
		pruneObjects,
	}
}

// existingDatabasePasses returns the operations for an initialised database, in step order. To add an operation, put it in its own file
// and list it in one of the phases. The scale-down is listed three times, and runs at the point that chooseScaleDownPhase selects.
func existingDatabasePasses() []planningPass {
	return slices.Concat(preparePhase(), repairPhase(), updatePhase(), volumePhase(), scalePhase(), finishPhase())
}

// preparePhase applies what all later steps need: objects, DNS servers, load balancers and certificates. The partitions are pinned, so
// no pod restarts.
func preparePhase() []planningPass {
	return []planningPass{
		scaleDownAt(scaleDownFirst), // before any template changes, while the other replicas still accept the departing ones
		postponePeerListUpdates, postponeScripts, applyObjects, updateScripts, noteStatefulSetStates, startWebhooks, issueScheduleTokens,
		startDNSServers, prepareLoadBalancers, updateClientTrust, ensureCertificates, createGeneratedSecret, checkFirstImages,
		checkNow(checkUpgradeVersions, checkDataVersion, checkQuota), checkRepository, recordDatabaseIDEarly,
	}
}

// repairPhase recovers the replicas that are down. It precedes the update, because no healthy replica may restart while another is down.
func repairPhase() []planningPass {
	return []planningPass{
		markRegionsRestored, // the replicas of a restored region then count as missing
		expandPVCs,          // a full volume may be why a replica is down
		applyConfiguration,  // so may the stored configuration
		checkConnectivityBeforeRepair, deferUpdatesForDefaults, repairReplicas, disarmQuotaAlarmBeforeUpdate,
		scaleDownAt(scaleDownAfterRepair), updatePeerListsAfterScaleDown, disableBootstrap,
	}
}

// updatePhase restarts the outdated replicas. It first does whatever makes those restarts safer.
func updatePhase() []planningPass {
	return []planningPass{
		verifyRepairedLoadBalancers, checkRepositoryBeforeUpdate, changeLoadBalancers,
		checkNow(checkUserSecrets), reloadUserCertificates, checkConnectivityBeforeUpdate, applyTemplateAfterRecovery,
		configureInterruptedInstallation, raiseReplicationBeforeUpdate, awaitPlacementBeforeUpdate, blockAutoFinalization,
		noteStaticMembership, restartForConfiguration, updateReadyReadReplicas, updateReplicas,
		refusePartialHostnameChange, pinPartitions, restartForFixes, disarmQuotaAlarmAfterUpdate, distributeCertificatesAfterRestart,
	}
}

// volumePhase completes volume changes. It follows the update, because those restarts may have resized the file systems already, and
// because a recreated StatefulSet has only one pod template.
func volumePhase() []planningPass { return []planningPass{restartToExpandPVCs, recreateStatefulSets} }

// scalePhase adds and removes replicas. New replicas start with the final pod and volume claim templates, and take over the data and the
// votes before surplus replicas are removed.
func scalePhase() []planningPass {
	return []planningPass{
		updateProxies, provisionForScaleUp,
		withPeerListUpdate(scaleUp), relaxScaleUpHealthChecks, raiseReplicationForNewRegions, awaitPlacementAfterScaling,
		scaleDownAt(scaleDownLast), raiseReplicationAfterScaling, awaitPlacementAfterScaling,
	}
}

// finishPhase comes last, because finalizing an upgrade prevents a rollback, and pods of the previous template may use the pruned objects.
func finishPhase() []planningPass {
	return []planningPass{
		noteUnplaceableData, noteRegionExpansionCosts, startProxies, finalizeUpgrade, recordDatabaseIDLate, deleteUnusedLoadBalancers,
		reconcileAccounts, checkWebhooks, pruneObjects, noteRemovedProxies, awaitPlacementAfterRestore, checkRepositoryAfterRepairs,
	}
}

// runPlanningPasses builds the plan for a request from the operations, and evaluates the safety checks of its steps (check_table.go). The
// final operations see all steps, and run even if the others stopped early.
func runPlanningPasses(ps *planState, request Request, ops []planningPass, final ...planningPass) *Plan {
	ops = append([]planningPass{checkPreconditions(0)}, ops...)
	if in := SeparateTombstonedClusters(ps.Input); len(in.ListedTombstones()) > 0 && !ps.allowsTombstoned {
		ps, ops, final = newPlanState(in), []planningPass{refuseTombstonedClusters}, nil // other advice would mislead
	}
	b := ps.newPlanBuilder()
	b.plan.Request, b.plan.Down = request, b.downReplicas()
	listClusters(ps, b)
	for _, plan := range ops {
		if plan(ps, b); len(b.blocked) > 0 {
			break // no healthy replica is restarted while another replica is down
		}
	}
	dropUnneededAuxiliarySteps(ps, b)
	for _, op := range final {
		op(ps, b)
	}
	checkSteps(ps, b)
	planPreferredLeader(ps, b)
	noteArchiveGap(ps, b)
	noteSuspendedSchedules(ps, b)
	listSettingChanges(ps, b)
	listChangedDefaults(ps, b)
	planProfileApproval(ps, b)
	markDeclaredLost(ps, b)
	summarisePlan(ps, b)
	estimateRun(ps, b)
	return b.plan
}

// listClusters adds the clusters to the plan, with a note for each that is skipped.
func listClusters(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		b.plan.Clusters = append(b.plan.Clusters, s.clusterView())
		switch {
		case s.isNamespaceTerminating():
			b.addNote(s.describeTerminatingNamespace())
		case s.unavailable == ReasonUnreachable && !s.beingRemoved:
			b.addNote("cluster " + s.name + " is unreachable: its replicas count as down, and the plan skips it")
		}
	}
	noteEvacuatedRegions(ps, b)
	listRemovedClusters(ps, b)
}

func (s *targetCluster) clusterView() ClusterView {
	state, problem := s.observation.State, s.observation.Unreachable
	if s.isNamespaceTerminating() {
		problem = "namespace " + state.Namespace + " is being deleted"
	}
	return ClusterView{
		Name: s.name, Region: s.region, Reachable: problem == "", Error: problem, Evacuated: s.unavailable == ReasonEvacuated,
		NamespaceGoes: s.isNamespaceTerminating(), Version: state.ServerVersion, Sandbox: state.Sandbox,
	}
}
