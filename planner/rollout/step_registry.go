package rollout

import (
	"fmt"

	"quorate.dev/quorate/planner"
)

// stepHandler maps one kind of step to its implementation.
type stepHandler struct {
	kind      planner.Kind
	hook      string // the hook, for planner.KindHook
	newAction func(stepBase) stepAction
}

// stepHandlers has one entry for each kind of step in [planner.AllTraits]. newAction returns nil if the profile does not support the step.
func stepHandlers() []stepHandler {
	return []stepHandler{
		{planner.KindNamespace, "", func(b stepBase) stepAction { return applyStep{b} }},
		{planner.KindApply, "", func(b stepBase) stepAction { return applyStep{b} }},
		{planner.KindCredentials, "", func(b stepBase) stepAction { return dnsCredentialsStep{b} }},
		{planner.KindVerifyDNS, "", newVerifyDNSAction},
		{planner.KindCheckConnectivity, "", newConnectivityAction},
		{planner.KindInit, "", func(b stepBase) stepAction { return initDatabaseStep{b} }},
		{planner.KindPartition, "", newUpdatePartitionAction},
		{planner.KindRecreatePod, "", newRecreatePodAction},
		{planner.KindRestart, "", func(b stepBase) stepAction { return restartReplicaStep{b} }},
		{planner.KindWait, "", func(b stepBase) stepAction { return waitForReplicasStep{b} }},
		{planner.KindHealthCheck, "", func(b stepBase) stepAction { return healthCheckStep{b} }},
		{planner.KindSoak, "", newSoakAction},
		{planner.KindScale, "", func(b stepBase) stepAction { return scaleUpStep{b} }},
		{planner.KindPrune, "", func(b stepBase) stepAction { return pruneStep{b} }},
		{planner.KindHook, planner.HookClusterID, newRecordClusterIDAction},
		{planner.KindHook, planner.HookReplication, newReplicationAction},
		{planner.KindHook, planner.HookPlacement, newRebalanceAction},
		{planner.KindHook, planner.HookReload, func(b stepBase) stepAction { return reloadCertificatesStep{b} }},
		{planner.KindHook, planner.HookCertificates, func(b stepBase) stepAction { return certificatesStep{b} }},
		{planner.KindHook, planner.HookSettings, func(b stepBase) stepAction { return applySettingsStep{b} }},
		{
			planner.KindHook, planner.HookBlockFinalization,
			requiresFinalization(func(b stepBase) stepAction { return pinDataVersionStep{dataVersionStep{b}} }),
		},
		{
			planner.KindHook, planner.HookStartRollbackWindow,
			requiresFinalization(func(b stepBase) stepAction { return recordUpgradeTimeStep{b} }),
		},
		{
			planner.KindHook, planner.HookFinalize,
			requiresFinalization(func(b stepBase) stepAction { return finalizeUpgradeStep{dataVersionStep{b}} }),
		},
		{planner.KindHook, planner.HookEvacuated, func(b stepBase) stepAction { return recordEvacuationStep{b, true} }},
		{planner.KindHook, planner.HookRestored, func(b stepBase) stepAction { return recordEvacuationStep{b, false} }},
		{planner.KindHook, planner.HookRebuilt, newRecordRebuiltAction},
		{planner.KindHook, planner.HookDisarm, newDisarmAlarmAction},
		{planner.KindHook, planner.HookRestart, func(b stepBase) stepAction { return recordRestartsStep{b} }},
		{planner.KindHook, planner.HookRestarted, func(b stepBase) stepAction { return clearRestartsStep{b} }},
		{planner.KindHook, planner.HookApproveProfile, newApproveProfileAction},
		{planner.KindHook, planner.HookOwner, func(b stepBase) stepAction { return recordOwnerStep{b} }},
		{planner.KindHook, planner.HookScaleIn, newScaleDownPolicyAction},
		{planner.KindHook, planner.HookLeaderRegions, func(b stepBase) stepAction { return recordLeaderRegionsStep{b} }},
		{planner.KindHook, planner.HookConfigure, requiresConfiguration(func(c configurationStep) stepAction { return configureStep{c} })},
		{
			planner.KindHook, planner.HookConfigured,
			requiresConfiguration(func(c configurationStep) stepAction { return checkConfiguredStep{c} }),
		},
		{planner.KindRestartPod, "", requiresConfiguration(func(c configurationStep) stepAction { return restartPodStep{c} })},
		{planner.KindRestartServer, "", requiresConfiguration(func(c configurationStep) stepAction { return restartServerStep{c} })},
		{planner.KindHook, planner.HookBackup, requiresArchive(func(b stepBase) stepAction { return backupStep{b} })},
		{planner.KindHook, planner.HookPromote, requiresArchive(func(b stepBase) stepAction { return promoteStep{b} })},
		{planner.KindHook, planner.HookCheckImage, newCheckImageAction},
		{planner.KindHook, planner.HookCheckRepository, newCheckRepositoryAction},
		{planner.KindHook, planner.HookScripts, newUpdateScriptsAction},
		{planner.KindHook, planner.HookProxies, newCheckProxiesAction},
		{planner.KindHook, planner.HookWebhook, newWebhookAction},
		{planner.KindHook, planner.HookScheduleTokens, func(b stepBase) stepAction { return scheduleTokensStep{b} }},
		{planner.KindHook, planner.HookAccounts, newAccountsAction},
		{planner.KindHook, planner.HookImport, newImportAction},
		{planner.KindHook, planner.HookSecret, newGeneratedSecretAction},
		{planner.KindSwitchover, "", newSwitchoverAction},
		{planner.KindFault, "", newFaultAction},
		{planner.KindHeal, "", newRevertFaultAction},
		{planner.KindStop, "", func(b stepBase) stepAction { return deleteStatefulSetsStep{b} }},
		{planner.KindDeleteData, "", func(b stepBase) stepAction { return deleteDataStep{b} }},
		{planner.KindDeleteRetainedPVCs, "", func(b stepBase) stepAction { return deleteRetainedVolumesStep{b} }},
		{planner.KindEvacuate, "", func(b stepBase) stepAction { return evacuateRegionStep{b} }},
		{planner.KindMemberList, "", requiresMemberList(func(b stepBase) stepAction { return writeMemberListStep{b} })},
		{planner.KindJoin, "", requiresMemberList(newJoinAction)},
		{planner.KindDrainMember, "", requiresMemberList(newDrainAction)},
		{planner.KindStopMember, "", requiresMemberList(func(b stepBase) stepAction { return stopMemberStep{b} })},
		{planner.KindDecommission, "", requiresMemberList(func(b stepBase) stepAction { return removeMembersStep{stepBase: b} })},
		{planner.KindCancelRemoval, "", func(b stepBase) stepAction { return cancelRemovalStep{b} }},
		{planner.KindScaleDown, "", newScaleDownAction},
		{planner.KindMarkForReplacement, "", func(b stepBase) stepAction { return beginReplacementStep{b} }},
		{planner.KindReplaceVolume, "", func(b stepBase) stepAction { return replaceVolumeStep{b} }},
		{planner.KindExpandPVC, "", func(b stepBase) stepAction { return expandPVCStep{b} }},
		{planner.KindRemount, "", func(b stepBase) stepAction { return restartForExpansionStep{b} }},
		{planner.KindRecreateStatefulSet, "", func(b stepBase) stepAction { return recreateStatefulSetStep{b} }},
		{planner.KindForceRemoveMembers, "", requiresMemberList(func(b stepBase) stepAction { return forceRemoveMembersStep{b} })},
		{planner.KindUninstallCluster, "", func(b stepBase) stepAction { return cleanUpClusterStep{b} }},
		{planner.KindRecordRestore, "", func(b stepBase) stepAction { return recordRestoreStep{b} }},
		{planner.KindStageVolumes, "", func(b stepBase) stepAction { return stageVolumesStep{b} }},
		{planner.KindStopReplicas, "", func(b stepBase) stepAction { return stopReplicasStep{b} }},
		{planner.KindDetachVolumes, "", func(b stepBase) stepAction { return detachVolumesStep{b} }},
		{planner.KindAttachVolumes, "", func(b stepBase) stepAction { return attachVolumesStep{b} }},
		{planner.KindResetLock, "", func(b stepBase) stepAction { return resetLockStep{b} }},
		{planner.KindHook, planner.HookAcceptID, func(b stepBase) stepAction { return acceptDatabaseIDStep{b} }},
		{planner.KindDropTombstone, "", func(b stepBase) stepAction { return dropTombstoneStep{b} }},
		{planner.KindCreateLoadBalancers, "", newCreateLoadBalancersAction},
		{planner.KindUpdateLoadBalancer, "", func(b stepBase) stepAction { return updateLoadBalancerStep{b.loadBalancerClient()} }},
		{planner.KindSwitchDNS, "", func(b stepBase) stepAction { return switchDNSTargetStep{b.loadBalancerClient()} }},
		{planner.KindDeleteLoadBalancers, "", func(b stepBase) stepAction { return deleteLoadBalancersStep{b.loadBalancerClient()} }},
		{planner.KindUnregisterCluster, "", func(b stepBase) stepAction { return deregisterClusterStep{b} }},
	}
}

func (x *planExecution) actionForStep(s planner.Step) (stepAction, error) {
	for _, w := range stepHandlers() {
		if w.kind != s.Kind || w.hook != s.Payload.Hook {
			continue
		}
		if a := w.newAction(stepBase{run: x, step: s}); a != nil {
			return a, nil
		}
	}
	if hook := s.Payload.Hook; hook != "" {
		return nil, fmt.Errorf("step %s: this version of quorate cannot run hook %q of profile \"%s\". Use the quorate version that "+
			"created the plan", s.ID, hook, x.Profile.Name)
	}
	return nil, fmt.Errorf("step %s: this version of quorate cannot run steps of kind %q. Use the quorate version that created the "+
		"plan", s.ID, s.Kind)
}
