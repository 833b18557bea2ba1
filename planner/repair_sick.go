package planner

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/replicas"
)

// This file decides which replicas are sick. A plan restarts those first, and without waiting for the health check that they fail.

const codeExpiredCA = "expired-ca"

// isSick reports whether a replica has a pod that is not starting, and that is unready or fails the health check.
func (ps *planState) isSick(id regions.ReplicaID) bool {
	switch r := ps.observe(id); {
	case !ps.stage.IsInstalled():
		return false
	case r.IsUp():
		return slices.Contains(ps.Health.Unhealthy, id) || ps.restartsWithoutHealthCheck()
	default:
		return r.Process == replicas.Unready && (r.HasOutlastedStartup(ps.Now) || ps.restartsWithoutHealthCheck())
	}
}

// restartsWithoutHealthCheck reports whether the user has confirmed that no replica can be healthy before it restarts.
func (ps *planState) restartsWithoutHealthCheck() bool {
	isConfirmed := ps.Health.FailsEverywhere && slices.Contains(ps.AssumeSafe, checkHealth) || ps.ExpectsOutage && ps.trustsExpiredCA()
	return isConfirmed && !ps.changesMemberAddresses()
}

// changesMemberAddresses reports whether restarted replicas reach the others only if the database can first update its member list.
func (ps *planState) changesMemberAddresses() bool {
	changesTLS := func(p *pool) bool { // in a run, the template is nil until the controller has observed it
		return p.live != nil && p.template != nil && p.anyPodRunsTemplate(func(running map[string]any) bool {
			return tlsLevelOf(ps.Topology, running) != tlsLevelOf(ps.Topology, p.template)
		})
	}
	return ps.Profile.Members.Address != nil && (len(ps.replicasWithLocalHostnames()) > 0 || slices.ContainsFunc(ps.allPools(), changesTLS))
}

// IsUnhealthy reports whether a step's ready target is still sick. in must have the evidence of the database's health.
func (c StepCheck) IsUnhealthy(in Input) bool {
	in.AssumeSafe, in.ExpectsOutage = c.Plan.AssumedSafe, c.Step.Payload.AcceptsOutage
	return c.planState(in).isSick(c.Step.Payload.Targets[0])
}

// trustsExpiredCA reports whether replicas that load their CAs only at startup have an expired one, and fail the health check. Their
// established connections may still work, but a restarted replica can connect only to other restarted ones.
func (ps *planState) trustsExpiredCA() bool {
	isHealthy := ps.Evidence.IsKnown(evidence.Health) && !ps.Health.FailsEverywhere && len(ps.Health.Unhealthy) == 0 &&
		len(DownReplicas(ps.clusterStates)) == 0
	return ps.Profile.Certificates.TrustedAtStart && !isHealthy && slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return s.Certificates != nil && certificates.HasExpiredCA(cmp.Or(s.Stored.Trust.Trusted, s.Certificates.Trusted), ps.Now)
	})
}

// hasExpiredCertificates reports whether some replicas may fail every query until they get new certificates.
func (ps *planState) hasExpiredCertificates() bool {
	return slices.ContainsFunc(ps.clusters, (*targetCluster).hasUnverifiedCertificates) ||
		certificates.HaveExpired(ps.clusterStates, ps.Now)
}

// sicknessEvidence returns the queries that order the restarts of the replicas.
func (ps *planState) sicknessEvidence(restarted []regions.ReplicaID) []evidence.Kind {
	mayServe := func(id regions.ReplicaID) bool { return (!ps.isReady(id) || ps.isSick(id)) && !ps.isStopped(id) }
	if !ps.stage.IsInstalled() || ps.Offline {
		return nil
	}
	return append(onlyIf(ps.Profile.Hooks.HealthCheck != nil && slices.ContainsFunc(restarted, ps.isReady), evidence.Health),
		onlyIf(ps.Profile.Hooks.ReportsParticipation() && slices.ContainsFunc(restarted, mayServe), evidence.Participation)...)
}

func (ps *planState) outdatedReplicaIDs() []regions.ReplicaID {
	return lists.FlatMap(ps.allPools(), func(p *pool) []regions.ReplicaID { return lists.Map(p.outdatedOrdinals(), p.replicaID) })
}

// sortByNeed orders repairs so that the replicas that contribute least come first, since the database may need the others until those
// are back. With OrderedReady, the replicas of a pool keep their order.
func sortByNeed[R any](ps *planState, repairs []R, replicaOf func(R) replica) {
	if len(repairs) < 2 {
		return
	}
	view, weights := ps.participationOf(ps.observedLayout()), map[replica]int{}
	group := func(of R) replica {
		r := replicaOf(of)
		if !r.pool.live.Parallel {
			r.ordinal = 0
		}
		return r
	}
	for _, r := range repairs {
		weight := 2 * view.Weight(replicaOf(r).id())
		if ps.isReady(replicaOf(r).id()) {
			weight++
		}
		if earlier, found := weights[group(r)]; !found || weight < earlier {
			weights[group(r)] = weight
		}
	}
	slices.SortStableFunc(repairs, func(a, b R) int { return weights[group(a)] - weights[group(b)] })
}

func (ps *planState) observedLayout() regions.Layout {
	return regions.ObservedMembership(ps.fullTopology, ps.clusterStates, regions.SurplusCountsAsMember).Layout
}

// asRepair returns the step that restarts a sick replica, with a reason that says whether the replica may be serving.
func (ps *planState) asRepair(s Step) Step {
	id := s.Payload.Targets[0]
	s.Payload.Repairs, s.Payload.AcceptsOutage = true, ps.ExpectsOutage
	sickness := "the replica is not ready"
	if ps.isReady(id) {
		sickness = "the replica fails the health check"
	}
	switch {
	case ps.isStopped(id), ps.Evidence.IsKnown(evidence.Participation) && ps.participationOf(ps.observedLayout()).Weight(id) == 0:
		s.Why = "the replica is already down, so a restart does not reduce availability"
	case ps.ExpectsOutage:
		s.Why = sickness + "; the restart may cause an outage (--expect-unavailable)"
	default:
		s.Why = sickness + ", but may be serving; it restarts only if no working quorum needs it"
	}
	return s
}

// canBecomeReady reports whether the database can have a quorum once a replica and the earlier ones are repaired.
func (b *planBuilder) canBecomeReady(ps *planState, s Step) bool {
	view := b.participationAt(ps, s).With(s.Payload.Targets...)
	switch {
	case ps.ExpectsOutage && ps.trustsExpiredCA():
		return false
	case !ps.Evidence.IsKnown(evidence.Participation):
		return true
	case ps.ExpectsOutage, slices.Contains(ps.AssumeSafe, checkNeededReplica):
		return view.HasQuorum()
	}
	return view.MayHaveQuorum()
}

// soakBeforeRepair separates the restarts of two ready replicas, because no health check can.
func soakBeforeRepair(ps *planState, b *planBuilder, r replica, position int) {
	if position > 0 && r.pool.isReady(r.ordinal) && len(b.downReplicas()) == 0 {
		addSoak(b, b.chainTail[0], ps.soakDuration(position-1))
	}
}

// checkHealthEverywhere names the way out if the health check fails on every replica, since the restarts may be what repairs it.
func checkHealthEverywhere(ps *planState, b *planBuilder, steps []Step) {
	restarts := slices.ContainsFunc(steps, func(s Step) bool {
		return s.Traits().UsesLatestTemplate || isRequest[Restart](b.plan) || isRequest[evictionRequest](b.plan)
	})
	switch problem := texts.SafeLine(ps.Health.Problem); {
	case !restarts || ps.running != nil:
	case ps.trustsExpiredCA() && len(ps.replicasChangingTrust()) > 0 && !ps.ExpectsOutage:
		b.addRefusal(Refusal{
			Code: codeExpiredCA, Hint: hintAcceptOutage,
			Message: "the CA has expired, and the replicas load the new CA certificate only at startup. They must restart without health " +
				"checks, and the database is unavailable until a majority has restarted",
		})
	case ps.Health.FailsEverywhere && ps.changesMemberAddresses():
		b.addNote("the health check fails on every replica (" + problem + "), which blocks all restarts. It cannot be overridden while " +
			"the replicas' names or TLS settings change, so fix the cause first")
	case ps.Health.FailsEverywhere && slices.Contains(ps.AssumeSafe, checkHealth):
		b.addUnknown(UnknownResult{Check: checkHealth, Evidence: evidence.Health, Status: evidence.Failed, Cause: problem, Assumed: true})
	case ps.Health.FailsEverywhere && !ps.restartsWithoutHealthCheck():
		b.addNote("the health check fails on every replica (" + problem + "), which blocks all restarts. If restarting with this " +
			"topology fixes that cause, re-run the command with --assume-safe " + checkHealth)
	}
}

// replicasChangingTrust returns the replicas that the plan restarts with another trust bundle.
func (ps *planState) replicasChangingTrust() []regions.ReplicaID {
	annotation := func(template map[string]any) any {
		metadata, _ := template["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		return annotations[trustAnnotation]
	}
	return lists.Filter(ps.outdatedReplicaIDs(), func(id regions.ReplicaID) bool {
		p, pod := ps.findPool(id), ps.observe(id).Pod
		return pod != nil && annotation(templateOfPod(p.cluster.state, *pod)) != annotation(p.template)
	})
}
