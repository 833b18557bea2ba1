package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// PlanningTimeout limits a query outside a run. It is short because a database without a quorum never responds.
const PlanningTimeout = 5 * time.Second

// ErrNoReadyPod is the error of a query for which no pod could be tried.
var ErrNoReadyPod = errors.New("no ready replica is available to query")

// ParseError means that a command succeeded, but its output could not be parsed.
type ParseError struct{ error }

// query runs a read-only command and returns its standard output, even if the command fails.
func (c Client) query(ctx context.Context, pod Pod, hook profiles.Hook) (string, error) {
	out, err := c.RunHook(ctx, pod, hook)
	if err == nil && out.ExitCode != 0 {
		err = fmt.Errorf("%s: exit code %d: %s", pod.ID, out.ExitCode, strings.TrimSpace(out.Stderr))
	}
	return out.Stdout, err
}

// QueryAny returns the output of a read-only command, like QueryAndParse.
func (c Client) QueryAny(ctx context.Context, in planner.Input, hook profiles.Hook) (output string, err error) {
	err = c.QueryAndParse(ctx, in, "output", hook, func(stdout string) error { output = stdout; return nil })
	return output, err
}

// QueryAndParse tries a read-only command in one ready pod of each cluster until parse accepts its output. Without a quorum it would time
// out in every cluster, so there is also a timeout for all attempts together. The error is an authorization failure only if all were.
func (c Client) QueryAndParse(ctx context.Context, in planner.Input, what string, hook profiles.Hook, parse func(string) error) error {
	ctx, cancel := c.Clock.WithTimeout(ctx, cmp.Or(c.Timeout, hook.TimeoutDuration())+2*PlanningTimeout)
	defer cancel()
	var errs []error
	for _, state := range planner.ReachableStates(in.Observed) {
		pod, found := c.ReadyPod(state)
		if !found {
			continue
		}
		stdout, err := c.query(ctx, pod, hook)
		if err == nil {
			if err = parseError(parse(stdout)); err == nil {
				return nil
			}
		}
		c.ReportQueryError(ctx, what, state.Cluster, err)
		errs = append(errs, err)
	}
	return cmp.Or(c.mostRelevant(errs), ErrNoReadyPod)
}

// mostRelevant returns the first error that is not an authorization failure, or else the first error, or nil.
func (c Client) mostRelevant(errs []error) error {
	return cmp.Or(cmp.Or(lists.Filter(errs, func(err error) bool { return !c.isForbidden(err) })...), cmp.Or(errs...))
}

func (c Client) isForbidden(err error) bool { return c.Forbidden != nil && c.Forbidden(err) }

// ReportQueryError passes an error to OnError, if both are set.
func (c Client) ReportQueryError(ctx context.Context, query, cluster string, err error) {
	if err != nil && c.OnError != nil {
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
// Otherwise it returns them unchanged, with the reason.
func (c Client) Members(ctx context.Context, in planner.Input) ([]planner.Observation, error) {
	how, states := in.EffectiveProfile().Members, planner.ReachableStates(in.Observed)
	if how.List == nil || in.ReadOnly {
		return in.Observed, nil
	}
	responses, errs := make([]regions.DatabaseMembers, len(states)), make([]error, len(states))
	c.RunConcurrently(len(states), 0, func(i int) {
		for _, id := range planner.MemberQueryReplicas(how, states[i], states) {
			var queryErr error
			responses[i], errs[i] = planner.QueryMembers(c.Topology, how, func(hook profiles.Hook) (stdout string, _ error) {
				stdout, queryErr = c.query(ctx, c.PodOf(states[i], id), hook)
				return stdout, queryErr
			}, states...)
			if errs[i] == nil {
				return
			}
			errs[i] = cmp.Or(queryErr, parseError(errs[i]))
			c.ReportQueryError(ctx, "members", states[i].Cluster, errs[i])
		}
	})
	responses = slices.DeleteFunc(responses, func(m regions.DatabaseMembers) bool { return m == nil })
	if len(responses) == 0 {
		return in.Observed, cmp.Or(c.mostRelevant(errs), ErrNoReadyPod)
	}
	if _, agreed := regions.MajorityMemberList(responses); !agreed {
		return in.Observed, errors.New("the clusters report different member lists")
	}
	return planner.WithMembers(in.Observed, responses), nil
}

// CheckRemoval dry-runs the removal of the members that a plan would remove, or of the members of the replaced replicas. It returns an
// error if the dry run was inconclusive, unless the database's version lacks it.
func (c Client) CheckRemoval(ctx context.Context, in planner.Input, replaced ...regions.ReplicaID) (planner.RemovalCheck, error) {
	var last dboutput.Output
	var execErr error
	check := planner.CheckRemoval(in, replaced, func(id regions.ReplicaID, argv []string, timeout time.Duration) dboutput.Output {
		if last, execErr = c.Run(ctx, id, argv, timeout); execErr != nil {
			last = dboutput.Output{Failure: last.Failure} // partial output must not be mistaken for a result
		}
		return last
	})
	if check.Message == "" || check.Blocked || check.Failed || in.Profile.Members.Checks.IsUnsupported(last.Stderr+last.Stdout) {
		return check, nil
	}
	return check, cmp.Or(execErr, errors.New(check.Message))
}

// ReplicationRules returns the database's rules for the number of voters. The profile must have such a query.
func (c Client) ReplicationRules(ctx context.Context, pod Pod, hooks profiles.Hooks) (rules []regions.ReplicationRule, err error) {
	stdout, err := c.query(ctx, pod, *dboutput.VoterCountHook(hooks))
	if err == nil {
		rules, err = dboutput.ReadVoterCounts(hooks, stdout)
		err = parseError(err)
	}
	c.ReportQueryError(ctx, "replication factor", pod.ID.Cluster, err)
	return rules, err
}

// ErrNotSimulated is the simulator's error for a query that it cannot answer.
var ErrNotSimulated = errors.New("the simulator does not support this query")

// UpgradeBlockers lists what would block the finalization of a planned upgrade, including the checks that failed. It leaves out a check
// for which Exec returns ErrNotSimulated.
func (c Client) UpgradeBlockers(ctx context.Context, in planner.Input) []string {
	checks, states := planner.UpgradeBlockerQueries(in), planner.ReachableStates(in.Observed)
	if len(checks) == 0 || in.ReadOnly {
		return nil
	}
	for _, state := range states {
		if pod, found := c.ReadyPod(state); found {
			obstacles, away := make([][]string, len(checks)), planner.UnavailableHostnames(c.Topology, states)
			c.RunConcurrently(len(checks), 0, func(i int) {
				if stdout, err := c.query(ctx, pod, checks[i].Hook); !errors.Is(err, ErrNotSimulated) {
					obstacles[i] = checks[i].WarningsForResult(stdout, err, away...)
				}
			})
			return slices.Concat(obstacles...)
		}
	}
	return nil
}
