package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certManagerState describes the progress of certificates that cert-manager issues.
type certManagerState struct {
	*planState
	reissuing bool // the plan changes a Certificate, so the existing certificates will be replaced
	pending   bool // some cluster awaits a certificate, possibly from a CA that is not trusted yet
}

func newCertManagerState(ps *planState) certManagerState {
	if !ps.Topology.UsesCertManager() {
		return certManagerState{planState: ps}
	}
	reissuing := slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool {
		return slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
			if !isCertificate(o.Ref) || o.Live == nil {
				return false
			}
			change := objectChange(s.name, o)
			return change != nil && slices.ContainsFunc(change.Fields, triggersReissue)
		})
	})
	return certManagerState{ps, reissuing, reissuing || slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool {
		return len(certificates.PendingFiles(ps.Topology, s.name, ps.clusterStates)) > 0
	})}
}

// isCertificate reports whether an object is a cert-manager Certificate.
func isCertificate(ref regions.ObjectRef) bool {
	return ref.Kind == "Certificate" && apiGroup(ref) == "cert-manager.io"
}

// distributeTrustAndCertificates follows the order of a built-in CA rotation: all replicas trust the new CAs, then get the new
// certificates, and finally stop trusting the old CAs.
func (i certManagerState) distributeTrustAndCertificates(b *planBuilder) {
	changed := i.addClusterSteps(b, "/trust", "Add the issuer's CA to the trust bundle in %s", i.trustReloadReason)
	if i.needsRestartToTrust(changed) {
		return // distributeCertificatesAfterRestart continues
	}
	i.distributeCertificates(b)
	i.removeOldCAs(b)
}

// distributeCertificatesAfterRestart completes the distribution for databases that load trusted CAs only at startup.
func distributeCertificatesAfterRestart(ps *planState, b *planBuilder) {
	if !regions.DistributesCertificates(ps.Topology) || !ps.Profile.Certificates.TrustedAtStart {
		return
	}
	if i := newCertManagerState(ps); i.needsRestartToTrust(slices.ContainsFunc(ps.clusters,
		func(s *targetCluster) bool { return i.trustReloadReason(s) != "" })) {
		i.distributeCertificates(b)
	}
}

// needsRestartToTrust reports whether some replicas must restart to trust the CAs of the new certificates.
func (i certManagerState) needsRestartToTrust(changed bool) bool {
	return i.Profile.Certificates.TrustedAtStart && !NoReplicaUsesTLS(i.Topology, i.clusterStates) &&
		!certificates.HaveExpired(i.clusterStates, i.Now) && // otherwise no replica is healthy before it has the new certificates
		(changed || slices.ContainsFunc(i.clusterStates,
			func(s regions.ClusterState) bool { return len(replicasWithStaleTrust(i.Topology, s)) > 0 }))
}

// trustReloadReason returns why a cluster's replicas must reload their trust bundle, or "" if they need not.
func (i certManagerState) trustReloadReason(s *targetCluster) string {
	switch {
	case s.hasUnverifiedCertificates():
		return "an earlier run (" + s.state.Stored.Trust.Unproven + ") stopped before verifying that the replicas had loaded the " +
			"trusted CA certificates"
	case i.pending:
		return "new certificates are being issued"
	case certificates.TrustChanged(i.Topology, s.name, i.clusterStates):
		return "the CA has changed"
	}
	return ""
}

// removeOldCAs removes CAs from the trust bundle once no replica has a certificate from them. All clusters have the same bundle, so it
// checks only one.
func (i certManagerState) removeOldCAs(b *planBuilder) {
	first := slices.IndexFunc(i.clusters, func(s *targetCluster) bool { return !s.isUnavailable() })
	if first < 0 || !i.pending && !certificates.DropsCAAfterDistribution(i.Topology, i.clusters[first].name, i.clusterStates) {
		return
	}
	i.addClusterSteps(b, "/forget", "Remove old CAs from the trust bundle in %s", func(*targetCluster) string {
		return "all replicas have certificates from the current CA"
	})
}

func (i certManagerState) distributeCertificates(b *planBuilder) {
	if i.hasAccounts() && i.stage.IsInstalled() && b.plan.runsHook(HookCertificates) {
		addTrustStep(b, "issuer", "clients must trust a CA before the replicas use it")
	}
	i.addClusterSteps(b, "", "Distribute the cert-manager certificates to the replicas in %s", func(s *targetCluster) string {
		if i.pending || certificates.WasReissued(i.Topology, s.name, i.clusterStates) {
			return "new certificates were issued"
		}
		return ""
	})
}

// addClusterSteps adds a step for each cluster for which due returns a reason, and reports whether it added any. Steps with a suffix
// change only the trust bundle.
func (i certManagerState) addClusterSteps(b *planBuilder, suffix, summary string, due func(*targetCluster) string) bool {
	var steps []Step
	for _, s := range i.clusters {
		if s.isUnavailable() {
			continue
		}
		why := due(s)
		if why == "" {
			continue
		}
		step := certificatesStep(s, suffix, fmt.Sprintf(summary, s.name), why, 0)
		step.Payload.Trust, step.Payload.Reissue = suffix != "", i.reissuing
		if !deferIfClusterUnavailable(i.planState, b, step) { // the unreachable cluster may not trust the issuer
			steps = append(steps, step)
		}
	}
	b.addParallel(steps)
	return len(steps) > 0
}

// triggersReissue reports whether changing this field makes cert-manager issue a new certificate. A change of renewBefore does not.
func triggersReissue(f FieldChange) bool {
	path := fmt.Sprint(f.Path)
	return strings.Contains(path, "spec") && !strings.Contains(path, "renewBefore")
}

// DistributionBlockers returns one clause for each reason why replicas would reject the certificates that cert-manager issued for a
// cluster. The certificates can be distributed once it is empty.
func DistributionBlockers(t *regions.Topology, cluster string, states []regions.ClusterState, now time.Time) []string {
	offered := certificates.ExternallyIssued(t, cluster, states)
	own := findClusterState(states, cluster)
	if offered == nil || NoReplicaUsesTLS(t, states) || own != nil && certificates.HaveExpired([]regions.ClusterState{*own}, now) {
		return nil // the replicas reject an expired certificate anyway
	}
	var out []string
	for _, s := range states {
		if !RunsWithCertificates(t, s) || s.Certificates == nil {
			continue
		}
		trusts := s.Stored.Trust.Trusted // the bundle that a run verified as loaded
		if trusts == "" {
			trusts = s.Certificates.Trusted
		}
		if s.Stored.Trust.Unproven != "" {
			out = append(out, "the replicas in "+s.Cluster+" to reload their trust bundle")
		}
		present := certificates.ClusterFiles{Trusted: trusts, Chains: offered.Chains}
		for _, want := range certificates.RequiredFromExternalIssuer(t) {
			if why := present.DescribeProblem(want, nil, now); why != "" {
				out = append(out, fmt.Sprintf("the replicas in %s to accept certificate %s of %s, which %s", s.Cluster, want.File,
					cluster, why))
			}
		}
		for _, id := range replicasWithStaleTrust(t, s) {
			out = append(out, id.String()+" to restart (it loads trusted CAs only at startup)")
		}
	}
	return out
}

// replicasWithStaleTrust returns the replicas that started before the trust bundle changed, if the database loads it only at startup.
func replicasWithStaleTrust(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	if !certificates.LoadsTrustOnlyAtStart(t) || state.Certificates == nil {
		return nil
	}
	var out []regions.ReplicaID
	for _, pod := range state.AllPods() {
		template := templateOfPod(state, pod)
		if template == nil || tlsLevelOf(t, template) == tlsDisabled {
			continue
		}
		metadata, _ := template["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		mark, _ := annotations[trustAnnotation].(string)
		if read, _ := strconv.Atoi(mark); read < state.Certificates.Generation { // no annotation means the first bundle
			out = append(out, pod.ID)
		}
	}
	return out
}

// shortLifetimeProblem reports certificates that are too short-lived for manual distribution, or returns "". It ignores certificates that
// quorate has already distributed, because the next ones may come from another issuer.
func shortLifetimeProblem(t *regions.Topology, state regions.ClusterState, all []regions.ClusterState) string {
	certs := state.Certificates
	if !regions.DistributesCertificates(t) || certs == nil || certs.HandedOn {
		return ""
	}
	first, notBefore := certificates.IssuedValidityPeriod(t, state.Cluster, all)
	if first.At.IsZero() || first.At.Sub(notBefore) >= certificates.MinDistributedLifetime {
		return ""
	}
	of := "the earliest certificate"
	if first.CA != "" {
		of = "CA " + texts.SafeValue(first.CA)
	}
	return fmt.Sprintf("the certificates are valid for only %d days (%s expires on %s), but tls.handOn requires at least %d days. "+
		"Renewed certificates reach the other clusters only when you run quorate", int(first.At.Sub(notBefore).Hours()/24), of,
		first.At.UTC().Format(time.DateOnly), int(certificates.MinDistributedLifetime.Hours()/24))
}
