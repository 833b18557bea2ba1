package dbclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// StorageUsage runs hook in a ready pod of one cluster, and passes its output to parse. The output of a failed command is parsed too,
// because it can still have the rows of the reachable members. The error does not name the cluster, so that callers can group clusters
// with the same problem.
func (c Client) StorageUsage(ctx context.Context, state regions.ClusterState, hook profiles.Hook, parse func(string) error) error {
	pod, found := c.ReadyPod(state)
	if !found {
		return ErrNoReadyPod
	}
	stdout, queryErr := c.query(ctx, pod, hook)
	switch {
	case c.isForbidden(queryErr):
		return forbiddenError{queryErr}
	case queryErr != nil && strings.TrimSpace(stdout) == "":
		c.ReportQueryError(ctx, "storage usage", pod.ID.Cluster, queryErr)
		return errors.New("the database query failed")
	}
	err := parse(stdout)
	if err == nil {
		return nil
	}
	if queryErr == nil {
		err = ParseError{err}
	}
	return fmt.Errorf("could not parse the database's response: %w", err)
}

// OwnQuotaUsage queries every replica for its own quota usage, which avoids timeouts on unreachable members. It returns one slice per
// Kubernetes cluster, in the order of states. It returns nil if hooks.quota.inOwnStatus is unset, or if any pod is not ready, cannot be
// queried or reports no leader. The result would then be incomplete, or might contain a stale alarm.
func (c Client) OwnQuotaUsage(ctx context.Context, states []regions.ClusterState, hooks profiles.Hooks) [][]dboutput.QuotaUsage {
	if slices.ContainsFunc(states, hasUnreadyPod) {
		return nil
	}
	usage := c.PartialQuotaUsage(ctx, states, hooks)
	if len(slices.Concat(usage...)) < len(c.possiblyRunningPods(states)) {
		return nil
	}
	return usage
}

// PartialQuotaUsage is OwnQuotaUsage, but omits only the replicas that cannot be queried or report no leader.
func (c Client) PartialQuotaUsage(ctx context.Context, states []regions.ClusterState, hooks profiles.Hooks) [][]dboutput.QuotaUsage {
	if hooks.Quota == nil || !hooks.Quota.InOwnStatus || hooks.OwnStatus == nil {
		return nil
	}
	pods := c.possiblyRunningPods(states)
	rows, usable := make([]dboutput.QuotaUsage, len(pods)), make([]bool, len(pods))
	c.RunConcurrently(len(pods), dboutput.QuorumQueryConcurrency, func(i int) {
		rows[i], usable[i] = c.forNodeOf(pods[i], states).queryOwnQuotaUsage(ctx, pods[i], hooks)
	})
	byCluster := map[string][]dboutput.QuotaUsage{}
	for i, pod := range pods {
		if usable[i] {
			byCluster[pod.ID.Cluster] = append(byCluster[pod.ID.Cluster], rows[i])
		}
	}
	return lists.Map(states, func(state regions.ClusterState) []dboutput.QuotaUsage { return byCluster[state.Cluster] })
}

func hasUnreadyPod(state regions.ClusterState) bool {
	return slices.ContainsFunc(state.Pods, func(pod regions.PodState) bool { return !pod.Ready })
}

func (c Client) queryOwnQuotaUsage(ctx context.Context, pod Pod, hooks profiles.Hooks) (row dboutput.QuotaUsage, usable bool) {
	stdout, err := c.query(ctx, pod, hooks.OwnStatus.Status)
	if err != nil {
		return row, false
	}
	row, err = ParseOwnQuotaUsage(*hooks.Quota, stdout)
	row.Host = pod.Host // the row has the address that the command connected to, such as 127.0.0.1
	return row, err == nil && dboutput.ReadOwnStatus(*hooks.OwnStatus, pod.ID, dboutput.Output{Stdout: stdout}, dboutput.Output{}).HasLeader
}

// ParseOwnQuotaUsage parses the output of hooks.ownStatus.status, for a profile that sets hooks.quota.inOwnStatus.
func ParseOwnQuotaUsage(spec profiles.QuotaHooks, stdout string) (dboutput.QuotaUsage, error) {
	rows, err := dboutput.ReadQuotaUsage(spec, stdout)
	if err != nil {
		return dboutput.QuotaUsage{}, err
	}
	if len(rows) != 1 {
		return dboutput.QuotaUsage{}, fmt.Errorf("hooks.quota.inOwnStatus requires one row from hooks.ownStatus.status, but it printed %d",
			len(rows))
	}
	return rows[0], nil
}

// forbiddenError hides the pod's name in an authorization failure.
type forbiddenError struct{ cause error }

func (forbiddenError) Error() string   { return "no permission to query the database (pods/exec)" }
func (e forbiddenError) Unwrap() error { return e.cause }
