package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// MemberTable is a command that prints one row per database member, as in HealthTable. The other fields name columns, and are empty if
// the database has no such column.
type MemberTable struct {
	Hook   `yaml:",inline"`
	Format string `yaml:"format"`
	Rows   string `yaml:"rows"`
	// Member is the member ID, which is {target} in membership commands.
	Member string `yaml:"member"`
	// Address is the peer address: a URL, host:port, or a list whose first entry is used.
	Address string `yaml:"address"`
	// Started is empty until the member has started. Live is true while it runs, and Learner until it is promoted to voter.
	Started string `yaml:"started"`
	Live    string `yaml:"live"`
	Learner string `yaml:"learner"`
	// State has the value Leaving while the member is being decommissioned, and Gone afterwards.
	State   string `yaml:"state"`
	Leaving string `yaml:"leaving"`
	Gone    string `yaml:"gone"`
	// Holds is the number of data copies on the member.
	Holds string `yaml:"holds"`
}

func (t MemberTable) check(place string, port int) []error {
	errs := t.Hook.check(place, port)
	if t.Format != FormatCSV && t.Format != FormatJSON {
		errs = append(errs, fmt.Errorf("%s.format: %q is neither %q nor %q", place, t.Format, FormatCSV, FormatJSON))
	}
	if t.Member == "" || t.Address == "" {
		errs = append(errs, errors.New(place+": the fields \"member\" and \"address\" are required"))
	}
	return errs
}

// CanRemove reports whether the profile supports removing members.
func (m Members) CanRemove() bool { return m.List != nil && m.PreRemove != nil }

// Entry returns the member list entry for the replica whose stable DNS name is host.
func (m Members) Entry(host string, port int) string {
	return ExpandPlaceholders(m.ListedAs, host, port)
}

// Later reports whether the output of a membership command matches NotYet.
func (m Members) Later(output string) bool {
	matches, err := regexp.MatchString(m.NotYet, output)
	return m.NotYet != "" && err == nil && matches
}

// CopiesLeft sums the data copies still on the members, from the output of PreRemove. found is false if the output has no count.
func (m Members) CopiesLeft(stdout string) (copies int, told bool) {
	re, err := regexp.Compile(m.Remaining)
	if err != nil || re.NumSubexp() != 1 {
		return 0, false
	}
	for _, match := range re.FindAllStringSubmatch(stdout, -1) {
		if n, err := strconv.ParseInt(match[1], 10, 32); err == nil {
			copies, told = copies+int(n), true
		}
	}
	return copies, told
}

// CommandForAll is CommandFor with several members: each argument that contains {target} is repeated for every member.
func (h Hook) CommandForAll(host string, port int, members []string) ([]string, error) {
	var out []string
	for _, arg := range h.Argv {
		about := members
		if !strings.Contains(arg, "{target") {
			about = []string{""}
		}
		for _, member := range about {
			one, err := Hook{Argv: []string{arg}}.CommandFor(host, port, member)
			if err != nil {
				return nil, err
			}
			out = append(out, one...)
		}
	}
	return slices.Clip(out), nil
}
