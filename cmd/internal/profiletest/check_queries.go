package profiletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/participation"
)

// query is a read-only command, and the check of its output on a healthy database.
type query struct {
	key string
	// capability is the name of a check that is reported even if the profile does not declare it.
	capability string
	hook       *profiles.Hook
	// parse is nil if a successful command may print anything.
	parse func(stdout string) error
	// target is the value of {target}.
	target string
}

func (q query) name() string { return cmp.Or(q.capability, q.key) }

func (c *checker) runQuery(ctx context.Context, q query) (string, error) {
	return "", c.invokeWithRetry(ctx, briefRetry, invocation{key: q.key, hook: *q.hook, pod: c.pods()[0], target: q.target, parse: q.parse})
}

// queries returns the read-only commands that have no check of their own.
func (c *checker) queries() []query {
	h := c.profile.Hooks
	all := []query{
		{key: "hooks.quorumRead", capability: "quorum-read", hook: h.QuorumRead},
		noQuorumQuery("hooks.noQuorum", h.NoQuorum),
		queryWithValue("hooks.memberIdentity", h.MemberIdentity),
		{key: "hooks.backup", hook: h.Backup, parse: func(out string) error { return errorOf(dboutput.ReadBackupTime(*h.Backup, out)) }},
	}
	if c.profile.SeedPort != 0 {
		all = append(all, query{key: "hooks.connectivity", hook: h.Connectivity, target: c.pods()[1].Host})
	}
	if s := c.profile.EnvFlagConflict; s != nil {
		all = append(all, query{key: "envFlagConflict.probe", hook: &s.Probe})
	}
	for i, setting := range c.profile.Settings {
		all = append(all, query{key: fmt.Sprintf("settings[%d].show", i), hook: &setting.Show, parse: func(stdout string) error {
			if _, err := setting.Show.Extract(stdout); err == nil && c.requirePassed("install") == nil {
				return errors.New("the setting still has its default after the installation")
			}
			return nil
		}})
	}
	all = slices.Concat(all, c.participationQueries(), c.statusQueries(), c.memberQueries(), c.upgradeQueries())
	return lists.Filter(all, func(q query) bool { return q.hook != nil || q.capability != "" })
}

func noQuorumQuery(key string, hook *profiles.Hook) query {
	return query{key: key, hook: hook, parse: func(stdout string) error {
		if hook.IsAlreadyDone(stdout) {
			return errors.New(`the output matches "alreadyDone", although the database has a quorum`)
		}
		return nil
	}}
}

func (c *checker) participationQueries() []query {
	all := []query{{key: "hooks.acknowledgements", hook: c.profile.Hooks.Acknowledgements, parse: func(stdout string) error {
		role, acknowledgers, err := participation.ParseAcknowledgements(stdout)
		if err == nil && (role == participation.Detached || role == participation.Leader && len(acknowledgers) == 0) {
			return errors.New("the output shows no replication, although the database is healthy")
		}
		return err
	}}}
	if v := c.profile.Hooks.Voting; v != nil {
		all = append(all, query{key: "hooks.voting.quorumRead", hook: &v.QuorumRead}, noQuorumQuery("hooks.voting.noQuorum", &v.NoQuorum))
	}
	return all
}

func (c *checker) statusQueries() (all []query) {
	h := c.profile.Hooks
	if q := h.OwnStatus; q != nil {
		all = append(all, query{key: "hooks.ownStatus.status", hook: &q.Status, parse: func(stdout string) error {
			if r := dboutput.ReadOwnStatus(*q, c.pods()[0].ID, dboutput.Output{Stdout: stdout}, dboutput.Output{}); !r.HasLeader {
				return errors.New(cmp.Or(r.Problem, "the output names no leader"))
			}
			return nil
		}}, queryWithValue("hooks.ownStatus.members", &q.Members))
	}
	if q := h.Voters; q != nil {
		all = append(all, query{key: "hooks.voters", hook: &q.Hook, parse: func(stdout string) error {
			rules, err := dboutput.CountVotingMembers(*q, stdout)
			if err == nil && rules[0].Voters != len(c.voters()) {
				return fmt.Errorf("the output has %d voters, expected %d", rules[0].Voters, len(c.voters()))
			}
			return err
		}})
	}
	if q := h.Replication; q != nil {
		all = append(all, query{key: "hooks.replication.show", hook: &q.Show, parse: parseWith(dboutput.ReadReplication, *q)})
	}
	if q := h.Placement; q != nil {
		all = append(all, query{key: "hooks.placement", hook: &q.Hook, parse: parseWith(dboutput.ReadPlacement, q.Hook)})
	}
	if q := h.Groups; q != nil {
		all = append(all, query{key: "hooks.groups", hook: &q.Hook, parse: parseWith(dboutput.ReadGroups, nil)})
	}
	if q := h.DiskUsage; q != nil {
		all = append(all, query{key: "hooks.diskUsage.show", hook: &q.Show, parse: parseWith(dboutput.ReadDisks, *q)})
	}
	if q := h.Quota; q != nil {
		all = append(all, query{key: "hooks.quota.show", hook: &q.Show, parse: parseWith(dboutput.ReadQuotaUsage, *q)})
		if q.InOwnStatus {
			parse := parseWith(dbclient.ParseOwnQuotaUsage, *q)
			all = append(all, query{key: "hooks.quota.inOwnStatus", hook: &h.OwnStatus.Status, parse: parse})
		}
	}
	return all
}

func (c *checker) memberQueries() []query {
	m := c.profile.Members
	all := []query{{key: "members.draining", hook: m.Draining, parse: func(stdout string) error {
		if len(m.Draining.ExtractAll(stdout)) > 0 {
			return errors.New("the output shows a draining member, although none is being removed")
		}
		return nil
	}}}
	if m.Recovery != nil {
		all = append(all, query{key: "members.recovery.alarms", hook: &m.Recovery.Alarms})
	}
	if q := m.Address; q != nil {
		all = append(all, query{key: "members.address.query", hook: &q.Query, parse: func(stdout string) error {
			member, upToDate, err := dboutput.CheckMemberAddress(*q, stdout, c.pods()[0].Host, c.profile.SeedPort)
			if err == nil && member != "" && !upToDate {
				return errors.New(`the replica's address differs from "value"`)
			}
			return err
		}})
	}
	return all
}

func (c *checker) upgradeQueries() []query {
	all := []query{queryWithValue("upgrade.version", c.profile.Upgrade.Version)}
	f := c.profile.Upgrade.Finalization
	if f == nil {
		return all
	}
	all = append(all, queryWithValue("upgrade.finalization.version", &f.Version),
		query{key: "upgrade.finalization.pinned", hook: &f.Pinned})
	if f.Manual != nil {
		all = append(all, query{key: "upgrade.finalization.manual.show", hook: &f.Manual.Show})
	}
	for i := range f.Blockers {
		all = append(all, query{key: fmt.Sprintf("upgrade.finalization.blockers[%d]", i), hook: &f.Blockers[i].Hook})
	}
	return all
}

// queryWithValue is a command that must yield a value.
func queryWithValue(key string, hook *profiles.Hook) query {
	return query{key: key, hook: hook, parse: func(stdout string) error {
		if value, err := hook.Extract(stdout); err != nil || value == "" {
			return errNoValue
		}
		return nil
	}}
}

func parseWith[Q, R any](parser func(Q, string) (R, error), definition Q) func(string) error {
	return func(stdout string) error { return errorOf(parser(definition, stdout)) }
}

func errorOf[T any](_ T, err error) error { return err }
