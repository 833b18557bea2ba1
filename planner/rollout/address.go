package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// readdress registers the address that a replica will have with the newest template. It first corrects the replicas that already run that
// template: a crash or a rollback may have left one with an outdated address, and two such replicas cannot reach each other. During a
// leader election the update fails, so the step waits.
func (s stepBase) readdress(ctx context.Context, seen view, id regions.ReplicaID) error {
	if err := s.tellAddresses(ctx, seen, append(updated(seen), id)); err != nil {
		return notYet("the database to update its members' addresses: " + err.Error())
	}
	return nil
}

// readdressUpdated registers the addresses of all replicas that run the newest template, in case that failed earlier.
func (s stepBase) readdressUpdated(ctx context.Context) error {
	if !s.hasAddresses() {
		return nil
	}
	if err := s.awaitMembers(ctx); err != nil {
		return err
	}
	seen := s.observeAll(ctx, s.clusters())
	return s.tellAddresses(ctx, seen, updated(seen))
}

const electionRecheck = time.Second

// awaitMembers waits until the database lists its members, which requires a leader.
func (s stepBase) awaitMembers(ctx context.Context) error {
	stillMissing := func(ctx context.Context, _ view) ([]string, error) {
		seen := s.observeAll(ctx, s.clusters())
		for _, id := range updated(seen) {
			if !planner.FindPod(seen.states[id.Cluster], id).Up() {
				continue
			}
			if _, err := s.database().anyoneAbout(ctx, seen, id, s.Profile.Members.Address.Ask, ""); err != nil {
				return []string{"the database to list its members: " + err.Error()}, nil
			}
			return nil, nil
		}
		return nil, nil // no updated replica is up, so there is no address to register
	}
	return s.waits().poll(ctx, wait{clusters: s.clusters(), deadline: s.timeout(), recheck: electionRecheck, stillMissing: stillMissing})
}

// hasAddresses reports whether the profile registers member addresses and the database is initialised.
func (s stepBase) hasAddresses() bool {
	return s.Profile.Members.Address != nil && s.plan.Promise.InForce
}

func updated(seen view) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range seen.all() {
		for _, id := range planner.Expected(state) {
			if onRevision(state, id) == "" {
				out = append(out, id)
			}
		}
	}
	return out
}

// tellAddresses corrects the registered addresses of replicas. A failure for a replica that is down is only reported, and retried later:
// the member list cannot change without a quorum, and the replica stays down until it is restarted.
func (s stepBase) tellAddresses(ctx context.Context, seen view, ids []regions.ReplicaID) error {
	if !s.hasAddresses() || len(ids) == 0 {
		return nil
	}
	list, err := s.database().anyoneAbout(ctx, seen, ids[0], s.Profile.Members.Address.Ask, "")
	for _, id := range ids {
		failed := err
		if failed == nil {
			failed = s.changeAddress(ctx, seen, id, list)
		}
		if pod := planner.FindPod(seen.states[id.Cluster], id); failed != nil && pod != nil && pod.Up() {
			return fmt.Errorf("cannot update the member address of %s: %w", id, failed)
		}
		if failed != nil {
			s.emit(s.stepEvent(EventNote, s.step, fmt.Sprintf("cannot update the member address of %s now. The address will be updated "+
				"once the pod is running. Cause: %v", id, failed)))
		}
	}
	return nil
}

// changeAddress does nothing if the member list already has the right address.
func (s stepBase) changeAddress(ctx context.Context, seen view, id regions.ReplicaID, list string) error {
	how, db := s.Profile.Members.Address, s.database()
	member, right, err := s.readAddress(seen, id, list)
	if err != nil || right {
		return err
	}
	s.step.Cluster = id.Cluster // journal the replica's cluster, not the step's
	detail := fmt.Sprintf("update the member address of %s to %s", id, how.Wanted(db.host(id), s.Profile.SeedPort))
	if err := s.intend(detail, seen); err != nil {
		return err
	}
	if _, err := db.anyoneAbout(ctx, seen, id, how.Change, member); err != nil {
		return fmt.Errorf("%s: %w", detail, err)
	}
	return s.wrote("address of "+id.String(), "")
}

// readAddress finds a replica in the member list by name or, with the user's own manifests, by address.
func (s stepBase) readAddress(seen view, id regions.ReplicaID, list string) (member string, right bool, err error) {
	how := *s.Profile.Members.Address
	if s.Topology.Spec.Base != "" {
		members, err := planner.ReadMembers(s.Topology, *s.Profile.Members.List, list, seen.all()...)
		if err != nil {
			return "", false, err
		}
		if len(members.Of(id)) == 0 {
			return "", false, fmt.Errorf("no database member has the address of %s", id)
		}
		how.Key, how.KeyValue = how.Member, members.Of(id)[0].ID
	}
	return answers.ReadAddress(how, list, s.database().host(id), s.Profile.SeedPort)
}

// anyoneAbout runs a hook with {host} set to the subject's stable DNS name and {target} to member. It tries one replica of each cluster
// in turn until the hook succeeds.
func (d database) anyoneAbout(ctx context.Context, seen view, about regions.ReplicaID, hook kustomize.Hook, member string) (string, error) {
	argv, err := hook.CommandFor(d.host(about), d.Profile.SeedPort, member)
	if err != nil {
		return "", err
	}
	failed := errNobodyUp
	for _, cluster := range d.clusters() {
		id, found := firstUp(seen.states[cluster])
		if !found {
			continue
		}
		result, err := d.exec(ctx, id, argv, hook.TimeoutDuration())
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
