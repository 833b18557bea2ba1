package planner

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// The refusal codes of a switchover.
const (
	codeSwitchoverUnsupported = "switchover-unsupported"
	codeLeaderUnknown         = "leader-unknown"
	codeTargetUnhealthy       = "target-unhealthy"
	codeTargetLagging         = "target-lagging"
)

// Switchover selects the new leader: one replica, or else any healthy voter of a region.
type Switchover struct {
	Region  string
	Replica regions.ReplicaID
	// HealthyFor is set only by a Job, which returns the leader to a replica that has been ready for so long.
	HealthyFor time.Duration
}

// Candidates returns the replicas that satisfy the request.
func (r Switchover) Candidates(t *regions.Topology) []regions.ReplicaID {
	if r.Region == "" {
		return []regions.ReplicaID{r.Replica}
	}
	return leadership.Candidates(t, r.Region)[0]
}

// BuildSwitchover builds the plan that transfers leadership, and restarts nothing. The plan is empty if a candidate is the leader.
func BuildSwitchover(in Input, r Switchover) *Plan {
	p := runPlanningPasses(newPlanState(in), r, []planningPass{checkPreconditions(effectMovesLeader), r.addStep})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func (r Switchover) build(in Input) *Plan { return BuildSwitchover(in, r) }

func (Switchover) evidence(ps *planState) []evidence.Kind {
	return slices.Concat(ps.toleranceEvidence(), ps.archiveEvidence(),
		onlyIf(ps.stage.IsInstalled() && ps.Profile.Hooks.LeadershipTransfer.CanChooseLeader(), evidence.SwitchoverTarget))
}

func (r Switchover) addStep(ps *planState, b *planBuilder) {
	if r.HealthyFor > 0 {
		r.postponeReturn(ps, b)
	}
	switch choice, limit := ps.Leadership, ps.Profile.Hooks.LeadershipTransfer.DescribeLimit(); {
	case limit != "":
		b.addRefusal(Refusal{
			Code: codeSwitchoverUnsupported, Message: "profile " + ps.Profile.Name + " does not support a switchover: " + limit,
			Hint: "use the database's own tools. To move all work out of a region, run `quorate region evacuate REGION`",
		})
	case len(b.plan.Refusals) > 0:
	case !ps.stage.IsInstalled():
		b.addRefusal(Refusal{Code: "not-installed", Message: "the database is not installed", Hint: "install it first: quorate apply"})
	case !choice.HasLeader() && !choice.HasTarget():
		b.addRefusal(ps.unknownLeaderRefusal())
	case !choice.HasTarget():
		b.addRefusal(rejectedTargetsRefusal(choice.Rejected))
	case choice.Target == choice.Leader:
		b.addNote(choice.Leader.String() + " is already the leader")
	default:
		r.addTransfer(ps, b)
	}
}

func (r Switchover) addTransfer(ps *planState, b *planBuilder) {
	choice := ps.Leadership
	region, why := ps.Topology.RegionOf(choice.Target.Cluster), "the leader is "+choice.Leader.String()
	if !choice.HasLeader() {
		why = "no replica serves as the leader, and this one has every acknowledged write"
	} else if choice.TakesOver {
		why = "the leader " + choice.Leader.String() + " cannot commit, and this replica has every acknowledged write"
	}
	if choice.TakesOver && ps.Topology.UsesLogicalReplication() {
		b.addNote("as in a failover, a logical replication slot that is not synchronised to " + choice.Target.String() + " is lost")
	}
	b.chainStep(Step{
		ID: "switchover", Kind: KindSwitchover, Cluster: choice.Target.Cluster, Region: region,
		Summary: "Transfer leadership to " + choice.Target.String(), Why: why,
		Payload: Payload{IsRequested: true, IsScheduled: r.HealthyFor > 0, Targets: []regions.ReplicaID{choice.Target}},
	})
	if preferred := ps.Topology.Spec.PreferredLeaderRegions; len(preferred) > 0 && preferred[0] != region {
		b.addNote("the next run that starts or restarts replicas moves the leader to " + preferred[0] + ". To keep it in " + region +
			", change spec.preferredLeaderRegions")
	}
}

func (ps *planState) unknownLeaderRefusal() Refusal {
	out := Refusal{
		Code: codeLeaderUnknown, Message: "no reachable replica reports that it is the leader, and the transfer must run in the " +
			"leader's pod",
		Hint: "run `quorate status`. If an election is in progress, re-run the command",
	}
	result := ps.Evidence[evidence.SwitchoverTarget]
	if rejected := ps.Leadership.Rejected; len(rejected) > 0 {
		out.Message = "no reachable replica reports that it is the leader, and " + rejected[0].String()
	} else if result.Cause != "" {
		out.Message = "cannot query the replicas for the leader: " + texts.SafeLine(result.Cause)
	}
	if result.Status == evidence.Forbidden {
		out.Hint = "obtain the permissions of `quorate rbac --mode apply`"
	}
	return out
}

func rejectedTargetsRefusal(rejected []leadership.Rejection) Refusal {
	out := Refusal{
		Code: codeTargetUnhealthy, Message: "the region has no replicas", Hint: "run `quorate status`, and choose a healthy voter",
	}
	if len(rejected) > 0 {
		out.Cluster, out.Message = rejected[0].ID.Cluster, strings.Join(lists.Map(rejected, leadership.Rejection.String), "; ")
	}
	if slices.ContainsFunc(rejected, func(r leadership.Rejection) bool { return r.Lagging }) {
		out.Code, out.Hint = codeTargetLagging, "re-run the command when `quorate status` shows that the replica has caught up"
	}
	return out
}

// notesLeaderDeviation reports whether an apply queries the leader. The result only adds a note, so it must not require that a directory
// profile be approved first.
func (ps *planState) notesLeaderDeviation() bool {
	profile := ps.Topology.ProfileSource
	return ps.stage.IsInstalled() && len(ps.Topology.Spec.PreferredLeaderRegions) > 0 &&
		!slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
			return profile != nil && !s.Stored.Profile.Approves(profile)
		})
}

const preferredLeaderStep = "leader"

// planPreferredLeader ends a plan with a move of the leader, if the plan starts replicas or changes spec.preferredLeaderRegions. It runs
// after the safety checks, so that deferred steps do not count, and skips the move unless its own checks pass.
func planPreferredLeader(ps *planState, b *planBuilder) {
	p, preferred := b.plan, ps.Topology.Spec.PreferredLeaderRegions
	if len(p.Refusals)+len(b.blocked) > 0 || isRequest[Switchover](p) || isRequest[Import](p) {
		return
	}
	changed, outdated := ps.compareLeaderRegions(p)
	if !changed && !ps.startsReplicas(p) {
		if note := ps.Leadership.DescribeDeviation(ps.Topology); note != "" {
			b.addNote(note)
		}
		return
	}
	if len(preferred) > 0 {
		step := Step{
			ID: preferredLeaderStep, Kind: KindSwitchover, Summary: "Move the leader to " + strings.Join(preferred, ", or else "),
			Why: "spec.preferredLeaderRegions; if the move fails, the run only warns",
		}
		if reason := b.checkOptionalStep(ps, step); reason != "" {
			retry := "switchover " + preferred[0]
			if changed { // without the record, the next apply tries again
				retry = "apply"
			}
			b.addNote("the leader is not moved to " + preferred[0] + ": " + reason + ". Once that is resolved, run `quorate " + retry + "`")
			return
		}
		b.insertBarrier(indexBeforeCompletion(p.Steps), step)
	}
	if outdated {
		b.insertBarrier(len(p.Steps), Step{
			ID: "leader/record", Kind: KindHook, Summary: "Record the preferred leader regions",
			Why:     "lets later plans detect a change of spec.preferredLeaderRegions",
			Payload: Payload{Hook: HookLeaderRegions, IsRequested: changed},
		})
	}
}

// compareLeaderRegions reports whether the plan applies other preferred regions than a majority of the state ConfigMaps record, and
// whether any cluster's record is outdated.
func (ps *planState) compareLeaderRegions(p *Plan) (changed, outdated bool) {
	if !ps.appliesDatabaseSettings || slices.ContainsFunc(p.Unknown, func(u UnknownResult) bool { return u.Defers }) {
		return false, false
	}
	available := lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() && !s.beingRemoved })
	differing := len(lists.Filter(available, func(s *targetCluster) bool {
		return !slices.Equal([]string(s.state.Stored.LeaderRegions), ps.Topology.Spec.PreferredLeaderRegions)
	}))
	return 2*differing > len(available), differing > 0
}

// startsReplicas includes a plan that finishes the verification of an interrupted run.
func (ps *planState) startsReplicas(p *Plan) bool {
	resumes := (ps.unverifiedRun() != "" || p.Recovery != nil) && !isRequest[Evacuation](p)
	return p.HasStep(func(t Traits) bool {
		return t.Replicas == EffectAdds || t.Replicas == EffectRestarts || t.RestoresReplicas || resumes && t.Replicas == EffectChecks
	})
}

// indexBeforeCompletion returns the end of the steps, or the position of a last step that marks the operation as complete. After that
// step, re-running the command would start the operation again instead of resuming it.
func indexBeforeCompletion(steps []Step) int {
	if last := len(steps) - 1; last >= 0 && (steps[last].Traits().Completes || steps[last].Payload.Phase != "") {
		return last
	}
	return len(steps)
}
