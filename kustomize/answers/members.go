package answers

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// ReadMembers parses the database's member list; the caller maps members to replicas. An empty list is an error, because it would suggest
// that all members were removed.
func ReadMembers(how kustomize.MemberTable, stdout string) (regions.DatabaseMembers, error) {
	columns := slices.DeleteFunc([]string{how.Address, how.Live, how.State, how.Holds}, func(c string) bool { return c == "" })
	read, err := readTable(kustomize.Table{Name: "members", Format: how.Format, Rows: how.Rows, Key: how.Member, Same: columns}, stdout)
	if err != nil {
		return nil, err
	}
	var out regions.DatabaseMembers
	for _, r := range read.rows {
		m := readMember(how, r)
		if m.ID == "" || strings.Trim(m.ID, "0123456789") != "" { // the ID is later passed as an argument
			return nil, fmt.Errorf("the member list has a non-numeric value in field \"%s\": %s", how.Member, r.quoted(how.Member))
		}
		out = append(out, m)
	}
	if len(out) == 0 {
		return nil, errors.New("the database returned an empty member list")
	}
	return out, nil
}

func readMember(how kustomize.MemberTable, r row) regions.DatabaseMember {
	m := regions.DatabaseMember{
		ID: r.text(how.Member), Address: r.text(how.Address),
		Started: how.Started == "" || !r.isEmpty(how.Started), Live: how.Live == "" || r.isTrue(how.Live), Learner: r.isTrue(how.Learner),
	}
	if list, several := r.value(how.Address).([]any); several && len(list) > 0 {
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
	if how.State != "" {
		m.Leaving, m.Gone = r.text(how.State) == how.Leaving, r.text(how.State) == how.Gone
	}
	m.Holds, _ = r.figure(how.Holds)
	return m
}
