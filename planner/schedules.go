package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// issueScheduleTokens gives each cluster's schedules and monitor their tokens for the other clusters. No later step depends on them.
func issueScheduleTokens(ps *planState, b *planBuilder) {
	tasks := schedules.Tasks(ps.Topology)
	available := lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() })
	for _, s := range available {
		step := Step{
			ID: s.name + "/schedules/tokens", Kind: KindHook, Cluster: s.name, Region: s.region, Payload: Payload{Hook: HookScheduleTokens},
			Summary: "Issue the tokens of the schedules in " + s.name,
		}
		for _, peer := range lists.Filter(available, func(peer *targetCluster) bool { return peer != s }) {
			for _, task := range tasks {
				if why := schedules.TokenFor(task.Name, s.state, peer.state).Due; why != "" && !isHidden(s.state.Schedules) {
					step.Payload.Peers, step.Payload.Tasks = append(step.Payload.Peers, peer.name), append(step.Payload.Tasks, task.Name)
					step.Why = why
				}
			}
		}
		step.Payload.Peers, step.Payload.Tasks = slices.Compact(step.Payload.Peers), lists.SortedUnique(step.Payload.Tasks)
		if step.Why != "" {
			b.addStep(step, b.lastApplySteps()...)
		}
	}
	noteFailureDrills(b, tasks)
	if slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return isHidden(s.Schedules) }) {
		b.addNote("your role cannot read the schedules, so their tokens are not checked. Regenerate the role with `quorate rbac`")
	}
}

func isHidden(s *regions.SchedulesState) bool { return s != nil && s.Forbidden }

// noteFailureDrills explains the access that a new or changed failure drill gets.
func noteFailureDrills(b *planBuilder, tasks []schedules.Task) {
	for _, task := range lists.Filter(tasks, schedules.Task.IsFailureDrill) {
		if slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
			return c.Object.Name == schedules.ObjectName(task.Name) || c.Object.Name == schedules.RoleName(b.plan.Deployment, task.Name)
		}) {
			b.addNote("schedule " + task.Name + " injects a real failure (" + strings.TrimSpace(task.Drill.Drill+" "+task.Drill.Lose) +
				") at \"" +
				task.Cron + "\", without a prompt. Unlike those of other schedules, its tokens let each cluster create and delete pods, " +
				"and " +
				"change the StatefulSets, in all clusters [failure-drill]")
		}
	}
}

// isInstalledByAdministrator reports whether an object that the user may not write already is as the overlay has it.
func isInstalledByAdministrator(b *planBuilder, s *targetCluster, ref regions.ObjectRef) bool {
	return schedules.NeedsAdministrator(b.plan.Deployment, ref) && !slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
		return c.Cluster == s.name && sameObject(c.Object, ref)
	})
}

// RestoresCopy reports whether the plan installs a deployment with the data of another.
func (p *Plan) RestoresCopy() bool {
	request, isApply := p.Request.(applyRequest)
	return p.Lifecycle().IsNew() && (isApply && request.Restore != nil || p.Recovery != nil && p.Recovery.Operation == OperationRestore)
}

// noteSuspendedSchedules names the schedules that a restored copy does not run.
func noteSuspendedSchedules(ps *planState, b *planBuilder) {
	suspended := lists.Filter(schedules.Tasks(ps.Topology), schedules.Task.IsSuspendedByRestore)
	if len(suspended) > 0 && b.plan.RestoresCopy() {
		b.addNote("a restored database starts with these schedules suspended: " +
			strings.Join(lists.Map(suspended, func(k schedules.Task) string { return k.Name }), ", ") +
			". Check their targets, then run `quorate resume --schedules`")
	}
}

// WrittenObjects returns the objects that the plan creates or updates in a cluster.
func (p *Plan) WrittenObjects(cluster string) []regions.ObjectRef {
	return lists.Map(lists.Filter(p.Objects, func(c ObjectChange) bool { return c.Cluster == cluster && c.Action != ActionDelete }),
		func(c ObjectChange) regions.ObjectRef { return c.Object })
}
