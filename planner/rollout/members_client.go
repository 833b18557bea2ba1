package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// memberClient reads and changes the database's member list, always through replicas that are not being added, removed or replaced.
type memberClient struct {
	stepBase
	alarms bool // also read which members have a corruption alarm
}

func (b stepBase) memberClient() memberClient { return memberClient{stepBase: b} }

func (r memberClient) withAlarms() memberClient {
	return memberClient{stepBase: r.stepBase, alarms: true}
}

const memberPollInterval = 500 * time.Millisecond

// requiresMemberList wraps an action's constructor so that it returns nil if the profile cannot list members.
func requiresMemberList(run func(stepBase) stepAction) func(stepBase) stepAction {
	return func(b stepBase) stepAction {
		if b.run.Profile.Members.List == nil {
			return nil
		}
		return run(b)
	}
}

// readyPeers returns one ready, remaining replica of every cluster. If there is none at all, as during a corruption alarm, it returns
// running ones instead.
func (r memberClient) readyPeers(seen clusterSnapshot) []regions.ReplicaID {
	unready := r.run.Profile.Members.Recovery != nil && r.hasNoReadyPeer(seen)
	var out []regions.ReplicaID
	for _, cluster := range r.run.activeClusters() {
		state := seen.states[cluster]
		remaining := r.run.expectedDown.requiredReplicas(state)
		at := slices.IndexFunc(remaining, func(id regions.ReplicaID) bool {
			pod := planner.FindPod(state, id)
			return pod != nil && (pod.IsUp() || unready && pod.Running())
		})
		if at >= 0 {
			out = append(out, remaining[at])
		}
	}
	return out
}

func (r memberClient) hasNoReadyPeer(seen clusterSnapshot) bool {
	return !slices.ContainsFunc(r.run.activeClusters(), func(cluster string) bool {
		_, found := r.run.expectedDown.firstReadyRequired(seen.states[cluster])
		return found
	})
}

// listMembers returns the member list that a majority of clusters reports. Its error is a pendingError.
func (r memberClient) listMembers(ctx context.Context, seen clusterSnapshot) (regions.DatabaseMembers, error) {
	return r.listMembersFrom(ctx, seen, r.readyPeers(seen))
}

// listMembersOutsideRegion queries only the other regions, if the database has replicas there. A partitioned region may report a change
// that the others never receive.
func (r memberClient) listMembersOutsideRegion(ctx context.Context, seen clusterSnapshot, region string) (regions.DatabaseMembers, error) {
	inRegion := func(id regions.ReplicaID) bool { return r.run.Topology.RegionOf(id.Cluster) == region }
	peers := r.readyPeers(seen)
	if slices.ContainsFunc(r.run.Topology.MemberReplicas(), func(other regions.Replica) bool { return !inRegion(other.ID) }) {
		peers = slices.DeleteFunc(peers, inRegion)
	}
	return r.listMembersFrom(ctx, seen, peers)
}

func (r memberClient) listMembersFrom(ctx context.Context, seen clusterSnapshot, peers []regions.ReplicaID) (regions.DatabaseMembers,
	error,
) {
	r.alarms = r.alarms || r.hasNoReadyPeer(seen) // the answer of an unready member only counts if it proves a quorum
	reported, errs := make([]regions.DatabaseMembers, len(peers)), make([]error, len(peers))
	group := r.run.Clock.Group()
	for i, id := range peers {
		group.Go(func() error { reported[i], errs[i] = r.queryMembers(ctx, id); return nil })
	}
	_ = group.Wait() // errors are in errs
	reported = slices.DeleteFunc(reported, func(m regions.DatabaseMembers) bool { return m == nil })
	members, agreed := regions.MajorityMemberList(reported)
	switch {
	case agreed:
		return members, nil
	case len(reported) > 0:
		return nil, pendingError("all clusters to report the same database members")
	case len(errs) > 0:
		return nil, pendingError("the database to list its members (" + errs[0].Error() + ")")
	}
	return nil, pendingError("a ready replica from which to list the database members")
}

func (r memberClient) queryMembers(ctx context.Context, id regions.ReplicaID) (regions.DatabaseMembers, error) {
	config := r.run.Profile.Members
	if !r.alarms {
		config.Recovery = nil
	}
	watched, _ := r.run.watchCache.latestSnapshot()
	return planner.QueryMembers(r.run.Topology, config, func(hook profiles.Hook) (string, error) {
		result, err := r.databaseClient().runHook(ctx, id, hook)
		if err == nil && result.ExitCode != 0 {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, describeCommandFailure(result))
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", id, err)
		}
		return result.Stdout, nil
	}, watched.sortedStates()...)
}

// pollMembers re-reads all clusters and the member list and calls do, until do returns neither ErrConflict nor a pendingError.
func (r memberClient) pollMembers(ctx context.Context, limit time.Duration, do func(context.Context, clusterSnapshot,
	regions.DatabaseMembers) error,
) error {
	return r.pollAllClusters(ctx, limit, func(ctx context.Context, seen clusterSnapshot) error {
		members, err := r.listMembers(ctx, seen)
		if err != nil {
			return err
		}
		return do(ctx, seen, members)
	})
}

// pollAllClusters is pollMembers without the member list.
func (b stepBase) pollAllClusters(ctx context.Context, limit time.Duration, do func(context.Context, clusterSnapshot) error) error {
	return b.waiter().pollUntil(ctx, waitSpec{
		clusters: b.run.activeClusters(), timeout: limit, pollInterval: memberPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := b.run.observeAll(ctx, b.run.activeClusters())
			if err != nil {
				return nil, err
			}
			return pendingIfRetryable(do(ctx, seen), b.step.Cluster)
		},
	})
}

func (r memberClient) waitForMembers(ctx context.Context) (seen clusterSnapshot, members regions.DatabaseMembers, err error) {
	err = r.pollMembers(ctx, r.waitTimeout(), func(_ context.Context, v clusterSnapshot, m regions.DatabaseMembers) error {
		seen, members = v, m
		return nil
	})
	return seen, members, err
}

// changeMembership runs a membership command in a remaining replica. If subject is set, {host} is its DNS name instead of that of the
// executing replica. A failure that is transient, or whose outcome is unknown, yields a pendingError.
func (r memberClient) changeMembership(ctx context.Context, seen clusterSnapshot, hook profiles.Hook, subject *regions.ReplicaID,
	members []string,
) error {
	_, err := r.runMemberCommand(ctx, seen, hook, subject, members)
	return err
}

// runMemberCommand is changeMembership that also returns the command's output.
func (r memberClient) runMemberCommand(ctx context.Context, seen clusterSnapshot, hook profiles.Hook, subject *regions.ReplicaID,
	members []string,
) (string, error) {
	return r.runMemberCommandIn(ctx, r.readyPeers(seen), hook, subject, members)
}

// runMemberCommandIn uses the first of the given replicas that accepts the command.
func (r memberClient) runMemberCommandIn(
	ctx context.Context, replicas []regions.ReplicaID, hook profiles.Hook, subject *regions.ReplicaID, members []string,
) (string, error) {
	if subject != nil {
		hook = hook.WithPlaceholders(profiles.PlaceholderReplicaID, r.run.Topology.ExpandReplicaID(profiles.PlaceholderReplicaID, *subject))
	}
	var pending error = pendingError("a ready replica in which to run the membership command")
	for _, id := range replicas {
		host := r.databaseClient().advertisedHost(id)
		if subject != nil {
			host = r.databaseClient().declaredHost(*subject)
		}
		argv, err := hook.CommandForAll(host, r.run.Profile.SeedPort, members)
		if err != nil {
			return "", err
		}
		result, err := r.databaseClient().execInReplica(ctx, id, argv, hook.TimeoutDuration())
		switch output := result.Stderr + result.Stdout; {
		case r.run.lock.checkNotLost() != nil:
			return "", r.run.lock.checkNotLost()
		case err != nil:
			pending = pendingError(fmt.Sprintf("pod %s to accept the membership command (retrying after an error: %s)", id,
				describeClusterError(err)))
		case result.Succeeded(hook):
			return result.Stdout, nil
		case r.run.Profile.Members.IsRetryable(output):
			pending = pendingError("the database to accept the membership change (" + describeCommandFailure(result) + ")")
		default:
			return "", fmt.Errorf("the database rejected the membership command in pod %s: exit code %d: %s", id, result.ExitCode,
				describeCommandFailure(result))
		}
	}
	return "", pending
}

// describeCommandFailure returns the last few lines of a command's output, without JSON logs. The very last line may only say that it
// failed.
func describeCommandFailure(result dboutput.Output) string {
	const shown = 3
	var lines []string
	for line := range strings.Lines(cmp.Or(strings.TrimSpace(result.Stderr), result.Stdout)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '{' {
			lines = append(lines, lastLine(line))
		}
	}
	return strings.Join(lines[max(0, len(lines)-shown):], " ")
}

// recordedMembers returns the current members that a membership change names. It accepts only members of the change's own replica, and
// dead ones whose address the database has dropped.
func recordedMembers(members regions.DatabaseMembers, change *regions.MembershipChange) regions.DatabaseMembers {
	if change == nil {
		return nil
	}
	return slices.DeleteFunc(members.WithIDs(change.Members), func(m regions.DatabaseMember) bool {
		return m.Replica != change.Replica && (m.Address != "" || m.Live && !m.Removing)
	})
}

// unidentifiedDeadMembers returns the dead members that have no address and that no membership change names.
func unidentifiedDeadMembers(members regions.DatabaseMembers, seen clusterSnapshot) []string {
	changes := regions.PendingMembershipChanges(seen.sortedStates()...)
	return slices.DeleteFunc(replicas.Unidentified(members), func(m regions.DatabaseMember) bool {
		return slices.ContainsFunc(changes, func(move regions.MembershipChange) bool { return slices.Contains(move.Members, m.ID) })
	}).IDs()
}

// recordMembershipChange updates a replica's entry in its cluster's state ConfigMap. change may be called several times.
func (b stepBase) recordMembershipChange(ctx context.Context, id regions.ReplicaID, kind regions.MembershipChangeKind,
	change func(*regions.MembershipChange),
) error {
	err := b.run.State.Update(ctx, id.Cluster, func(r *regions.StateConfigMap) error {
		move := regions.MembershipChange{Replica: id}
		if earlier := r.MembershipChangeOf(id); earlier != nil && !earlier.Ended {
			move.Members, move.Disks = slices.Clone(earlier.Members), slices.Clone(earlier.Disks)
		}
		move.Kind = kind
		change(&move)
		r.SetMembershipChange(move)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record the progress of the membership change of %s/%s: %w", id.Cluster, id.Pod(), err)
	}
	return nil
}

// clearMembershipChange removes a replica's entry, and applies also in the same write.
func (b stepBase) clearMembershipChange(ctx context.Context, id regions.ReplicaID, also func(*regions.StateConfigMap)) error {
	err := b.run.State.Update(ctx, id.Cluster, func(r *regions.StateConfigMap) error {
		r.FinishMembershipChange(id)
		also(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record that the membership change of %s/%s is complete: %w", id.Cluster, id.Pod(), err)
	}
	return nil
}

func noStateChange(*regions.StateConfigMap) {}

func unionOfIDs(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// requireHealthy returns a pendingError unless the database passes its health check now.
func (b stepBase) requireHealthy(ctx context.Context, seen clusterSnapshot) error {
	if !b.healthChecker().isEnabled() {
		return nil
	}
	if missing, _ := b.healthChecker().checkHealth(ctx, seen); len(missing) > 0 {
		return pendingError(summarisePending(missing))
	}
	return nil
}
