package simulator

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type expansionPort struct{ *simulatedRun }

// Expand changes a PVC's storage request with a UID precondition.
func (p expansionPort) Expand(ctx context.Context, cluster string, seen regions.PVCState, size string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "grow", func() error {
		pvc := c.pvcs[seen.Name]
		if pvc == nil || pvc.uid != seen.UID {
			return fmt.Errorf("%w: PVC %s has been recreated", rollout.ErrConflict, seen.Name)
		}
		p.checkLockAndIntent(cluster, "grow "+seen.Name)
		intent, _ := p.lastIntent(cluster)
		step := p.steps[intent.Step]
		p.checkSequentialExpansion(pvc, step.Payload.Remounts || step.Disruptive())
		p.expandedPVCs = append(p.expandedPVCs, pvc)
		if c.admission.denied {
			return fmt.Errorf("persistentvolumeclaims %q is forbidden", seen.Name)
		}
		if rejection := c.admission.validateResize(pvc, size); rejection != "" {
			return fmt.Errorf("persistentvolumeclaims %q: %s", seen.Name, rejection)
		}
		if regions.QuantityBytes(size) != regions.QuantityBytes(pvc.size) {
			p.sim.logf("  [%s] %s/%s asks for %s", p.id, cluster, seen.Name, size)
			c.driver.requestResize(pvc, size)
		}
		return nil
	})
}

// checkSequentialExpansion checks that a run expands another replica's volumes only after all earlier expansions have finished, as far as
// they can without a restart. So no request follows a rejection or failure.
func (p expansionPort) checkSequentialExpansion(next *fakePVC, remounts bool) {
	for _, pvc := range p.expandedPVCs {
		c := p.sim.clusters[pvc.replica.Cluster]
		waitsForPod := pvc.resize.Stage == regions.ResizeOnNode && (!pvc.wasMounted(c) || c.sim.isNodeLost(pvc.replica))
		waitsForPod = waitsForPod || remounts && pvc.resize.Stage != regions.ResizeFailed && pvc.resize.Stage != regions.ResizeInfeasible
		expanded := regions.QuantityBytes(pvc.capacity) >= regions.QuantityBytes(pvc.size) && pvc.resizeRequests > 0
		if pvc.replica != next.replica && !expanded && !waitsForPod && c.pvcs[pvc.volume.claimName] == pvc {
			p.sim.reportViolation("the volume expansion of %s was requested before that of %s had finished", next.replica, pvc.replica)
		}
	}
}

// wasMounted reports whether the PVC's pod has mounted it, and is neither merely scheduled nor terminating.
func (pvc *fakePVC) wasMounted(c *fakeCluster) bool {
	p := c.pods[pvc.replica.Pod()]
	return p != nil && p.volumesMounted && !p.terminating
}

// Orphan deletes a StatefulSet with preconditions, and leaves its pods running.
func (p expansionPort) Orphan(ctx context.Context, cluster string, seen regions.StatefulSetState) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "orphan", func() error {
		s := c.statefulSets[seen.Name]
		if s == nil {
			return nil
		}
		if s.uid != seen.UID || strconv.Itoa(s.version) != seen.ResourceVersion {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrConflict, seen.Name, s.version)
		}
		p.checkLockAndIntent(cluster, "orphan "+seen.Name)
		if err := c.admitRequest("delete", "statefulsets", seen.Name); err != nil {
			return err
		}
		p.checkSafeToOrphan(s)
		p.sim.logf("  [%s] deletes StatefulSet %s of %s, and leaves its pods", p.id, seen.Name, cluster)
		s.deleteOrphaningPods()
		return nil
	})
}

// checkSafeToOrphan checks that a StatefulSet is deleted only while all its pods exist and run its newest template. Nothing else gives the
// next StatefulSet the replica count or the template for a missing pod. External changes after the run's read are not a violation.
func (p expansionPort) checkSafeToOrphan(s *fakeStatefulSet) {
	if s.epoch > p.epoch {
		p.sim.reportViolation("StatefulSet %s was deleted by a run with lock epoch %d, after a run with epoch %d had taken it over",
			s.setName, p.epoch, s.epoch)
	}
	newest := s.ensureRevision(s.spec.template)
	intent, _ := p.lastIntent(s.fakeCluster.name)
	if step := p.steps[intent.Step]; step.Disruptive() && step.Payload.Condition == planner.ConditionRunning {
		newest = s.currentRevision // no update can start until the replica that is down has free space
	}
	for i := range s.spec.replicas {
		switch q := s.pods[s.podName(i)]; {
		case q != nil && q.revision != newest:
			p.sim.reportViolation("the StatefulSet of %s was deleted while that pod ran revision %s instead of %s", q.id, q.revision,
				newest)
		case (q == nil || q.terminating) && p.sim.since(p.sim.lastExternalChange) > 2*time.Second:
			p.sim.reportViolation("the StatefulSet of %s was deleted while that replica had no pod", s.replicaID(i))
		}
	}
}

// withoutResizeEvents returns PVCs as a watch shows them: only an Event reports that a volume is in use.
func withoutResizeEvents(claims []regions.PVCState) []regions.PVCState {
	for i := range claims {
		if claims[i].Resize.Stage == regions.ResizeInUse {
			claims = slices.Clone(claims)
			claims[i].Resize = regions.Resize{}
		}
	}
	return claims
}
