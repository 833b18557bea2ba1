package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// planBuilder accumulates a plan. Steps that affect replicas form a single chain, so that they never overlap.
type planBuilder struct {
	plan    *Plan
	members regions.Membership // includes which replicas are down at this point of the plan
	// chainTail has the steps that the next step in the chain depends on.
	chainTail []string
	// applied has, for each cluster, the last step that applies objects.
	applied      map[string]string
	rebuiltSteps []string       // the steps that record rebuilt clusters
	lowered      map[*pool]bool // a step lowers the partition, so a later one must pin it again
	pinned       map[*pool]bool // the partition needs no further pinning step
	// blocked has the replicas that are down and that only the user may repair, because their volumes would be lost.
	blocked map[regions.ReplicaID]bool
	// scalesUp is set if the plan adds replicas, which happens after its updates.
	scalesUp bool
	// memberListSteps has the step that closes each cluster's member list.
	memberListSteps map[*targetCluster]string
	// postponedPeerLists has, for each cluster, the identity ConfigMap that is applied when the replicas are added or removed.
	postponedPeerLists map[string]regions.ObjectRef
	// postponedScripts are the clusters whose scripts a step of its own updates.
	postponedScripts []string
	// updatesDeferredBy is why no healthy member is updated, if the update would introduce a changed default.
	updatesDeferredBy string
	smallerBatches    []smallerBatch
	// postponesProxies is set if steps of their own apply the proxies' objects.
	postponesProxies bool
	// loadBalancers is nil until an operation needs it.
	loadBalancers *plannedLoadBalancers
	// barrier has the steps that all later steps depend on. afterBarrier has the steps that are known to depend on them.
	barrier      []string
	afterBarrier map[string]bool
	// membersBefore has the predicted members just before each step that takes replicas down or removes them.
	membersBefore map[string]regions.Membership
	// temporaryLayout is set if a scale-up follows a removal that an earlier run started.
	temporaryLayout bool
	// evaluatedChecks names the safety checks that have run. heldBack has, by step ID, why they defer a step.
	evaluatedChecks []string
	heldBack        map[string]DeferredStep
	// readPool is the name of the read replicas' pool, if the profile has one.
	readPool string
	// running is set if the engine checks a step. The builder then has only the plan and the observed members.
	running *StepCheck
}

func (ps *planState) newPlanBuilder() *planBuilder {
	t := ps.Topology
	b := &planBuilder{
		applied: map[string]string{}, lowered: map[*pool]bool{}, pinned: map[*pool]bool{}, blocked: map[regions.ReplicaID]bool{},
		memberListSteps: map[*targetCluster]string{}, afterBarrier: map[string]bool{}, scalesUp: ps.addsReplicas(),
		membersBefore: map[string]regions.Membership{}, heldBack: map[string]DeferredStep{}, readPool: t.ReadPool(),
		plan: &Plan{
			FormatVersion: FormatVersion, Deployment: t.Metadata.Name,
			Steps: []Step{}, Objects: []ObjectChange{},
			DNS: DNSChanges{Zone: t.Spec.DNS.Zone, Changes: []dns.Change{}}, ExcludedRegions: ps.ExcludedRegions,
			ExpectsNodes: ps.ExpectNodes,
			DisksAtRisk:  ps.replicasWithVolumeAtRisk(), AssumedSafe: ps.AssumeSafe,
		},
	}
	b.initSurvivalGoal(ps)
	relaxGoalDuringExpansion(ps, b)
	return b
}

func (b *planBuilder) addRefusal(r Refusal) { b.plan.Refusals = append(b.plan.Refusals, r) }

func (b *planBuilder) addNote(text string) { b.plan.Notes = append(b.plan.Notes, text) }

// addStep appends a step with the given dependencies, ignoring empty ones, and returns its ID.
func (b *planBuilder) addStep(s Step, needs ...string) string {
	if len(b.barrier) > 0 && !s.Traits().First {
		if !slices.ContainsFunc(needs, func(need string) bool { return b.afterBarrier[need] }) {
			needs = slices.Concat(needs, b.barrier)
		}
		b.afterBarrier[s.ID] = true
	}
	for _, need := range needs {
		if need != "" && !slices.Contains(s.Needs, need) {
			s.Needs = append(s.Needs, need)
		}
	}
	slices.Sort(s.Needs)
	s.Payload.ReadReplica = s.Payload.isLimitedTo(b.readPool)
	if s.Disruptive() || removesMember(s) {
		b.membersBefore[s.ID] = regions.Membership{Layout: b.members.Layout, Down: maps.Clone(b.members.Down)}
	}
	b.plan.Steps = append(b.plan.Steps, s)
	return s.ID
}

// endChainAsBarrier makes all later steps depend on the current chain. A new chain starts once all clusters have their objects.
func (b *planBuilder) endChainAsBarrier() {
	if len(b.chainTail) > 0 {
		b.barrier, b.chainTail, b.afterBarrier = b.chainTail, nil, map[string]bool{}
	}
}

// chainDependencies returns the dependencies of the next step in the chain. The chain starts once every cluster has its objects, so that
// a conflict in any cluster stops the run before a replica goes down.
func (b *planBuilder) chainDependencies() []string {
	if len(b.chainTail) == 0 {
		return b.lastApplySteps()
	}
	return b.chainTail
}

// lastApplySteps returns the steps after which every cluster has its objects.
func (b *planBuilder) lastApplySteps() []string { return slices.Sorted(maps.Values(b.applied)) }

// chainStep appends a step to the chain.
func (b *planBuilder) chainStep(s Step) {
	b.chainTail = []string{b.addStep(s, b.chainDependencies()...)}
}

// chainDisruptionIfSafe appends a step that takes replicas down, or defers it if it is unsafe while a cluster is unavailable.
func (b *planBuilder) chainDisruptionIfSafe(s Step) {
	s = b.withFaultTolerance(s)
	if b.checkSurvivalGoal(s) {
		b.chainDisruption(s)
	}
}

func (b *planBuilder) chainDisruption(s Step) {
	b.chainStep(s)
	b.markRecovered(s.Disrupts...) // the replicas are ready again when the step finishes
}

// withFaultTolerance returns the step with the fault tolerance that remains while its replicas are down.
func (b *planBuilder) withFaultTolerance(s Step) Step {
	tolerance := b.members.FaultTolerance(s.Disrupts...)
	s.FaultTolerance = &tolerance
	return s
}

// markRecovered counts these replicas as ready from this point of the plan on.
func (b *planBuilder) markRecovered(ids ...regions.ReplicaID) {
	for _, id := range ids {
		delete(b.members.Down, id)
	}
}

// toleranceBetweenDisruptions returns nil if the survival goal does not apply yet, or if the database's quorum model is unknown.
func (b *planBuilder) toleranceBetweenDisruptions() *regions.FaultTolerance {
	if b.plan.Lifecycle().IsNew() || b.members.Layout.Model == regions.ModelNone {
		return nil
	}
	tolerance := b.members.FaultTolerance()
	return &tolerance
}

// downReplicas returns the members that are down at this point of the plan, sorted.
func (b *planBuilder) downReplicas() []regions.ReplicaID {
	return lists.Filter(slices.SortedFunc(maps.Keys(b.members.Down), regions.ReplicaID.Compare),
		func(id regions.ReplicaID) bool { return b.members.Down[id] && id.Pool != b.readPool })
}
