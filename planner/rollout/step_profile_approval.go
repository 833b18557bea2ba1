package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// approveProfileStep records the digest of a directory profile in the clusters that the plan names.
type approveProfileStep struct{ stepBase }

func newApproveProfileAction(b stepBase) stepAction {
	if b.run.Topology.ProfileSource == nil {
		return nil
	}
	return approveProfileStep{b}
}

func (s approveProfileStep) performStep(ctx context.Context) error {
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	for _, cluster := range s.run.activeClusters() {
		if !slices.Contains(s.step.Payload.ApproveIn, cluster) {
			continue
		}
		err := s.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			if !r.Exists {
				return errNoStateConfigMap
			}
			r.Profile = regions.NewProfileApproval(s.run.Topology.ProfileSource)
			return nil
		})
		if err != nil && !errors.Is(err, errNoStateConfigMap) {
			return fmt.Errorf("cannot update the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}
