package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// prepareMemberAddress registers the address that a replica will have with the newest template. It first corrects the replicas that
// already run that template: a crash or a rollback may have left one with an outdated address, and two such replicas cannot reach each
// other. During a leader election the update fails, so the step waits.
func (s stepBase) prepareMemberAddress(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID) error {
	if err := s.syncMemberAddresses(ctx, seen, append(updatedReplicas(seen), id)); err != nil {
		return pendingError("the database to update its members' addresses: " + err.Error())
	}
	return nil
}

// syncUpdatedMemberAddresses registers the addresses of all replicas that run the newest template, in case that failed earlier.
func (s stepBase) syncUpdatedMemberAddresses(ctx context.Context) error {
	if !s.managesMemberAddresses() {
		return nil
	}
	if err := s.waitForMemberList(ctx); err != nil {
		return err
	}
	seen := s.run.observeReachable(ctx, s.run.activeClusters())
	return s.syncMemberAddresses(ctx, seen, updatedReplicas(seen))
}

const electionPollInterval = time.Second

// waitForMemberList waits until the database lists its members, which requires a leader.
func (s stepBase) waitForMemberList(ctx context.Context) error {
	pending := func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
		seen := s.run.observeReachable(ctx, s.run.activeClusters())
		for _, id := range updatedReplicas(seen) {
			if !planner.FindPod(seen.states[id.Cluster], id).IsUp() {
				continue
			}
			if _, err := s.databaseClient().execOnAnyPeer(ctx, seen, id, s.run.Profile.Members.Address.Query, ""); err != nil {
				return []string{"the database to list its members: " + err.Error()}, nil
			}
			return nil, nil
		}
		return nil, nil // no updated replica is up, so there is no address to register
	}
	return s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(),
		pollInterval: electionPollInterval, pending: pending,
	})
}

// managesMemberAddresses reports whether the profile registers member addresses and the database is initialised.
func (s stepBase) managesMemberAddresses() bool {
	return s.run.Profile.Members.Address != nil && !s.run.plan.Lifecycle().IsNew()
}

func updatedReplicas(seen clusterSnapshot) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range seen.sortedStates() {
		for _, id := range planner.ExpectedMembers(state) {
			if describeRevisionMismatch(state, id) == "" {
				out = append(out, id)
			}
		}
	}
	return out
}

// syncMemberAddresses corrects the registered addresses of replicas. A failure for a replica that is down is only reported, and retried
// later: the member list cannot change without a quorum, and the replica stays down until it is restarted. So is any during a repair.
func (s stepBase) syncMemberAddresses(ctx context.Context, seen clusterSnapshot, ids []regions.ReplicaID) error {
	if !s.managesMemberAddresses() || len(ids) == 0 {
		return nil
	}
	list, err := s.databaseClient().execOnAnyPeer(ctx, seen, ids[0], s.run.Profile.Members.Address.Query, "")
	for _, id := range ids {
		failed := err
		if failed == nil {
			failed = s.updateMemberAddress(ctx, seen, id, list)
		}
		if pod := planner.FindPod(seen.states[id.Cluster], id); failed != nil && pod != nil && pod.IsUp() && !s.step.Payload.Repairs {
			return fmt.Errorf("cannot update the member address of %s: %w", id, failed)
		}
		if failed != nil {
			s.emitNote(fmt.Sprintf("cannot update the member address of %s now. The address will be updated "+
				"once the pod is running. Cause: %v", id, failed))
		}
	}
	return nil
}

// updateMemberAddress does nothing if the member list already has the right address.
func (s stepBase) updateMemberAddress(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID, list string) error {
	config, db := s.run.Profile.Members.Address, s.databaseClient()
	member, correct, err := s.checkMemberAddress(seen, id, list)
	if err != nil || correct {
		return err
	}
	s.step.Cluster = id.Cluster // journal the replica's cluster, not the step's
	detail := fmt.Sprintf("update the member address of %s to %s", id, config.DesiredAddress(db.declaredHost(id), s.run.Profile.SeedPort))
	if err := s.journalIntent(ctx, detail, seen); err != nil {
		return err
	}
	if _, err := db.execOnAnyPeer(ctx, seen, id, config.Change, member); err != nil {
		return fmt.Errorf("%s: %w", detail, err)
	}
	return s.journalWrite("address of "+id.String(), "")
}

// checkMemberAddress finds a replica in the member list by name or, with the user's own manifests, by address.
func (s stepBase) checkMemberAddress(seen clusterSnapshot, id regions.ReplicaID, list string) (member string, correct bool, err error) {
	config := *s.run.Profile.Members.Address
	if s.run.Topology.Spec.Base != "" {
		members, err := planner.ReadMembers(s.run.Topology, *s.run.Profile.Members.List, list, seen.sortedStates()...)
		if err != nil {
			return "", false, err
		}
		if len(members.ForReplica(id)) == 0 {
			return "", false, fmt.Errorf("no database member has the address of %s", id)
		}
		config.Key, config.KeyValue = config.Member, members.ForReplica(id)[0].ID
	}
	return dboutput.CheckMemberAddress(config, list, s.databaseClient().declaredHost(id), s.run.Profile.SeedPort)
}

// execOnAnyPeer runs a hook with {host} set to the subject's stable DNS name and {target} to member. It tries one replica of each cluster
// in turn until the hook succeeds.
func (d databaseClient) execOnAnyPeer(ctx context.Context, seen clusterSnapshot, subject regions.ReplicaID, hook profiles.Hook,
	member string,
) (string, error) {
	argv, err := hook.CommandFor(d.declaredHost(subject), d.run.Profile.SeedPort, member)
	if err != nil {
		return "", err
	}
	failed := errNoReadyReplica
	for _, cluster := range d.run.activeClusters() {
		id, found := firstReadyReplica(seen.states[cluster])
		if !found {
			continue
		}
		result, err := d.execInReplica(ctx, id, argv, hook.TimeoutDuration())
		if err == nil && result.ExitCode == 0 {
			return result.Stdout, nil
		}
		if err == nil {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, lastLine(result.Stderr+result.Stdout))
		}
		failed = fmt.Errorf("%s: %w", id, err)
	}
	return "", failed
}
