package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// MemberTable is a command that prints all members of the database, one row each, as in Table. The other fields name columns; a
// database that has no such column leaves the field out.
type MemberTable struct {
	Hook   `yaml:",inline"`
	Format string `yaml:"format"`
	Rows   string `yaml:"rows"`
	// Member is the member's ID, and {target} of the commands that change members.
	Member string `yaml:"member"`
	// Address is where the others look for it: a URL, host:port, or a list of which the first counts.
	Address string `yaml:"address"`
	// Started is empty until the member has run, Live is true while it runs, and Learner is true until it has a vote.
	Started string `yaml:"started"`
	Live    string `yaml:"live"`
	Learner string `yaml:"learner"`
	// State has the value Leaving while the member hands its data to others, and Gone afterwards.
	State   string `yaml:"state"`
	Leaving string `yaml:"leaving"`
	Gone    string `yaml:"gone"`
	// Holds counts its copies of data.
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

// CanRemove reports whether the profile knows how to take a member out of the database.
func (m Members) CanRemove() bool { return m.List != nil && m.PreRemove != nil }

// Entry returns how a list of members names the replica with that stable name.
func (m Members) Entry(host string, port int) string {
	return ExpandPlaceholders(m.ListedAs, host, port)
}

// Later reports whether a command that changes members has printed that it is too early for it.
func (m Members) Later(output string) bool {
	matches, err := regexp.MatchString(m.NotYet, output)
	return m.NotYet != "" && err == nil && matches
}

// CopiesLeft returns how many copies of data the members still have, by what PreRemove has printed. It returns false if that does not tell.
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

// CommandForAll is CommandFor about several members: an argument that names the member is there once for each.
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
