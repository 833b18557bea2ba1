package rollout

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// listStep writes one cluster's member list, which replicas with empty volumes read at startup.
type listStep struct{ stepBase }

func (l listStep) wanted() regions.MemberList {
	if l.step.Payload.Founds {
		return kustomize.FoundingList(l.Topology, l.Profile)
	}
	return regions.ClosedList()
}

func (l listStep) satisfied(ctx context.Context) (bool, string) {
	return l.observeAll(ctx, []string{l.step.Cluster}).states[l.step.Cluster].MemberList.Says(l.wanted()),
		"the member list is already up to date"
}

func (l listStep) perform(ctx context.Context) error {
	var err error
	switch {
	case l.step.Payload.Founds:
		err = l.untilFresh(ctx, l.timeout(), l.unfounded)
	case l.step.Payload.Reported:
		err = l.roster().until(ctx, l.timeout(), reported)
	}
	if err != nil {
		return err
	}
	return l.writeList(ctx, l.wanted())
}

// unfounded fails if a database was bootstrapped since planning.
func (l listStep) unfounded(_ context.Context, seen view) error {
	for _, state := range seen.all() {
		if state.MemberList.Says(regions.ClosedList()) || regions.HoldsData(l.Topology, seen.all()) && !state.MemberList.Founds() {
			return outdated("a database was bootstrapped in " + state.Cluster + " after the plan was created")
		}
	}
	return nil
}

// reported returns a pendingError until every initial member has started. One that starts after the list is closed could never join.
func reported(_ context.Context, _ view, members regions.DatabaseMembers) error {
	var missing []string
	for _, m := range members.Unstarted() {
		if m.Replica == (regions.ReplicaID{}) {
			missing = append(missing, "member "+m.ID+" to start")
			continue
		}
		missing = append(missing, fmt.Sprintf("member %s to start (if it never does, run `quorate replace %s`)", m.Replica, m.Replica))
	}
	if len(missing) > 0 {
		return notYet(waitText(missing))
	}
	return nil
}

func (b stepBase) writeList(ctx context.Context, list regions.MemberList) error {
	clusters := []string{b.step.Cluster}
	return b.waits().poll(ctx, wait{
		clusters: clusters, deadline: b.timeout(), recheck: memberRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := b.observeAll(ctx, clusters)
			if missing := seen.silent(clusters); len(missing) > 0 {
				return missing, nil
			}
			if err := b.putList(ctx, seen, list); err != nil {
				return retryChanged(err, b.step.Cluster)
			}
			if !b.observeAll(ctx, clusters).states[b.step.Cluster].MemberList.Says(list) {
				return []string{"the updated member list ConfigMap to become visible in " + b.step.Cluster}, nil
			}
			return nil, nil
		},
	})
}

// putList uses the observed resourceVersion as a precondition.
func (b stepBase) putList(ctx context.Context, seen view, list regions.MemberList) error {
	now := seen.states[b.step.Cluster].MemberList
	if now.Says(list) {
		return nil
	}
	if now != nil {
		list.ResourceVersion = now.ResourceVersion
	}
	name := "ConfigMap/" + regions.MemberListName(b.Topology.Metadata.Name)
	if err := b.intend(fmt.Sprintf("%s: %s, %d entries", name, list.State, strings.Count(list.List, "=")), seen); err != nil {
		return err
	}
	if err := b.MemberLists.Write(ctx, b.step.Cluster, list); err != nil {
		return fmt.Errorf("cannot write %s in %s: %w", name, b.step.Cluster, err)
	}
	return b.wrote(name, "")
}
