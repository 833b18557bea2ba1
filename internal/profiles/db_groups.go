package profiles

import (
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/survival"
)

// GroupsQuery is a command that lists the database's replication groups, as CSV with the columns name, voters and lagging. The last two
// are lists of members, separated by spaces, each named by its ID or its address in members.list.
type GroupsQuery struct {
	Hook `yaml:",inline"`
	// RunOn is everyReplica if a replica knows only its own groups. By default the command runs in one replica.
	RunOn string `yaml:"runOn"`
}

func (d Profile) validateGroups() []error {
	q := d.Hooks.Groups
	if d.SingleGroup && (q != nil || d.Model != survival.ModelQuorumGroup) {
		return []error{errors.New("singleGroup requires model quorum-group, and cannot be combined with hooks.groups")}
	}
	if q == nil {
		return nil
	}
	errs := q.validate("hooks.groups", d.SeedPort)
	if q.RunOn != "" && q.RunOn != RunOnEveryReplica {
		errs = append(errs, fmt.Errorf("hooks.groups.runOn: %q is not %q, the only allowed value", q.RunOn, RunOnEveryReplica))
	}
	if d.Members.List == nil || d.Hooks.HealthCheck == nil {
		errs = append(errs, errors.New("hooks.groups requires members.list and hooks.healthCheck"))
	}
	return errs
}
