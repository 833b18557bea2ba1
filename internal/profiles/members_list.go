package profiles

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
)

// MemberTable is a command that prints one row per database member, as in HealthTable. The other fields name columns, and are empty if
// the database has no such column.
type MemberTable struct {
	Hook       `yaml:",inline"`
	Format     string `yaml:"format"`
	Rows       string `yaml:"rows"`
	RowOptions `yaml:",inline"`
	// Member is the member ID, which is {target} in membership commands.
	Member string `yaml:"member"`
	// Address is the peer address: a URL, host:port, or a list whose first entry is used.
	Address string `yaml:"address"`
	// AddressValue is what that column holds for a replica, if not its host name. It may end in {generation}.
	AddressValue string `yaml:"addressValue"`
	// Started is empty until the member has started. Live is true while it runs, and Learner until it is promoted to voter.
	Started string `yaml:"started"`
	Live    string `yaml:"live"`
	Learner string `yaml:"learner"`
	// State has the value Removing while the member is being decommissioned, and Removed afterwards.
	State    string `yaml:"state"`
	Removing string `yaml:"removing"`
	Removed  string `yaml:"removed"`
	// DataCopies is the number of data copies on the member.
	DataCopies string `yaml:"dataCopies"`
}

// Shape returns the fields that describe the output.
func (t MemberTable) Shape() OutputShape { return OutputShape{t.Format, t.Rows, t.RowOptions} }

// MemberIDRule describes the IDs that IsValidMemberID accepts.
const MemberIDRule = "a member ID starts with a letter or digit, may also contain . _ : @ and -, and has at most 253 characters"

var memberIDPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:@-]*$`)

// IsValidMemberID reports whether an ID is safe as a command argument, in a URL and in a comma-separated list.
func IsValidMemberID(id string) bool {
	const maxLength = 253 // not in the pattern, where a counted repetition would slow down every start of the program
	return len(id) <= maxLength && memberIDPattern.MatchString(id)
}

func (t MemberTable) validate(fieldPath string, port int) []error {
	errs := append(t.Hook.validate(fieldPath, port), t.Shape().validate(fieldPath, port, false)...)
	if t.Member == "" || t.Address == "" {
		errs = append(errs, errors.New(fieldPath+": the fields \"member\" and \"address\" are required"))
	}
	return errs
}

// CanRemove reports whether the profile supports removing members.
func (m Members) CanRemove() bool { return m.List != nil && m.RemoveCommand() != nil }

// FormatListEntry returns the member list entry for the replica whose stable DNS name is host.
func (m Members) FormatListEntry(host string, port int) string {
	return ExpandPlaceholders(m.ListEntry, host, port)
}

// IsRetryable reports whether the output of a membership command matches RetryPattern.
func (m Members) IsRetryable(output string) bool {
	matches, err := regexp.MatchString(m.RetryPattern, output)
	return m.RetryPattern != "" && err == nil && matches
}

// ParseRemainingCopies sums the data copies still on the members, from the output of PreRemove. found is false if the output has no count.
func (m Members) ParseRemainingCopies(stdout string) (copies int, found bool) {
	re, err := regexp.Compile(m.Remaining)
	if err != nil || re.NumSubexp() != 1 {
		return 0, false
	}
	for _, match := range re.FindAllStringSubmatch(stdout, -1) {
		if n, err := strconv.ParseInt(match[1], 10, 32); err == nil {
			copies, found = copies+int(n), true
		}
	}
	return copies, found
}

// CommandForAll is CommandFor with several members: each argument that contains {target} is repeated for every member.
func (h Hook) CommandForAll(host string, port int, members []string) ([]string, error) {
	var out []string
	for _, arg := range h.Argv {
		targets := members
		if !usesTarget(arg) {
			targets = []string{""}
		}
		for _, member := range targets {
			one, err := Hook{Argv: []string{arg}}.CommandFor(host, port, member)
			if err != nil {
				return nil, err
			}
			out = append(out, one...)
		}
	}
	return slices.Clip(out), nil
}
