package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// ensureCertificates provisions the required replica certificates in every cluster, before any replica starts or restarts.
func ensureCertificates(ps *planState, b *planBuilder) {
	if ps.Topology.Secure() && !regions.RequiresCertificates(ps.Topology) {
		b.addNote("traffic between replicas is unencrypted, and clients can connect with or without a certificate. Once all clients use " +
			"https, remove tls.certificates from the topology")
	}
	if ps.Topology.HasExternalCertificates() {
		loadUserProvidedCertificates(ps, b)
	}
	if !ps.Topology.IssuesCertificates() {
		return
	}
	_, present := certificates.GenerationRange(ps.clusterStates)
	target := certificateGenerationAfterPlan(ps.Input)
	refuseUnusableCA(ps, b)
	resumeLostCARotation(ps, b, present)
	issueDueCertificates(ps, b, present, target)
	rotateCA(ps, b, target)
	expiry := certificates.EarliestCAExpiry(ps.clusterStates)
	if kept, _ := regions.ParseCertificates([]byte(ps.CA.Retained)); expiry.IsZero() && len(kept) > 0 { // a reinstallation or a restore
		expiry = kept[0].NotAfter
	}
	switch {
	case certificates.RotationPhase(target) == certificates.PhaseTrustBoth:
		b.addNote("once the replicas in all clusters trust the new CA, issue a new certificate to every client (`quorate certs client`), " +
			"then run `quorate certs rotate --finish`")
	case target == present && !expiry.IsZero() && expiry.Sub(ps.Now) < certificates.RenewBefore:
		b.addNote("the CA expires on " + expiry.UTC().Format(time.DateOnly) + ", and no certificate is valid beyond that date. Rotate " +
			"the CA with `quorate certs rotate --ca`")
	}
}

// refuseMissingCertificates refuses to recreate a pod that could not mount its certificates. A running pod keeps those of a deleted Secret.
func refuseMissingCertificates(ps *planState, b *planBuilder, steps []Step) {
	mountsSecret := func(sts regions.StatefulSetState) bool {
		direct, _ := certificateSecretMounts(ps.Topology, NewestTemplate(sts))
		return direct
	}
	if e, isEviction := b.plan.Request.(evictionRequest); isEviction && ps.isStopped(e.Replica) {
		return // it contributes nothing, and must not block a drain
	}
	clusters := lists.FlatMap(steps, func(s Step) []string { return append(ClustersOfReplicas(s.Disrupts), s.Cluster) })
	for _, s := range ps.clusterStates {
		switch secret := "Secret " + regions.CertificatesName(b.plan.Deployment); {
		case s.Certificates == nil, !slices.Contains(clusters, s.Cluster), !slices.ContainsFunc(s.StatefulSets, mountsSecret),
			b.plan.runsHook(HookCertificates):
		case s.Certificates.IsMissing:
			b.addRefusal(Refusal{
				Code: "secret-missing", Cluster: s.Cluster, Hint: "delete no pod, and issue the certificates first: quorate apply",
				Message: s.Cluster + ": " + secret + " is missing, so a new pod cannot start",
			})
		case s.Certificates.Forbidden:
			b.addNote(s.Cluster + ": your role cannot read " + secret + ", so it is not checked. If it is missing, a new pod cannot start")
		}
	}
}

// issueDueCertificates issues certificates that are missing, expiring or being rotated. It skips clusters that a CA rotation phase gives
// new certificates anyway.
func issueDueCertificates(ps *planState, b *planBuilder, present, target int) {
	var steps []Step
	for _, s := range ps.clusters {
		if s.isUnavailable() {
			continue
		}
		generation := present // so that replicas with new certificates and the others trust each other
		if s.hasBuiltinCertificates() {
			generation = s.state.Certificates.Generation
		}
		why := certificates.ClusterRenewalReason(ps.Topology, s.name, s.state.Certificates, ps.Now)
		if why == "" && ps.Rotation == RotateCertificates {
			why = "rotation was requested"
		}
		step := certificatesStep(s, "", "Issue certificates for "+s.name, why, generation)
		if why == "" && s.hasUnverifiedCertificates() { // before any rotation phase that depends on them
			step = verifyCertificatesStep(s, generation)
		} else if why == "" || (s.hasBuiltinCertificates() || ps.lostCAReplacementGeneration() > 0) && generation < target {
			continue
		}
		step.Payload.Together = generation > 0 && generation == ps.CA.Replaces // some replicas may have lost their keys too
		if ps.Rotation == RotateCertificates {
			step.Payload.IssuedAfter = ps.Now
		}
		steps = append(steps, step)
	}
	b.addParallel(steps)
}

// rotateCA completes each rotation phase in all clusters before the next, so that the replicas always trust each other.
func rotateCA(ps *planState, b *planBuilder, target int) {
	lowest, highest := certificates.GenerationRange(ps.clusterStates)
	if next := ps.lostCAReplacementGeneration(); next > 0 {
		rotateLostCA(ps, b, next)
		return
	}
	// Starting no lower than highest lets a lost CA be replaced in one phase, regardless of any earlier rotation.
	for generation := max(lowest+1, highest); generation <= target; generation++ {
		var steps []Step
		for _, s := range ps.clusters {
			isDone := s.hasBuiltinCertificates() && s.state.Certificates.Generation >= generation
			if step := caRotationStep(s, generation); !isDone && !s.isUnavailable() && b.plan.findStep(step.ID) == nil {
				steps = append(steps, step)
			}
		}
		b.addParallel(steps)
	}
}

func caRotationStep(s *targetCluster, generation int) Step {
	id, summary := "/finish", "Remove the old CA from the trust bundle in "+s.name
	switch certificates.RotationPhase(generation) {
	case certificates.PhaseTrustBoth:
		id, summary = "/begin", "Add the new CA to the trust bundle in "+s.name
	case certificates.PhaseReissue:
		id, summary = "/move", "Issue certificates for "+s.name+" from the new CA"
	}
	return certificatesStep(s, id, summary, "part of the CA rotation", generation)
}

// rotateLostCA adds a new CA to the trust bundle beside the CA whose key is lost. Clusters that keep their certificates go first: once
// they trust both CAs, the others can serve certificates from the new one.
func rotateLostCA(ps *planState, b *planBuilder, generation int) {
	var withKeys, reissued []Step
	keyless := ps.clustersWithLostKeys()
	for _, s := range ps.clusters {
		if s.isUnavailable() || s.hasBuiltinCertificates() && s.state.Certificates.Generation >= generation {
			continue
		}
		step := caRotationStep(s, generation)
		step.Why = "the private key of the current CA is lost"
		if slices.Contains(keyless, s.name) {
			step.Payload.Together = true
			reissued = append(reissued, step)
		} else {
			withKeys = append(withKeys, step)
		}
	}
	b.addParallel(withKeys)
	b.addParallel(reissued)
}

// resumeLostCARotation keeps the order of rotateLostCA after an interruption. The steps that follow wait for every cluster to have the new
// CA.
func resumeLostCARotation(ps *planState, b *planBuilder, present int) {
	behind := lists.Filter(ps.clusters, func(s *targetCluster) bool {
		return present == ps.CA.Replaces && !s.isUnavailable() && s.hasBuiltinCertificates() && s.state.Certificates.Generation < present
	})
	b.addParallel(lists.Map(behind, func(s *targetCluster) Step { return caRotationStep(s, present) }))
}

// hasUnverifiedCertificates reports whether a run issued certificates but stopped before verifying that all replicas serve them.
func (s *targetCluster) hasUnverifiedCertificates() bool { return s.state.Stored.Trust.Unproven != "" }

func verifyCertificatesStep(s *targetCluster, generation int) Step {
	why := "run " + s.state.Stored.Trust.Unproven + " stopped before verifying the certificates"
	return certificatesStep(s, "", "Verify that the replicas in "+s.name+" serve their new certificates", why, generation)
}

func certificatesStep(s *targetCluster, suffix, summary, why string, generation int) Step {
	return Step{
		ID: s.name + "/certificates" + suffix, Kind: KindHook, Cluster: s.name, Region: s.region, Summary: summary, Why: why,
		Payload: Payload{Hook: HookCertificates, Generation: generation},
	}
}

// hasBuiltinCertificates reports whether the replicas have certificates, valid or not, from the deployment's own CA.
func (s *targetCluster) hasBuiltinCertificates() bool {
	certs := s.state.Certificates
	return certs != nil && len(certs.Chains) > 0 && !certs.OfOthers
}

// addParallel adds steps that run in parallel. The next step in the chain waits for all of them.
func (b *planBuilder) addParallel(steps []Step) {
	var added []string
	for _, s := range steps {
		added = append(added, b.addStep(s, b.chainDependencies()...))
	}
	if len(added) > 0 {
		b.chainTail = slices.Clip(added)
	}
}
