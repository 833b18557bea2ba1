package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
)

func (x *planExecution) ownershipOf(v clusterSnapshot) ownership.Clusters {
	return ownership.Clusters{Topology: x.Topology, ExcludedRegions: x.plan.ExcludedRegions, States: v.sortedStates()}
}

// checkOwnerUnderLock also covers a first installation, because two Terraform states may both have found the clusters empty.
func (x *planExecution) checkOwnerUnderLock(ctx context.Context) error {
	if x.Owner == nil {
		return nil
	}
	v, err := x.observeAll(ctx, x.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot read the owner of the deployment: %w", err)
	}
	if refusal := x.Owner.Check(x.ownershipOf(v)); refusal != nil {
		return &CheckError{Refusals: []planner.Refusal{*refusal}}
	}
	return nil
}

// recordOwnerBeforeApply replaces the owner of a destroyed deployment in all clusters before anything is installed in one. Otherwise a
// crash would leave an installed deployment whose majority names the previous owner.
func (x *planExecution) recordOwnerBeforeApply(ctx context.Context) error {
	if x.Owner == nil || !x.plan.HasStep(func(t planner.Traits) bool { return t.Overlay }) {
		return nil
	}
	if err := x.Journal.Append(journal.Entry{Event: journal.StepIntended, Step: "owner", Detail: "record the owner ID"}); err != nil {
		return err
	}
	if err := x.recordOwner(ctx); err != nil {
		return err
	}
	return x.Journal.Append(journal.Entry{Event: journal.StepDone, Step: "owner"})
}

// recordOwner creates no state ConfigMap. A new one gets the owner together with its inventory (syncOwner).
func (x *planExecution) recordOwner(ctx context.Context) error {
	v, err := x.observeAll(ctx, x.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot read the owner of the deployment: %w", err)
	}
	for _, state := range lists.Filter(v.sortedStates(), func(s regions.ClusterState) bool {
		return s.Stored.Exists && ownership.RecordedID(s.Stored) != x.Owner.ID
	}) {
		err := x.State.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error { x.syncOwner(r, v); return nil })
		if err != nil {
			return fmt.Errorf("cannot record the owner ID in the state ConfigMap in %s: %w", state.Cluster, err)
		}
	}
	return nil
}

// syncOwner gives a cluster the run's owner, or else the majority's, so that the owner survives the replacement of all clusters.
func (x *planExecution) syncOwner(r *regions.StateConfigMap, v clusterSnapshot) {
	id := x.ownershipOf(v).Owner()
	if x.Owner != nil {
		id = x.Owner.ID
	}
	if id != "" && ownership.RecordedID(*r) != id {
		r.Owner = ownership.Encode(id)
	}
}

// onlyRecordsOwner reports whether the run is a claim, which must not mark an unfinished installation as complete.
func (x *planExecution) onlyRecordsOwner() bool {
	return x.Owner != nil && !x.plan.HasStep(func(t planner.Traits) bool { return !t.First && !t.KeepsTemplate })
}

type recordOwnerStep struct{ stepBase }

func (s recordOwnerStep) performStep(ctx context.Context) error {
	if s.run.Owner == nil {
		return fmt.Errorf("step %s needs an owner ID; run `quorate terraform claim --owner ID`", s.step.ID)
	}
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	return s.run.recordOwner(ctx)
}
