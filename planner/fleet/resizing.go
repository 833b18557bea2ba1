package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type resizingPort struct{ *run }

// Grow changes a PVC's storage request with a UID precondition.
func (p resizingPort) Grow(ctx context.Context, cluster string, seen regions.ClaimState, size string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "grow", func() error {
		of := c.claims[seen.Name]
		if of == nil || of.uid != seen.UID {
			return fmt.Errorf("%w: PVC %s has been recreated", rollout.ErrChanged, seen.Name)
		}
		p.permitted(cluster, "grow "+seen.Name)
		intent, _ := p.lastIntent(cluster)
		step := p.steps[intent.Step]
		p.checkGrown(of, step.Payload.Remounts || step.Disruptive())
		p.enlarged = append(p.enlarged, of)
		if c.admission.denied {
			return fmt.Errorf("persistentvolumeclaims %q is forbidden", seen.Name)
		}
		if answer := c.admission.refusal(of, size); answer != "" {
			return fmt.Errorf("persistentvolumeclaims %q: %s", seen.Name, answer)
		}
		if regions.Bytes(size) != regions.Bytes(of.size) {
			p.logf("  [%s] %s/%s asks for %s", p.id, cluster, seen.Name, size)
			c.driver.ask(of, size)
		}
		return nil
	})
}

// checkGrown checks that a run expands another replica's volumes only after all earlier expansions have finished, as far as they can
// without a restart. So no request follows a rejection or failure.
func (p resizingPort) checkGrown(next *claim, remounts bool) {
	for _, of := range p.enlarged {
		c := p.clusters[of.replica.Cluster]
		waitsForPod := of.resize.Stage == regions.ResizeOnNode && (!of.wasMounted(c) || c.isAway(of.replica))
		waitsForPod = waitsForPod || remounts && of.resize.Stage != regions.ResizeFailed && of.resize.Stage != regions.ResizeInfeasible
		grown := regions.Bytes(of.capacity) >= regions.Bytes(of.size) && of.requests > 0
		if of.replica != next.replica && !grown && !waitsForPod && c.claims[of.volume.claimName] == of {
			p.violation("the volume expansion of %s was requested before that of %s had finished", next.replica, of.replica)
		}
	}
}

// wasMounted reports whether the PVC's pod has mounted it, and is not merely scheduled.
func (of *claim) wasMounted(c *cluster) bool {
	p := c.pods[of.replica.Pod()]
	return p != nil && p.mountedAll
}

// Orphan deletes a StatefulSet with preconditions, and leaves its pods running.
func (p resizingPort) Orphan(ctx context.Context, cluster string, seen regions.StatefulSetState) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "orphan", func() error {
		s := c.sets[seen.Name]
		if s == nil {
			return nil
		}
		if s.uid != seen.UID || strconv.Itoa(s.version) != seen.ResourceVersion {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrChanged, seen.Name, s.version)
		}
		p.permitted(cluster, "orphan "+seen.Name)
		if err := c.admit("delete", "statefulsets", seen.Name); err != nil {
			return err
		}
		p.checkOrphaned(s)
		p.logf("  [%s] deletes StatefulSet %s of %s, and leaves its pods", p.id, seen.Name, cluster)
		s.orphan()
		return nil
	})
}

// checkOrphaned checks that a StatefulSet is deleted only while all its pods exist and run its newest template. Nothing else gives the
// next StatefulSet the replica count or the template for a missing pod. External changes after the run's read are not a violation.
func (p resizingPort) checkOrphaned(s *set) {
	if s.epoch > p.epoch {
		p.violation("StatefulSet %s was deleted by a run with lock epoch %d, after a run with epoch %d had taken it over", s.setName,
			p.epoch, s.epoch)
	}
	newest := s.revisionFor(s.spec.template)
	intent, _ := p.lastIntent(s.cluster.name)
	if step := p.steps[intent.Step]; step.Disruptive() && step.Payload.Condition == planner.ConditionRunning {
		newest = s.current // no update can start until the replica that is down has free space
	}
	for i := range s.spec.replicas {
		switch q := s.pods[s.podName(i)]; {
		case q != nil && q.revision != newest:
			p.violation("the StatefulSet of %s was deleted while that pod ran revision %s instead of %s", q.id, q.revision, newest)
		case (q == nil || q.terminating) && p.since(p.lastForeignChange) > 2*time.Second:
			p.violation("the StatefulSet of %s was deleted while that replica had no pod", s.id(i))
		}
	}
}

func (f crew) askStorage(in planner.Input) map[string]regions.StorageOffer {
	asks, out := planner.StorageAsks(in), map[string]regions.StorageOffer{}
	for _, name := range slices.Sorted(maps.Keys(asks)) {
		out[name] = f.clusters[name].admission.offer(asks[name])
	}
	return out
}

// withoutEvents returns PVCs as a watch shows them: only an Event reports that a volume is in use.
func withoutEvents(claims []regions.ClaimState) []regions.ClaimState {
	for i := range claims {
		if claims[i].Resize.Stage == regions.ResizeInUse {
			claims = slices.Clone(claims)
			claims[i].Resize = regions.Resize{}
		}
	}
	return claims
}
