package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// scaleInRecordStep stores the scale-in protection setting and the approved removal in every cluster that has a state ConfigMap.
type scaleInRecordStep struct{ stepBase }

func scaleInRecordAction(b stepBase) action {
	if b.step.Payload.ScaleIn == nil {
		return nil
	}
	return scaleInRecordStep{b}
}

func (s scaleInRecordStep) perform(ctx context.Context) error {
	if err := s.intend(s.step.Summary, view{}); err != nil {
		return err
	}
	for _, cluster := range s.clusters() {
		err := s.Records.Update(ctx, cluster, func(r *regions.Record) error {
			if !r.Exists {
				return errNoRecord
			}
			r.ScaleIn = r.ScaleIn.With(*s.step.Payload.ScaleIn)
			return nil
		})
		if err != nil && !errors.Is(err, errNoRecord) {
			return fmt.Errorf("cannot update the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}
