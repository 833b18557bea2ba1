package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// ProxyReader queries the proxies of spec.endpoints.
type ProxyReader interface {
	// Report returns the output of the profile's endpoints.status in a pod.
	Report(ctx context.Context, cluster, pod string) (string, error)
}

// checkProxiesStep waits until a cluster's ready proxies have loaded their configuration, and meet the step's condition.
type checkProxiesStep struct{ stepBase }

func newCheckProxiesAction(b stepBase) stepAction {
	if b.run.Topology.Spec.Endpoints == nil {
		return nil
	}
	return checkProxiesStep{b}
}

func (checkProxiesStep) performStep(context.Context) error { return nil }

func (s checkProxiesStep) verifyStep(ctx context.Context) error {
	cluster, condition := s.step.Cluster, s.step.Payload.Condition
	desired := endpoints.DesiredConfiguration(s.run.Topology, s.run.Desired[cluster])
	return s.waitForProxies(ctx, condition == planner.ConditionRolledOut, func(ctx context.Context, r endpoints.Report) (string, error) {
		switch {
		case r.Configuration != desired && r.Rejected == desired:
			return "", errors.New("it rejects the new configuration, and cannot restart with it: " + r.Reason)
		case r.Configuration != desired:
			return "load its configuration (the kubelet updates it within a minute or two)", nil
		case r.Writes == "" && condition != "" && s.mayHaveLeader(ctx):
			return "reach the leader", nil
		}
		return "", nil
	})
}

// mayHaveLeader is false only if replicas answer, and none of them is the leader. The proxies of a sick database are still updated.
func (s checkProxiesStep) mayHaveLeader(ctx context.Context) bool {
	seen, err := s.run.observeAll(ctx, s.run.activeClusters())
	if err != nil {
		return true
	}
	db := s.databaseClient().client()
	pods := lists.FlatMap(seen.sortedStates(), db.ReadyPods)
	status := db.Leadership(ctx, s.run.Profile.Hooks.LeadershipTransfer, pods)
	return status.Leader.Cluster != "" || len(pods) > 0 && !slices.ContainsFunc(status.Replicas, hasAnswered)
}

func hasAnswered(r leadership.Replica) bool { return r.Role != leadership.Unknown }

// waitUntilProxiesTrust waits until the cluster's proxies have loaded a changed CA bundle. They could not check a replica whose certificate
// is from a CA that they lack.
func (b stepBase) waitUntilProxiesTrust(ctx context.Context, trusted string) error {
	if b.run.Topology.Spec.Endpoints == nil {
		return nil
	}
	seen, err := b.waitForRead(ctx, []string{b.step.Cluster})
	if err != nil || seen.states[b.step.Cluster].Stored.Trust.Trusted == trusted {
		return err
	}
	return b.waitForProxies(ctx, false, func(_ context.Context, r endpoints.Report) (string, error) {
		if r.Trusted != endpoints.Checksum(trusted) {
			return "load its CA bundle (the kubelet updates it within a minute or two)", nil
		}
		return "", nil
	})
}

// waitForProxies waits until check has nothing left for any ready proxy in the step's cluster to do. An error of check ends the run.
func (b stepBase) waitForProxies(ctx context.Context, isRollout bool, check func(context.Context, endpoints.Report) (string, error)) error {
	cluster := b.step.Cluster
	fail := func(cause error) error {
		return &CheckError{Refusals: []planner.Refusal{{
			Code: "proxies-failed", Cluster: cluster, Step: b.step.ID,
			Message: "the proxies in " + cluster + " do not work: " + texts.SafeLine(cause.Error()),
			Hint: "read `" + endpoints.LogsCommand(b.run.Topology, cluster) + "`. Correct spec.endpoints, your patches or the " +
				"network, or delete a pod that does not respond. Then re-run the command",
		}}}
	}
	failures := newStartFailureTracker(b.waitTimeout(), b.run.Now)
	err := b.waiter().pollUntil(ctx, waitSpec{
		timeout: max(b.waitTimeout(), minMountTimeout), pollInterval: scriptsPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := b.run.observeAll(ctx, []string{cluster})
			if err != nil {
				return nil, err
			}
			proxies := cmp.Or(seen.states[cluster].Proxies, &regions.ProxiesState{})
			if isRollout && proxies.Pending != "" {
				if err := failures.checkDeploymentStart(cluster, proxies.Problem, "spec.endpoints.image"); err != nil {
					return nil, fail(err)
				}
				return []string{"the proxies in " + cluster + " to become ready (" + proxies.Pending + ")"}, nil
			}
			for _, pod := range proxies.Ready {
				report, err := endpoints.Read(b.run.Proxies.Report(ctx, cluster, pod))
				if err != nil {
					return []string{"proxy " + cluster + "/" + pod + " to respond (" + texts.SafeLine(err.Error()) + ")"}, nil
				}
				if missing, err := check(ctx, report); err != nil {
					return nil, fail(fmt.Errorf("pod %s: %w", pod, err))
				} else if missing != "" {
					return []string{"proxy " + cluster + "/" + pod + " to " + missing}, nil
				}
			}
			return nil, nil
		},
	})
	if errors.As(err, new(waitTimeoutError)) {
		return fail(err)
	}
	return err
}
