package rollout

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// writeMemberListStep writes one cluster's member list, which replicas with empty volumes read at startup.
type writeMemberListStep struct{ stepBase }

func (l writeMemberListStep) desiredList() regions.MemberList {
	if id := l.step.Payload.Recovers; id != "" {
		list := kustomize.BootstrapMemberList(regions.WithoutRemovedClusters(l.run.Topology), l.run.Profile)
		list.Generation = id // the new group's ID depends on it
		return list
	}
	if l.step.Payload.Bootstraps {
		return kustomize.BootstrapMemberList(l.run.Topology, l.run.Profile)
	}
	return l.run.Topology.ClosedMemberList()
}

func (l writeMemberListStep) isAlreadyDone(ctx context.Context) (bool, string) {
	state, err := l.run.observeCluster(ctx, l.step.Cluster)
	return err == nil && state.MemberList.Matches(l.desiredList()), "the member list is already up to date"
}

func (l writeMemberListStep) performStep(ctx context.Context) error {
	var err error
	switch {
	case l.step.Payload.Recovers != "":
		err = l.pollAllClusters(ctx, l.waitTimeout(), func(_ context.Context, seen clusterSnapshot) error {
			return l.requireOnlyIncomingVolumes(seen, true)
		})
	case l.step.Payload.Bootstraps:
		err = l.pollAllClusters(ctx, l.waitTimeout(), l.requireNotBootstrapped)
	case l.step.Payload.Reported:
		err = l.memberClient().pollMembers(ctx, l.waitTimeout(), requireAllMembersStarted)
	}
	if err != nil {
		return err
	}
	return l.writeAndVerifyMemberList(ctx, l.desiredList())
}

// requireNotBootstrapped fails if a database was bootstrapped since planning.
func (l writeMemberListStep) requireNotBootstrapped(_ context.Context, seen clusterSnapshot) error {
	for _, state := range seen.sortedStates() {
		if state.MemberList.Matches(l.run.Topology.ClosedMemberList()) || regions.DatabaseHasData(l.run.Topology, seen.sortedStates()) &&
			!state.MemberList.Bootstraps() {
			return stalePlanError("a database was bootstrapped in " + state.Cluster + " after the plan was created")
		}
	}
	return nil
}

// requireAllMembersStarted returns a pendingError until every initial member has started. One that starts after the list is closed could
// never join.
func requireAllMembersStarted(_ context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	var missing []string
	for _, m := range replicas.UnstartedVoters(members, seen.sortedStates()) {
		if m.Replica == (regions.ReplicaID{}) {
			missing = append(missing, "member "+m.ID+" to start")
			continue
		}
		missing = append(missing, fmt.Sprintf("member %s to start (if it never does, run `quorate replace %s`)", m.Replica, m.Replica))
	}
	if len(missing) > 0 {
		return pendingError(summarisePending(missing))
	}
	return nil
}

func (b stepBase) writeAndVerifyMemberList(ctx context.Context, list regions.MemberList) error {
	clusters := []string{b.step.Cluster}
	return b.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: b.waitTimeout(), pollInterval: memberPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := b.run.observeAll(ctx, clusters)
			if err != nil {
				return nil, err
			}
			if err := b.writeMemberList(ctx, seen, list); err != nil {
				return pendingIfRetryable(err, b.step.Cluster)
			}
			if state, err := b.run.observeCluster(ctx, b.step.Cluster); err != nil || !state.MemberList.Matches(list) {
				return []string{"the updated member list ConfigMap to become visible in " + b.step.Cluster}, err
			}
			return nil, nil
		},
	})
}

// writeMemberList uses the observed resourceVersion as a precondition.
func (b stepBase) writeMemberList(ctx context.Context, seen clusterSnapshot, list regions.MemberList) error {
	current := seen.states[b.step.Cluster].MemberList
	if current.Matches(list) {
		return nil
	}
	if current != nil {
		list.ResourceVersion = current.ResourceVersion
	}
	name := "ConfigMap/" + regions.MemberListName(b.run.Topology.Metadata.Name)
	detail := fmt.Sprintf("%s: %s, %d entries", name, list.State, strings.Count(list.List, "="))
	if list.IsStartupState() {
		detail = strings.TrimSpace(name + ": " + list.State + " " + list.Replicas)
	}
	if err := b.journalIntent(ctx, detail, seen); err != nil {
		return err
	}
	if err := b.run.MemberLists.Write(ctx, b.step.Cluster, list); err != nil {
		return fmt.Errorf("cannot write %s in %s: %w", name, b.step.Cluster, err)
	}
	return b.journalWrite(name, "")
}
