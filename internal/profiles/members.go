package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Members describes how a database's membership is configured and changed.
type Members struct {
	// InitialListFlag is the prefix of the argument with the comma-separated initial member list, such as --initial-cluster=. The list is
	// only used at the first start, so changing it would restart every replica and add none. It is empty if the database discovers its
	// members.
	InitialListFlag string `yaml:"initialListFlag"`
	// ListEntry is the format of one list entry, with the placeholders of Hook. With dynamic spec.membership, quorate writes the list.
	ListEntry string `yaml:"listEntry"`
	// StartupState is true if replicas read the bootstrapping, joining or closed state from their environment, and start with an empty
	// volume only if it allows them to.
	StartupState bool `yaml:"startupState"`
	// InitialStateVariable adds QUORATE_INITIAL_STATE to the startup state: new while bootstrapping, and otherwise existing. It is for
	// a container that has no shell to translate the state.
	InitialStateVariable bool `yaml:"initialStateVariable" json:",omitempty"`
	// List prints all members. It is the only source of truth for the effect of the commands below.
	List *MemberTable `yaml:"list"`
	// PreAdd registers a new replica before its pod is created. It runs in another replica, but {host}, {pod} and {cluster} refer to the
	// new one, and so does {id}. PostAdd makes the started replica a voter, once it has caught up.
	PreAdd  *Hook `yaml:"preAdd"`
	PostAdd *Hook `yaml:"postAdd"`
	// CaughtUp runs in a new or replaced replica, and succeeds once it has the data. If it is nil, the pod must be ready instead.
	CaughtUp *Hook `yaml:"caughtUp"`
	// Drain moves a member's data away before a scale-down. It is nil if the removal does that, or if every member has all data.
	Drain *Drain `yaml:"drain"`
	// PostRemove removes the member {target} after its pod has stopped. It is the alternative to PreRemove.
	PostRemove *Hook `yaml:"postRemove"`
	// Replace is keepMember if a replaced replica returns as the same member. The default, newMember, removes and adds it.
	Replace string `yaml:"replace"`
	// PreRemove removes the member {target} before its pod is deleted, and is repeated until the member is gone. CancelRemoval cancels a
	// removal in progress, and is nil if removals are immediate. Both run in a remaining replica.
	PreRemove     *Hook `yaml:"preRemove"`
	CancelRemoval *Hook `yaml:"cancelRemoval"`
	// Remaining is a regular expression whose group captures each member's remaining data copies in the output of PreRemove.
	Remaining string `yaml:"remaining"`
	// Checks describes the checks that PreRemove runs, if any.
	Checks *RemovalChecks `yaml:"checks"`
	// Draining prints the draining members; Value matches each ID. After CancelRemoval, such a member needs a restart.
	Draining *Hook `yaml:"draining"`
	// ClusterName describes the cluster name flag, if any command needs it.
	ClusterName *ClusterNameFlag `yaml:"clusterName"`
	// RemoveTogether passes all removed members to PreRemove at once, so that no data moves to a member that is removed next.
	RemoveTogether bool `yaml:"removeTogether"`
	// RetryPattern is a regular expression that matches the retryable errors of these commands.
	RetryPattern string `yaml:"retryPattern"`
	// Address describes how to update a member's peer address. It is nil if members announce a new address themselves.
	Address *PeerAddressHooks `yaml:"address"`
	// Recovery describes how to replace members while others are down or corrupt. It is nil if no restrictions apply.
	Recovery *Recovery `yaml:"recovery" json:",omitempty"`
}

// PeerAddressHooks reads and updates a member's peer address. Both commands can run in any replica; {host}, {pod} and {cluster} refer to
// the member.
type PeerAddressHooks struct {
	// Query prints all members as JSON. Rows, Key and KeyValue are as in HealthTable.
	Query    Hook   `yaml:"query"`
	Rows     string `yaml:"rows"`
	Key      string `yaml:"key"`
	KeyValue string `yaml:"keyValue"`
	Member   string `yaml:"member"` // the column of {target} in Change
	Column   string `yaml:"column"` // the address column, which should equal Value
	Value    string `yaml:"value"`
	Unless   string `yaml:"unless"` // a column that is true if the address must not be changed
	Change   Hook   `yaml:"change"`
}

// MemberName returns the database's name for the replica whose stable DNS name is host.
func (a PeerAddressHooks) MemberName(host string, port int) string {
	return ExpandPlaceholders(a.KeyValue, host, port)
}

// DesiredAddress returns the peer address that the replica host should have.
func (a PeerAddressHooks) DesiredAddress(host string, port int) string {
	return ExpandPlaceholders(a.Value, host, port)
}

func (a PeerAddressHooks) validate(fieldPath string, port int) []error {
	errs := append(a.Query.validate(fieldPath+".query", port), a.Change.validateWithTarget(fieldPath+".change", port)...)
	if a.Key == "" || a.KeyValue == "" || a.Member == "" || a.Column == "" || a.Value == "" {
		errs = append(errs, errors.New(fieldPath+": the fields \"key\", \"keyValue\", \"member\", \"column\" and \"value\" are required"))
	}
	return errs
}

// InitialMembers returns the sorted member list in a pod template. found is false if no container has the argument or the database needs
// none.
func (m Members) InitialMembers(podTemplate map[string]any) (members []string, found bool) {
	if m.InitialListFlag == "" {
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
				if rest, ok := strings.CutPrefix(text, m.InitialListFlag); ok {
					return slices.Sorted(strings.SplitSeq(rest, ",")), true
				}
			}
		}
	}
	return nil, false
}

func (m Members) validate(fieldPath string, port int) []error {
	var errs []error
	for _, named := range []struct {
		name string
		hook *Hook
	}{
		{"preAdd", m.PreAdd},
		{"postAdd", m.PostAdd},
		{"preRemove", m.PreRemove},
		{"cancelRemoval", m.CancelRemoval},
		{"draining", m.Draining},
	} {
		if named.hook != nil {
			hook := *named.hook
			if named.hook == m.PreAdd || named.hook == m.PostAdd {
				hook = hook.WithPlaceholders(PlaceholderReplicaID, "")
			}
			errs = append(errs, hook.validateWithTarget(fieldPath+"."+named.name, port)...)
		}
	}
	if m.List != nil {
		errs = append(errs, m.List.validate(fieldPath+".list", port)...)
	}
	if _, err := regexp.Compile(m.RetryPattern); err != nil {
		errs = append(errs, fmt.Errorf("%s.retryPattern: %w", fieldPath, err))
	}
	if re, err := regexp.Compile(m.Remaining); m.Remaining != "" && (err != nil || re.NumSubexp() != 1) {
		errs = append(errs, fmt.Errorf("%s.remaining: %q is not a regular expression with one capture group", fieldPath, m.Remaining))
	}
	errs = append(errs, validatePlaceholders(fieldPath+".listEntry", ReplacePlaceholders(m.ListEntry, PlaceholderReplicaID, ""), port)...)
	errs = slices.Concat(errs, m.Recovery.validate(fieldPath+".recovery", port), m.Checks.validate(fieldPath+".checks"),
		m.ClusterName.validate(fieldPath+".clusterName"))
	if m.Address != nil {
		errs = append(errs, m.Address.validate(fieldPath+".address", port)...)
	}
	if strings.ContainsAny(m.InitialListFlag, ",\n") {
		errs = append(errs, errors.New(fieldPath+".initialListFlag: the argument prefix must not contain a comma or a line break"))
	}
	return errs
}
