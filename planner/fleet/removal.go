package fleet

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type removalPort struct{ *run }

// End deletes a StatefulSet with a resourceVersion precondition. Its pods terminate, and its PVCs remain.
func (p removalPort) End(ctx context.Context, cluster string, seen regions.StatefulSetState) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "end", func() error {
		s := c.sets[seen.Name]
		if s == nil {
			return nil
		}
		if strconv.Itoa(s.version) != seen.ResourceVersion {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrChanged, seen.Name, s.version)
		}
		p.permitted(cluster, "end "+seen.Name)
		if err := c.admit("delete", "statefulsets", seen.Name); err != nil {
			return err
		}
		for _, q := range c.sortedPods() {
			if q.set == s {
				if !slices.Contains(p.names(), cluster) { // the cluster is being removed while the database keeps running
					p.checkEnds(q.id)
				}
				q.remove(q, "destroy")
			}
		}
		s.spec.replicas, s.seen.replicas = 0, 0 // stop the controller from creating pods
		delete(c.sets, seen.Name)
		c.ending[seen.Name] = setObject(s.object, s.spec.template, 0)
		c.finalizers.deleteObject("StatefulSet", seen.Name, func() { delete(c.ending, seen.Name) })
		for ref := range c.objects {
			if ref.Is("StatefulSet") && ref.Name == seen.Name {
				delete(c.objects, ref)
			}
		}
		c.touch()
		return nil
	})
}

// EraseClaim deletes a PVC.
func (p removalPort) EraseClaim(ctx context.Context, cluster, name string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "erase", func() error {
		p.permitted(cluster, "erase "+name)
		if err := c.admit("delete", "persistentvolumeclaims", name); err != nil {
			return err
		}
		c.finalizers.deleteObject("PersistentVolumeClaim", name, func() { c.eraseClaim(name) })
		p.database.destroyed = true
		c.touch()
		return nil
	})
}
