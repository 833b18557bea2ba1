package planner

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// The members of an adopted etcd may serve one certificate to clients and another to their peers, which also verify it on incoming
// connections. No profile command uses the peer port, so both certificates are read from TLS handshakes.

// loopbackAddress is the address at which a profile's commands reach their own replica.
const loopbackAddress = "127.0.0.1"

// peerCertificateRules are the requirements that a cluster's members place on certificates once they run the latest template.
type peerCertificateRules struct {
	start    startup.Invocation
	topology *regions.Topology
}

// peerRulesOfTemplate returns false unless the certificates of such a database come from the user's own manifests.
func peerRulesOfTemplate(t *regions.Topology, cluster string, template map[string]any) (peerCertificateRules, bool) {
	c, _ := t.ClusterByName(cluster)
	_, start, found := parseTLSStartup(c, template)
	return peerCertificateRules{start, t}, found && regions.HasRegionExpansion(t) && t.Spec.TLS.Mode == regions.TLSSecret
}

// verifiesPeers is false if the members generate their own peer certificates and accept any.
func (r peerCertificateRules) verifiesPeers() bool {
	return !r.start.IsSettingEnabled(r.start.Known.CommandLine.TLS.PeerAuth.Auto)
}

// verifiesPeerAddress reports whether a name in a connecting peer's certificate must resolve to that peer.
func (r peerCertificateRules) verifiesPeerAddress() bool {
	return r.verifiesPeers() && !slices.ContainsFunc(r.start.Known.CommandLine.TLS.PeerAuth.AnyAddress, r.start.IsSettingEnabled)
}

// certificateProblems returns one sentence per problem with a member's certificates. hosts are the names by which the member is reached.
func (r peerCertificateRules) certificateProblems(id regions.ReplicaID, cert UserCertificate, hosts ...string) []string {
	var out []string
	if missing := uncoveredHostnames(leafCertificate(cert.Served), append(slices.Clone(hosts), loopbackAddress)); missing != "" {
		out = append(out, fmt.Sprintf("the server certificate of %s is not valid for %s", id, missing))
	}
	peer := leafCertificate(cert.Peer)
	if peer == nil || !r.verifiesPeers() {
		return out
	}
	why := r.peerRejectionReason(id, peer)
	if missing := uncoveredHostnames(peer, hosts); missing != "" {
		why = "is not valid for " + missing
	}
	if why != "" {
		out = append(out, fmt.Sprintf("the peer certificate of %s %s", id, why))
	}
	return out
}

// uncoveredHostnames lists the names for which a certificate is not valid. It returns "" for a nil certificate.
func uncoveredHostnames(leaf *x509.Certificate, names []string) string {
	if leaf == nil {
		return ""
	}
	return texts.SafeLine(strings.Join(slices.DeleteFunc(slices.Compact(slices.Clone(names)), func(name string) bool {
		return leaf.VerifyHostname(name) == nil
	}), ", "))
}

// peerRejectionReason explains why members in other clusters would reject a peer that connects with this certificate.
func (r peerCertificateRules) peerRejectionReason(id regions.ReplicaID, leaf *x509.Certificate) string {
	cfg := r.start.Known.CommandLine.TLS.PeerAuth
	allows := func(flag string, matches func(string) bool) bool {
		list := r.start.FlagOrEnvValue(flag)
		return list == "" || strings.Contains(list, "$") || slices.ContainsFunc(strings.Split(list, ","), matches)
	}
	switch host := Hostname(r.topology, id); {
	case r.start.FlagOrEnvValue(cfg.Cert) != "" && r.verifiesPeerAddress():
		return "differs from its peer client certificate (" + cfg.Cert + "), so quorate cannot verify that the peer client certificate " +
			"is valid for " + host
	case r.start.FlagOrEnvValue(cfg.Cert) != "":
	case r.verifiesPeerAddress() && !slices.Contains(leaf.DNSNames, host):
		return "matches " + host + " only through a wildcard name, and members in other clusters reject wildcard matches"
	case !allows(cfg.Users, func(user string) bool { return user == leaf.Subject.CommonName }):
		return "has a common name that is not listed in " + cfg.Users
	case !allows(cfg.Names, func(name string) bool { return leaf.VerifyHostname(name) == nil }):
		return "is not valid for any hostname listed in " + cfg.Names
	}
	return ""
}

// describeRequiredNames lists the additional names that the certificates of a cluster's members need. running are its current replicas.
func (r peerCertificateRules) describeRequiredNames(cluster string, running []regions.ReplicaID) string {
	all := "*." + cluster + "." + r.topology.Spec.DNS.Zone
	text := fmt.Sprintf("the server certificate must be valid for %s and %s", all, loopbackAddress)
	switch {
	case !r.verifiesPeers():
		return text
	case !r.verifiesPeerAddress():
		return text + ", and the peer certificate for " + all
	}
	hosts := lists.Map(running, func(id regions.ReplicaID) string { return Hostname(r.topology, id) })
	for _, replica := range r.topology.Replicas() {
		if replica.ID.Cluster == cluster {
			hosts = append(hosts, Hostname(r.topology, replica.ID))
		}
	}
	return fmt.Sprintf("%s, and the peer certificate for %s. To use a wildcard name instead of this list, also set %s=true. With that "+
		"setting, members do not check which address a peer connects from", text,
		strings.Join(slices.Compact(slices.Sorted(slices.Values(hosts))), ", "), r.start.Known.CommandLine.TLS.PeerAuth.AnyAddress[0])
}

func (ps *planState) peerRulesOfCluster(s *targetCluster) (peerCertificateRules, bool) {
	if len(s.pools) == 0 {
		return peerCertificateRules{}, false
	}
	return peerRulesOfTemplate(ps.Topology, s.name, podTemplate(s.desiredStatefulSet(s.pools[0].name)))
}

// checkMemberCertificates refuses to rename a member whose certificates its peers would then reject. For new members it only notes the
// requirements, because their certificates can be read only when they join.
func checkMemberCertificates(ps *planState, b *planBuilder) {
	toCheck := ReplicasToCheckCertificates(ps.Input)
	for _, s := range ps.clusters {
		rules, found := ps.peerRulesOfCluster(s)
		if !found {
			continue
		}
		required := rules.describeRequiredNames(s.name, ExpectedReplicas(s.state))
		if slices.ContainsFunc(s.pools, func(p *pool) bool { return p.want > p.liveReplicas() }) {
			b.addNote("in " + s.name + ", " + required + ". Without these certificates, a new member is not promoted to voter")
		}
		for _, id := range toCheck {
			if id.Cluster == s.name {
				rules.refuseInvalidCertificate(b, id, ps.UserSecrets.Certificates[id], CurrentHostname(ps.Topology, s.state, id), required)
			}
		}
	}
}

func (r peerCertificateRules) refuseInvalidCertificate(b *planBuilder, id regions.ReplicaID, cert UserCertificate, host, required string) {
	if cert == (UserCertificate{}) {
		b.addNote("the certificates of " + id.String() + " were not checked against its new hostname; `quorate apply` checks them before " +
			"making changes")
	}
	if cert.ReadError != "" {
		b.addRefusal(Refusal{
			Code: "certificate-unseen", Cluster: id.Cluster,
			Message: "cannot read the certificates served by " + id.String() + ": " + texts.SafeLine(cert.ReadError),
			Hint:    "quorate reads them through the API server, which requires permission for pods/portforward (`quorate rbac`)",
		})
	}
	for _, why := range r.certificateProblems(id, cert, host, Hostname(r.topology, id)) {
		b.addRefusal(Refusal{
			Code: "certificate-names", Cluster: id.Cluster, Message: why,
			Hint: "in addition to their current names, " + required + ". Reissue the certificates from the same CA and update the " +
				"Secrets " +
				"that the pods mount. Members load the new certificates within about two minutes, without a restart",
		})
	}
}

// UsesUserCertificates reports whether a new member has certificates from the user's own manifests, to be checked with
// MemberCertificateProblem.
func UsesUserCertificates(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	_, found := peerRulesOfTemplate(t, state.Cluster, templateOfPod(state, pod))
	return found
}

// MemberCertificateProblem describes what is wrong with such a member's certificates and which names they need, or returns "".
func MemberCertificateProblem(t *regions.Topology, state regions.ClusterState, pod regions.PodState, cert UserCertificate) string {
	rules, _ := peerRulesOfTemplate(t, state.Cluster, templateOfPod(state, pod))
	problems := rules.certificateProblems(pod.ID, cert, Hostname(t, pod.ID))
	if len(problems) == 0 {
		return ""
	}
	return strings.Join(problems, "; ") + ". In " + state.Cluster + ", " + rules.describeRequiredNames(state.Cluster, nil)
}
