package dboutput

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/regions"
)

// ReadGroups parses the output of hooks.groups. A voter that is not live counts as lagging.
func ReadGroups(members regions.DatabaseMembers, stdout string) ([]survival.Group, error) {
	table, err := parseCSVTable(profiles.HealthTable{Name: "groups", Key: "name", SameEverywhere: []string{"voters", "lagging"}}, stdout)
	if err != nil {
		return nil, err
	}
	byName := map[string]regions.DatabaseMember{}
	for _, m := range members {
		if !m.Removed {
			byName[m.ID], byName[m.Address] = m, m
		}
	}
	groups := make([]survival.Group, len(table.rows))
	for i, row := range table.rows {
		g, lagging := &groups[i], strings.Fields(row.columnText("lagging"))
		g.Name = row.columnText("name")
		for name := range strings.FieldsSeq(row.columnText("voters")) {
			m := byName[name]
			if m.Replica != (regions.ReplicaID{}) && slices.Contains(g.Voters, m.Replica) {
				m.Replica = regions.ReplicaID{} // a replica runs only one member
			}
			g.Voters = append(g.Voters, m.Replica)
			if !m.Live || slices.Contains(lagging, m.ID) || slices.Contains(lagging, m.Address) {
				g.Lagging = append(g.Lagging, m.Replica)
			}
		}
		if len(g.Voters) == 0 {
			return nil, fmt.Errorf("the database lists no voters for its group %q", truncateText(g.Name))
		}
	}
	return groups, nil
}
