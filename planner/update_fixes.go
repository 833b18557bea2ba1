package planner

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file restarts the members that run without a fix in the profile's scripts, because they load it only at startup
// (docs/decisions/planning-and-rollouts.md).

// restartsForFixes is false for the other commands that build the plan of an apply.
func (ps *planState) restartsForFixes() bool {
	return ps.comparesConfiguration() && !ps.KeepsDefaults && !ps.IsRollback && !ps.KeepsScripts && ps.Rotation == "" &&
		len(ps.Returns) == 0
}

// membersLackingFixes returns the members that stay and lack a fix, in update order.
func (ps *planState) membersLackingFixes() (all []replica) {
	if !ps.restartsForFixes() {
		return nil
	}
	for _, s := range ps.clusters {
		var here []replica
		for _, p := range ps.inScope(memberPools).poolsIn(s) {
			for ordinal := min(p.members, p.want) - 1; ordinal >= 0; ordinal-- {
				if r := (replica{p, ordinal}); !s.isUnavailable() && p.observe(ordinal).RunsDatabase() && ps.describeMissingFix(r) != "" {
					here = append(here, r)
				}
			}
		}
		sortInUpdateOrder(ps, s, here, func(r replica) replica { return r })
		all = append(all, here...)
	}
	return all
}

// describeMissingFix returns "" if the member lacks none. It can only report those in the scripts that it has.
func (ps *planState) describeMissingFix(r replica) string {
	for _, report := range ps.Configuration {
		if report.Replica == r.id() && report.PodRestart != "" {
			return texts.SafeLine(report.PodRestart)
		}
	}
	if ps.getsOtherRestartVersion(r) {
		return "the new scripts have fixes that take effect only at startup"
	}
	return ""
}

// getsOtherRestartVersion assumes so if a sync has replaced the ConfigMap and the pod has yet to receive it. The step checks again.
func (ps *planState) getsOtherRestartVersion(r replica) bool {
	s := r.pool.cluster
	desired := scripts.FilesOf(scripts.Find(ps.Topology, ps.Profile.Scripts, s.desired))[scripts.RestartVersionKey]
	changed, isOutdated := ps.changedScripts(s), slices.Contains(ps.OutdatedScripts, r.id())
	if desired == "" || changed == nil {
		return desired != "" && isOutdated
	}
	mounted := scripts.FilesOf(changed.Live)
	if previous, _ := scripts.ReadPrevious(mounted); previous != nil && isOutdated { // the step for the scripts reports an invalid one
		mounted = previous.Files
	}
	return mounted[scripts.RestartVersionKey] != desired
}

// membersToRestartForFixes omits those that get a new pod for their template.
func (ps *planState) membersToRestartForFixes() []replica {
	if !ps.appliesDatabaseSettings {
		return nil
	}
	return lists.Filter(ps.membersLackingFixes(), func(r replica) bool { return !slices.Contains(r.pool.outdatedOrdinals(), r.ordinal) })
}

// whyRestartForFixesIsDeferred returns an empty reason if the member may restart now.
func (ps *planState) whyRestartForFixesIsDeferred(r replica) (reason, until string) {
	// the step depends on that query
	uncompared := texts.SafeLine(ps.describeFailedQuery(evidence.Configuration))
	if obstacle := cmp.Or(ps.DefaultsDeferredBy, ps.upgradeRestartObstacle(), uncompared); obstacle != "" { // they share one restart
		return obstacle, upgradeRestartCondition
	}
	if ps.savedPlan != nil && ps.savedPlan.findStep(restartPodStepID(r.id())) == nil {
		return "it is not in the saved plan", "a new plan is applied"
	}
	return "", ""
}

func (ps *planState) membersRestartingForFixes() []replica {
	return lists.Filter(ps.membersToRestartForFixes(), func(r replica) bool {
		reason, _ := ps.whyRestartForFixesIsDeferred(r)
		return reason == ""
	})
}

// restartForFixes continues the rolling restart of the plan's updates, if it has any.
func restartForFixes(ps *planState, b *planBuilder) {
	due := lists.Filter(ps.membersToRestartForFixes(), func(r replica) bool { return !b.plan.restartsPod(r.id()) })
	position := len(ps.desiredReplicas()) - len(due) // the others have been canaries
	for _, r := range due {
		step := b.withFaultTolerance(ps.restartPodStep(r))
		if position < ps.Topology.Spec.Rollout.Canary.Replicas {
			step.Why = "canary; " + step.Why
		}
		if reason, until := ps.whyRestartForFixesIsDeferred(r); reason != "" {
			b.deferStepUntil(step, reason, until)
		} else if !b.deferIfVolumeAtRisk(r.pool, step) && b.checkSurvivalGoal(step) {
			b.chainDisruption(step)
			addHealthCheck(ps, b, step.ID)
			addSoak(b, step.ID, ps.soakDuration(position))
			position++
		}
	}
}

func restartPodStepID(id regions.ReplicaID) string { return id.Cluster + "/restart-pod/" + id.Pod() }

func (ps *planState) restartPodStep(r replica) Step {
	id := r.id()
	step := Step{
		ID: restartPodStepID(id), Kind: KindRestartPod, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Restart " + id.String(), Why: ps.describeMissingFix(r), Disrupts: []regions.ReplicaID{id},
		Payload: Payload{Targets: []regions.ReplicaID{id}, Condition: ConditionReady},
	}
	if ps.Profile.Hooks.LeadershipTransfer.CanTransfer() {
		step.Why += "; transfers leadership first if it is the leader"
	}
	return step
}

// memberToRestartInstead returns the member whose restart for the fixes can replace the first of the remaining restarts for the
// configuration. It must be the member's last. It transfers leadership, which would change the order of any later members.
func (ps *planState) memberToRestartInstead(remaining []dbconfig.Restart) (replica, bool) {
	id, due := remaining[0].Replica, ps.membersRestartingForFixes()
	isFollower := ps.Leadership.HasLeader() && ps.Leadership.Leader != id
	at := slices.IndexFunc(due, func(r replica) bool { return r.id() == id })
	if at < 0 || slices.ContainsFunc(remaining[1:], func(later dbconfig.Restart) bool {
		return later.Replica == id || !isFollower && !ps.Topology.IsReadPool(later.Replica.Pool)
	}) {
		return replica{}, false
	}
	return due[at], true
}

// restartsPod reports whether a step restarts more of the replica than its server.
func (p *Plan) restartsPod(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.Traits().HistoryChange != regions.ChangeConfiguration && slices.Contains(s.restartedReplicas(), id)
	})
}

// DescribePendingPodRestarts returns "" unless a replica that the plan does not restart reports that its container must start again.
func (p *Plan) DescribePendingPodRestarts(reports dbconfig.Reports) string {
	pending := dbconfig.Reports(lists.Filter(reports, func(r dbconfig.Report) bool {
		return r.PodRestart != "" && !p.restartsPod(r.Replica)
	}))
	if len(pending) == 0 {
		return ""
	}
	return joinIDs(pending.Replicas()) + ": " + texts.SafeLine(pending[0].PodRestart) + "; run `quorate apply`"
}
