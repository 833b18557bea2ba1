package answers

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/kustomize"
)

// excused reports whether the rule for a column does not apply to a row: the database may be full, and the row says nothing else.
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

// endsFull reports whether a command has its exit code because the database is full, and may be.
func (read table) endsFull(t kustomize.Table, exitCode int) bool {
	return t.MayBeFull && exitCode == t.WhileFull.ExitCode &&
		slices.ContainsFunc(read.rows, func(r row) bool { return r.excused(t, t.WhileFull.Excuses) })
}

// HasRoom reports whether a tenth of a quota is free beside the member's data. A database may refuse a write that would take it over its
// quota, and so be full a little below it. Nothing is known to fit into a quota of 0.
func (s Space) HasRoom(quota int64) bool { return quota > 0 && s.Size <= quota-quota/10 }
