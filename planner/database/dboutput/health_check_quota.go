package dboutput

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/profiles"
)

// isExemptByQuotaAlarm reports whether a column's rule is waived: quota alarms are tolerated, and the row shows no other error.
func (r tableRow) isExemptByQuotaAlarm(t profiles.HealthTable, column string) bool {
	if !t.MayBeFull || column != t.QuotaAlarm.Exempts {
		return false
	}
	alarms := r.columnValue(t.QuotaAlarm.Column)
	entries, list := alarms.([]any)
	if !list {
		entries = []any{alarms}
	}
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(entry any) bool {
		text, _ := entry.(string)
		matches, err := regexp.MatchString(t.QuotaAlarm.Pattern, text)
		return err != nil || !matches
	})
}

// isQuotaAlarmExitCode reports whether a tolerated quota alarm explains the exit code.
func (parsed parsedTable) isQuotaAlarmExitCode(t profiles.HealthTable, exitCode int) bool {
	return t.MayBeFull && exitCode == t.QuotaAlarm.ExitCode &&
		slices.ContainsFunc(parsed.rows, func(r tableRow) bool { return r.isExemptByQuotaAlarm(t, t.QuotaAlarm.Exempts) })
}

// HasQuotaHeadroom reports whether at least 10% of a quota is free. A database may reject a write that would exceed the quota, so it can
// be full slightly below it. A quota of 0 is unknown and has no headroom.
func (s QuotaUsage) HasQuotaHeadroom(quota int64) bool { return quota > 0 && s.Size <= quota-quota/10 }
