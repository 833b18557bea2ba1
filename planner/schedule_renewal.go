package planner

import (
	"slices"

	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// The refusal codes of the scheduled Jobs.
const (
	// CodePostponed means that a later Job may succeed without a person's help.
	CodePostponed       = "job-postponed"
	codeCANeedsApproval = "ca-change-needs-approval"
)

func postponed(reason string) Refusal {
	return Refusal{Code: CodePostponed, Message: reason, Hint: "a later Job tries again"}
}

func (b *planBuilder) postpone(reason string) { b.addRefusal(postponed(reason)) }

// Postpone refuses a Job's plan for a reason that the planner cannot observe. An empty reason changes nothing.
func (p *Plan) Postpone(reason string) {
	if reason != "" {
		p.Refusals = append(p.Refusals, postponed(reason))
	}
}

// scheduledRenewal is the work of the renewal Job in one cluster.
type scheduledRenewal struct{ Cluster string }

func (r scheduledRenewal) build(in Input) *Plan { return BuildScheduledRenewal(in, r.Cluster) }

func (scheduledRenewal) evidence(*planState) []evidence.Kind { return nil }

// BuildScheduledRenewal builds the plan of a cluster's renewal Job, which has the live StatefulSets in place of the overlays. The plan
// replaces the certificates that are due. It restarts nothing, and changes no trust bundle.
func BuildScheduledRenewal(in Input, cluster string) *Plan {
	// Without a change of the CA, the connection Secrets stay as they are.
	topology := *in.Topology
	topology.Spec.Roles, topology.Spec.Databases, in.Topology = nil, nil, &topology
	r := scheduledRenewal{cluster}
	p := runPlanningPasses(newPlanState(in), r, []planningPass{r.addSteps})
	p.Summary.Added = 0 // only an apply adds replicas
	for i := range p.Steps {
		p.Steps[i].Payload.IsScheduled = true
	}
	return p
}

func (r scheduledRenewal) addSteps(ps *planState, b *planBuilder) {
	if !ps.stage.IsInstalled() {
		return
	}
	if ps.Topology.IssuesCertificates() && slices.Contains(ps.Topology.CAClusters(), r.Cluster) {
		r.issueForRegion(ps, b)
	} else if ps.Topology.HasExternalCertificates() {
		loadRenewedCertificates(ps, b)
	}
	if own := findClusterState(ps.clusterStates, r.Cluster); own != nil && own.Webhook != nil && own.Webhook.Server.Exists &&
		own.Webhook.CertificateDue != "" {
		b.addStep(Step{
			ID: r.Cluster + "/webhook/credentials", Kind: KindHook, Cluster: r.Cluster, Region: own.Region,
			Payload: Payload{Hook: HookWebhook},
			Summary: "Issue the certificate of the eviction webhook in " + r.Cluster, Why: own.Webhook.CertificateDue,
		})
	}
	if pause := regions.ActivePause(ps.clusterStates); pause != nil && len(b.plan.Steps) > 0 {
		b.postpone(pause.Reason())
	}
}

// issueForRegion covers the clusters of the Job's region, because only one of them stores the CA's key.
func (r scheduledRenewal) issueForRegion(ps *planState, b *planBuilder) {
	var steps []Step
	for _, s := range ps.clustersInRegion(ps.Topology.RegionOf(r.Cluster)) {
		if s.isUnavailable() || s.beingRemoved || !s.hasBuiltinCertificates() {
			continue
		}
		generation := s.state.Certificates.Generation
		if why := certificates.ClusterRenewalReason(ps.Topology, s.name, s.state.Certificates, ps.Now); why != "" {
			steps = append(steps, certificatesStep(s, "", "Issue certificates for "+s.name, why, generation))
		} else if s.hasUnverifiedCertificates() {
			steps = append(steps, verifyCertificatesStep(s, generation))
		}
	}
	lowest, highest := certificates.GenerationRange(ps.clusterStates)
	if len(steps) > 0 && (lowest != highest || certificates.RotationPhase(highest) == certificates.PhaseReissue) {
		b.addRefusal(Refusal{
			Code: codeCANeedsApproval, Message: "a CA rotation was interrupted, and a Job does not change the CA",
			Hint: "run `quorate apply`",
		})
	}
	b.addParallel(steps)
}

// loadRenewedCertificates makes the replicas use the certificates that cert-manager or the user has renewed, if their CA is unchanged.
func loadRenewedCertificates(ps *planState, b *planBuilder) {
	t, states := ps.Topology, ps.clusterStates
	isAny := func(holds func(*regions.Topology, string, []regions.ClusterState) bool) bool {
		return slices.ContainsFunc(states, func(s regions.ClusterState) bool { return holds(t, s.Cluster, states) })
	}
	switch {
	case len(ps.unavailableClusters()) > 0:
		b.postpone("cannot check the CA in every cluster: " + b.plan.describeUnavailable())
	case newCertManagerState(ps).pending:
		b.postpone("cert-manager has yet to issue a certificate")
	case isAny(certificates.TrustChanged) || regions.DistributesCertificates(t) && isAny(certificates.DropsCAAfterDistribution):
		b.addRefusal(Refusal{
			Code: codeCANeedsApproval, Message: "the CA has changed, and a Job does not change the CA that clients must trust",
			Hint: "give the clients the new CA, then run `quorate certs renew`",
		})
	default:
		loadUserProvidedCertificates(ps, b)
	}
}
