package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// PlanningTimeout limits a query outside a run. It is short because a database without a quorum never responds.
const PlanningTimeout = 5 * time.Second

var errNoReadyPod = errors.New("no ready replica is available to query")

// ParseError means that a command succeeded, but its output could not be parsed.
type ParseError struct{ error }

// QueryForPlan returns the input with the results of the queries that its plan depends on. The input must already have the member list,
// if the plan needs it. quorum runs Client.Quorum for planner.ReplicasToQueryForQuorum.
func (c Client) QueryForPlan(ctx context.Context, in planner.Input, quorum func(planner.Input) []answers.QuorumStatus) planner.Input {
	in.RemovalCheck = c.CheckRemoval(ctx, in)
	in.Quorum = nil // each result is cleared first, so that a previous one cannot affect whether the query is needed
	in.Quorum = quorum(in)
	in.Obstacles = nil
	in.Obstacles = c.upgradeObstacles(ctx, in)
	in = c.QueryVersionAndSpace(ctx, in)
	in.Placing = nil
	if hook := planner.PlacementQuery(in); hook != nil && !in.ReadOnly {
		if placing, permitted := c.Placement(ctx, in, *hook); permitted {
			in.Placing = &placing
		}
	}
	return in
}

// QueryVersionAndSpace returns the input with the data's version and the members' sizes, if its plan depends on them.
func (c Client) QueryVersionAndSpace(ctx context.Context, in planner.Input) planner.Input {
	in.DataVersion = ""
	if hook := planner.DataVersionQuery(in); hook != nil && !in.ReadOnly {
		in.DataVersion = c.DataVersion(ctx, in, *hook)
	}
	in.Space = nil
	if how := planner.DataSizeQuery(in); how != nil && !in.ReadOnly {
		states := planner.ReachableStates(in.Observed)
		sizes := make([][]answers.QuotaUsage, len(states))
		c.runConcurrently(len(states), 0, func(i int) {
			err := c.StorageUsage(ctx, states[i], how.Show, func(stdout string) (err error) {
				sizes[i], err = answers.ReadQuotaUsage(*how, stdout)
				return err
			})
			c.reportQueryError(ctx, "size", states[i].Cluster, err)
		})
		in.Space = answers.MajorityQuotaUsage(sizes)
	}
	return in
}

// query runs a read-only command and returns its standard output, even if the command fails.
func (c Client) query(ctx context.Context, pod Pod, hook kustomize.Hook) (string, error) {
	out, err := c.RunHook(ctx, pod, hook)
	if err == nil && out.ExitCode != 0 {
		err = fmt.Errorf("%s: exit code %d: %s", pod.ID, out.ExitCode, strings.TrimSpace(out.Stderr))
	}
	return out.Stdout, err
}

// QueryAny tries a read-only command in one ready pod of each cluster until it succeeds. Without a quorum it would time out in every
// cluster, so there is also a timeout for all attempts together.
func (c Client) QueryAny(ctx context.Context, in planner.Input, hook kustomize.Hook) (string, error) {
	ctx, cancel := c.Clock.WithTimeout(ctx, 3*PlanningTimeout)
	defer cancel()
	err := errNoReadyPod
	for _, state := range planner.ReachableStates(in.Observed) {
		if pod, found := c.ReadyPod(state); found {
			var stdout string
			if stdout, err = c.query(ctx, pod, hook); err == nil {
				return stdout, nil
			}
		}
	}
	return "", err
}

func (c Client) reportQueryError(ctx context.Context, query, cluster string, err error) {
	if err != nil {
		c.OnError(ctx, query, cluster, err)
	}
}

// parseError marks a parser's error as a ParseError.
func parseError(err error) error {
	if err == nil {
		return nil
	}
	return ParseError{err}
}

// Members returns the observations with the database's member list, if a majority of the clusters that respond report the same list.
func (c Client) Members(ctx context.Context, in planner.Input) []planner.Observation {
	how, states := in.EffectiveProfile().Members, planner.ReachableStates(in.Observed)
	if how.List == nil || in.ReadOnly {
		return in.Observed
	}
	lists := make([]regions.DatabaseMembers, len(states))
	c.runConcurrently(len(states), 0, func(i int) {
		for _, id := range planner.MemberQueryReplicas(how, states[i], states) {
			var err, queryErr error
			lists[i], err = planner.QueryMembers(c.Topology, how, func(hook kustomize.Hook) (stdout string, _ error) {
				stdout, queryErr = c.query(ctx, c.PodOf(states[i], id), hook)
				return stdout, queryErr
			}, states...)
			if err == nil {
				return
			}
			c.reportQueryError(ctx, "members", states[i].Cluster, cmp.Or(queryErr, parseError(err)))
		}
	})
	return planner.WithMembers(in.Observed, slices.DeleteFunc(lists, func(m regions.DatabaseMembers) bool { return m == nil }))
}

// CheckRemoval dry-runs the removal of the members that a plan would remove, or of the members of the replaced replicas.
func (c Client) CheckRemoval(ctx context.Context, in planner.Input, replaced ...regions.ReplicaID) planner.RemovalCheck {
	return planner.CheckRemoval(in, replaced, func(id regions.ReplicaID, argv []string, timeout time.Duration) answers.Output {
		out, err := c.Run(ctx, id, argv, timeout)
		if err != nil {
			return answers.Output{Failure: out.Failure} // partial output must not be mistaken for a result
		}
		return out
	})
}

// ReplicationRules returns the database's rules for the number of voters, or nil if the query fails. The profile must have such a query.
func (c Client) ReplicationRules(ctx context.Context, pod Pod, hooks kustomize.Hooks) (rules []regions.ReplicationRule) {
	stdout, err := c.query(ctx, pod, *answers.VoterCountHook(hooks))
	if err == nil {
		rules, err = answers.ReadVoterCounts(hooks, stdout)
		err = parseError(err)
	}
	c.reportQueryError(ctx, "replication factor", pod.ID.Cluster, err)
	return rules
}

// DiskUsage returns in.Room, updated with the usage of the database's disks if the profile can query that.
func (c Client) DiskUsage(ctx context.Context, in planner.Input) planner.Headroom {
	room, how := in.Room, in.EffectiveProfile().Hooks.Stores
	if how == nil {
		return room
	}
	stdout, err := c.QueryAny(ctx, in, how.Show)
	if err == nil {
		room.Disks, err = answers.ReadDisks(*how, stdout)
	}
	if err != nil {
		room.Problem = err.Error()
	}
	return room
}

// DataVersion returns the version of the database's data, or in.DataVersion if no pod responds.
func (c Client) DataVersion(ctx context.Context, in planner.Input, hook kustomize.Hook) string {
	version := in.DataVersion
	stdout, err := c.QueryAny(ctx, in, hook)
	if err == nil {
		version, err = hook.Extract(stdout)
	}
	c.reportQueryError(ctx, "data version", "", err)
	return version
}

// Placement counts the ranges that still depend on one region, trying one cluster after another. The query takes longer with more ranges,
// so it gets the hook's own timeout, unless the replication query has already failed. permitted is false if no pod could be tried, or if
// every attempt was forbidden.
func (c Client) Placement(ctx context.Context, in planner.Input, hook kustomize.Hook) (placing regions.RangePlacement, permitted bool) {
	if c.Timeout = hook.TimeoutDuration(); len(in.Replication) == 0 {
		c.Timeout = PlanningTimeout
	}
	ctx, cancel := c.Clock.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for _, state := range planner.ReachableStates(in.Observed) {
		pod, found := c.ReadyPod(state)
		if !found {
			continue
		}
		out, err := c.RunHook(ctx, pod, hook)
		permitted = permitted || !c.Forbidden(err)
		if err == nil && out.ExitCode == 0 {
			if placing, err = answers.ReadPlacement(hook, out.Stdout); err == nil {
				return placing, true
			}
			err = ParseError{err}
		}
		c.reportQueryError(ctx, "voter placement", state.Cluster, cmp.Or(err, fmt.Errorf("exit code %d", out.ExitCode)))
	}
	return regions.RangePlacement{Unknown: true}, permitted
}

// ErrNotSimulated is the simulator's error for a query that it cannot answer.
var ErrNotSimulated = errors.New("the simulator does not support this query")

// upgradeObstacles lists what would block the finalization of a planned upgrade, including the checks that failed. It leaves out a check
// for which Exec returns ErrNotSimulated.
func (c Client) upgradeObstacles(ctx context.Context, in planner.Input) []string {
	checks, states := planner.UpgradeBlockerQueries(in), planner.ReachableStates(in.Observed)
	if len(checks) == 0 || in.ReadOnly {
		return nil
	}
	for _, state := range states {
		if pod, found := c.ReadyPod(state); found {
			obstacles, away := make([][]string, len(checks)), planner.UnavailableHostnames(c.Topology, states)
			c.runConcurrently(len(checks), 0, func(i int) {
				if stdout, err := c.query(ctx, pod, checks[i].Hook); !errors.Is(err, ErrNotSimulated) {
					obstacles[i] = checks[i].WarningsForResult(stdout, err, away...)
				}
			})
			return slices.Concat(obstacles...)
		}
	}
	return nil
}
