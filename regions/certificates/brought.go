package certificates

import (
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// Offered returns the certificates that the user or cert-manager issued for a cluster, or nil if they were not read. all holds the states
// of all clusters. cert-manager's issuers can have a different CA in each cluster, so every cluster trusts all of them.
func Offered(t *regions.Topology, cluster string, all []regions.ClusterState) *regions.CertificatesState {
	own := broughtIn(all, cluster)
	if own == nil || !t.AsksCertManager() {
		return own
	}
	return &regions.CertificatesState{Trusted: trusts(t, cluster, all), Chains: own.Chains}
}

// trusts returns the CAs of all clusters' issuers and of spec.tls.alsoTrust, as PEM.
func trusts(t *regions.Topology, cluster string, all []regions.ClusterState) string {
	bundle := []string{t.Spec.TLS.AlsoTrust}
	for _, c := range t.OrderedClusters() {
		if theirs := broughtIn(all, c.Name); theirs != nil {
			bundle = append(bundle, theirs.Trusted)
		}
	}
	if regions.HandsOn(t) {
		return keeping(t, toldIn(all, cluster), Bundle(append(bundle, inUse(t, all)...)...))
	}
	return Bundle(bundle...)
}

// GenerationOffered returns a cluster's generation once its replicas use the externally issued certificates. It increases if the trust
// bundle changes.
func GenerationOffered(t *regions.Topology, cluster string, all []regions.ClusterState) int {
	offered := Offered(t, cluster, all)
	for _, s := range all {
		if told := s.Certificates; s.Cluster == cluster && told != nil {
			if offered != nil && told.Trusted != "" && told.Trusted != offered.Trusted {
				return told.Generation + moves // like a full CA rotation, which restarts replicas where needed
			}
			return told.Generation
		}
	}
	return 0
}

// Bundle concatenates PEM certificates without duplicates.
func Bundle(texts ...string) string {
	var out strings.Builder
	seen := map[string]bool{}
	for _, text := range texts {
		parsed, err := Parse([]byte(text))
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

// broughtIn returns the externally issued content of a cluster's Secrets, or nil if it was not read.
func broughtIn(all []regions.ClusterState, cluster string) *regions.CertificatesState {
	for _, s := range all {
		if s.Cluster == cluster && s.Certificates != nil {
			return s.Certificates.Brought
		}
	}
	return nil
}

// Awaited returns the certificate files that the external issuer has not yet issued for a cluster.
func Awaited(t *regions.Topology, cluster string, all []regions.ClusterState) []string {
	var out []string
	for _, f := range issued(t) {
		if own := broughtIn(all, cluster); own != nil && own.Chains[f.File] == "" {
			out = append(out, f.File)
		}
	}
	return out
}

func issued(t *regions.Topology) []profiles.Certificate {
	facts, _ := profiles.Of(t.Spec.Profile)
	return facts.Certificates.Issued
}

// Changed reports whether a cluster's replicas are not known to use the externally issued certificates and CAs, or would not get them on
// start.
func Changed(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	return TrustChanged(t, cluster, all) || IssuedAnew(t, cluster, all)
}

// TrustChanged reports whether a cluster's desired trust bundle differs from the recorded one.
func TrustChanged(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	told, offered := toldIn(all, cluster), Offered(t, cluster, all)
	return offered != nil && (told.Trusted != offered.Trusted || told.Gone && t.AsksCertManager())
}

// IssuedAnew reports whether a cluster's externally issued certificates differ from the recorded ones.
func IssuedAnew(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	told, offered := toldIn(all, cluster), Offered(t, cluster, all)
	return offered != nil && (!maps.Equal(told.Chains, offered.Chains) || regions.HandsOn(t) && told.Unmounted != "")
}

// OfOthers returns the certificates that an external issuer must provide for each cluster. The issuer chooses the DNS names, but they
// must cover those that peers and clients connect to.
func OfOthers(t *regions.Topology) []Wanted {
	var out []Wanted
	for _, f := range issued(t) {
		want := Wanted{File: f.File, User: f.User, Server: f.Server, Client: f.Client}
		if f.Server {
			want.Addresses = []net.IP{net.IPv4(127, 0, 0, 1)}
		}
		for _, name := range f.Names {
			want.Names = append(want.Names, strings.ReplaceAll(name, "{zone}", zone(t)))
		}
		out = append(out, want)
	}
	return out
}

// Unfit returns one sentence for each problem with a cluster's externally issued certificates: missing files, missing DNS names, and
// clusters that would not trust them.
func Unfit(t *regions.Topology, cluster string, all []regions.ClusterState, names []string, now time.Time) []string {
	c, found := t.ClusterByName(cluster)
	own := Offered(t, cluster, all)
	if !found || own == nil {
		return nil
	}
	switch {
	case len(own.Chains) == 0:
		return []string{"certificate Secret " + regions.CertificatesName(t.Metadata.Name) + " does not exist"}
	case own.Trusted == "":
		return []string{"ca.crt is missing or empty"}
	}
	names = slices.Concat(names, []string{"localhost"}, Service(t.Metadata.Name+"-public", c))
	var out []string
	for _, want := range OfOthers(t) {
		var dialled []string
		if want.Server {
			dialled = names
		}
		if why := filesOf(own).Problem(want, dialled, now); why != "" {
			out = append(out, want.File+".crt "+why)
			continue
		}
		if why := broughtIn(all, cluster).BadKeys[want.File]; why != "" {
			out = append(out, want.File+".key "+why)
			continue
		}
		out = append(out, refusedBetween(t, cluster, *own, want, all, now)...)
	}
	return out
}

// refusedBetween reports the clusters that would reject a certificate, with either their new or their current files. The current files
// are not checked with cert-manager, whose issuers can renew their CAs at any time.
func refusedBetween(
	t *regions.Topology, cluster string, own regions.CertificatesState, want Wanted, all []regions.ClusterState, now time.Time,
) []string {
	const yet = " yet. Keep both CAs in ca.crt until all clusters have new certificates. Run `quorate apply` after each change"
	var out []string
	for _, other := range all {
		theirs := Offered(t, other.Cluster, all)
		if other.Cluster == cluster || theirs == nil || theirs.Trusted == "" {
			continue
		}
		why := (Held{theirs.Trusted, own.Chains}).Problem(want, nil, now)
		if used := filesOf(other.Certificates); why == "" && used.Trusted != "" && !t.AsksCertManager() {
			if why = (Held{used.Trusted, own.Chains}).Problem(want, nil, now); why == "" {
				why = (Held{own.Trusted, used.Chains}).Problem(want, nil, earlier(now, used.Ends(want.File)))
			}
			if strings.HasPrefix(why, IncompleteChain) {
				why = untrustedIssuer // each chain is complete, but the CA is being replaced
			}
			if why != "" {
				why += yet
			}
		}
		if why != "" {
			out = append(out, want.File+".crt "+why+" (in "+other.Cluster+")")
		}
	}
	return out
}
