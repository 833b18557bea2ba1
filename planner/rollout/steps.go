package rollout

import (
	"fmt"

	"quorate.dev/quorate/planner"
)

// way maps one kind of step to its implementation.
type way struct {
	kind planner.Kind
	hook string // the hook, for planner.KindHook
	run  func(stepBase) action
}

// ways has one entry for each kind of step in [planner.AllTraits]. newAction returns nil if the profile does not support the step.
func ways() []way {
	return []way{
		{planner.KindNamespace, "", func(b stepBase) action { return applyStep{b} }},
		{planner.KindApply, "", func(b stepBase) action { return applyStep{b} }},
		{planner.KindCredentials, "", func(b stepBase) action { return credentialsStep{b} }},
		{planner.KindVerifyDNS, "", namesAction},
		{planner.KindReach, "", reachAction},
		{planner.KindInit, "", func(b stepBase) action { return initStep{b} }},
		{planner.KindPartition, "", partitionAction},
		{planner.KindReplace, "", replaceAction},
		{planner.KindRestart, "", func(b stepBase) action { return restartStep{b} }},
		{planner.KindWait, "", func(b stepBase) action { return waitStep{b} }},
		{planner.KindProbe, "", func(b stepBase) action { return probeStep{b} }},
		{planner.KindSoak, "", soakAction},
		{planner.KindScale, "", func(b stepBase) action { return scaleStep{b} }},
		{planner.KindRetire, "", func(b stepBase) action { return retireStep{b} }},
		{planner.KindHook, planner.HookClusterID, recordAction},
		{planner.KindHook, planner.HookReplication, replicationAction},
		{planner.KindHook, planner.HookPlacement, placementAction},
		{planner.KindHook, planner.HookReload, func(b stepBase) action { return reloadStep{b} }},
		{planner.KindHook, planner.HookCertificates, func(b stepBase) action { return certificatesStep{b} }},
		{planner.KindHook, planner.HookSettings, func(b stepBase) action { return settingsStep{b} }},
		{planner.KindHook, planner.HookHold, finalizes(func(b stepBase) action { return keepVersionStep{versionStep{b}} })},
		{planner.KindHook, planner.HookUpdated, finalizes(func(b stepBase) action { return upgradedStep{b} })},
		{planner.KindHook, planner.HookFinalize, finalizes(func(b stepBase) action { return finalizeStep{versionStep{b}} })},
		{planner.KindHook, planner.HookEvacuated, func(b stepBase) action { return evacuationStep{b, true} }},
		{planner.KindHook, planner.HookRestored, func(b stepBase) action { return evacuationStep{b, false} }},
		{planner.KindHook, planner.HookRebuilt, rebuiltAction},
		{planner.KindHook, planner.HookDisarm, disarmAction},
		{planner.KindHook, planner.HookRestart, func(b stepBase) action { return restartsStep{b} }},
		{planner.KindHook, planner.HookRestarted, func(b stepBase) action { return restartedStep{b} }},
		{planner.KindHook, planner.HookScaleIn, scaleInRecordAction},
		{planner.KindFault, "", func(b stepBase) action { return faultStep{b} }},
		{planner.KindHeal, "", func(b stepBase) action { return healStep{b} }},
		{planner.KindStop, "", func(b stepBase) action { return stopStep{b} }},
		{planner.KindErase, "", func(b stepBase) action { return eraseStep{b} }},
		{planner.KindDiscard, "", func(b stepBase) action { return discardStep{b} }},
		{planner.KindLeave, "", func(b stepBase) action { return leaveStep{b} }},
		{planner.KindList, "", lists(func(b stepBase) action { return listStep{b} })},
		{planner.KindJoin, "", lists(func(b stepBase) action { return joinStep{b} })},
		{planner.KindRemove, "", lists(func(b stepBase) action { return removeStep{stepBase: b} })},
		{planner.KindRecall, "", func(b stepBase) action { return recallStep{b} }},
		{planner.KindShrink, "", lists(func(b stepBase) action { return shrinkStep{b} })},
		{planner.KindGiveUp, "", func(b stepBase) action { return giveUpStep{b} }},
		{planner.KindDisk, "", func(b stepBase) action { return newDiskStep{b} }},
		{planner.KindGrow, "", func(b stepBase) action { return growStep{b} }},
		{planner.KindRemount, "", func(b stepBase) action { return remountStep{b} }},
		{planner.KindRemake, "", func(b stepBase) action { return remakeStep{b} }},
		{planner.KindExpel, "", lists(func(b stepBase) action { return expelStep{b} })},
		{planner.KindWithdraw, "", func(b stepBase) action { return withdrawStep{b} }},
		{planner.KindForget, "", func(b stepBase) action { return forgetStep{b} }},
	}
}

func (x *execution) action(s planner.Step) (action, error) {
	for _, w := range ways() {
		if w.kind != s.Kind || w.hook != s.Payload.Hook {
			continue
		}
		if a := w.run(stepBase{execution: x, step: s}); a != nil {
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
