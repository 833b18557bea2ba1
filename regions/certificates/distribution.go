package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// MinDistributedLifetime is the minimum lifetime of certificates that quorate must distribute. They are renewed when a third of it remains.
const MinDistributedLifetime = 90 * 24 * time.Hour

// casInUse returns, for each cluster, the PEM of the CAs that issued its replicas' current certificates. These stay trusted until every
// replica has a newer certificate. If the served certificates are unverified, it returns the whole trust bundle.
func casInUse(t *regions.Topology, all []regions.ClusterState) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		at := slices.IndexFunc(all, func(s regions.ClusterState) bool { return s.Cluster == c.Name && s.Certificates != nil })
		if at < 0 {
			continue
		}
		recorded := all[at].Certificates
		used := parseOrEmpty(recorded.Trusted)
		if all[at].Stored.Trust.Unproven == "" {
			used = slices.DeleteFunc(used, func(ca *x509.Certificate) bool { return !issuedAnyOf(ca, recorded.Chains) })
		}
		out = append(out, string(Encode(used)))
	}
	return out
}

func issuedAnyOf(ca *x509.Certificate, chains map[string]string) bool {
	for _, chain := range chains {
		if slices.ContainsFunc(parseOrEmpty(chain), func(c *x509.Certificate) bool { return isIssuedBy(c, ca) }) {
			return true
		}
	}
	return false
}

// StateAfterTrustUpdate returns a cluster's state with the desired trust bundle and its current certificates.
func StateAfterTrustUpdate(t *regions.Topology, cluster string, all []regions.ClusterState) regions.CertificatesState {
	return regions.CertificatesState{
		Trusted: ExternallyIssued(t, cluster, all).Trusted, Chains: recordedCertificates(all, cluster).Chains,
		Generation: ExternalGeneration(t, cluster, all),
	}
}

// StateAfterDistribution returns a cluster's state with the newly issued certificates and its current trust bundle.
func StateAfterDistribution(t *regions.Topology, cluster string, all []regions.ClusterState) regions.CertificatesState {
	recorded := recordedCertificates(all, cluster)
	return regions.CertificatesState{
		Trusted: recorded.Trusted, Chains: ExternallyIssued(t, cluster, all).Chains,
		Generation: recorded.Generation,
	}
}

// DropsCAAfterDistribution reports whether a cluster's trust bundle shrinks once all clusters use their newly issued certificates.
func DropsCAAfterDistribution(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	now := ExternallyIssued(t, cluster, all)
	later := slices.Clone(all)
	for i, s := range later {
		if own := ExternallyIssued(t, s.Cluster, all); own != nil {
			later[i].Certificates = &regions.CertificatesState{Trusted: own.Trusted, Chains: own.Chains, Provided: s.Certificates.Provided}
			later[i].Stored.Trust.Unproven = ""
		}
	}
	return now != nil && ExternallyIssued(t, cluster, later).Trusted != now.Trusted
}

// isIssuedBy compares the issuer name and key identifier (RFC 5280, section 4.2.1.1), which is sufficient among trusted CAs.
func isIssuedBy(c, ca *x509.Certificate) bool {
	if len(c.AuthorityKeyId) == 0 || len(ca.SubjectKeyId) == 0 {
		return c.CheckSignatureFrom(ca) == nil
	}
	return bytes.Equal(c.RawIssuer, ca.RawSubject) && bytes.Equal(c.AuthorityKeyId, ca.SubjectKeyId)
}

// bundleAvoidingRestart returns the trust bundle to use. Replicas that load it only at start keep an obsolete CA until a new one is
// added, because dropping it would restart them.
func bundleAvoidingRestart(t *regions.Topology, recorded *regions.CertificatesState, wanted string) string {
	if recorded != nil && LoadsTrustOnlyAtStart(t) && bundleContainsAll(recorded.Trusted, wanted) {
		return recorded.Trusted
	}
	return wanted
}

// TrustsAllRequiredCAs reports whether a cluster's recorded trust bundle has every required CA. Extra CAs are allowed, because they may
// only just have become obsolete.
func TrustsAllRequiredCAs(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	recorded, offered := recordedCertificates(all, cluster), ExternallyIssued(t, cluster, all)
	return recorded != nil && offered != nil && !recorded.IsMissing && bundleContainsAll(recorded.Trusted, offered.Trusted)
}

// LoadsTrustOnlyAtStart reports whether replicas need a restart to load a new trust bundle.
func LoadsTrustOnlyAtStart(t *regions.Topology) bool {
	facts := t.ProfileFacts()
	return facts.Certificates.TrustedAtStart
}

func bundleContainsAll(whole, part string) bool {
	all := parseOrEmpty(whole)
	return !slices.ContainsFunc(parseOrEmpty(part), func(c *x509.Certificate) bool { return !containsCertificate(all, c) })
}

// recordedCertificates returns the certificates and trust bundle that a cluster's replicas were given, or nil if they were not read.
func recordedCertificates(all []regions.ClusterState, cluster string) *regions.CertificatesState {
	for _, s := range all {
		if s.Cluster == cluster {
			return s.Certificates
		}
	}
	return nil
}

// IssuedValidityPeriod returns the first expiry and the latest NotBefore of a cluster's externally issued certificates. Until there are
// any, it uses the replicas' current ones.
func IssuedValidityPeriod(t *regions.Topology, cluster string, all []regions.ClusterState) (first Expiry, notBefore time.Time) {
	state := ExternallyIssued(t, cluster, all)
	if state == nil || len(state.Chains) == 0 {
		state = recordedCertificates(all, cluster)
	}
	if state == nil {
		return Expiry{}, time.Time{}
	}
	for _, text := range state.Chains {
		if chain := parseOrEmpty(text); len(chain) > 0 && chain[0].NotBefore.After(notBefore) {
			notBefore = chain[0].NotBefore
		}
	}
	return EarliestExpiry([]regions.ClusterState{{Cluster: cluster, Certificates: state}}), notBefore
}

// CertManagerSecretNames returns the Secrets that cert-manager may have written for a deployment in each cluster.
func CertManagerSecretNames(t *regions.Topology) []string {
	var out []string
	for _, f := range profileCertificates(t) {
		if t.UsesCertManager() {
			out = append(out, regions.IssuedSecretName(t.Metadata.Name, f.File), regions.StagingSecretName(t.Metadata.Name, f.File))
		}
	}
	return out
}

// PendingDistributionSince returns since when a renewed certificate has been waiting for distribution, or the zero time.
func PendingDistributionSince(t *regions.Topology, state regions.ClusterState) time.Time {
	if !regions.DistributesCertificates(t) {
		return time.Time{}
	}
	return RenewedSince(state.Certificates)
}

// RenewedSince returns since when cert-manager has had a newer certificate than the recorded one, or the zero time.
func RenewedSince(recorded *regions.CertificatesState) time.Time {
	if recorded == nil {
		return time.Time{}
	}
	var since time.Time
	for file, renewed := range recorded.Renewed {
		chain := parseOrEmpty(recorded.Chains[file])
		if len(chain) > 0 && renewed.After(chain[0].NotBefore) && (since.IsZero() || renewed.Before(since)) {
			since = renewed
		}
	}
	return since
}
