package planner_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
)

// With rollout.requireBackup, an update needs a recent backup. A rollback or a plan without updates does not.
func TestRequireBackup(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		backup    planner.Backup
		unchanged bool
		refused   bool
		unchecked []string
	}{
		"not queried": {},
		"query pending": {
			backup:    planner.Backup{SkippedCommand: []string{"./last-backup"}},
			unchecked: []string{"rollout.backupCommand"},
		},
		"query forbidden":          {backup: planner.Backup{Forbidden: true}, unchecked: []string{"rollout.requireBackup"}},
		"query pending, no change": {backup: planner.Backup{SkippedCommand: []string{"./last-backup"}}, unchanged: true},
		"no backup":                {backup: planner.Backup{WasQueried: true}, refused: true},
		"query failed":             {backup: planner.Backup{WasQueried: true, Finished: now, Problem: "exit status 1"}, refused: true},
		"too old":                  {backup: planner.Backup{WasQueried: true, Finished: now.Add(-25 * time.Hour)}, refused: true},
		"fresh":                    {backup: planner.Backup{WasQueried: true, Finished: now.Add(-23 * time.Hour)}},
		"a rollback":               {backup: planner.Backup{WasQueried: true, Waived: true}},
		"no change":                {backup: planner.Backup{WasQueried: true}, unchanged: true},
	} {
		w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
		w.topology.Spec.Rollout.RequireBackup = "24h"
		if !test.unchanged {
			w.image = "v9"
		}
		in := w.buildInput()
		in.Now, in.Backup = now, test.backup
		plan := planner.Build(in)
		if got := slices.Contains(refusalCodes(plan), "no-backup"); got != test.refused ||
			!slices.Equal(plan.SkippedFields, test.unchecked) {
			t.Errorf("%s: refused: %t; not queried: %q", name, got, plan.SkippedFields)
		}
		for _, r := range plan.Refusals {
			if r.Code == "no-backup" && strings.Contains(r.Hint, "`quorate backup create") == (test.backup.Problem != "") {
				t.Errorf("%s: hint: %s", name, r.Hint)
			}
		}
		if needs := planner.NeedsBackup(in); needs != (!test.unchanged && !test.backup.Waived) {
			t.Errorf("%s: requires a backup: %t", name, needs)
		}
	}
}
