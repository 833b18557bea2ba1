package dboutput

import (
	"cmp"
	"slices"
)

// MajorityQuotaUsage merges the responses of several clusters, so that no single cluster decides. It returns the members in a majority of
// non-empty responses, sorted by host, with median values and the majority's alarm state.
func MajorityQuotaUsage(responses [][]QuotaUsage) []QuotaUsage {
	byHost, responded := map[string][]QuotaUsage{}, 0
	for _, answer := range responses {
		responded += min(1, len(answer))
		for i, m := range answer {
			if !slices.ContainsFunc(answer[:i], func(before QuotaUsage) bool { return before.Host == m.Host }) {
				byHost[m.Host] = append(byHost[m.Host], m)
			}
		}
	}
	var out []QuotaUsage
	for host, rows := range byHost {
		if 2*len(rows) <= responded {
			continue
		}
		alarms := len(slices.DeleteFunc(slices.Clone(rows), func(m QuotaUsage) bool { return !m.Alarm }))
		out = append(out, QuotaUsage{
			Host: host, Alarm: 2*alarms > len(rows),
			Size:     medianUsage(rows, func(m QuotaUsage) int64 { return m.Size }),
			InUse:    medianUsage(rows, func(m QuotaUsage) int64 { return m.InUse }),
			Quota:    medianUsage(rows, func(m QuotaUsage) int64 { return m.Quota }),
			Revision: medianUsage(rows, func(m QuotaUsage) int64 { return m.Revision }),
		})
	}
	slices.SortFunc(out, func(a, b QuotaUsage) int { return cmp.Compare(a.Host, b.Host) })
	return out
}

func medianUsage(rows []QuotaUsage, value func(QuotaUsage) int64) int64 {
	slices.SortFunc(rows, func(a, b QuotaUsage) int { return cmp.Compare(value(a), value(b)) })
	return value(rows[len(rows)/2])
}
