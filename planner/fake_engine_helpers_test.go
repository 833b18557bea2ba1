package planner_test

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// fakeEngine executes a plan on a fakeDeployment without injecting failures. It simulates the StatefulSet controller, and fails the test
// if a step takes down a ready replica that it does not declare, or exceeds maxUnavailable.
type fakeEngine struct {
	*fakeDeployment
	plan *planner.Plan
}

func (w *fakeDeployment) runPlan(p *planner.Plan) {
	w.Helper()
	w.runFirstSteps(p, len(p.Steps))
	seeds := planner.SeedReplicas(w.buildInput())
	for name, k := range w.clusters {
		if !p.Goal.Applies {
			k.state.Stored.Database.Installed = "run"
		}
		k.state.Stored.Database.Unverified = ""
		if got := k.state.Stored.Database.Slots; !slices.Equal(got, seeds) {
			w.Fatalf("%s records the seed slots %v, want %v", name, got, seeds)
		}
	}
}

// runFirstSteps simulates a run that crashes after n steps.
func (w *fakeDeployment) runFirstSteps(p *planner.Plan, n int) {
	w.Helper()
	if len(p.Refusals) > 0 {
		w.Fatalf("the plan is refused: %v", p.Refusals)
	}
	for _, s := range p.Steps[:n] {
		w.runStep(p, s)
	}
}

func (w *fakeDeployment) runStep(p *planner.Plan, s planner.Step) {
	w.Helper()
	e := fakeEngine{w, p}
	e.assertMaxUnavailable(s)
	ready := e.readyReplicas()
	e.executeStep(s)
	for id, incarnation := range ready {
		now := e.findPod(id)
		if (now == nil || now.incarnation != incarnation) && !slices.Contains(s.Disrupts, id) {
			w.Fatalf("step %s took down %s without declaring it", s.ID, id)
		}
	}
	e.assertStepCompleted(s)
}

// assertMaxUnavailable checks that, once the survival goal applies, taking down a healthy replica does not exceed maxUnavailable.
func (e fakeEngine) assertMaxUnavailable(s planner.Step) {
	e.Helper()
	if !s.Disruptive() || !e.plan.Goal.Applies {
		return
	}
	down, healthy := 0, 0
	for name, k := range e.clusters {
		for pool, sts := range k.statefulSets {
			for ordinal := range max(sts.replicas, sts.pvcs) {
				id := regions.ReplicaID{Cluster: name, Pool: pool, Ordinal: ordinal}
				p := sts.pods[ordinal]
				switch {
				case (p == nil || !p.ready) && !slices.Contains(s.Disrupts, id):
					down++
				case p != nil && p.ready && slices.Contains(s.Disrupts, id):
					healthy++
				}
			}
		}
	}
	if healthy > 0 && down+len(s.Disrupts) > e.topology.Spec.Rollout.MaxUnavailable {
		e.Fatalf("step %s takes down %v while %d others are down", s.ID, s.Disrupts, down)
	}
}

func (e fakeEngine) executeStep(s planner.Step) {
	e.Helper()
	k, p := e.clusters[s.Cluster], s.Payload
	switch s.Kind {
	case planner.KindNamespace, planner.KindApply:
		e.applyObjects(s)
	case planner.KindPartition:
		pool := k.statefulSets[p.Pool]
		if p.Condition == planner.ConditionRolledOut && pool.current != pool.image {
			e.Fatalf("step %s raises the partition of an unsettled StatefulSet (%s, %s)", s.ID, pool.current, pool.image)
		}
		if p.OutOfOrder { // OnDelete has no partition, and the step ends with a pinned one
			pool.partition = 0
			e.createPod(pool, *p.Ordinal, pool.pods[*p.Ordinal].incarnation+1)
			p.Partition = &pool.replicas
		}
		pool.partition, pool.managers, pool.released = *p.Partition, []string{planner.RolloutManager}, p.Release
		if p.Ordinal != nil && !p.OutOfOrder && p.Condition == planner.ConditionRunning { // the engine deletes a crashing pod itself
			if old := pool.pods[*p.Ordinal]; old == nil || !old.ready {
				e.createPod(pool, *p.Ordinal, cmp.Or(old, &fakePod{}).incarnation+1)
			}
		}
		record := &k.state.Stored.Database
		if p.Release {
			record.Released = append(record.Released, p.Pool)
		} else if p.Undo {
			record.Released = slices.DeleteFunc(record.Released, func(name string) bool { return name == p.Pool })
		}
	case planner.KindRecreatePod:
		for _, id := range p.Targets {
			if old := e.findPod(id); old != nil && !old.ready {
				e.recreatePod(id)
			}
		}
	case planner.KindScale:
		pool := k.statefulSets[p.Pool]
		if pool.replicas < *p.Replicas {
			pool.replicas, pool.partition = *p.Replicas, max(pool.partition, *p.Replicas)
			if p.Partition != nil {
				pool.partition = *p.Partition
			}
		}
	case planner.KindCredentials:
		e.issueDNSCredentials(s)
	case planner.KindVerifyDNS:
		if p.Condition == planner.ConditionDNSServerReady {
			k.dnsServer.unready = 0
		}
	case planner.KindInit:
		e.initialiseDatabase(s)
	case planner.KindHook:
		for _, k := range e.clusters {
			switch p.Hook {
			case planner.HookClusterID:
				k.state.Stored.Database.ClusterID = "founded"
			case planner.HookBlockFinalization:
				k.state.Stored.Upgrade = &regions.UpgradeRecord{From: "25.4"}
			case planner.HookStartRollbackWindow:
				k.state.Stored.Upgrade = &regions.UpgradeRecord{From: "25.4", Since: upgradeCompletedAt}
			case planner.HookFinalize:
				k.state.Stored.Upgrade = nil
			}
		}
	case planner.KindPrune:
		for _, ref := range p.Objects {
			delete(k.objects, ref)
		}
		k.state.Stored.Inventory = e.overlayRefs(s.Cluster)
	case planner.KindWait:
		if p.Condition == planner.ConditionReady {
			e.recoverPods(p.Targets)
		}
	}
	if !strings.Contains(s.ID, "/hold/") { // pinning wins the race with the controller
		e.reconcileStatefulSets(s.Cluster)
	}
}

func (e fakeEngine) applyObjects(s planner.Step) {
	k := e.clusters[s.Cluster]
	k.coOwners = nil
	c, _ := e.topology.ClusterByName(s.Cluster)
	for _, o := range e.overlayObjects(c) {
		ref := planner.RefOf(o)
		if !slices.Contains(s.Payload.Objects, ref) {
			continue
		}
		if ref.Kind != "StatefulSet" {
			k.objects[ref] = o
			k.dnsServer.applyObject(s.Cluster, ref)
			continue
		}
		if k.statefulSets[ref.Name] == nil {
			want := int(o["spec"].(map[string]any)["replicas"].(int64))
			k.statefulSets[ref.Name] = &fakeStatefulSet{
				partition: want, image: e.image, current: e.image, pods: map[int]*fakePod{},
				managers: []string{planner.RolloutManager}, ordered: e.profile.Name == "generic",
			}
		}
		pool := k.statefulSets[ref.Name]
		pool.image, pool.memberList = e.image, e.memberListFlag()
		if i := slices.Index(pool.history, e.image); i >= 0 { // the controller reuses an identical revision
			pool.history = slices.Delete(pool.history, i, i+1)
		}
		pool.history = append(pool.history, e.image)
	}
	if s.Kind == planner.KindApply {
		e.writeStateConfigMap(s.Cluster)
	}
}

// writeStateConfigMap records what the real engine records during an apply.
func (e fakeEngine) writeStateConfigMap(cluster string) {
	r := &e.clusters[cluster].state.Stored
	r.Exists = true
	r.Inventory = append(r.Inventory, e.overlayRefs(cluster)...)
	slices.SortFunc(r.Inventory, regions.ObjectRef.Compare)
	r.Inventory = slices.Compact(r.Inventory)
	r.Clusters = map[string]string{}
	for name, k := range e.clusters {
		r.Clusters[name] = k.state.UID
	}
	r.Database.Slots = planner.SeedReplicas(e.buildInput())
	r.Database.Zone = e.buildInput().Topology.Spec.DNS.Zone
	r.Database.Released = slices.DeleteFunc(slices.Clone(r.Database.Released), func(pool string) bool {
		return !e.clusters[cluster].statefulSets[pool].released
	})
	if e.plan.Goal.Applies && r.Database.Installed == "" {
		r.Database.Installed = "run"
	}
}

func (e fakeEngine) overlayRefs(cluster string) []regions.ObjectRef {
	var out []regions.ObjectRef
	c, _ := e.topology.ClusterByName(cluster)
	for _, o := range e.overlayObjects(c) {
		out = append(out, planner.RefOf(o))
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}

// initialiseDatabase fails if the target is unready while other replicas are ready, because that would bootstrap a second database.
func (e fakeEngine) initialiseDatabase(s planner.Step) {
	e.Helper()
	target := e.findPod(s.Payload.Targets[0])
	switch serving := e.readyReplicas(); {
	case target == nil || target.reason != "":
		e.Fatalf("init in %s, which is not running", s.Payload.Targets[0])
	case len(serving) > 0 && !target.ready:
		e.Fatalf("init in %s, which is not serving while others are", s.Payload.Targets[0])
	}
	for _, k := range e.clusters {
		k.state.Stored.Database.ClusterID = "founded"
	}
	e.recoverPods(nil)
}

// assertStepCompleted checks the postconditions that the real engine would wait for.
func (e fakeEngine) assertStepCompleted(s planner.Step) {
	e.Helper()
	if s.Kind == planner.KindHealthCheck || s.Kind == planner.KindSoak {
		if down := e.unreadyReplicas(); len(down) > 0 {
			e.Fatalf("step %s never finishes: %v are down", s.ID, down)
		}
	}
	for _, id := range s.Payload.Targets {
		p := e.findPod(id)
		switch {
		case s.Payload.Condition == planner.ConditionRunning && (p == nil || p.reason != ""):
			e.Fatalf("step %s never finishes: %s is not running", s.ID, id)
		case s.Payload.Condition == planner.ConditionReady && (p == nil || !p.ready):
			e.Fatalf("step %s never finishes: %s is not ready", s.ID, id)
		case s.Payload.Ordinal != nil && p.image != e.clusters[id.Cluster].statefulSets[id.Pool].image:
			e.Fatalf("step %s never finishes: %s still has template %s", s.ID, id, p.image)
		}
	}
}

func (e fakeEngine) unreadyReplicas() []regions.ReplicaID {
	var out []regions.ReplicaID
	for cluster, k := range e.clusters {
		for pool, s := range k.statefulSets {
			for ordinal := range s.replicas {
				if p := s.pods[ordinal]; p == nil || !p.ready {
					out = append(out, regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal})
				}
			}
		}
	}
	return out
}

// upgradeCompletedAt is the simulated time at which the last replica of an upgrade is updated.
var upgradeCompletedAt = time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)
