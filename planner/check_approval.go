package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// A step writes whole objects and the whole configuration, but a plan shows only what differed when it was built. This file finds the
// values that the run would overwrite although the user has not seen them. A prompt and a saved plan share it.

// overwriteDrift returns the fields and settings that the steps of p would change, according to a fresh plan, but that p does not show.
func (p *Plan) overwriteDrift(fresh *Plan) (out []Drift) {
	for _, change := range fresh.Objects {
		isChanged := func(ref regions.ObjectRef) bool { return sameObjectNamespaceOptional(ref, change.Object) }
		isWritten := slices.ContainsFunc(p.Steps, func(s Step) bool {
			isHere := s.Cluster == change.Cluster && s.Traits().Overlay ||
				s.ID == scriptsStepID && slices.Contains(s.Payload.Peers, change.Cluster)
			return isHere && slices.ContainsFunc(s.Payload.Objects, isChanged)
		})
		if isWritten && change.Action == ActionUpdate {
			out = append(out, (&SavedPlan{Plan: p}).objectDrift(change)...)
		}
	}
	return append(out, p.settingDrift(lists.Filter(p.settingsToCompare(fresh), func(c SettingChange) bool {
		step := p.findStep(c.Step)
		createsMissing := step != nil && step.ID == accountsStepID && step.Payload.Provisional && !isExistingAccount(c)
		return step != nil && !createsMissing
	}))...)
}

// savedSettingDrift is settingDrift for a saved plan, whose run also has the steps that were not saved. The first releases saved no
// settings, but had no configuration step either. An unfinished installation has no configuration to overwrite.
func (s *SavedPlan) savedSettingDrift(fresh *Plan, ps *planState) []Drift {
	if s.Lifecycle().IsNew() && ps.isInstallationUnfinished() {
		return nil
	}
	// Without the live values, the user has approved the topology. That covers them unless another topology was applied since.
	if s.lacksConfiguration() && (s.Baseline.Applied == "" || s.Baseline.Applied == ps.lastAppliedDigest(s.Digest)) {
		return s.settingDrift(lists.Filter(fresh.Settings, isExistingAccount)) // the topology shows neither a password nor an adoption
	}
	return s.settingDrift(lists.Filter(s.settingsToCompare(fresh), func(c SettingChange) bool {
		return c.Step == configureStep().ID || isExistingAccount(c) ||
			slices.ContainsFunc(s.Settings, func(saved SettingChange) bool { return saved.Step == c.Step })
	}))
}

// lacksConfiguration reports whether the plan was saved offline, or by a role that may not query the database.
func (s *SavedPlan) lacksConfiguration() bool {
	return s.Baseline.Offline || slices.Contains(s.Notes, noteConfigurationNotCompared)
}

// lastAppliedDigest returns what the latest run has applied, apart from the runs of one plan.
func (ps *planState) lastAppliedDigest(ignoredPlan string) string {
	runs, _ := regions.KnownRuns(ps.clusterStates, ps.Now) // every cluster has a copy of each run
	for _, run := range runs {
		if run.StatefulSetsDigest != "" && (run.Plan != ignoredPlan || ignoredPlan == "") {
			return run.StatefulSetsDigest
		}
	}
	return ""
}

// settingDrift returns the changes that the plan does not show. A setting may have any value that the plan passes through, and an old value
// that only one of the plans could read is not compared, except in the configuration, where it means that the setting is not set.
func (p *Plan) settingDrift(changes []SettingChange) (out []Drift) {
	for _, now := range changes {
		shown := lists.Filter(p.Settings, func(c SettingChange) bool { return c.Name == now.Name })
		isConfiguration := now.Step == configureStep().ID
		hadValue := slices.ContainsFunc(shown, func(c SettingChange) bool {
			return c.Before == now.Before || !isConfiguration && (c.After == now.Before || c.Before == "" || now.Before == "")
		})
		getsValue := slices.ContainsFunc(shown, func(c SettingChange) bool {
			return c.After == now.After || !isConfiguration && (c.After == "" || now.After == "")
		})
		if !now.Unless && (!hadValue || !getsValue) {
			out = append(out, Drift{Code: driftSetting, Message: fmt.Sprintf("the database setting %s would change from %s to %s, which "+
				"the approved plan does not show", now.Name, cmp.Or(now.Before, "its default"), cmp.Or(now.After, "its default"))})
		}
	}
	return out
}

// UnapprovedConfiguration describes the first change to the database's configuration that the plan does not show, or returns "". The
// engine calls it just before it stores the configuration, since the database's own tools do not take the deployment lock.
func (p *Plan) UnapprovedConfiguration(changes []dbconfig.Change) string {
	all := lists.Map(changes, func(c dbconfig.Change) SettingChange {
		change := toSettingChange(c)
		change.Step = configureStep().ID
		return change
	})
	if !slices.ContainsFunc(changes, dbconfig.Change.LowersRetention) {
		all = p.withoutNewDefaults(all)
	}
	drift := p.settingDrift(all)
	if len(drift) == 0 || p.Lifecycle().IsNew() {
		return ""
	}
	return drift[0].String()
}
