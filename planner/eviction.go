package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// evictionRequest is the restart of one replica, whose pod the API server deletes.
type evictionRequest struct{ Restart }

func (e evictionRequest) build(in Input) *Plan { return BuildEviction(in, e.Replica) }

// BuildEviction builds the plan by which the eviction webhook judges an eviction. It has the step and the checks of a restart, but records
// nothing, and needs no other node.
func BuildEviction(in Input, id regions.ReplicaID) *Plan {
	in.ExpectNodes = true
	e := evictionRequest{Restart{Cluster: id.Cluster, Replica: id, AbandonsPrevious: true}}
	return runPlanningPasses(newPlanState(in), e, []planningPass{checkPreconditions(effectTakesDown), ensureMemberListsFirst, e.addStep})
}

func (e evictionRequest) addStep(ps *planState, b *planBuilder) {
	facts := disruption.Facts{Stage: ps.stage, Harmless: ps.isStopped(e.Replica)}
	if !ps.stage.IsInstalled() && !facts.Harmless && facts.Class() != disruption.Installation {
		b.addRefusal(Refusal{
			Code: codeInitUnfinished, Cluster: e.Cluster, Hint: "finish the installation first: quorate apply",
			Message: "the replicas may be serving clients, but cannot be checked until `quorate apply` has finished the installation",
		})
		return
	}
	progress := restartProgress{Restart: e.Restart}
	for _, s := range ps.clusters {
		if s.name == e.Cluster && !s.isUnavailable() {
			progress.clusters = append(progress.clusters, s)
			progress.classifyReplicas(ps, s, true)
		}
	}
	switch progress.refuseIfUnsafe(ps, b); {
	case len(b.plan.Refusals) > 0:
	case len(progress.down) > 0:
		step := ps.asRepair(ps.restartStep(progress.down[0]))
		step.Payload.Condition = ConditionRunning
		progress.addRestartStep(b, progress.down[0], step)
	case len(progress.up) > 0 && awaitOtherDownReplicas(ps, b) == 0:
		progress.addRestartStep(b, progress.up[0], ps.restartStep(progress.up[0]))
	}
}

// EvictsWithoutChecks reports whether a plan from BuildEviction is for an unfinished installation that cannot need the replica.
func (p *Plan) EvictsWithoutChecks() bool {
	return p.Lifecycle().IsNew() && !slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code == codeInitUnfinished })
}

// EvictionStep returns the step of a plan from BuildEviction, or why the eviction has to wait.
func (p *Plan) EvictionStep() (_ Step, reason string) {
	switch {
	case len(p.Refusals) > 0: // the hints are for the user of a command
		return Step{}, p.Refusals[0].Message + " [" + p.Refusals[0].Code + "]"
	case len(p.Held) > 0:
		return Step{}, p.Held[0].Reason
	case len(p.Steps) == 0:
		return Step{}, "the pod is terminating, or is no longer a replica"
	case p.Steps[0].Disruptive():
		return p.Steps[0], ""
	case len(p.Steps[0].Payload.Targets) > 0:
		return Step{}, "waiting for " + joinIDs(p.Steps[0].Payload.Targets) + " to become ready"
	}
	return Step{}, "`quorate apply` must first run this step: " + p.Steps[0].Summary
}

// EvictionDenials returns why each of a cluster's members may not be evicted, as far as the input shows without a query. It omits the
// members whose eviction only queries could deny.
func EvictionDenials(in Input, cluster string) map[regions.ReplicaID]string {
	denials, states := map[regions.ReplicaID]string{}, ReachableStates(in.Observed)
	for _, state := range lists.Filter(states, func(s regions.ClusterState) bool { return s.Cluster == cluster }) {
		for _, id := range ExpectedMembers(state) {
			plan := BuildEviction(in, id)
			quorum := regions.NewStateQuorum(in.Topology, ClustersInRegions(in.Topology, plan.EvacuatedRegions()))
			_, reason := plan.EvictionStep()
			if pause := regions.ActivePause(quorum.MajorityView(states)); pause != nil {
				reason = "waiting for `quorate resume`: " + pause.Reason()
			}
			if reason != "" && !plan.EvictsWithoutChecks() {
				denials[id] = reason
			}
		}
	}
	return denials
}

// postponesWebhookObject keeps applyObjects from starting a webhook that has no credentials yet.
func (ps *planState) postponesWebhookObject(s *targetCluster, ref regions.ObjectRef) bool {
	return ps.Topology.Spec.EvictionWebhook != nil && (s.state.Webhook == nil || !s.state.Webhook.Server.Exists) &&
		ref.IsBuiltinKind("Deployment") && drains.IsObject(ps.Topology.Metadata.Name, ref)
}

// WebhookTokensDue returns the token changes that the eviction webhooks need, like DNSCredentialsUpdates.
func WebhookTokensDue(t *regions.Topology, states []regions.ClusterState) []DNSCredentialsUpdate {
	return DNSCredentialsUpdates(t, lists.Map(states, func(s regions.ClusterState) regions.ClusterState {
		out := regions.ClusterState{Cluster: s.Cluster}
		if s.Webhook != nil {
			out.DNSServer = &s.Webhook.Server
		}
		if s.Webhook != nil && s.Webhook.CredentialsUnknown {
			out.Forbidden = []string{regions.UnreadDNSCredentials}
		}
		return out
	}))
}

// startWebhooks runs beside the later steps, which a broken webhook must not delay. A pod starts after its Secret is complete, because a
// kubelet takes about a minute to update a mounted one.
func startWebhooks(ps *planState, b *planBuilder) {
	if ps.Topology.Spec.EvictionWebhook == nil {
		return
	}
	due := WebhookTokensDue(ps.Topology, ps.clusterStates)
	for _, s := range lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() }) {
		needs := b.lastApplySteps()
		issue := Step{
			ID: s.name + "/webhook/credentials", Kind: KindHook, Cluster: s.name, Region: s.region, Payload: Payload{Hook: HookWebhook},
			Summary: "Issue the credentials of the eviction webhook in " + s.name,
		}
		at := slices.IndexFunc(due, func(u DNSCredentialsUpdate) bool { return u.Cluster == s.name })
		if at >= 0 {
			issue.Payload.Peers, issue.Why = due[at].Peers, due[at].Why
		}
		if at >= 0 || s.state.Webhook == nil || s.state.Webhook.CertificateDue != "" {
			needs = []string{b.addStep(issue, needs...)}
		}
		refs := lists.Filter(objectsToApply(b, s), func(r regions.ObjectRef) bool { return ps.postponesWebhookObject(s, r) })
		if len(refs) > 0 {
			b.addStep(Step{
				ID: s.name + "/apply/webhook", Kind: KindApply, Cluster: s.name, Region: s.region, Payload: Payload{Objects: refs},
				Summary: "Start the eviction webhook in " + s.name,
			}, needs...)
		}
	}
}

// checkWebhooks waits for the webhooks that the plan changes, or that a GitOps controller or an earlier run has begun to update.
func checkWebhooks(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		needs := lists.Filter([]string{s.name + "/webhook/credentials", s.name + "/apply/webhook"}, func(id string) bool {
			return b.plan.findStep(id) != nil
		})
		w := s.state.Webhook
		isUpdating := ps.Topology.Spec.EvictionWebhook != nil && !s.isUnavailable() && w != nil && w.Server.Total > w.Server.Updated
		if len(needs) == 0 && !isUpdating && !slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
			return c.Cluster == s.name && c.Action != ActionDelete && drains.IsObject(b.plan.Deployment, c.Object) &&
				(c.Object.IsBuiltinKind("Deployment") || c.Object.Kind == "ValidatingWebhookConfiguration")
		}) {
			continue
		}
		b.chainTail = []string{b.addStep(Step{
			ID: s.name + "/webhook/ready", Kind: KindHook, Cluster: s.name, Region: s.region,
			Summary: "Check the eviction webhook in " + s.name, Payload: Payload{Hook: HookWebhook, Condition: ConditionReady},
		}, append(needs, b.chainDependencies()...)...)}
	}
}

// hasOutdatedTopology reports whether the cluster's webhook or Jobs would use another topology, although no object may differ.
func (ps *planState) hasOutdatedTopology(s *targetCluster) bool {
	return (ps.Topology.Spec.EvictionWebhook != nil || ps.Topology.HasSchedules()) && ps.TopologyID != "" &&
		regions.TopologyID(append(s.state.Stored.Topologies.Texts(), "")[0]) != ps.TopologyID
}
