package simulator

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type destroyPort struct{ *simulatedRun }

// DeleteStatefulSet deletes a StatefulSet with a resourceVersion precondition. Its pods terminate, and its PVCs remain.
func (p destroyPort) DeleteStatefulSet(ctx context.Context, cluster string, seen regions.StatefulSetState) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "end", func() error {
		s := c.statefulSets[seen.Name]
		if s == nil {
			return nil
		}
		if strconv.Itoa(s.version) != seen.ResourceVersion {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrConflict, seen.Name, s.version)
		}
		p.checkLockAndIntent(cluster, "end "+seen.Name)
		if err := c.admitRequest("delete", "statefulsets", seen.Name); err != nil {
			return err
		}
		for _, q := range c.sortedPods() {
			if q.fakeStatefulSet == s {
				if !slices.Contains(p.sim.clusterNames(), cluster) { // the cluster is being removed while the database keeps running
					p.checkRemovedBeforeScaleDown(q.id)
				}
				q.terminatePod(q, "destroy")
			}
		}
		s.spec.replicas, s.observedSpec.replicas = 0, 0 // stop the controller from creating pods
		delete(c.statefulSets, seen.Name)
		c.terminatingSets[seen.Name] = withTemplateAndReplicas(s.object, s.spec.template, 0)
		c.finalizers.deleteObject("StatefulSet", seen.Name, func() { delete(c.terminatingSets, seen.Name) })
		for ref := range c.objects {
			if ref.IsBuiltinKind("StatefulSet") && ref.Name == seen.Name {
				delete(c.objects, ref)
			}
		}
		c.recordChange()
		return nil
	})
}

// DeleteDataPVC deletes a PVC.
func (p destroyPort) DeleteDataPVC(ctx context.Context, cluster, name string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "erase", func() error {
		p.checkLockAndIntent(cluster, "erase "+name)
		if err := c.admitRequest("delete", "persistentvolumeclaims", name); err != nil {
			return err
		}
		c.finalizers.deleteObject("PersistentVolumeClaim", name, func() { c.removePVC(name) })
		p.sim.database.destroyed = true
		c.recordChange()
		return nil
	})
}
