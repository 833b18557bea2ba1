package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Members says how a database gets to know its members.
type Members struct {
	// ListedIn is the beginning of an argument of every replica that lists all members, separated by commas, such as
	// --initial-cluster=. The list is only used at the first start. Another list would restart every replica and add none:
	// adding and removing members are operations of their own. Empty: the database finds its members by itself.
	ListedIn string `yaml:"listedIn"`
	// ListedAs is one member in that list, with the placeholders of Hook. With spec.membership dynamic, runs write the list.
	ListedAs string `yaml:"listedAs"`
	// List prints all members. It alone tells whether one of the commands below has had its effect.
	List *MemberTable `yaml:"list"`
	// PreAdd makes the database expect a new replica before its pod is created. It runs in the container of another replica,
	// but {host}, {pod} and {cluster} are those of the new one. PostAdd gives the replica its vote after it has started.
	PreAdd  *Hook `yaml:"preAdd"`
	PostAdd *Hook `yaml:"postAdd"`
	// PreRemove removes a member before its replica goes, and is repeated until the member is gone. TakeBack lets one stay that is still
	// leaving; nil: none is for long. Both run in a replica that stays. {target} is the member, as in Handover.
	PreRemove *Hook `yaml:"preRemove"`
	TakeBack  *Hook `yaml:"takeBack"`
	// Remaining is a regular expression for what PreRemove prints of each member. Its group is how many copies of data that still has.
	Remaining string `yaml:"remaining"`
	// Checks describes the checks that PreRemove runs; nil: it has none.
	Checks *RemovalChecks `yaml:"checks"`
	// Draining prints the members that are draining; Value matches the ID of each. After TakeBack, such a member needs a restart.
	Draining *Hook `yaml:"draining"`
	// ClusterName describes the flag with the cluster's name; nil: no command needs one.
	ClusterName *ClusterName `yaml:"clusterName"`
	// Together: PreRemove gets all members that leave at once, so that no data moves to one that leaves next.
	Together bool `yaml:"together"`
	// NotYet is a regular expression for what these commands print if they may succeed a little later.
	NotYet string `yaml:"notYet"`
	// Address says how to tell the other members that a member's address has changed; nil: the member tells them itself.
	Address *Address `yaml:"address"`
	// Recovery says how to replace members while others are down or corrupt; nil: the database has no such restrictions.
	Recovery *Recovery `yaml:"recovery" json:",omitempty"`
}

// Address reads and changes the address at which the other members look for a member. Both commands run in the container of any
// replica; {host}, {pod} and {cluster} are those of the member.
type Address struct {
	// Ask prints all members as JSON. Rows, Key and KeyValue are as in Table.
	Ask      Hook   `yaml:"ask"`
	Rows     string `yaml:"rows"`
	Key      string `yaml:"key"`
	KeyValue string `yaml:"keyValue"`
	Member   string `yaml:"member"` // the column of {target} in Change
	Column   string `yaml:"column"` // the column of the address, which should be Value
	Value    string `yaml:"value"`
	Unless   string `yaml:"unless"` // a column that is true of members whose address must not be changed
	Change   Hook   `yaml:"change"`
}

// Name returns the database's name for the replica with that stable name.
func (a Address) Name(host string, port int) string {
	return ExpandPlaceholders(a.KeyValue, host, port)
}

// Wanted returns the address at which the others should find the replica with that stable name.
func (a Address) Wanted(host string, port int) string { return ExpandPlaceholders(a.Value, host, port) }

func (a Address) check(place string, port int) []error {
	errs := append(a.Ask.check(place+".ask", port), a.Change.checkAbout(place+".change", port)...)
	if a.Key == "" || a.KeyValue == "" || a.Member == "" || a.Column == "" || a.Value == "" {
		errs = append(errs, errors.New(place+": the fields \"key\", \"keyValue\", \"member\", \"column\" and \"value\" are required"))
	}
	return errs
}

// Listed returns the members that a pod template lists, sorted. found is false if no container has the argument, or if the
// database does not need one.
func (m Members) Listed(podTemplate map[string]any) (members []string, found bool) {
	if m.ListedIn == "" {
		return nil, false
	}
	spec, _ := podTemplate["spec"].(map[string]any)
	list, _ := spec["containers"].([]any)
	for _, c := range list {
		container, _ := c.(map[string]any)
		for _, key := range []string{"command", "args"} {
			argv, _ := container[key].([]any)
			for _, arg := range argv {
				text, _ := arg.(string)
				if rest, ok := strings.CutPrefix(text, m.ListedIn); ok {
					return slices.Sorted(strings.SplitSeq(rest, ",")), true
				}
			}
		}
	}
	return nil, false
}

func (m Members) check(place string, port int) []error {
	var errs []error
	for _, named := range []struct {
		name string
		hook *Hook
	}{{"preAdd", m.PreAdd}, {"postAdd", m.PostAdd}, {"preRemove", m.PreRemove}, {"takeBack", m.TakeBack}, {"draining", m.Draining}} {
		if named.hook != nil {
			errs = append(errs, named.hook.checkAbout(place+"."+named.name, port)...)
		}
	}
	if m.List != nil {
		errs = append(errs, m.List.check(place+".list", port)...)
	}
	if _, err := regexp.Compile(m.NotYet); err != nil {
		errs = append(errs, fmt.Errorf("%s.notYet: %w", place, err))
	}
	if re, err := regexp.Compile(m.Remaining); m.Remaining != "" && (err != nil || re.NumSubexp() != 1) {
		errs = append(errs, fmt.Errorf("%s.remaining: %q is not a regular expression with one capture group", place, m.Remaining))
	}
	errs = append(errs, checkPlaceholders(place+".listedAs", m.ListedAs, port)...)
	errs = slices.Concat(errs, m.Recovery.check(place+".recovery", port), m.Checks.check(place+".checks"),
		m.ClusterName.check(place+".clusterName"))
	if m.Address != nil {
		errs = append(errs, m.Address.check(place+".address", port)...)
	}
	if strings.ContainsAny(m.ListedIn, ",\n") {
		errs = append(errs, errors.New(place+".listedIn: the argument prefix must not contain a comma or a line break"))
	}
	return errs
}
