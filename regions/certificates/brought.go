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

// Offered returns what others than quorate, which are people or cert-manager, issued for the replicas of a cluster; nil if
// nobody looked. all are the states of all clusters. cert-manager has an issuer in each cluster, and their authorities may
// differ, so all of them are trusted everywhere.
func Offered(t *regions.Topology, cluster string, all []regions.ClusterState) *regions.CertificatesState {
	own := broughtIn(all, cluster)
	if own == nil || !t.AsksCertManager() {
		return own
	}
	return &regions.CertificatesState{Trusted: trusts(t, cluster, all), Chains: own.Chains}
}

// trusts returns the authorities that the replicas of a cluster are to trust, as PEM: those of the issuers of all clusters,
// and those that the topology adds.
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

// GenerationOffered returns the generation of a cluster's certificates once its replicas have what others issued. It is a
// higher one if they will trust other authorities than now.
func GenerationOffered(t *regions.Topology, cluster string, all []regions.ClusterState) int {
	offered := Offered(t, cluster, all)
	for _, s := range all {
		if told := s.Certificates; s.Cluster == cluster && told != nil {
			if offered != nil && told.Trusted != "" && told.Trusted != offered.Trusted {
				return told.Generation + moves // as if an authority was replaced: that restarts the replicas that need it
			}
			return told.Generation
		}
	}
	return 0
}

// Bundle returns the certificates of several PEM texts, each once.
func Bundle(texts ...string) string {
	var out strings.Builder
	seen := map[string]bool{}
	for _, text := range texts {
		parsed, err := Parse([]byte(text))
		if err != nil {
			continue // the topology's was checked; what cert-manager wrote is then missed by those who should trust it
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

// broughtIn returns what a cluster's Secrets contain that others issued; nil if nobody looked.
func broughtIn(all []regions.ClusterState, cluster string) *regions.CertificatesState {
	for _, s := range all {
		if s.Cluster == cluster && s.Certificates != nil {
			return s.Certificates.Brought
		}
	}
	return nil
}

// Awaited returns the files that others have not issued for a cluster yet.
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

// Changed tells whether others issued something for a cluster that its replicas are not known to use, or would not get when they start.
func Changed(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	return TrustChanged(t, cluster, all) || IssuedAnew(t, cluster, all)
}

// TrustChanged tells whether the replicas of a cluster are to trust other authorities than they are known to trust.
func TrustChanged(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	told, offered := toldIn(all, cluster), Offered(t, cluster, all)
	return offered != nil && (told.Trusted != offered.Trusted || told.Gone && t.AsksCertManager())
}

// IssuedAnew tells whether others issued other certificates for a cluster than its replicas are known to have.
func IssuedAnew(t *regions.Topology, cluster string, all []regions.ClusterState) bool {
	told, offered := toldIn(all, cluster), Offered(t, cluster, all)
	return offered != nil && (!maps.Equal(told.Chains, offered.Chains) || regions.HandsOn(t) && told.Unmounted != "")
}

// OfOthers returns the certificates that others have to issue for a cluster. It is up to the issuer which names are in
// them, as long as those that are dialled are among them.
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

// Unfit says what is wrong with the certificates that others issued for a cluster, one sentence each: files that are
// missing, names of its replicas that are not in them, and clusters whose replicas would not accept them.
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

// refusedBetween says between which clusters' replicas a certificate would be refused, both with what was brought there and
// with what they use until they have that. cert-manager's issuers may renew their authorities by themselves, which no plan
// can prevent.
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
