package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// recordScaleDownPolicyStep stores the scale-in protection setting and the approved removal in every cluster that has a state ConfigMap.
type recordScaleDownPolicyStep struct{ stepBase }

func newScaleDownPolicyAction(b stepBase) stepAction {
	if b.step.Payload.ScaleIn == nil {
		return nil
	}
	return recordScaleDownPolicyStep{b}
}

func (s recordScaleDownPolicyStep) performStep(ctx context.Context) error {
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	for _, cluster := range s.run.activeClusters() {
		err := s.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			if !r.Exists {
				return errNoStateConfigMap
			}
			r.ScaleIn = r.ScaleIn.WithUpdate(*s.step.Payload.ScaleIn)
			return nil
		})
		if err != nil && !errors.Is(err, errNoStateConfigMap) {
			return fmt.Errorf("cannot update the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}
