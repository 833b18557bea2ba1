package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// DeferredStep is a step that is deferred, usually until every cluster is available or no volume is at risk.
type DeferredStep struct {
	Step    string `json:"step"` // its ID in a later plan
	Cluster string `json:"cluster,omitempty"`
	Summary string `json:"summary"`
	Reason  string `json:"reason"`
	// Until is the condition for running the step, unless that is an available cluster or a safe volume.
	Until string `json:"until,omitempty"`
	// Check names the safety check that deferred the step, or a step that it depends on.
	Check string `json:"check,omitempty"`
}

// refuseUnreachableMajority refuses a plan with unavailable clusters, unless the others are known to have the database and form a lock
// quorum.
func refuseUnreachableMajority(ps *planState, b *planBuilder) {
	unreachable := ps.unavailableClusters()
	if len(unreachable) == 0 {
		return
	}
	lockQuorum := regions.ObservedLockQuorum(ps.Topology, ps.clusterStates).WithoutClusters(ClustersInRegions(ps.Topology,
		ps.ExcludedRegions))
	isReachable := func(cluster string) bool { return slices.Contains(b.plan.ReachableClusters(), cluster) }
	switch {
	case !ps.stage.IsInstalled():
		b.refuseUnavailable(unreachable, "", "cannot determine whether a database already exists in "+joinWithAnd(unreachable))
	case lockQuorum.UnmetQuorum(isReachable) != nil:
		lacking := lockQuorum.UnmetQuorum(isReachable)
		unreachable = b.plan.clusterNamesWhere(func(c ClusterView) bool { return !c.Reachable })
		names := strings.Join(unreachable, ", ")
		hint := b.plan.availabilityHint()
		if len(b.plan.UnreachableClusters()) > 0 {
			hint += ". " + ps.lostMajorityHint() + ". To change only the reachable clusters, make sure that no other quorate run is " +
				"active in the unreachable ones, and exclude those from the lock quorum: " + ps.excludeRegionCommand(b.plan, unreachable)
		}
		b.addRefusal(Refusal{
			Code: "no-majority", Cluster: unreachable[0], Hint: hint,
			Message: fmt.Sprintf("the deployment lock needs %d of these clusters (one per region) to be reachable: %s. Unreachable: %s",
				lacking.MajoritySize(), strings.Join(lacking.Voters, ", "), names),
		})
	}
}

// refuseUnavailable refuses an operation that needs the unavailable clusters.
func (b *planBuilder) refuseUnavailable(unavailable []string, step, message string) {
	b.addRefusal(Refusal{
		Code: "silent-cluster", Cluster: unavailable[0], Step: step, Message: message,
		Hint: b.plan.availabilityHint() + ", then re-run the command",
	})
}

func (ps *planState) excludeRegionCommand(plan *Plan, unreachable []string) string {
	command := []string{"quorate apply"}
	if len(ps.Returns) > 0 && isRequest[applyRequest](plan) {
		command = append([]string{"quorate region restore"}, ps.Returns...)
	}
	for _, cluster := range slices.Sorted(maps.Keys(ps.Rebuilt)) {
		command = append(command, "--rebuilt", cluster)
	}
	for _, region := range ps.Topology.Spec.Regions {
		if slices.ContainsFunc(region.Clusters, func(c regions.Cluster) bool { return slices.Contains(unreachable, c.Name) }) {
			command = append(command, "--exclude-region", region.Name)
		}
	}
	return strings.Join(command, " ")
}

// ClustersInRegions returns the clusters of the given regions.
func ClustersInRegions(t *regions.Topology, names []string) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		if slices.Contains(names, t.RegionOf(c.Name)) {
			out = append(out, c.Name)
		}
	}
	return out
}

// ClustersOfReplicas returns the clusters that have any of the replicas, sorted.
func ClustersOfReplicas(ids []regions.ReplicaID) []string {
	return lists.SortedUnique(lists.Map(ids, func(id regions.ReplicaID) string { return id.Cluster }))
}

// GoalDuringDisruption returns the failure that the database must still tolerate while a replica is down. An unreachable or evacuated
// cluster already is the failure that the survival goal covers, so only the quorum must then be preserved.
func (p *Plan) GoalDuringDisruption() regions.Failure {
	if len(p.UnavailableClusters()) > 0 {
		return regions.FailureNone
	}
	return p.Goal.enforced().WhileUpdating
}

func (b *planBuilder) deferStep(s Step, reason string) {
	b.plan.Held = append(b.plan.Held, DeferredStep{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason})
}

func (b *planBuilder) deferStepUntil(s Step, reason, until string) {
	b.plan.Held = append(b.plan.Held, DeferredStep{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason, Until: until})
}

// DefersUpdateOf reports whether the plan defers the update of a replica.
func (p *Plan) DefersUpdateOf(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Held, func(h DeferredStep) bool { return h.Step == updateStepID(id) })
}

// RollsOutTemplates reports whether the replicas will run the planned templates after the run. While clusters are unavailable, a run may
// apply the templates but defer every update.
func (p *Plan) RollsOutTemplates() bool {
	deferred := slices.ContainsFunc(p.Held, func(h DeferredStep) bool { return strings.HasPrefix(h.Step, h.Cluster+"/partition/") })
	return !deferred && (len(p.UnavailableClusters()) == 0 || p.Summary.Disruptive > 0)
}

// deferIfClusterUnavailable defers a step that affects every cluster, and reports whether it did.
func deferIfClusterUnavailable(ps *planState, b *planBuilder, s Step) bool {
	if len(ps.unavailableMemberClusters()) == 0 {
		return false
	}
	b.deferStep(s, "this step needs all clusters, so it is deferred until "+b.plan.DeferredUntil())
	return true
}

// dropUnneededAuxiliarySteps removes an update's health checks and settings if all its other steps are deferred, so that re-running the
// command during an outage does not repeat them.
func dropUnneededAuxiliarySteps(ps *planState, b *planBuilder) {
	if len(b.plan.Held) == 0 || ps.unverifiedRun() != "" || slices.ContainsFunc(b.plan.Steps, Step.ChangesReplicas) {
		return
	}
	needs := map[string][]string{} // the dependencies of each removed step
	kept := []Step{}
	for _, s := range b.plan.Steps {
		var resolved []string
		for _, need := range s.Needs {
			if inherited, gone := needs[need]; gone {
				resolved = append(resolved, inherited...)
			} else {
				resolved = append(resolved, need)
			}
		}
		slices.Sort(resolved)
		s.Needs = slices.Compact(resolved)
		if s.Traits().IsAuxiliary {
			needs[s.ID] = s.Needs
			continue
		}
		kept = append(kept, s)
	}
	b.plan.Steps = kept
}
