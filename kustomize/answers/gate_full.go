package answers

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/kustomize"
)

// excused reports whether a column's rule is waived: quota alarms are tolerated, and the row shows no other error.
func (r row) excused(t kustomize.Table, column string) bool {
	if !t.MayBeFull || column != t.WhileFull.Excuses {
		return false
	}
	said := r.value(t.WhileFull.Column)
	entries, list := said.([]any)
	if !list {
		entries = []any{said}
	}
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(entry any) bool {
		text, _ := entry.(string)
		matches, err := regexp.MatchString(t.WhileFull.Says, text)
		return err != nil || !matches
	})
}

// endsFull reports whether a tolerated quota alarm explains the exit code.
func (read table) endsFull(t kustomize.Table, exitCode int) bool {
	return t.MayBeFull && exitCode == t.WhileFull.ExitCode &&
		slices.ContainsFunc(read.rows, func(r row) bool { return r.excused(t, t.WhileFull.Excuses) })
}

// HasRoom reports whether at least 10% of a quota is free. A database may reject a write that would exceed the quota, so it can be full
// slightly below it. A quota of 0 is unknown and has no headroom.
func (s Space) HasRoom(quota int64) bool { return quota > 0 && s.Size <= quota-quota/10 }
