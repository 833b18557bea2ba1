package planner

import (
	"cmp"
	"strconv"

	"quorate.dev/quorate/regions"
)

// changeSettings changes database settings whose defaults do not suit Kubernetes, unless the user has set them.
func changeSettings(pic *picture, d *draft) {
	if len(pic.Profile.Settings) == 0 {
		return
	}
	d.link(Step{
		ID: "settings", Kind: KindHook, Summary: "Configure unset database settings",
		Why: "the database's defaults are not suited to Kubernetes", Payload: Payload{Hook: HookSettings},
	})
}

// listSettings lists every database setting that the steps change, so that no change is hidden from the user.
func listSettings(pic *picture, d *draft) {
	for _, s := range d.plan.Steps {
		changes := s.Traits().settings
		if changes == nil {
			continue
		}
		for _, change := range changes(pic, s.Payload) {
			if change.Name != "" {
				change.Step = s.ID
				d.plan.Settings = append(d.plan.Settings, change)
			}
		}
	}
}

func unsetSettings(pic *picture, _ Payload) []SettingChange {
	var out []SettingChange
	for _, setting := range pic.Profile.Settings {
		out = append(out, SettingChange{Name: setting.Name, Before: setting.Before, After: setting.After, Unless: true})
	}
	return out
}

// voterSetting describes the change of the default replication factor.
func voterSetting(pic *picture, p Payload) []SettingChange {
	how := pic.Profile.Hooks.Replication
	now := how.Fresh
	if len(pic.Replication) > 0 {
		now = regions.VotersOf(pic.Replication, how.Default)
	}
	return []SettingChange{{Name: how.Setting, Before: strconv.Itoa(now), After: strconv.Itoa(p.Voters)}}
}

func keptVersion(pic *picture, _ Payload) []SettingChange {
	return []SettingChange{{Name: pic.Profile.Upgrade.Finalization.Setting, After: pic.keptAt()}}
}

func releasedVersion(pic *picture, _ Payload) []SettingChange {
	return []SettingChange{{Name: pic.Profile.Upgrade.Finalization.Setting, Before: pic.keptAt()}}
}

func (pic *picture) keptAt() string {
	if record := regions.RecordedUpgrade(pic.answers); record != nil {
		return record.From
	}
	from, _ := pic.raisesDataVersion()
	return cmp.Or(pic.DataVersion, from)
}
