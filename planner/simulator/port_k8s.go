package simulator

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

type objectsPort struct{ *simulatedRun }

// Apply simulates a server-side apply. Like regions/kube, it rejects a StatefulSet write that would restart pods or leave the replica
// count without a field manager.
func (p objectsPort) Apply(ctx context.Context, cluster string, object map[string]any, _ rollout.FieldTakeover) error {
	c, ref := p.sim.clusters[cluster], planner.RefOf(object)
	return p.sendWrite(ctx, c, "apply "+ref.Kind, func() error {
		if c.namespaceTerminating {
			return fmt.Errorf("apply %s: the namespace is being terminated", ref)
		}
		if ref.IsBuiltinKind("Namespace") {
			c.namespaceExists = true
			c.objects[ref] = object
			c.recordChange()
			return nil
		}
		p.checkLockAndIntent(cluster, "apply "+ref.String())
		object := regions.WithLivePVCMetadata(object, c.objects[ref])
		if s := c.statefulSets[ref.Name]; ref.IsBuiltinKind("StatefulSet") {
			switch {
			case s == nil: // it may have been deleted since it was read
				return fmt.Errorf("apply %s: it does not exist", ref)
			case !s.rolloutOwned || s.spec.onDelete:
				return fmt.Errorf("apply %s: no field manager owns its replicas and partition", ref)
			case s.spec.partition < s.spec.replicas:
				return fmt.Errorf("apply %s: its partition is below its replica count", ref)
			case !regions.SameVolumeTemplates(regions.VolumeTemplatesOf(object), c.pvcTemplates[ref.Name]):
				return fmt.Errorf("apply %s: %s", ref, validateImmutableFields(ref, s.object, object))
			}
			s.object = object
			s.updateSpec(func(n *statefulSetSpec) { n.template = regions.WithQuantitiesOf(podTemplateOf(object), n.template) })
		}
		if err := c.reconcileCertificate(ref, object); err != nil {
			return err
		}
		c.objects[ref] = object
		if endpoints.IsProxyObject(p.sim.topology, ref) {
			c.reconcileProxies()
		} else if name := p.sim.topology.Metadata.Name; !drains.IsObject(name, ref) && !schedules.IsObject(name, ref) {
			c.reconcileDNSServer(ref)
		}
		c.recordChange()
		return nil
	})
}

func (p objectsPort) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "delete "+ref.Kind, func() error {
		p.checkLockAndIntent(cluster, "delete "+ref.String())
		if err := c.admitRequest("delete", strings.ToLower(ref.Kind)+"s", ref.Name); err != nil {
			return err
		}
		c.finalizers.deleteObject(ref.Kind, ref.Name, func() {
			delete(c.objects, ref)
			delete(c.namedSecrets, ref.Name)
			switch ref.Name { // the simulator stores their content separately
			case regions.CertificatesName(p.sim.topology.Metadata.Name):
				c.certificates = nil
			case regions.GeneratedSecretName(p.sim.topology.Metadata.Name):
				c.generatedSecret = nil
			case regions.ProxyName(p.sim.topology.Metadata.Name):
				c.proxies = fakeProxies{}
			case regions.MemberListName(p.sim.topology.Metadata.Name):
				c.memberList = regions.MemberList{}
			case regions.StateConfigMapName(p.sim.topology.Metadata.Name):
				c.stateConfigMap = regions.StateConfigMap{}
				c.sim.lockChanges++
			}
		})
		c.recordChange()
		return nil
	})
}

type podsPort struct{ *simulatedRun }

// Delete deletes the pod with a UID precondition.
func (p podsPort) Delete(ctx context.Context, cluster string, seen regions.PodState) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "delete-pod", func() error {
		q := c.pods[seen.ID.Pod()]
		if q == nil {
			return nil
		}
		if q.uid != seen.UID {
			return fmt.Errorf("%w: pod %s has been recreated", rollout.ErrConflict, seen.ID)
		}
		p.checkLockAndIntent(cluster, "delete pod")
		if err := c.admitRequest("delete", "pods", seen.ID.Pod()); err != nil {
			return err
		}
		if intent, _ := p.lastIntent(cluster); p.steps[intent.Step].Traits().Replicas == planner.EffectStops {
			if p.steps[intent.Step].Traits().Removes {
				p.checkRemovedBeforeScaleDown(q.id)
			}
			q.terminatePod(q, "destroy")
			return nil
		}
		p.checkDisruptionDecision(cluster, "delete "+seen.ID.String(), []regions.ReplicaID{seen.ID})
		q.lastWriter, q.lastWritten = p.id, p.sim.now()
		q.discardApproved = p.stepDiscardsVolume(cluster)
		q.terminatePod(q, "run")
		return nil
	})
}

// Exec runs a command in a running pod.
func (p podsPort) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	c := p.sim.clusters[id.Cluster]
	var result rollout.ExecResult
	run := func() error {
		if !c.pods[id.Pod()].canRun(argv) {
			return fmt.Errorf("exec in %s: container not running", id)
		}
		if p.sim.isReloadCommand(argv) {
			c.pods[id.Pod()].reloadCertificates("a certificate reload")
		}
		result = p.sim.execInPod(id, argv)
		return p.sim.queries.filterResult(argv, &result)
	}
	if !p.sim.fakeDB.isMutatingCommand(argv) {
		if err := p.sim.sleepUnlocked(ctx, p.randomLatency()); err != nil {
			return result, err
		}
		p.sim.mu.Lock()
		defer p.sim.mu.Unlock()
		if p.crashed || c.apiUnreachable {
			return result, c.newUnreachableError()
		}
		return result, run()
	}
	err := p.sendWrite(ctx, c, "exec", func() error {
		cluster, op, members := p.sim.fakeDB.affectedCluster(id, argv), strings.Join(argv, " "), len(p.sim.database.members)
		p.checkLockAndIntent(cluster, op)
		err := run()
		if len(p.sim.database.members) > members && simulatedVerb(argv) != verbPromote { // that replica was started earlier
			p.checkScaleUpDecision(cluster, op)
		}
		return err
	})
	return result, err
}

type stateConfigMapPort struct{ *simulatedRun }

func (p stateConfigMapPort) Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "record", func() error {
		state := c.stateConfigMap // a shallow copy suffices: referenced values are replaced, not mutated
		state.MembershipChanges = slices.Clone(state.MembershipChanges)
		if err := change(&state); err != nil {
			return err
		}
		p.checkHoldsLock(cluster, "record")
		facts := state
		// A run's own progress needs no journal entry.
		facts.Runs, facts.Epoch, facts.Topologies, facts.Changes = c.stateConfigMap.Runs, c.stateConfigMap.Epoch,
			c.stateConfigMap.Topologies, c.stateConfigMap.Changes
		if before := c.stateConfigMap.Restore; before != nil && facts.Restore != nil {
			facts.Restore = new(*facts.Restore)
			facts.Restore.Run, facts.Restore.Epoch, facts.Restore.At = before.Run, before.Epoch, before.At
		}
		if !reflect.DeepEqual(facts, c.stateConfigMap) {
			p.checkLockAndIntent(cluster, "record")
		}
		if !maps.Equal(state.Clusters, c.stateConfigMap.Clusters) {
			p.sim.lockChanges++
		}
		if !c.stateConfigMap.Exists {
			state.Exists, state.Created = true, p.sim.now()
		}
		c.stateConfigMap = state // not visible to watches
		return nil
	})
}
