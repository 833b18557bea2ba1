package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// A batch is several replicas of one StatefulSet that an update restarts together (docs/decisions/planning-and-rollouts.md). The planner
// forms the batches, and the engine judges each again with StepCheck.BatchLimit, and splits it if it has become too large.

// IsBatch reports whether the step updates several replicas together.
func (s Step) IsBatch() bool { return s.Traits().RestartsTogether }

func (p Payload) isBatch() bool { return p.Ordinal != nil && len(p.Targets) > 1 }

// groupsEvidence is needed if an update could form batches.
func (ps *planState) groupsEvidence() []evidence.Kind {
	return onlyIf(ps.Topology.Spec.Rollout.MaxUnavailable > 1 && ps.Profile.Hooks.Groups != nil && ps.stage.IsInstalled() &&
		len(ps.outdatedReplicas().update) > 1, evidence.Groups)
}

// nextBatch returns the first replica of the queue, and those that restart with it. It notes why a batch is smaller than
// rollout.maxUnavailable and the queue allow.
func nextBatch(ps *planState, b *planBuilder, queue []replica) []replica {
	first, limit := queue[0], ps.Topology.Spec.Rollout.MaxUnavailable
	if limit == 1 || len(queue) == 1 || b.updatesDeferredBy != "" || b.pinned[first.pool] {
		return queue[:1]
	}
	if why := ps.batchObstacle(b.members, first.pool); why != "" {
		addNoteOnce(b, "replicas restart one at a time although rollout.maxUnavailable is "+strconv.Itoa(limit)+", because "+why)
		return queue[:1]
	}
	batch := ps.batchCandidates(b, queue)
	size, why := ps.safeBatchSize(b.plan, b.members, replicaIDs(batch[:min(limit, len(batch))]), withoutLag(ps.Groups))
	if why != "" {
		reason := fmt.Sprintf("at most %s at a time, because %s", texts.CountAs(max(1, size), "replica restarts", "replicas restart"), why)
		b.smallerBatches = append(b.smallerBatches, smallerBatch{ps.batchPlace(b.members, first.id()), reason})
	}
	return batch[:max(1, size)]
}

// batchObstacle returns why the replicas of a pool cannot restart together, or "".
func (ps *planState) batchObstacle(members regions.Membership, p *pool) string {
	hasGroups := ps.Profile.Hooks.Groups != nil
	switch {
	case !hasGroups && !ps.Profile.SingleGroup || members.Layout.Model == regions.ModelNone:
		return "the profile does not support batches (it declares neither singleGroup nor hooks.groups)"
	case !p.live.Parallel:
		return "podManagementPolicy OrderedReady starts one pod at a time"
	case ps.hasUnavailableCluster(),
		slices.ContainsFunc(members.Layout.Members, func(m regions.Member) bool { return members.Down[m.ID] }):
		return "other replicas are down or unavailable"
	case hasGroups && slices.ContainsFunc(members.Layout.Members, func(m regions.Member) bool { return m.Zone == "" }):
		return "the availability zones of some replicas are unknown"
	}
	return ""
}

// batchCandidates returns the replicas of the queue that may join the first, starting with that one.
func (ps *planState) batchCandidates(b *planBuilder, queue []replica) []replica {
	first := queue[0]
	zones, approved := zonesOf(b.members), cmp.Or(ps.replanned, ps.savedPlan)
	fits := func(r replica) bool {
		isInZone := ps.Profile.SingleGroup || zones[r.id()] != "" && zones[r.id()] == zones[first.id()]
		return isInZone && ps.describeUnfitForBatch(r.id()) == ""
	}
	if !fits(first) {
		return queue[:1]
	}
	inPool := lists.Filter(queue, func(r replica) bool { return r.pool == first.pool })
	// No batch passes a replica whose update is deferred, because the later steps need the partition.
	inPool = lists.TakeWhile(inPool, func(r replica) bool { return VolumeAtRiskReason(r.pool.cluster.state, r.id()) == "" })
	batch := lists.Filter(inPool, fits)
	if approved != nil {
		mates := approved.batchOf(first.id())
		batch = lists.Filter(batch, func(r replica) bool { return r == first || slices.Contains(mates, r.id()) })
	}
	if controller := first.pool.gitOpsController(); controller != "" && !ps.GitOpsSuspended {
		released := lists.TakeWhile(inPool, func(r replica) bool { return slices.Contains(batch, r) })
		if len(released) < min(len(batch), ps.Topology.Spec.Rollout.MaxUnavailable) {
			addNoteOnce(b, controller+" reconciles the StatefulSets, so a batch has only the consecutive ordinals that the partition "+
				"can release. To update a whole availability zone at once, "+hintSuspendGitOps)
		}
		return released
	}
	return batch
}

// batchOf returns the replicas that the plan updates together with one.
func (p *Plan) batchOf(id regions.ReplicaID) []regions.ReplicaID {
	if at := slices.IndexFunc(p.Steps, func(s Step) bool { return s.IsBatch() && slices.Contains(s.Disrupts, id) }); at >= 0 {
		return p.Steps[at].Disrupts
	}
	return nil
}

// updatesInBatch reports whether one of the plan's batches includes all replicas that a step of another plan updates.
func (p *Plan) updatesInBatch(s Step) bool {
	return s.Traits().Undo == undoUpdate && len(s.Disrupts) > 0 && len(lists.Difference(s.Disrupts, p.batchOf(s.Disrupts[0]))) == 0
}

// describeUnfitForBatch returns why a replica must restart alone, or "". Two pods that need another node may count on the same one.
func (ps *planState) describeUnfitForBatch(id regions.ReplicaID) string {
	state := ps.findCluster(id.Cluster).state
	switch pod := FindPod(state, id); {
	case VolumeAtRiskReason(state, id) != "":
		return "the volume of " + id.String() + " is at risk"
	case pod != nil && pod.ReturnUpdated != nil && pod.ReturnUpdated.Node != pod.Node:
		return id.String() + " needs another node"
	}
	return ""
}

// safeBatchSize returns how many of the first replicas may be down together, and why no more may. It is 0 if even one is too many.
func (ps *planState) safeBatchSize(p *Plan, members regions.Membership, ids []regions.ReplicaID, groups []survival.Group) (
	size int, why string,
) {
	if size = len(ids); size > 1 && ps.Profile.Hooks.Groups != nil {
		size, why = ps.groupsLimit(p, members.Layout, ids, groups)
	}
	for ; size > 1; size-- {
		violation := p.DisruptionViolation(members.FaultTolerance(ids[:size]...))
		if violation == "" {
			break
		}
		why = "with more of them down, " + violation
	}
	return size, why
}

// groupsLimit leaves the decision to the engine if a plan may not run the query, or follows one that the user has approved.
func (ps *planState) groupsLimit(p *Plan, layout regions.Layout, ids []regions.ReplicaID, groups []survival.Group) (int, string) {
	result := ps.Evidence[evidence.Groups]
	switch isPlanning := ps.running == nil; {
	case isPlanning && (ps.replanned != nil || result.Status == evidence.NotQueried || result.Status == evidence.Forbidden):
		return len(ids), ""
	case result.Status != evidence.Known:
		return 1, "quorate cannot read " + evidence.Groups.Description() + ": " + texts.SafeLine(result.Cause)
	}
	size, group := layout.MaxDownInZone(groups, ids[0], p.GoalDuringDisruption(), len(ids))
	if size == len(ids) {
		return size, ""
	}
	loses := "its quorum"
	if goal := p.GoalDuringDisruption(); goal != "" && goal != regions.FailureNone {
		loses += ", or its tolerance of the loss of one " + string(goal)
	}
	return size, fmt.Sprintf("replication group %s has too many voters in one availability zone, and would lose %s",
		texts.SafeValue(group.Name), loses)
}

// withoutLag returns the groups as they are once the health check has passed.
func withoutLag(groups []survival.Group) []survival.Group {
	return lists.Map(groups, func(g survival.Group) survival.Group { g.Lagging = nil; return g })
}

func zonesOf(members regions.Membership) map[regions.ReplicaID]string {
	zones := make(map[regions.ReplicaID]string, len(members.Layout.Members))
	for _, m := range members.Layout.Members {
		zones[m.ID] = m.Zone
	}
	return zones
}

// smallerBatch says why the batches in a cluster or an availability zone are smaller than they could be.
type smallerBatch struct{ place, reason string }

func (ps *planState) batchPlace(members regions.Membership, id regions.ReplicaID) string {
	if ps.Profile.SingleGroup {
		return id.Cluster
	}
	return texts.SafeValue(zonesOf(members)[id])
}

// noteSmallerBatches gives each reason once.
func noteSmallerBatches(_ *planState, b *planBuilder) {
	places := map[string][]string{}
	for _, s := range b.smallerBatches {
		places[s.reason] = append(places[s.reason], s.place)
	}
	for _, reason := range slices.Sorted(maps.Keys(places)) {
		b.addNote("in " + strings.Join(lists.SortedUnique(places[reason]), ", ") + ", " + reason)
	}
}

// asBatch returns the update step of a batch's first replica, extended to all of them. It needs OnDelete unless they are the highest
// outdated ordinals.
func asBatch(step Step, batch, queue []replica) Step {
	ids, lowest := replicaIDs(batch), batch[len(batch)-1].ordinal
	step.Summary, step.Disrupts, step.Payload.Targets, step.Payload.Partition = "Update "+JoinOrdinals(ids), ids, ids, &lowest
	step.Payload.OutOfOrder = slices.ContainsFunc(queue, func(r replica) bool {
		return r.pool == batch[0].pool && r.ordinal > lowest && !slices.Contains(batch, r)
	})
	return step
}

// JoinOrdinals names replicas of one StatefulSet in the notation of a shell, such as use1/bank-{7,4,1} or use1/bank-{3..8}.
func JoinOrdinals(ids []regions.ReplicaID) string {
	first, last, isRange := ids[0], ids[len(ids)-1], len(ids) > 2
	if len(ids) == 1 {
		return first.String()
	}
	for i, id := range ids {
		isRange = isRange && id.Ordinal == first.Ordinal+i*cmp.Compare(last.Ordinal, first.Ordinal)
	}
	ordinals := strings.Join(lists.Map(ids, func(id regions.ReplicaID) string { return strconv.Itoa(id.Ordinal) }), ",")
	if isRange {
		ordinals = fmt.Sprintf("%d..%d", first.Ordinal, last.Ordinal)
	}
	return first.Cluster + "/" + first.Pool + "-{" + ordinals + "}"
}

// noteBatches makes sure that no user is surprised by replicas that restart together.
func noteBatches(ps *planState, b *planBuilder) {
	largest := 0
	for _, s := range lists.Filter(b.plan.Steps, Step.IsBatch) {
		largest = max(largest, len(s.Disrupts))
	}
	if largest == 0 {
		return
	}
	text := fmt.Sprintf("up to %d replicas restart together. To restart one at a time, set rollout.maxUnavailable to 1", largest)
	if ps.Profile.Hooks.Groups != nil && !ps.Evidence.IsKnown(evidence.Groups) {
		text += ". This plan has not read " + evidence.Groups.Description() + ", so the run may split these batches"
	}
	b.addNote(text)
}

// BatchLimit is how many replicas of a batch may restart together now.
type BatchLimit struct {
	Size int
	// Why explains a size below that of the batch.
	Why string
	// MustWait is set if not even one may restart until a voter has caught up.
	MustWait bool
}

// BatchEvidence returns the queries of BatchLimit.
func BatchEvidence(in Input) []evidence.Kind {
	return onlyIf(in.Profile.Hooks.Groups != nil, evidence.Groups)
}

// BatchLimit judges the step's batch by the live state. No override flag applies to it.
func (c StepCheck) BatchLimit(in Input) BatchLimit {
	ps, ids := c.planState(in), c.Step.Disrupts
	members := c.liveMembers(ps)
	for _, id := range ids { // an earlier attempt may have restarted some
		delete(members.Down, id)
	}
	zones, why := zonesOf(members), ps.batchObstacle(members, ps.findPool(ids[0]))
	for _, id := range ids {
		if why = cmp.Or(why, ps.describeUnfitForBatch(id)); !ps.Profile.SingleGroup && zones[id] != zones[ids[0]] {
			why = cmp.Or(why, id.String()+" is now in another availability zone")
		}
	}
	if why != "" {
		return BatchLimit{Size: 1, Why: why}
	}
	size, why := ps.safeBatchSize(c.Plan, members, ids, ps.Groups)
	if caughtUp, _ := ps.safeBatchSize(c.Plan, members, ids, withoutLag(ps.Groups)); size == 0 && caughtUp > 0 {
		_, group := members.Layout.MaxDownInZone(ps.Groups, ids[0], c.Plan.GoalDuringDisruption(), 1)
		return BatchLimit{Why: "the voters of replication group " + texts.SafeValue(group.Name) + " to catch up", MustWait: true}
	}
	return BatchLimit{Size: max(1, size), Why: why}
}
