package answers

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/kustomize"
)

// crew are the replicas, by their stable names, with which a database's answers are compared.
type crew struct {
	port  int // the profile's SeedPort
	hosts []string
	// absent are the replicas of clusters that do not answer. They may be broken or missing.
	absent []string
}

// member is a row that counts. host is empty if the row is not one of the expected hosts.
type member struct {
	host string
	row  row
}

// name returns the name for messages.
func (m member) name(t kustomize.Table) string {
	if m.host != "" {
		return m.host
	}
	return m.row.text(t.Key)
}

// members returns the rows that count, with those of the expected hosts first, and what is wrong with the list of members.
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
		// The newest row is the right one: rows are in the order of member numbers, and a replica that lost its disk leaves an
		// older row behind.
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

// lacks reports whether an absent member is broken in the answer, or not in it at all.
func (read table) lacks(t kustomize.Table, c crew) bool {
	listed := read.index(t)
	return slices.ContainsFunc(c.absent, func(host string) bool {
		rows := listed[t.Expected(host, c.port)]
		return len(rows) == 0 || !alive(t, read.rows[rows[len(rows)-1]])
	})
}
