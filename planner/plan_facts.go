package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

// This file gathers the evidence for the database's lifecycle stage, and the facts that classify a step.

// withServiceEvidence adds what shows that a database without a finished installation cannot be serving.
func (ps *planState) withServiceEvidence(e lifecycle.Evidence) lifecycle.Evidence {
	if e.IsComplete = !ps.hasUnavailableCluster(); e.IsComplete {
		isOurs := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Exists })
		e.LacksMajority, e.AwaitsInit = !ps.isMajorityRunning(), ps.awaitsInitCommand()
		e.ReportsNoQuorum = isOurs && ps.possibleQuorumReason() == ""
	}
	return e
}

// awaitsInitCommand reports whether the database cannot serve yet, which explains why its queries fail: the unfinished installation has
// created all its volumes, and has not begun the init command that it needs.
func (ps *planState) awaitsInitCommand() bool {
	mayHaveData := func(s regions.ClusterState) bool {
		return slices.ContainsFunc(s.MemberPods(), func(pod regions.PodState) bool {
			return !s.Stored.Exists || slices.ContainsFunc(replicaPVCs(s, pod.ID), func(pvc regions.PVCState) bool {
				return pvc.Created.Before(s.Stored.Created) || !wasProvisionedEmpty(pvc)
			})
		})
	}
	run, replica := ps.recordedInitAttempt()
	return ps.Profile.Hooks.Init != nil && run+replica == "" && !slices.ContainsFunc(ps.clusterStates, mayHaveData) &&
		!slices.ContainsFunc(ps.Quorum, func(s dboutput.QuorumStatus) bool { return s.HasQuorumRead })
}

// wasProvisionedEmpty needs no permission to read PVs: provisioners name a new PV after the UID of its PVC.
func wasProvisionedEmpty(pvc regions.PVCState) bool {
	return !pvc.HasDataSource && (pvc.Volume == "" || pvc.UID != "" && strings.HasSuffix(pvc.Volume, "-"+pvc.UID))
}

func (ps *planState) isMajorityRunning() bool {
	members := ps.observedLayout().Members
	return 2*len(lists.Filter(members, func(m regions.Member) bool { return !ps.isStopped(m.ID) })) > len(members)
}

// Lifecycle returns the database's stage when the plan was built. A decoded plan has no Stage, and stores only Goal.Applies.
func (p *Plan) Lifecycle() lifecycle.Stage {
	switch {
	case p.Stage != lifecycle.Unknown:
		return p.Stage
	case p.Goal.Applies:
		return lifecycle.Unknown
	case p.Goal.Source != "": // decoded: the planner has found its steps safe
		return lifecycle.CannotServe
	}
	return lifecycle.MayServe
}

// DisruptionOf returns the facts about a step as they were when the plan was built.
func (p *Plan) DisruptionOf(s Step) disruption.Facts {
	return disruption.Facts{
		Stage: p.Lifecycle(), ReadReplica: s.Payload.ReadReplica, Planned: s.Traits().IsPlannedOutage,
		AcceptsOutage: s.Payload.AcceptsOutage,
		Harmless:      !s.Disruptive(), Sick: s.Payload.Repairs, Down: s.Disruptive() && len(lists.Difference(s.Disrupts, p.Down)) == 0,
	}
}

// classAt classifies a step by the members that are down just before it.
func (p *Plan) classAt(s Step, members regions.Membership) disruption.Class {
	facts := p.DisruptionOf(s)
	facts.Down = !slices.ContainsFunc(s.Disrupts, func(id regions.ReplicaID) bool { return !members.Down[id] })
	return facts.Class()
}
