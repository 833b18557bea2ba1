package fleet

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type objectsPort struct{ *run }

// Apply simulates a server-side apply. Like regions/kube, it rejects a StatefulSet write that would restart pods or leave the replica
// count without a field manager.
func (p objectsPort) Apply(ctx context.Context, cluster string, object map[string]any, _ rollout.Takeover) error {
	c, ref := p.clusters[cluster], planner.RefOf(object)
	return p.write(ctx, c, "apply "+ref.Kind, func() error {
		if c.leaving {
			return fmt.Errorf("apply %s: the namespace is being terminated", ref)
		}
		if ref.Is("Namespace") {
			c.namespace = true
			c.objects[ref] = object
			c.touch()
			return nil
		}
		p.permitted(cluster, "apply "+ref.String())
		if s := c.sets[ref.Name]; ref.Is("StatefulSet") {
			switch {
			case s == nil: // it may have been deleted since it was read
				return fmt.Errorf("apply %s: it does not exist", ref)
			case !s.rolloutOwned:
				return fmt.Errorf("apply %s: no field manager owns its replicas and partition", ref)
			case s.spec.partition < s.spec.replicas:
				return fmt.Errorf("apply %s: its partition is below its replica count", ref)
			case !regions.SameVolumes(regions.VolumesOf(object), c.templates[ref.Name]):
				return fmt.Errorf("apply %s: %s", ref, rejected(ref, s.object, object))
			}
			s.object = object
			s.write(func(n *spec) { n.template = regions.WithQuantitiesOf(templateOf(object), n.template) })
		}
		c.objects[ref] = object
		c.installNameServer(ref)
		c.touch()
		return nil
	})
}

func (p objectsPort) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "delete "+ref.Kind, func() error {
		p.permitted(cluster, "delete "+ref.String())
		if err := c.admit("delete", strings.ToLower(ref.Kind)+"s", ref.Name); err != nil {
			return err
		}
		c.finalizers.deleteObject(ref.Kind, ref.Name, func() {
			delete(c.objects, ref)
			switch ref.Name { // the simulator stores their content separately
			case regions.CertificatesName(p.topology.Metadata.Name):
				c.certificates = nil
			case regions.MemberListName(p.topology.Metadata.Name):
				c.list = regions.MemberList{}
			case regions.RecordName(p.topology.Metadata.Name):
				c.record = regions.Record{}
				c.ballots++
			}
		})
		c.touch()
		return nil
	})
}

type podsPort struct{ *run }

// Delete deletes the pod with a UID precondition.
func (p podsPort) Delete(ctx context.Context, cluster string, seen regions.PodState) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "delete-pod", func() error {
		q := c.pods[seen.ID.Pod()]
		if q == nil {
			return nil
		}
		if q.uid != seen.UID {
			return fmt.Errorf("%w: pod %s has been recreated", rollout.ErrChanged, seen.ID)
		}
		p.permitted(cluster, "delete pod")
		if err := c.admit("delete", "pods", seen.ID.Pod()); err != nil {
			return err
		}
		if intent, _ := p.lastIntent(cluster); p.steps[intent.Step].Traits().Replicas == planner.Ends {
			if p.steps[intent.Step].Traits().Removes {
				p.checkEnds(q.id)
			}
			q.remove(q, "destroy")
			return nil
		}
		p.decided(cluster, "delete "+seen.ID.String(), []regions.ReplicaID{seen.ID})
		q.lastWriter, q.lastWritten = p.id, p.now()
		q.given = p.gives(cluster)
		q.remove(q, "run")
		return nil
	})
}

// Exec runs a command in a running pod.
func (p podsPort) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	c := p.clusters[id.Cluster]
	var result rollout.ExecResult
	run := func() error {
		if !c.pods[id.Pod()].runs() {
			return fmt.Errorf("exec in %s: container not running", id)
		}
		if p.reloads(argv) {
			c.pods[id.Pod()].reread("a certificate reload")
		}
		result = p.played.exec(id, argv)
		return nil
	}
	if !p.played.changes(argv) {
		if err := p.pause(ctx, p.latency()); err != nil {
			return result, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.dead || c.silent {
			return result, c.unreachable()
		}
		return result, run()
	}
	err := p.write(ctx, c, "exec", func() error {
		cluster, op, members := p.played.concerned(id, argv), strings.Join(argv, " "), len(p.database.roll)
		p.permitted(cluster, op)
		err := run()
		if len(p.database.roll) > members {
			p.grown(cluster, op)
		}
		return err
	})
	return result, err
}

type recordsPort struct{ *run }

func (p recordsPort) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "record", func() error {
		record := c.record // a shallow copy suffices: referenced values are replaced, not mutated
		record.Moves = slices.Clone(record.Moves)
		if err := change(&record); err != nil {
			return err
		}
		p.locks(cluster, "record")
		facts := record
		// A run's own progress needs no journal entry.
		facts.Runs, facts.Epoch, facts.Topologies, facts.Changes = c.record.Runs, c.record.Epoch, c.record.Topologies, c.record.Changes
		if !reflect.DeepEqual(facts, c.record) {
			p.permitted(cluster, "record")
		}
		if !maps.Equal(record.Clusters, c.record.Clusters) {
			p.ballots++
		}
		record.Exists = true
		c.record = record // not visible to watches
		return nil
	})
}

type leasesPort struct{ *run }

const leaseTTL = 30 * time.Second

type takenLease struct{ holder string }

func (t takenLease) Error() string  { return "held by run " + t.holder }
func (t takenLease) HeldBy() string { return t.holder }

// Acquire takes a free Lease, waits for that of a dead holder to expire, and fails if the holder is alive.
func (p leasesPort) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	c := p.clusters[cluster]
	var since time.Time
	var first lease
	for {
		free, present := false, lease{}
		err := p.write(ctx, c, "acquire", func() error {
			if !c.namespace {
				return fmt.Errorf("create Lease in %s: namespace not found", cluster)
			}
			present = c.lease
			waitedOut := !since.IsZero() && present == first && p.since(since) >= present.ttl
			if free = present.holder == "" || present.holder == holder || waitedOut; free {
				c.lease = lease{holder, p.now(), p.opts.leaseTTL}
				c.ballots++
			}
			return nil
		})
		switch {
		case err != nil || free:
			return err
		case since.IsZero():
			since, first = p.now(), present
			waiting(fmt.Sprintf("the lock in %s is held by %s; if that run has crashed, the lock expires in %s", cluster,
				present.holder, present.ttl))
		case present != first:
			return takenLease{present.holder}
		}
		if err := p.pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

func (p leasesPort) Renew(ctx context.Context, cluster, holder string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "renew", func() error {
		if c.lease.holder != holder {
			return takenLease{c.lease.holder}
		}
		c.lease.renewed = p.now()
		return nil
	})
}

func (p leasesPort) Release(ctx context.Context, cluster, holder string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "release", func() error {
		if c.lease.holder != holder {
			return takenLease{c.lease.holder}
		}
		c.lease = lease{}
		c.ballots++
		return nil
	})
}
