package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// LeastHandedOn is the minimum lifetime of certificates that quorate must distribute. They are renewed when a third of it remains.
const LeastHandedOn = 90 * 24 * time.Hour

// inUse returns, for each cluster, the PEM of the CAs that issued its replicas' current certificates. These stay trusted until every
// replica has a newer certificate. If the served certificates are unverified, it returns the whole trust bundle.
func inUse(t *regions.Topology, all []regions.ClusterState) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		at := slices.IndexFunc(all, func(s regions.ClusterState) bool { return s.Cluster == c.Name && s.Certificates != nil })
		if at < 0 {
			continue
		}
		told := all[at].Certificates
		used := readable(told.Trusted)
		if all[at].Record.Trust.Unproven == "" {
			used = slices.DeleteFunc(used, func(ca *x509.Certificate) bool { return !issuedSome(ca, told.Chains) })
		}
		out = append(out, string(Encode(used)))
	}
	return out
}

func issuedSome(ca *x509.Certificate, chains map[string]string) bool {
	for _, chain := range chains {
		if slices.ContainsFunc(readable(chain), func(c *x509.Certificate) bool { return namesIssuer(c, ca) }) {
			return true
		}
	}
	return false
}

// ToTrust returns a cluster's state with the desired trust bundle and its current certificates.
func ToTrust(t *regions.Topology, cluster string, all []regions.ClusterState) regions.CertificatesState {
	return regions.CertificatesState{
		Trusted: Offered(t, cluster, all).Trusted, Chains: toldIn(all, cluster).Chains, Generation: GenerationOffered(t, cluster, all),
	}
}

// ToHandOn returns a cluster's state with the newly issued certificates and its current trust bundle.
func ToHandOn(t *regions.Topology, cluster string, all []regions.ClusterState) regions.CertificatesState {
	told := toldIn(all, cluster)
	return regions.CertificatesState{Trusted: told.Trusted, Chains: Offered(t, cluster, all).Chains, Generation: told.Generation}
}

// Forgets reports whether a cluster's trust bundle shrinks once all clusters use their newly issued certificates.
func Forgets(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	now := Offered(t, cluster, all)
	later := slices.Clone(all)
	for i, s := range later {
		if own := Offered(t, s.Cluster, all); own != nil {
			later[i].Certificates = &regions.CertificatesState{Trusted: own.Trusted, Chains: own.Chains, Brought: s.Certificates.Brought}
			later[i].Record.Trust.Unproven = ""
		}
	}
	return now != nil && Offered(t, cluster, later).Trusted != now.Trusted
}

// namesIssuer compares the issuer name and key identifier (RFC 5280, section 4.2.1.1), which is sufficient among trusted CAs.
func namesIssuer(c, ca *x509.Certificate) bool {
	if len(c.AuthorityKeyId) == 0 || len(ca.SubjectKeyId) == 0 {
		return c.CheckSignatureFrom(ca) == nil
	}
	return bytes.Equal(c.RawIssuer, ca.RawSubject) && bytes.Equal(c.AuthorityKeyId, ca.SubjectKeyId)
}

// keeping returns the trust bundle to use. Replicas that load it only at start keep an obsolete CA until a new one is added, because
// dropping it would restart them.
func keeping(t *regions.Topology, told *regions.CertificatesState, wanted string) string {
	if told != nil && TrustedAtStart(t) && covers(told.Trusted, wanted) {
		return told.Trusted
	}
	return wanted
}

// TrustsEnough reports whether a cluster's recorded trust bundle has every required CA. Extra CAs are allowed, because they may only just
// have become obsolete.
func TrustsEnough(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	told, offered := toldIn(all, cluster), Offered(t, cluster, all)
	return told != nil && offered != nil && !told.Gone && covers(told.Trusted, offered.Trusted)
}

// TrustedAtStart reports whether replicas need a restart to load a new trust bundle.
func TrustedAtStart(t *regions.Topology) bool {
	facts, _ := profiles.Of(t.Spec.Profile)
	return facts.Certificates.TrustedAtStart
}

func covers(whole, part string) bool {
	all := readable(whole)
	return !slices.ContainsFunc(readable(part), func(c *x509.Certificate) bool { return !contains(all, c) })
}

// toldIn returns the certificates and trust bundle that a cluster's replicas were given, or nil if they were not read.
func toldIn(all []regions.ClusterState, cluster string) *regions.CertificatesState {
	for _, s := range all {
		if s.Cluster == cluster {
			return s.Certificates
		}
	}
	return nil
}

// Lasts returns the first expiry and the latest NotBefore of a cluster's externally issued certificates. Until there are any, it uses the
// replicas' current ones.
func Lasts(t *regions.Topology, cluster string, all []regions.ClusterState) (first End, begins time.Time) {
	told := Offered(t, cluster, all)
	if told == nil || len(told.Chains) == 0 {
		told = toldIn(all, cluster)
	}
	if told == nil {
		return End{}, time.Time{}
	}
	for _, text := range told.Chains {
		if chain := readable(text); len(chain) > 0 && chain[0].NotBefore.After(begins) {
			begins = chain[0].NotBefore
		}
	}
	return FirstEnd([]regions.ClusterState{{Cluster: cluster, Certificates: told}}), begins
}

// FilledByOthers returns the Secrets that cert-manager may have written for a deployment in each cluster.
func FilledByOthers(t *regions.Topology) []string {
	var out []string
	for _, f := range issued(t) {
		if t.AsksCertManager() {
			out = append(out, regions.IssuedName(t.Metadata.Name, f.File), regions.FilledName(t.Metadata.Name, f.File))
		}
	}
	return out
}

// Waiting returns since when a renewed certificate has been waiting for distribution, or the zero time.
func Waiting(t *regions.Topology, state regions.ClusterState) time.Time {
	if !regions.HandsOn(t) {
		return time.Time{}
	}
	return Newer(state.Certificates)
}

// Newer returns since when cert-manager has had a newer certificate than the recorded one, or the zero time.
func Newer(told *regions.CertificatesState) time.Time {
	if told == nil {
		return time.Time{}
	}
	var since time.Time
	for file, renewed := range told.Renewed {
		chain := readable(told.Chains[file])
		if len(chain) > 0 && renewed.After(chain[0].NotBefore) && (since.IsZero() || renewed.Before(since)) {
			since = renewed
		}
	}
	return since
}
