package dboutput

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/profiles"
)

// expectedHosts are the stable DNS names of the replicas that the output must list.
type expectedHosts struct {
	port  int // the profile's SeedPort
	hosts []string
	// unavailable are the replicas of unavailable clusters. They may be unhealthy or missing.
	unavailable []string
}

// mayBeDown reports whether a replica's own problems are tolerated.
func (c expectedHosts) mayBeDown(host string) bool {
	return host != "" && slices.Contains(c.unavailable, host) && !slices.Contains(c.hosts, host)
}

// memberRow is a row to evaluate. host is empty if it matches no expected host.
type memberRow struct {
	host       string
	row        tableRow
	reportedBy string // the replica that printed the row, if the table runs on every replica
}

func (m memberRow) displayName(t profiles.HealthTable) string {
	key := truncateToOneLine(m.row.columnText(t.Key))
	if key != "" && m.reportedBy != "" {
		key += " (reported by " + m.reportedBy + ")"
	}
	return cmp.Or(m.host, key, m.reportedBy, t.Name)
}

// matchMembers returns the rows to evaluate, expected hosts first, and the problems with the member list.
func (parsed parsedTable) matchMembers(t profiles.HealthTable, c expectedHosts) (members []memberRow, problems []string) {
	matched, listed := map[int]bool{}, parsed.rowIndexesByKey(t)
	for _, host := range c.hosts {
		rows := listed[t.ExpectedKey(host, c.port)]
		if len(rows) == 0 {
			problems = append(problems, fmt.Sprintf("%s is not yet in the database's list of %s", host, t.Name))
			continue
		}
		if t.Exact && len(rows) > 1 {
			problems = append(problems, fmt.Sprintf("%s is listed %d times in the database's %s", host, len(rows), t.Name))
		}
		// Use the last row: rows are ordered by member ID, and a replica that lost its volume leaves a stale row.
		last := rows[len(rows)-1]
		members = append(members, memberRow{host: host, row: parsed.rows[last]})
		for _, i := range rows {
			matched[i] = t.Exact || i == last
		}
	}
	for _, host := range c.unavailable {
		for _, i := range listed[t.ExpectedKey(host, c.port)] {
			matched[i] = !isLiveRow(t, parsed.rows[i]) || t.Exact
		}
	}
	for i, r := range parsed.rows {
		switch {
		case matched[i]:
		case t.Exact:
			problems = append(problems, describeUnexpectedMember(t, r))
		case isLiveRow(t, r):
			members = append(members, memberRow{row: r})
		}
	}
	return members, problems
}

func describeUnexpectedMember(t profiles.HealthTable, r tableRow) string {
	if key := r.columnText(t.Key); key != "" {
		return fmt.Sprintf("%s is in the database's list of %s, but is not a replica in the topology", truncateToOneLine(key), t.Name)
	}
	return fmt.Sprintf("the database's list of %s has an entry with no %s, so quorate cannot match that entry to a replica in the "+
		"topology", t.Name, t.Key)
}

// showsUnavailableMember reports whether a member of an unavailable cluster is unhealthy or missing in the table.
func (parsed parsedTable) showsUnavailableMember(t profiles.HealthTable, c expectedHosts) bool {
	listed := parsed.rowIndexesByKey(t)
	return slices.ContainsFunc(c.unavailable, func(host string) bool {
		rows := listed[t.ExpectedKey(host, c.port)]
		return len(rows) == 0 || !isLiveRow(t, parsed.rows[rows[len(rows)-1]])
	})
}
