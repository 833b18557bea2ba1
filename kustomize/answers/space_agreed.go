package answers

import (
	"cmp"
	"slices"
)

// AgreedSpace merges the responses of several clusters, so that no single cluster decides. It returns the members in a majority of
// non-empty responses, sorted by host, with median values and the majority's alarm state.
func AgreedSpace(said [][]Space) []Space {
	told, answered := map[string][]Space{}, 0
	for _, answer := range said {
		answered += min(1, len(answer))
		for i, m := range answer {
			if !slices.ContainsFunc(answer[:i], func(before Space) bool { return before.Host == m.Host }) {
				told[m.Host] = append(told[m.Host], m)
			}
		}
	}
	var out []Space
	for host, rows := range told {
		if 2*len(rows) <= answered {
			continue
		}
		alarms := len(slices.DeleteFunc(slices.Clone(rows), func(m Space) bool { return !m.Alarm }))
		out = append(out, Space{
			Host: host, Alarm: 2*alarms > len(rows),
			Size:     median(rows, func(m Space) int64 { return m.Size }),
			InUse:    median(rows, func(m Space) int64 { return m.InUse }),
			Quota:    median(rows, func(m Space) int64 { return m.Quota }),
			Revision: median(rows, func(m Space) int64 { return m.Revision }),
		})
	}
	slices.SortFunc(out, func(a, b Space) int { return cmp.Compare(a.Host, b.Host) })
	return out
}

func median(rows []Space, figure func(Space) int64) int64 {
	slices.SortFunc(rows, func(a, b Space) int { return cmp.Compare(figure(a), figure(b)) })
	return figure(rows[len(rows)/2])
}
