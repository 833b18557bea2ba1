package answers

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/kustomize"
)

// crew are the stable DNS names of the replicas that the output must list.
type crew struct {
	port  int // the profile's SeedPort
	hosts []string
	// absent are the replicas of unavailable clusters. They may be unhealthy or missing.
	absent []string
}

// member is a row to evaluate. host is empty if it matches no expected host.
type member struct {
	host string
	row  row
}

func (m member) name(t kustomize.Table) string {
	if m.host != "" {
		return m.host
	}
	return m.row.text(t.Key)
}

// members returns the rows to evaluate, expected hosts first, and the problems with the member list.
func (read table) members(t kustomize.Table, c crew) (members []member, problems []string) {
	taken, listed := map[int]bool{}, read.index(t)
	for _, host := range c.hosts {
		rows := listed[t.Expected(host, c.port)]
		if len(rows) == 0 {
			problems = append(problems, fmt.Sprintf("%s is not yet in the database's list of %s", host, t.Name))
			continue
		}
		if t.Exact && len(rows) > 1 {
			problems = append(problems, fmt.Sprintf("%s is listed %d times in the database's %s", host, len(rows), t.Name))
		}
		// Use the last row: rows are ordered by member ID, and a replica that lost its volume leaves a stale row.
		last := rows[len(rows)-1]
		members = append(members, member{host, read.rows[last]})
		for _, i := range rows {
			taken[i] = t.Exact || i == last
		}
	}
	for _, host := range c.absent {
		for _, i := range listed[t.Expected(host, c.port)] {
			taken[i] = !alive(t, read.rows[i]) || t.Exact
		}
	}
	for i, r := range read.rows {
		switch {
		case taken[i]:
		case t.Exact:
			problems = append(problems, stranger(t, r))
		case alive(t, r):
			members = append(members, member{row: r})
		}
	}
	return members, problems
}

func stranger(t kustomize.Table, r row) string {
	if key := r.text(t.Key); key != "" {
		return fmt.Sprintf("%s is in the database's list of %s, but is not a replica in the topology", shorten(key), t.Name)
	}
	return fmt.Sprintf("the database's list of %s has an entry with no %s, so quorate cannot match that entry to a replica in the "+
		"topology", t.Name, t.Key)
}

// lacks reports whether a member of an unavailable cluster is unhealthy or missing in the table.
func (read table) lacks(t kustomize.Table, c crew) bool {
	listed := read.index(t)
	return slices.ContainsFunc(c.absent, func(host string) bool {
		rows := listed[t.Expected(host, c.port)]
		return len(rows) == 0 || !alive(t, read.rows[rows[len(rows)-1]])
	})
}
