package planner

import (
	"cmp"
	"slices"
	"strconv"

	"quorate.dev/quorate/regions"
)

// configureUnsetSettings changes database settings whose defaults do not suit Kubernetes, unless the user has set them.
func configureUnsetSettings(ps *planState, b *planBuilder) {
	if len(ps.Profile.Settings) == 0 || b.plan.runsHook(HookSettings) {
		return
	}
	b.chainStep(Step{
		ID: "settings", Kind: KindHook, Summary: "Configure unset database settings",
		Why: "the database's defaults are not suited to Kubernetes", Payload: Payload{Hook: HookSettings},
	})
}

// configureInterruptedInstallation sets the settings if the run that installed the database may have stopped before it did.
func configureInterruptedInstallation(ps *planState, b *planBuilder) {
	isUnfinished := func(s regions.ClusterState) bool {
		d := s.Stored.Database
		return d.Unverified != "" && (d.Installed == "" || d.Unverified == d.IntentRun)
	}
	if slices.ContainsFunc(ps.clusterStates, isUnfinished) {
		configureUnsetSettings(ps, b)
	}
}

// listSettingChanges lists every database setting that the steps change, so that no change is hidden from the user.
func listSettingChanges(ps *planState, b *planBuilder) {
	for _, s := range b.plan.Steps {
		changes := s.Traits().settingChanges
		if changes == nil {
			continue
		}
		for _, change := range changes(ps, s.Payload) {
			if change.Name != "" {
				change.Step = s.ID
				b.plan.Settings = append(b.plan.Settings, change)
			}
		}
	}
}

func changesForUnsetSettings(ps *planState, _ Payload) []SettingChange {
	var out []SettingChange
	for _, setting := range ps.Profile.Settings {
		out = append(out, SettingChange{Name: setting.Name, Before: setting.Before, After: setting.After, Unless: true})
	}
	return out
}

// replicationSettingChange describes the change of the default replication factor.
func replicationSettingChange(ps *planState, p Payload) []SettingChange {
	cfg := ps.Profile.Hooks.Replication
	current := cfg.InitialVoters
	if len(ps.Replication) > 0 {
		current = regions.VotersOfRule(ps.Replication, cfg.Default)
	}
	return []SettingChange{{Name: cfg.Setting, Before: strconv.Itoa(current), After: strconv.Itoa(p.Voters)}}
}

func pinVersionSettingChange(ps *planState, _ Payload) []SettingChange {
	return []SettingChange{{Name: ps.Profile.Upgrade.Finalization.Setting, After: ps.pinnedDataVersion()}}
}

func unpinVersionSettingChange(ps *planState, _ Payload) []SettingChange {
	return []SettingChange{{Name: ps.Profile.Upgrade.Finalization.Setting, Before: ps.pinnedDataVersion()}}
}

func (ps *planState) pinnedDataVersion() string {
	if record := regions.RecordedUpgrade(ps.clusterStates); record != nil {
		return record.From
	}
	from, _ := ps.raisesDataVersion()
	return cmp.Or(ps.DataVersion, from)
}
