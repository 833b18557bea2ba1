package certificates

import (
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// ExternallyIssued returns the certificates that the user or cert-manager issued for a cluster, or nil if they were not read. all holds
// the states of all clusters. cert-manager's issuers can have a different CA in each cluster, so every cluster trusts all of them.
func ExternallyIssued(t *regions.Topology, cluster string, all []regions.ClusterState) *regions.CertificatesState {
	own := externalSecretState(all, cluster)
	if own == nil || !t.UsesCertManager() {
		return own
	}
	return &regions.CertificatesState{Trusted: desiredTrustBundle(t, cluster, all), Chains: own.Chains}
}

// desiredTrustBundle returns the CAs of all clusters' issuers and of spec.tls.alsoTrust, as PEM.
func desiredTrustBundle(t *regions.Topology, cluster string, all []regions.ClusterState) string {
	bundle := []string{t.Spec.TLS.AlsoTrust}
	for _, c := range t.OrderedClusters() {
		if external := externalSecretState(all, c.Name); external != nil {
			bundle = append(bundle, external.Trusted)
		}
	}
	if regions.DistributesCertificates(t) {
		return bundleAvoidingRestart(t, recordedCertificates(all, cluster), Bundle(append(bundle, casInUse(t, all)...)...))
	}
	return Bundle(bundle...)
}

// ExternalGeneration returns a cluster's generation once its replicas use the externally issued certificates. It increases if the trust
// bundle changes.
func ExternalGeneration(t *regions.Topology, cluster string, all []regions.ClusterState) int {
	offered := ExternallyIssued(t, cluster, all)
	for _, s := range all {
		if recorded := s.Certificates; s.Cluster == cluster && recorded != nil {
			if offered != nil && recorded.Trusted != "" && recorded.Trusted != offered.Trusted {
				return recorded.Generation + rotationPhaseCount // like a full CA rotation, which restarts replicas where needed
			}
			return recorded.Generation
		}
	}
	return 0
}

// Bundle concatenates PEM certificates without duplicates.
func Bundle(texts ...string) string {
	var out strings.Builder
	seen := map[string]bool{}
	for _, text := range texts {
		parsed, err := regions.ParseCertificates([]byte(text))
		if err != nil {
			continue // the topology's PEM was validated; an invalid CA from cert-manager fails later as untrusted
		}
		for i, c := range parsed {
			if !seen[string(c.Raw)] {
				seen[string(c.Raw)] = true
				out.Write(Encode(parsed[i : i+1]))
			}
		}
	}
	return out.String()
}

// externalSecretState returns the externally issued content of a cluster's Secrets, or nil if it was not read.
func externalSecretState(all []regions.ClusterState, cluster string) *regions.CertificatesState {
	for _, s := range all {
		if s.Cluster == cluster && s.Certificates != nil {
			return s.Certificates.Provided
		}
	}
	return nil
}

// PendingFiles returns the certificate files that the external issuer has not yet issued for a cluster.
func PendingFiles(t *regions.Topology, cluster string, all []regions.ClusterState) []string {
	var out []string
	for _, f := range profileCertificates(t) {
		if own := externalSecretState(all, cluster); own != nil && own.Chains[f.File] == "" {
			out = append(out, f.File)
		}
	}
	return out
}

func profileCertificates(t *regions.Topology) []profiles.Certificate {
	facts := t.ProfileFacts()
	return facts.Certificates.Issued
}

// HasExternalChanges reports whether a cluster's replicas are not known to use the externally issued certificates and CAs, or would not
// get them on start.
func HasExternalChanges(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	return TrustChanged(t, cluster, all) || WasReissued(t, cluster, all)
}

// TrustChanged reports whether a cluster's desired trust bundle differs from the recorded one.
func TrustChanged(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	recorded, offered := recordedCertificates(all, cluster), ExternallyIssued(t, cluster, all)
	return offered != nil && (recorded.Trusted != offered.Trusted || recorded.IsMissing && t.UsesCertManager())
}

// WasReissued reports whether a cluster's externally issued certificates differ from the recorded ones.
func WasReissued(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	recorded, offered := recordedCertificates(all, cluster), ExternallyIssued(t, cluster, all)
	return offered != nil && (!maps.Equal(recorded.Chains, offered.Chains) || regions.DistributesCertificates(t) &&
		recorded.Unmounted != "")
}

// RequiredFromExternalIssuer returns the certificates that an external issuer must provide for each cluster. The issuer chooses the DNS
// names, but they must cover those that peers and clients connect to.
func RequiredFromExternalIssuer(t *regions.Topology) []Requirement {
	var out []Requirement
	for _, f := range profileCertificates(t) {
		want := Requirement{File: f.File, User: f.CommonName(normalizedDNSZone(t)), Server: f.Server, Client: f.Client}
		if f.Server {
			want.Addresses = []net.IP{net.IPv4(127, 0, 0, 1)}
		}
		for _, name := range f.Names {
			want.Names = append(want.Names, strings.ReplaceAll(name, "{zone}", normalizedDNSZone(t)))
		}
		out = append(out, want)
	}
	return out
}

// ValidateExternal returns one sentence for each problem with a cluster's externally issued certificates: missing files, missing DNS
// names, and clusters that would not trust them.
func ValidateExternal(t *regions.Topology, cluster string, all []regions.ClusterState, names []string, now time.Time) []string {
	c, found := t.ClusterByName(cluster)
	own := ExternallyIssued(t, cluster, all)
	if !found || own == nil {
		return nil
	}
	switch {
	case len(own.Chains) == 0:
		return []string{"certificate Secret " + regions.CertificatesName(t.Metadata.Name) + " does not exist"}
	case own.Trusted == "":
		return []string{"ca.crt is missing or empty"}
	}
	names = slices.Concat(names, []string{"localhost"}, ServiceDNSNames(t.Metadata.Name+"-public", c))
	var out []string
	for _, want := range RequiredFromExternalIssuer(t) {
		var advertised []string
		if want.Server {
			advertised = names
		}
		if why := filesFromState(own).DescribeProblem(want, advertised, now); why != "" {
			out = append(out, want.File+".crt "+why)
			continue
		}
		if why := externalSecretState(all, cluster).BadKeys[want.File]; why != "" {
			out = append(out, want.File+".key "+why)
			continue
		}
		out = append(out, crossClusterTrustProblems(t, cluster, *own, want, all, now)...)
	}
	return out
}

// crossClusterTrustProblems reports the clusters that would reject a certificate, with either their new or their current files. The
// current files are not checked with cert-manager, whose issuers can renew their CAs at any time.
func crossClusterTrustProblems(
	t *regions.Topology, cluster string, own regions.CertificatesState, want Requirement, all []regions.ClusterState, now time.Time,
) []string {
	const rotationHint = " yet. Keep both CAs in ca.crt until all clusters have new certificates. Run `quorate apply` after each change"
	var out []string
	for _, other := range all {
		peer := ExternallyIssued(t, other.Cluster, all)
		if other.Cluster == cluster || peer == nil || peer.Trusted == "" {
			continue
		}
		why := (ClusterFiles{peer.Trusted, own.Chains}).DescribeProblem(want, nil, now)
		if used := filesFromState(other.Certificates); why == "" && used.Trusted != "" && !t.UsesCertManager() {
			if why = (ClusterFiles{used.Trusted, own.Chains}).DescribeProblem(want, nil, now); why == "" {
				why = (ClusterFiles{own.Trusted, used.Chains}).DescribeProblem(want, nil, minTime(now, used.ExpiresAt(want.File)))
			}
			if strings.HasPrefix(why, IncompleteChain) {
				why = untrustedIssuer // each chain is complete, but the CA is being replaced
			}
			if why != "" {
				why += rotationHint
			}
		}
		if why != "" {
			out = append(out, want.File+".crt "+why+" (in "+other.Cluster+")")
		}
	}
	return out
}
