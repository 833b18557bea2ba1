package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/regions"
)

// trackStaleConfig records which pods are running while write changes ConfigMaps and Secrets that they use. It records them before the
// write, because a re-run after a crash would see no change, and again after it, for pods that were recreated in between.
func (a applyStep) trackStaleConfig(ctx context.Context, write func() error) error {
	if len(a.step.Payload.ChangedConfig) == 0 {
		return write()
	}
	if err := a.recordStaleConfig(ctx); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	return a.recordStaleConfig(ctx)
}

func (a applyStep) recordStaleConfig(ctx context.Context) error {
	seen, err := a.run.observeAll(ctx, []string{a.step.Cluster})
	if err == nil {
		err = a.run.State.Update(ctx, a.step.Cluster, func(r *regions.StateConfigMap) error {
			for _, pod := range seen.states[a.step.Cluster].AllPods() {
				r.StaleConfig = r.StaleConfig.With(pod, a.step.Payload.ChangedConfig[pod.ID.Pool])
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("cannot record which pods in %s need a restart to read the changed configuration: %w", a.step.Cluster, err)
	}
	return nil
}
