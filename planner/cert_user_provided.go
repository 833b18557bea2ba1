package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// loadUserProvidedCertificates refuses invalid user-provided certificates before any replica depends on them, and makes the replicas load
// new ones. Certificates that cert-manager has yet to issue get the same checks as soon as they exist.
func loadUserProvidedCertificates(ps *planState, b *planBuilder) {
	for _, p := range regions.CheckAlsoTrust(ps.Topology, ps.Now) {
		b.addNote(p.Message + "; " + p.Hint + " (" + p.Code + ")")
	}
	issued := newCertManagerState(ps)
	if !issued.reissuing {
		refuseInvalidCertificates(ps, b)
		noteCAExpiry(ps, b)
	}
	if regions.DistributesCertificates(ps.Topology) {
		issued.distributeTrustAndCertificates(b)
		return
	}
	refuseUntrustedIssuer(ps, b)
	refuseUndistributedCertificates(ps, b)
	issued.addClusterSteps(b, "", "Load the externally issued certificates in %s", func(s *targetCluster) string {
		if issued.pending || s.hasUnverifiedCertificates() || certificates.HasExternalChanges(ps.Topology, s.name, ps.clusterStates) {
			return "new certificates were issued"
		}
		return ""
	})
}

func refuseInvalidCertificates(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if len(certificates.PendingFiles(ps.Topology, s.name, ps.clusterStates)) > 0 && ps.Topology.UsesCertManager() {
			continue
		}
		for _, why := range CertificateProblems(ps.Topology, ps.seeds, s.name, ps.clusterStates, ps.Now) {
			hint := ps.renewalHint(s)
			if strings.Contains(why, certificates.IncompleteChain) {
				hint = "correct the Secret or its issuer, then re-run. Each certificate file needs the certificate followed by its " +
					"intermediate CAs, and ca.crt needs the root CA"
			}
			b.addRefusal(Refusal{Code: "certificates-unfit", Cluster: s.name, Message: s.name + ": " + why, Hint: hint})
		}
	}
}

// renewalHint asks for a longer-lived CA if the current one expires too early, and otherwise lists the required names.
func (ps *planState) renewalHint(s *targetCluster) string {
	if first, _ := certificates.IssuedValidityPeriod(ps.Topology, s.name, ps.clusterStates); first.CA != "" {
		return ReissueCertificatesHint(ps.Topology, s.name)
	}
	return "the replicas' certificate must be valid for " + strings.Join(certificates.ReplicaDNSNames(ps.Topology, s.spec),
		", ") + " and 127.0.0.1"
}

// CertificateProblems validates the user-provided certificates of a cluster, and returns one sentence per problem.
func CertificateProblems(t *regions.Topology, seeds []regions.ReplicaID, name string, all []regions.ClusterState, now time.Time) []string {
	var names []string
	for _, n := range dns.Names(t, seeds) {
		if slices.Contains(n.Clusters(), name) {
			names = append(names, n.Name)
		}
	}
	c, _ := t.ClusterByName(name)
	if NoReplicaUsesTLS(t, all) {
		all = withOnlyUserProvidedCertificates(all)
	}
	out := certificates.ValidateExternal(t, name, all, names, now)
	if at := slices.IndexFunc(all, func(s regions.ClusterState) bool { return s.Cluster == name }); at >= 0 {
		if why := shortLifetimeProblem(t, all[at], all); why != "" {
			out = append(out, why)
		}
	}
	for i, why := range out {
		out[i] = fmt.Sprintf("in namespace %s, %s", c.Namespace, why)
	}
	return out
}

// withOnlyUserProvidedCertificates returns the states without the certificates that the replicas used before.
func withOnlyUserProvidedCertificates(states []regions.ClusterState) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		if s.Certificates != nil {
			out[i].Certificates = &regions.CertificatesState{Provided: s.Certificates.Provided, HandedOn: s.Certificates.HandedOn}
		}
	}
	return out
}

// refuseUntrustedIssuer refuses an issuer change until all replicas trust both CAs, because the new issuer signs immediately.
func refuseUntrustedIssuer(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		for _, o := range s.objects {
			if !isCertificate(o.Ref) || o.Live == nil || issuerOf(o.Live) == issuerOf(o.After) || ps.allClustersTrustBothCAs() {
				continue
			}
			b.addRefusal(Refusal{
				Code: "issuer-changed", Cluster: s.name,
				Message: fmt.Sprintf("%s: the issuer of Certificate/%s would change, but not all replicas trust both the old and the "+
					"new CA", s.name, o.Ref.Name),
				Hint: "keep the previous issuer, add both CA certificates to tls.alsoTrust, and run `quorate apply`; then change the " +
					"issuer",
			})
		}
	}
}

// refuseUndistributedCertificates refuses to remove tls.handOn while renewed certificates await distribution. Without that field,
// cert-manager writes the mounted Secret directly, possibly with certificates from a CA that is not trusted yet.
func refuseUndistributedCertificates(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if certificates.RenewedSince(s.state.Certificates).IsZero() || !slices.ContainsFunc(s.objects, disablesCertDistribution) {
			continue
		}
		b.addRefusal(Refusal{
			Code: "issuer-changed", Cluster: s.name,
			Message: s.name + ": cannot remove tls.handOn yet. Renewed certificates are waiting to be distributed, and some replicas " +
				"may not trust the CA that issued them",
			Hint: "keep `tls.handOn: " + regions.CertDistributionEnabled + "` in the topology and run `quorate certs renew` to " +
				"distribute the " +
				"certificates. Then remove tls.handOn",
		})
	}
}

// disablesCertDistribution reports whether the change makes cert-manager write directly to the Secret that the pods mount.
func disablesCertDistribution(o regions.ObjectState) bool {
	if !isCertificate(o.Ref) || o.Live == nil || o.After == nil {
		return false
	}
	live, _ := o.Live["spec"].(map[string]any)
	after, _ := o.After["spec"].(map[string]any)
	return live["secretName"] != after["secretName"] && after["secretName"] == o.Ref.Name
}

func issuerOf(certificate map[string]any) string {
	issuer, _ := specOf(certificate)["issuerRef"].(map[string]any)
	return fmt.Sprint(issuer["kind"], "/", issuer["name"])
}

// allClustersTrustBothCAs reports whether tls.alsoTrust includes the current issuers' CAs, so that existing certificates stay trusted,
// and whether the replicas in all clusters already trust every CA in it.
func (ps *planState) allClustersTrustBothCAs() bool {
	also := certificates.Bundle(ps.Topology.Spec.TLS.AlsoTrust)
	return also != "" && !slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		certs := s.Certificates
		return certs == nil || certs.Provided == nil || certificates.Bundle(also, certs.Provided.Trusted) != also ||
			certificates.Bundle(certs.Trusted, also) != certificates.Bundle(certs.Trusted)
	})
}
