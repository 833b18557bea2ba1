package dboutput

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// ReadMembers parses the database's member list; the caller maps members to replicas. An empty list is an error, because it would suggest
// that all members were removed.
func ReadMembers(query profiles.MemberTable, stdout string) (regions.DatabaseMembers, error) {
	columns := slices.DeleteFunc([]string{query.Address, query.Live, query.State, query.DataCopies}, func(c string) bool { return c == "" })
	parsed, err := parseTable(profiles.HealthTable{
		Name: "members", Format: query.Format, Rows: query.Rows, Key: query.Member,
		SameEverywhere: columns, RowOptions: query.RowOptions,
	}, stdout)
	if err != nil {
		return nil, err
	}
	if err := requireColumns(parsed.rows, query.RowOptions, append(columns, query.Started, query.Learner)...); err != nil {
		return nil, fmt.Errorf("quorate listed the database's members, but the output %w. Check that the pod runs a supported database "+
			"version", err)
	}
	var out regions.DatabaseMembers
	for _, r := range parsed.rows {
		m := parseMemberRow(query, r)
		if !profiles.IsValidMemberID(m.ID) { // the ID is later passed as an argument
			return nil, fmt.Errorf("quorate listed the database's members, but the output has an invalid ID in field \"%s\": %s (%s). "+
				"Check that the pod runs a supported database version", query.Member, r.describeColumn(query.Member), profiles.MemberIDRule)
		}
		if slices.ContainsFunc(out, func(other regions.DatabaseMember) bool { return other.ID == m.ID }) {
			return nil, fmt.Errorf("quorate listed the database's members, but the output has member %s twice. Check members.list in "+
				"the profile", m.ID)
		}
		out = append(out, m)
	}
	if len(out) == 0 {
		return nil, errors.New("quorate listed the database's members, but the output is empty. Check that the pod runs a supported " +
			"database version")
	}
	return out, nil
}

func parseMemberRow(query profiles.MemberTable, r tableRow) regions.DatabaseMember {
	m := regions.DatabaseMember{
		ID: r.columnText(query.Member), Address: r.columnText(query.Address),
		Started: query.Started == "" || !r.isEmpty(query.Started), Live: query.Live == "" || r.isTrue(query.Live),
		Learner: r.isTrue(query.Learner),
	}
	if list, several := r.columnValue(query.Address).([]any); several && len(list) > 0 {
		m.Address, _ = list[0].(string)
	}
	if m.Address == "NULL" {
		m.Address = ""
	}
	m.Host = m.Address
	if _, rest, isURL := strings.Cut(m.Host, "://"); isURL {
		m.Host = rest
	}
	m.Host, _, _ = strings.Cut(m.Host, ":")
	if query.State != "" {
		m.Removing, m.Removed = r.columnText(query.State) == query.Removing, r.columnText(query.State) == query.Removed
	}
	m.DataCopies, _ = r.columnInt(query.DataCopies)
	return m
}
