package planner

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
	"quorate.dev/quorate/regions/replicas"
)

// A replica's load balancer Service is created before its pod and deleted after it. This file plans both; lb_changes.go plans the changes
// that affect a running replica.

// plannedLoadBalancers tracks the Services as they will be at the current point of the plan.
type plannedLoadBalancers struct {
	// published has an entry for each Service, which is true if its replica's DNS name points to it.
	published map[regions.ReplicaID]bool
	// provisioned has the Services that an earlier step creates or waits for.
	provisioned map[regions.ReplicaID]bool
	// required is set if new Services are published at once. Before that, only a guarded switch publishes them.
	required bool
	// recorded has the clusters whose state ConfigMap says that the load balancers are required.
	recorded map[string]bool
	// repaired are the replicas whose pods existed while their Services did not work.
	repaired []regions.ReplicaID
	changes  []LoadBalancerChange
}

func (b *planBuilder) plannedLoadBalancers(ps *planState) *plannedLoadBalancers {
	if b.loadBalancers != nil {
		return b.loadBalancers
	}
	b.loadBalancers = &plannedLoadBalancers{
		published: map[regions.ReplicaID]bool{}, provisioned: map[regions.ReplicaID]bool{}, recorded: map[string]bool{},
		required: ps.publishesAtOnce(),
	}
	for _, s := range ps.clusters {
		b.loadBalancers.recorded[s.name] = s.state.Stored.LoadBalancers.IsRequired()
		for _, lb := range s.state.LoadBalancers {
			b.loadBalancers.published[lb.Replica] = lb.Published
		}
	}
	return b.loadBalancers
}

// publishesAtOnce reports whether no replica depends on the flat network, so that a new Service needs no switch.
func (ps *planState) publishesAtOnce() bool {
	t := ps.Topology
	return loadbalancer.AreRequired(t, ps.clusterStates) ||
		t.UsesLoadBalancers() && (ps.isNothingServing() || ps.restoring && t.HasOverlappingPodCIDRs())
}

// isNothingServing reports whether a change of the network mode cannot disrupt the database.
func (ps *planState) isNothingServing() bool {
	return !ps.stage.IsInstalled() ||
		!ps.hasUnavailableCluster() && !slices.ContainsFunc(replicas.WithReadReplicas(ps.clusterStates...), replicas.Replica.IsRunning)
}

// remainingAvailableClusters excludes the clusters that are being removed.
func (ps *planState) remainingAvailableClusters() []*targetCluster {
	return lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() && !s.beingRemoved })
}

// replicasWithPods excludes terminating pods, and those of StatefulSets that the topology does not have.
func (s *targetCluster) replicasWithPods() []regions.ReplicaID {
	return replicas.IDs(replicas.WithReadReplicas(s.state), func(r replicas.Replica) bool {
		return r.IsLive() && slices.ContainsFunc(s.pools, func(p *pool) bool {
			return p.name == r.ID.Pool && (!p.isRead || r.ID.Ordinal < p.want)
		})
	})
}

// replicasAfterRepair returns the replicas that run once the plan has recovered those that are down, and before it adds any.
func (ps *planState) replicasAfterRepair(b *planBuilder, s *targetCluster) []regions.ReplicaID {
	out := lists.Difference(s.replicasWithPods(), b.plan.RemovedReplicas())
	for _, p := range s.pools {
		out = slices.Concat(out, p.firstReplicas(ps.replicasToStartFirst(p)), lists.Map(p.joins, p.replicaID))
	}
	slices.SortFunc(out, regions.ReplicaID.Compare)
	return slices.Compact(out)
}

// repairLoadBalancers precedes all other steps, because their health checks fail while a replica is cut off from the other clusters.
func repairLoadBalancers(ps *planState, b *planBuilder) { repairLoadBalancersWith(ps, b) }

// repairLoadBalancersWith also provisions the Services of replicas that may have no pod, such as one that is replaced in a rebuilt cluster.
func repairLoadBalancersWith(ps *planState, b *planBuilder, starting ...regions.ReplicaID) {
	if !ps.Topology.MayHaveLoadBalancers() || !ps.stage.IsInstalled() {
		return
	}
	planned, before := b.plannedLoadBalancers(ps), len(b.plan.Steps)
	revertDNSTargets(ps, b)
	if planned.required {
		var steps []Step
		for _, s := range ps.remainingAvailableClusters() {
			own := lists.Filter(starting, func(id regions.ReplicaID) bool { return id.Cluster == s.name })
			if ids := planned.toProvision(s, append(lists.Difference(ps.filterScope(s.replicasWithPods()), own), own...)); len(ids) > 0 {
				planned.repaired = append(planned.repaired, ids...)
				steps = append(steps, planned.provisionStep(ps, s, "repair", ids, "other clusters cannot reach "+joinIDs(ids)))
			}
		}
		b.addParallel(steps)
	}
	if len(b.plan.Steps) > before {
		b.endChainAsBarrier()
	}
}

// prepareLoadBalancers provisions the Services of the replicas that an installation, a repair or a restore starts.
func prepareLoadBalancers(ps *planState, b *planBuilder) {
	switch {
	case !ps.Topology.MayHaveLoadBalancers():
	case !ps.Topology.UsesLoadBalancers() && ps.isNothingServing():
		b.addParallel(lists.FlatMap(ps.remainingAvailableClusters(), func(s *targetCluster) []Step {
			return b.deleteAllLoadBalancersSteps(ps, s, "the network mode is flat, and no replica is serving")
		}))
	case !b.plannedLoadBalancers(ps).required:
	case !ps.stage.IsInstalled() || ps.restoring:
		deleteOutdatedLoadBalancers(ps, b)
		provisionLoadBalancers(ps, b, "prepare", ps.desiredReplicasIn)
	default:
		provisionLoadBalancers(ps, b, "prepare", func(s *targetCluster) []regions.ReplicaID {
			return ps.filterScope(ps.replicasAfterRepair(b, s))
		})
	}
}

// deleteOutdatedLoadBalancers deletes Services with outdated settings, which may be blocking an unfinished installation.
func deleteOutdatedLoadBalancers(ps *planState, b *planBuilder) {
	var steps []Step
	for _, s := range ps.remainingAvailableClusters() {
		ids := lists.Filter(s.desiredReplicas(), func(id regions.ReplicaID) bool {
			return ps.isRecreatedBeforeInit(s.state.LoadBalancerOf(id))
		})
		if len(ids) > 0 {
			steps = append(steps, b.plannedLoadBalancers(ps).deleteStep(s, "delete-outdated", ids,
				"the settings have changed, and the database is not initialised yet"))
		}
	}
	b.addParallel(steps)
}

// isRecreatedBeforeInit reports whether an unfinished installation recreates an outdated Service; lb may be nil. It never does while a
// cluster is unavailable, because that cluster may have data.
func (ps *planState) isRecreatedBeforeInit(lb *regions.LoadBalancerState) bool {
	return ps.Topology.UsesLoadBalancers() && ps.stage.IsNew() && loadbalancer.IsServing(lb) &&
		!loadbalancer.Matches(*lb, ps.loadBalancerSettings(lb.Replica))
}

// provisionForScaleUp comes late, so that a load balancer quota cannot hold up repairs and updates.
func provisionForScaleUp(ps *planState, b *planBuilder) {
	if ps.Topology.UsesLoadBalancers() && b.plannedLoadBalancers(ps).required {
		provisionLoadBalancers(ps, b, "add", ps.desiredReplicasIn)
	}
}

// provisionLoadBalancers provisions the replicas' Services in all clusters in parallel. purpose makes the step IDs unique.
func provisionLoadBalancers(ps *planState, b *planBuilder, purpose string, replicas func(*targetCluster) []regions.ReplicaID) {
	planned, why := b.plannedLoadBalancers(ps), "a Service selects its pod only after its address has been accepted"
	var steps []Step
	for _, s := range ps.remainingAvailableClusters() {
		if ids := planned.toProvision(s, replicas(s)); len(ids) > 0 || planned.required && !planned.recorded[s.name] {
			steps = append(steps, planned.provisionStep(ps, s, purpose, ids, why))
		}
	}
	b.addParallel(steps)
}

func (p *plannedLoadBalancers) toProvision(s *targetCluster, ids []regions.ReplicaID) []regions.ReplicaID {
	return lists.Filter(ids, func(id regions.ReplicaID) bool {
		return !p.provisioned[id] && (!loadbalancer.IsServing(s.state.LoadBalancerOf(id)) || p.required && !p.published[id])
	})
}

// provisionStep returns the step after which the replicas' Services select their pods. Without replicas, it only updates the state
// ConfigMap.
func (p *plannedLoadBalancers) provisionStep(ps *planState, s *targetCluster, purpose string, ids []regions.ReplicaID, why string) Step {
	verb := "Wait for"
	for _, id := range ids {
		change := LoadBalancerChange{Replica: id, Action: ActionCreate, Fields: describeNewLoadBalancer(ps.Topology, id)}
		lb := s.state.LoadBalancerOf(id)
		if lb == nil || lb.Terminating || IsLoadBalancerReplaced(*lb, ps.loadBalancerSettings(id)) || ps.isRecreatedBeforeInit(lb) {
			verb, p.changes = "Create", append(p.changes, change)
		}
		p.provisioned[id], p.published[id] = true, p.required
	}
	p.recorded[s.name] = p.recorded[s.name] || p.required
	step := Step{
		ID: s.name + "/load-balancers/" + purpose, Kind: KindCreateLoadBalancers, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("%s %s in %s", verb, texts.Count(len(ids), "load balancer"), s.name), Why: why,
		Payload: Payload{Targets: ids, Published: p.required},
	}
	if len(ids) == 0 {
		step.Summary, step.Why = "Record the network mode in "+s.name, ""
	}
	return step
}

// IsLoadBalancerReplaced reports whether a run deletes a Service and creates it again. It does so only if the Service carries no traffic
// and has outdated settings, which may be why it has no acceptable address.
func IsLoadBalancerReplaced(lb regions.LoadBalancerState, want regions.LoadBalancer) bool {
	return (!lb.SelectsPod || len(lb.IPs)+len(lb.Hostnames) == 0) && !loadbalancer.Matches(lb, want)
}

// verifyRepairedLoadBalancers checks the database after a repair. If a replica is down, the check could not pass.
func verifyRepairedLoadBalancers(ps *planState, b *planBuilder) {
	if b.loadBalancers == nil || slices.ContainsFunc(ps.remainingAvailableClusters(), func(s *targetCluster) bool {
		return slices.ContainsFunc(ps.replicasAfterRepair(b, s), func(id regions.ReplicaID) bool { return b.members.Down[id] })
	}) {
		return
	}
	if ids := lists.Difference(b.loadBalancers.repaired, b.plan.RemovedReplicas()); len(ids) > 0 {
		b.chainStep(Step{
			ID: "load-balancers", Kind: KindVerifyDNS, Summary: "Wait for DNS records of " + joinIDs(ids), Payload: Payload{Targets: ids},
		})
		addHealthCheck(ps, b, "load-balancers")
	}
}

// deleteUnusedLoadBalancers deletes the Services of removed members, and of replicas that were never added.
func deleteUnusedLoadBalancers(ps *planState, b *planBuilder) {
	for _, s := range ps.remainingAvailableClusters() {
		if s.state.Stored.LoadBalancers == nil && len(s.state.LoadBalancers) == 0 && b.loadBalancers == nil {
			continue
		}
		planned := b.plannedLoadBalancers(ps)
		all := planned.replicasIn(s.name)
		unused := lists.Filter(all, func(id regions.ReplicaID) bool { return ps.isGoneAfterPlan(b, s, id) })
		// An interrupted run may have deleted the last Service without updating the state ConfigMap.
		stale := !ps.Topology.UsesLoadBalancers() && s.state.Stored.LoadBalancers != nil && len(s.state.LoadBalancers) == 0
		if len(unused) > 0 || stale && !slices.ContainsFunc(b.plan.Steps, func(step Step) bool {
			return step.Traits().deletesLoadBalancers && step.Cluster == s.name
		}) {
			b.chainStep(planned.deleteStep(s, "delete-unused", unused, "no replica uses "+itOrThem(len(unused))))
		}
	}
}

// isGoneAfterPlan reports whether a replica is neither in the topology nor a member once the plan's removals have finished.
func (ps *planState) isGoneAfterPlan(b *planBuilder, s *targetCluster, id regions.ReplicaID) bool {
	p := ps.findPool(id)
	switch {
	case p != nil && id.Ordinal < p.want:
		return false
	case slices.Contains(b.plan.RemovedReplicas(), id), s.state.IsReadReplica(id):
		return true
	}
	return FindPod(s.state, id) == nil && (p == nil || id.Ordinal >= p.members && !slices.Contains(p.removals, id.Ordinal))
}

func (p *plannedLoadBalancers) replicasIn(cluster string) []regions.ReplicaID {
	ids := slices.SortedFunc(maps.Keys(p.published), regions.ReplicaID.Compare)
	return lists.Filter(ids, func(id regions.ReplicaID) bool { return id.Cluster == cluster })
}

// deleteAllLoadBalancersSteps returns the step that deletes a cluster's Services, or nothing if it has none.
func (b *planBuilder) deleteAllLoadBalancersSteps(ps *planState, s *targetCluster, why string) []Step {
	keepsRecord := b.plan.Destroys && ps.Topology.UsesLoadBalancers()
	if len(s.state.LoadBalancers) == 0 && (s.state.Stored.LoadBalancers == nil || keepsRecord) {
		return nil
	}
	ids := lists.Map(s.state.LoadBalancers, func(lb regions.LoadBalancerState) regions.ReplicaID { return lb.Replica })
	return []Step{b.plannedLoadBalancers(ps).deleteStep(s, "delete", ids, why)}
}

// deleteStep returns a step that deletes Services that carry no traffic. Without replicas, it only updates the state ConfigMap.
func (p *plannedLoadBalancers) deleteStep(s *targetCluster, purpose string, ids []regions.ReplicaID, why string) Step {
	for _, id := range ids {
		delete(p.published, id)
		p.changes = append(p.changes, LoadBalancerChange{Replica: id, Action: ActionDelete})
	}
	step := Step{
		ID: s.name + "/load-balancers/" + purpose, Kind: KindDeleteLoadBalancers, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Delete %s in %s", texts.Count(len(ids), "load balancer"), s.name), Why: why, Payload: Payload{Targets: ids},
	}
	if len(ids) == 0 {
		step.Summary, step.Why = "Record that "+s.name+" has no load balancers", ""
	}
	return step
}
