package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// StorageUsage runs hook in a ready pod of one cluster, and passes its output to parse. The output of a failed command is parsed too,
// because it can still have the rows of the reachable members. The error does not name the cluster, so that callers can group clusters
// with the same problem.
func (c Client) StorageUsage(ctx context.Context, state regions.ClusterState, hook kustomize.Hook, parse func(string) error) error {
	pod, found := c.ReadyPod(state)
	if !found {
		return errNoReadyPod
	}
	return c.storageUsageInPod(ctx, pod, hook, parse)
}

// QuotaUsage returns the data size and quota of each reachable member in one Kubernetes cluster, and possibly of members in other
// clusters. It can return a partial result together with an error.
func (c Client) QuotaUsage(ctx context.Context, state regions.ClusterState, hooks kustomize.Hooks) ([]answers.QuotaUsage, error) {
	spec := *hooks.Space
	if spec.InOwnStatus && hooks.OwnStatus != nil {
		return c.quotaUsageFromOwnStatus(ctx, state, spec, *hooks.OwnStatus)
	}
	var members []answers.QuotaUsage
	err := c.StorageUsage(ctx, state, spec.Show, func(stdout string) (err error) {
		members, err = answers.ReadQuotaUsage(spec, stdout)
		return err
	})
	return members, err
}

// quotaUsageFromOwnStatus queries each replica about itself, concurrently, so that it waits for no member in another cluster. A member
// without a leader may have missed an alarm, so a cluster has a result only if it has a ready pod and a member with a leader.
func (c Client) quotaUsageFromOwnStatus(ctx context.Context, state regions.ClusterState, spec kustomize.QuotaHooks,
	own kustomize.OwnStatusQuery,
) ([]answers.QuotaUsage, error) {
	if _, found := c.ReadyPod(state); !found {
		return nil, errNoReadyPod
	}
	states := []regions.ClusterState{state}
	pods := c.possiblyRunningPods(states)
	rows, hasLeader, errs := make([][]answers.QuotaUsage, len(pods)), make([]bool, len(pods)), make([]error, len(pods))
	c.runConcurrently(len(pods), answers.QuorumQueryConcurrency, func(i int) {
		errs[i] = c.forNodeOf(pods[i], states).storageUsageInPod(ctx, pods[i], own.Status, func(stdout string) error {
			row, err := ParseOwnQuotaUsage(spec, stdout)
			if err != nil {
				return err
			}
			row.Host = pods[i].Host // the row has the address that the command connected to, such as 127.0.0.1
			rows[i] = []answers.QuotaUsage{row}
			hasLeader[i] = answers.ReadOwnStatus(own, pods[i].ID, answers.Output{Stdout: stdout}, answers.Output{}).HasLeader
			return nil
		})
	})
	if !slices.Contains(hasLeader, true) {
		return nil, cmp.Or(cmp.Or(errs...), errors.New("no member in this cluster has a leader"))
	}
	return slices.Concat(rows...), cmp.Or(errs...)
}

// ParseOwnQuotaUsage parses the output of hooks.ownStatus.status, for a profile that sets hooks.quota.inOwnStatus.
func ParseOwnQuotaUsage(spec kustomize.QuotaHooks, stdout string) (answers.QuotaUsage, error) {
	rows, err := answers.ReadQuotaUsage(spec, stdout)
	if err != nil {
		return answers.QuotaUsage{}, err
	}
	if len(rows) != 1 {
		return answers.QuotaUsage{}, fmt.Errorf("hooks.quota.inOwnStatus requires one row from hooks.ownStatus.status, but it printed %d",
			len(rows))
	}
	return rows[0], nil
}

func (c Client) storageUsageInPod(ctx context.Context, pod Pod, hook kustomize.Hook, parse func(string) error) error {
	stdout, queryErr := c.query(ctx, pod, hook)
	switch {
	case c.Forbidden(queryErr):
		return errors.New("no permission to query the database (pods/exec)")
	case queryErr != nil && strings.TrimSpace(stdout) == "":
		c.reportQueryError(ctx, "storage usage", pod.ID.Cluster, queryErr)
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
