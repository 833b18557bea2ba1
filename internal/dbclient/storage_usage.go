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
		return c.quotaUsageFromOwnStatus(ctx, state, spec, hooks.OwnStatus.Status)
	}
	var members []answers.QuotaUsage
	err := c.StorageUsage(ctx, state, spec.Show, func(stdout string) (err error) {
		members, err = answers.ReadQuotaUsage(spec, stdout)
		return err
	})
	return members, err
}

// quotaUsageFromOwnStatus queries each replica about itself, concurrently, so that it waits for no member in another cluster.
func (c Client) quotaUsageFromOwnStatus(ctx context.Context, state regions.ClusterState, spec kustomize.QuotaHooks, status kustomize.Hook,
) ([]answers.QuotaUsage, error) {
	states := []regions.ClusterState{state}
	pods := c.possiblyRunningPods(states)
	if len(pods) == 0 {
		return nil, errNoReadyPod
	}
	rows, errs := make([][]answers.QuotaUsage, len(pods)), make([]error, len(pods))
	c.runConcurrently(len(pods), answers.QuorumQueryConcurrency, func(i int) {
		errs[i] = c.forNodeOf(pods[i], states).storageUsageInPod(ctx, pods[i], status, func(stdout string) error {
			own, err := answers.ReadQuotaUsage(spec, stdout)
			if len(own) > 1 {
				return fmt.Errorf("hooks.quota.inOwnStatus requires one row from hooks.ownStatus.status, but it printed %d", len(own))
			}
			if rows[i] = own; len(own) == 1 {
				own[0].Host = pods[i].Host // the row has the address that the command connected to, such as 127.0.0.1
			}
			return err
		})
	})
	return slices.Concat(rows...), cmp.Or(errs...)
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
