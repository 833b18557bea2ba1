package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
	"quorate.dev/quorate/regions/replicas"
)

// No member's repair waits for a read replica (docs/decisions/postgresql.md). An apply therefore removes read replicas first, updates the
// ready ones just before the members, and leaves everything else about them to its end.

// poolScope selects the pools that an operation sees.
type poolScope int

const (
	memberPools poolScope = iota
	readPools
	everyPool
)

func (scope poolScope) includes(isRead bool) bool {
	return scope == everyPool || isRead == (scope == readPools)
}

func (ps *planState) inScope(scope poolScope) *planState {
	out := *ps
	out.scope = scope
	return &out
}

// poolsIn returns a cluster's pools that are in scope.
func (ps *planState) poolsIn(s *targetCluster) []*pool {
	return lists.Filter(s.pools, func(p *pool) bool { return ps.scope.includes(p.isRead) })
}

func (ps *planState) filterScope(ids []regions.ReplicaID) []regions.ReplicaID {
	return lists.Filter(ids, func(id regions.ReplicaID) bool { return ps.scope.includes(ps.Topology.IsReadPool(id.Pool)) })
}

func (ps *planState) desiredReplicasIn(s *targetCluster) []regions.ReplicaID {
	return ps.filterScope(s.desiredReplicas())
}

func (ps *planState) everyPool() []*pool {
	return lists.FlatMap(ps.clusters, func(s *targetCluster) []*pool { return s.pools })
}

// unavailableMemberClusters returns the clusters that the plan skips, except those that have only read replicas.
func (ps *planState) unavailableMemberClusters() []string {
	return lists.Difference(ps.unavailableClusters(), ps.Topology.ReadOnlyClusters())
}

// isLimitedTo reports whether a step affects one pool, and no other.
func (p Payload) isLimitedTo(pool string) bool {
	return pool != "" && (p.Pool == pool || len(p.Targets) > 0) &&
		!slices.ContainsFunc(p.Targets, func(id regions.ReplicaID) bool { return id.Pool != pool })
}

func (s Step) removesReadReplica() bool {
	t := s.Traits()
	return s.Payload.ReadReplica && t.Replicas == EffectStops && s.Payload.Replicas != nil
}

// isReadStatefulSet reports whether the object may be pruned although it is a StatefulSet: earlier steps scale it to zero.
func (ps *planState) isReadStatefulSet(ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("StatefulSet") && ps.Topology.IsReadPool(ref.Name)
}

// countReadReplicas makes the pool look as it does after removeReadReplicas. A missing replica is simply added again.
func (p *pool) countReadReplicas() {
	p.created, p.members = p.liveReplicas(), p.liveReplicas()
	if p.staysReleased = p.canStayReleased(); p.want < p.members {
		p.truncateTo(p.want)
	}
}

// removeReadReplicas precedes the configuration that drops their replication slots, and the removal of their cluster.
func removeReadReplicas(ps *planState, b *planBuilder) {
	before := len(b.plan.Steps)
	for _, s := range ps.clusters {
		sts := FindStatefulSet(s.state, b.readPool)
		if sts == nil {
			continue
		}
		for ordinal := sts.Replicas - 1; ordinal >= s.spec.ReadReplicas; ordinal-- {
			id := regions.ReplicaID{Cluster: s.name, Pool: sts.Name, Ordinal: ordinal}
			b.chainStep(Step{
				ID: s.name + "/shrink/" + id.Pod(), Kind: KindScaleDown, Cluster: s.name, Region: s.region,
				Summary: "Remove read replica " + id.String(), Why: "closes its connections; its PVC is kept, see `quorate volumes`",
				Payload: Payload{Pool: id.Pool, Replicas: new(ordinal), Targets: []regions.ReplicaID{id}},
			})
		}
	}
	if len(b.plan.Steps) > before {
		b.endChainAsBarrier()
	}
}

// outdatedReadReplicas returns those that are ready or already being updated, or else the others, in update order.
func (ps *planState) outdatedReadReplicas(ready bool) []replica {
	return ps.inScope(readPools).selectReplicas(func(p *pool) []int {
		return lists.Filter(p.outdatedOrdinals(), func(ordinal int) bool {
			returnsSoon := p.isBeingUpdated(ordinal) && !p.cluster.isUnavailable() && !p.isOnFailedNode(ordinal)
			return (p.isReady(ordinal) || returnsSoon) == ready
		})
	})
}

// hasUnfinishedUpdate reports whether a pod below the partition would not be created from the desired template.
func (p *pool) hasUnfinishedUpdate() bool {
	return p.liveReplicas() > 0 && p.live.CurrentRevision != p.targetRevision
}

// updateReadyReadReplicas lets a bad pod template fail on a replica that no commit depends on.
func updateReadyReadReplicas(ps *planState, b *planBuilder) {
	failed := replicaIDs(ps.inScope(readPools).selectReplicas(func(p *pool) (out []int) {
		for ordinal := range p.members {
			pod := p.findPod(ordinal)
			if pod != nil && !pod.IsUp() && pod.Revision == p.targetRevision && p.hasUnfinishedUpdate() && !p.isOnFailedNode(ordinal) {
				out = append(out, ordinal)
			}
		}
		return out
	}))
	if len(failed) > 0 && len(ps.outdatedReplicas().update) > 0 {
		awaitReadReplicas(b, "canary", failed, "it has the new pod template. If it is down for another reason, replace or remove it")
	}
	for i, r := range ps.outdatedReadReplicas(true) {
		updateReadReplica(ps, b, r, i)
	}
}

func (p *pool) isOnFailedNode(ordinal int) bool {
	pod := p.findPod(ordinal)
	return pod != nil && quorum.IsOnFailedNode(p.cluster.state, *pod)
}

func awaitReadReplicas(b *planBuilder, name string, ids []regions.ReplicaID, why string) {
	b.chainStep(Step{
		ID: "read-replicas/" + name, Kind: KindWait, Summary: "Wait for " + joinIDs(ids) + " to become ready", Why: why,
		Payload: Payload{Condition: ConditionReady, Targets: ids},
	})
}

func updateReadReplica(ps *planState, b *planBuilder, r replica, position int) {
	step := updateStep(r, updateReason(r))
	if r.pool.isOnFailedNode(r.ordinal) {
		b.deferStepUntil(step, "its node is not ready", r.id().String()+" is on a ready node (see "+lostNodeRunbook+")")
	} else if addUpdateStep(b, r.pool, step) {
		addHealthCheck(ps, b, step.ID)
		if addSoak(b, step.ID, ps.soakDuration(position)); ps.soakDuration(position) > 0 {
			b.plan.Steps[len(b.plan.Steps)-1].Payload.Targets = step.Payload.Targets
		}
	}
}

// finishReadReplicas expands their volumes, adds new ones, and updates those that are down.
func finishReadReplicas(members *planState, b *planBuilder) {
	ps := members.inScope(readPools)
	if len(ps.allPools()) == 0 || ps.stage == lifecycle.Unknown {
		return
	}
	if ps.stage.IsInstalled() && ps.Topology.InClusterDNSServer() != nil {
		awaitDNSServers(ps, b, slices.Concat(b.chainDependencies(), b.newDNSServerSteps(ps)))
	}
	provisionForReadReplicas(ps, b)
	for _, r := range ps.outdatedReadReplicas(false) {
		updateReadReplica(ps, b, r, -1)
	}
	for _, p := range ps.allPools() {
		pinReadPool(ps, b, p)
	}
	for _, pass := range slices.Concat([]planningPass{expandPVCs}, volumePhase(), []planningPass{addReadReplicas}) {
		pass(ps, b)
	}
}

func provisionForReadReplicas(ps *planState, b *planBuilder) {
	if len(ps.allPools()) > 0 && ps.Topology.UsesLoadBalancers() && b.plannedLoadBalancers(ps).required {
		provisionLoadBalancers(ps, b, "read-replicas", ps.desiredReplicasIn)
	}
}

// newDNSServerSteps returns the steps that start the DNS servers of clusters that have only read replicas.
func (b *planBuilder) newDNSServerSteps(ps *planState) []string {
	ids := lists.Map(ps.Topology.ReadOnlyClusters(), func(cluster string) string { return cluster + "/apply/authority" })
	return lists.Filter(ids, func(id string) bool { return b.plan.findStep(id) != nil })
}

// pinReadPool does not wait for the controller to complete the update if a replica stays down, because it never would.
func pinReadPool(ps *planState, b *planBuilder, p *pool) {
	before := len(b.plan.Steps)
	if pinPoolPartition(ps, b, p); len(b.plan.Steps) > before && p.staysDegraded(b) {
		b.plan.Steps[before].Payload.Condition = ""
	}
}

// addReadReplicas adds one at a time, because each copies the whole database from the leader.
func addReadReplicas(ps *planState, b *planBuilder) {
	var cloning []regions.ReplicaID
	for _, p := range ps.allPools() {
		last := p.members - 1
		if p.isStarting(last) && b.plan.findStep(updateStepID(p.replicaID(last))) == nil && ps.unverifiedRun() != "" {
			cloning = append(cloning, p.replicaID(last))
		}
	}
	if len(cloning) > 0 {
		awaitReadReplicas(b, "resume", cloning, "an interrupted run may have added it")
		addHealthCheck(ps, b, "read-replicas/resume")
	}
	reason := ps.configurationReports().Deferred()
	if b.plan.defers(configuredStep()) {
		reason = cmp.Or(reason, "its replication slot is part of the database configuration, which could not be compared")
	}
	for _, r := range replicasToAdd(ps, b) {
		if reason != "" {
			id := r.id()
			b.deferStep(Step{ID: id.Cluster + "/scale/" + id.Pod(), Cluster: id.Cluster, Summary: "Add " + id.String()}, reason)
			continue
		}
		step := startReplica(b, r, "Add read replica", fmt.Sprintf("replicas %d → %d", r.ordinal, r.ordinal+1), false)
		if p := r.pool; p.hasUnfinishedUpdate() && p.staysDegraded(b) {
			b.plan.Steps[len(b.plan.Steps)-1].Payload.Partition = new(p.members) // so that it starts with the desired template
		}
		addHealthCheck(ps, b, step)
	}
}

// isStarting reports whether a replica is not ready, but nothing shows that it cannot become so. Its pod may not exist yet.
func (p *pool) isStarting(ordinal int) bool {
	return ordinal >= 0 && !p.cluster.isUnavailable() && !p.isOnFailedNode(ordinal) &&
		slices.Contains([]replicas.Process{replicas.Absent, replicas.Pending, replicas.Unready}, p.observe(ordinal).Process)
}

// staysDegraded reports whether a replica is down, and no step updates it.
func (p *pool) staysDegraded(b *planBuilder) bool {
	return slices.ContainsFunc(p.firstReplicas(p.members), func(id regions.ReplicaID) bool {
		return !p.isReady(id.Ordinal) && b.plan.findStep(updateStepID(id)) == nil
	})
}

// restartReadReplicas follows a restore or a recovery, which has retained their volumes. It waits for nothing, so that they cannot fail
// the operation. They take turns at copying the database.
func (op *restoreOperation) restartReadReplicas(b *planBuilder) {
	provisionForReadReplicas(op.inScope(readPools), b)
	for _, p := range op.inScope(readPools).allPools() {
		if op.stopped[p.cluster] || p.liveReplicas() < p.want {
			step := p.parallelStartStep(0, p.want, "they copy the database again, after this run")
			step.Payload.Condition = ""
			b.chainStep(step)
		}
	}
}

// refuseDownReadReplicas refuses a drill, which ends by waiting for every replica that it has affected.
func refuseDownReadReplicas(ps *planState, b *planBuilder, action string) {
	down := lists.Filter(ps.inScope(readPools).desiredReplicas(), func(id regions.ReplicaID) bool {
		return !ps.isReady(id) && !ps.findCluster(id.Cluster).isUnavailable()
	})
	if len(down) > 0 {
		b.addRefusal(Refusal{
			Code: "replicas-down", Hint: "recover or remove them first; see `quorate status`",
			Message: action + " requires a fully healthy deployment, but these read replicas are down: " + joinIDs(down),
		})
	}
}
