package planner

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// The members of an adopted etcd may serve one certificate to clients and another to their peers, which also verify it on incoming
// connections. No profile command uses the peer port, so both certificates are read from TLS handshakes.

// loopback is the address at which a profile's commands reach their own replica.
const loopback = "127.0.0.1"

// memberRules are the requirements that a cluster's members place on certificates once they run the latest template.
type memberRules struct {
	start startup.Start
	t     *regions.Topology
}

// rulesOf returns false unless the certificates of such a database come from the user's own manifests.
func rulesOf(t *regions.Topology, cluster string, template map[string]any) (memberRules, bool) {
	c, _ := t.ClusterByName(cluster)
	_, start, found := startIn(c, template)
	return memberRules{start, t}, found && regions.Spreads(t) && t.Spec.TLS.Mode == regions.TLSSecret
}

// checksPeers is false if the members generate their own peer certificates and accept any.
func (r memberRules) checksPeers() bool {
	return !r.start.Turned(r.start.Known.Running.TLS.Callers.Auto)
}

// checksAddress reports whether a name in a connecting peer's certificate must resolve to that peer.
func (r memberRules) checksAddress() bool {
	return r.checksPeers() && !slices.ContainsFunc(r.start.Known.Running.TLS.Callers.AnyAddress, r.start.Turned)
}

// unfit returns one sentence per problem with a member's certificates. hosts are the names by which the member is reached.
func (r memberRules) unfit(id regions.ReplicaID, own OwnCertificate, hosts ...string) []string {
	var out []string
	if lacks := notFor(leafOf(own.Shown), append(slices.Clone(hosts), loopback)); lacks != "" {
		out = append(out, fmt.Sprintf("the server certificate of %s is not valid for %s", id, lacks))
	}
	peer := leafOf(own.Peer)
	if peer == nil || !r.checksPeers() {
		return out
	}
	why := r.refusedCaller(id, peer)
	if lacks := notFor(peer, hosts); lacks != "" {
		why = "is not valid for " + lacks
	}
	if why != "" {
		out = append(out, fmt.Sprintf("the peer certificate of %s %s", id, why))
	}
	return out
}

// notFor lists the names for which a certificate is not valid. It returns "" for a nil certificate.
func notFor(leaf *x509.Certificate, names []string) string {
	if leaf == nil {
		return ""
	}
	return regions.OneLine(strings.Join(slices.DeleteFunc(slices.Compact(slices.Clone(names)), func(name string) bool {
		return leaf.VerifyHostname(name) == nil
	}), ", "))
}

// refusedCaller explains why members in other clusters would reject a peer that connects with this certificate.
func (r memberRules) refusedCaller(id regions.ReplicaID, leaf *x509.Certificate) string {
	how := r.start.Known.Running.TLS.Callers
	allows := func(flag string, such func(string) bool) bool {
		list := r.start.Given(flag)
		return list == "" || strings.Contains(list, "$") || slices.ContainsFunc(strings.Split(list, ","), such)
	}
	switch host := Host(r.t, id); {
	case r.start.Given(how.Cert) != "" && r.checksAddress():
		return "differs from its peer client certificate (" + how.Cert + "), so quorate cannot verify that the peer client certificate " +
			"is valid for " + host
	case r.start.Given(how.Cert) != "":
	case r.checksAddress() && !slices.Contains(leaf.DNSNames, host):
		return "matches " + host + " only through a wildcard name, and members in other clusters reject wildcard matches"
	case !allows(how.Users, func(user string) bool { return user == leaf.Subject.CommonName }):
		return "has a common name that is not listed in " + how.Users
	case !allows(how.Names, func(name string) bool { return leaf.VerifyHostname(name) == nil }):
		return "is not valid for any hostname listed in " + how.Names
	}
	return ""
}

// needs lists the additional names that the certificates of a cluster's members need. running are its current replicas.
func (r memberRules) needs(cluster string, running []regions.ReplicaID) string {
	all := "*." + cluster + "." + r.t.Spec.DNS.Zone
	text := fmt.Sprintf("the server certificate must be valid for %s and %s", all, loopback)
	switch {
	case !r.checksPeers():
		return text
	case !r.checksAddress():
		return text + ", and the peer certificate for " + all
	}
	var hosts []string
	for _, id := range running {
		hosts = append(hosts, Host(r.t, id))
	}
	for _, replica := range r.t.Replicas() {
		if replica.ID.Cluster == cluster {
			hosts = append(hosts, Host(r.t, replica.ID))
		}
	}
	return fmt.Sprintf("%s, and the peer certificate for %s. A peer certificate with a wildcard name requires %s=true. With that "+
		"setting, members do not check which address a peer connects from", text,
		strings.Join(slices.Compact(slices.Sorted(slices.Values(hosts))), ", "), r.start.Known.Running.TLS.Callers.AnyAddress[0])
}

func (pic *picture) peerRulesOfCluster(s *site) (memberRules, bool) {
	if len(s.pools) == 0 {
		return memberRules{}, false
	}
	return rulesOf(pic.Topology, s.name, podTemplate(s.desiredSet(s.pools[0].name)))
}

// refuseMemberCertificates refuses to rename a member whose certificates its peers would then reject. For new members it only notes the
// requirements, because their certificates can be read only when they join.
func refuseMemberCertificates(pic *picture, d *draft) {
	asked := CertificatesAsks(pic.Input)
	for _, s := range pic.sites {
		rules, found := pic.peerRulesOfCluster(s)
		if !found {
			continue
		}
		needs := rules.needs(s.name, Expected(s.state))
		if slices.ContainsFunc(s.pools, func(p *pool) bool { return p.want > p.replicas() }) {
			d.note("in " + s.name + ", " + needs + ". Without these certificates, a new member is not promoted to voter")
		}
		for _, id := range asked {
			if id.Cluster == s.name {
				rules.refuse(d, id, pic.OwnSecrets.Certificates[id], HostNow(pic.Topology, s.state, id), needs)
			}
		}
	}
}

func (r memberRules) refuse(d *draft, id regions.ReplicaID, own OwnCertificate, now, needs string) {
	if own == (OwnCertificate{}) {
		d.note("the certificates of " + id.String() + " were not checked against its new hostname; `quorate apply` checks them before " +
			"making changes")
	}
	if own.Unseen != "" {
		d.refuse(Refusal{
			Code: "certificate-unseen", Cluster: id.Cluster,
			Message: "cannot read the certificates served by " + id.String() + ": " + regions.OneLine(own.Unseen),
			Hint:    "quorate reads them through the API server, which requires permission for pods/portforward (`quorate rbac`)",
		})
	}
	for _, why := range r.unfit(id, own, now, Host(r.t, id)) {
		d.refuse(Refusal{
			Code: "certificate-names", Cluster: id.Cluster, Message: why,
			Hint: "in addition to their current names, " + needs + ". Reissue the certificates from the same CA and update the Secrets " +
				"that the pods mount. Members load the new certificates within about two minutes, without a restart",
		})
	}
}

// ShowsOwnCertificates reports whether a new member has certificates from the user's own manifests, to be checked with
// MemberCertificateProblem.
func ShowsOwnCertificates(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	_, found := rulesOf(t, state.Cluster, templateOf(state, pod))
	return found
}

// UnfitMember describes what is wrong with such a member's certificates and which names they need, or returns "".
func UnfitMember(t *regions.Topology, state regions.ClusterState, pod regions.PodState, own OwnCertificate) string {
	rules, _ := rulesOf(t, state.Cluster, templateOf(state, pod))
	unfit := rules.unfit(pod.ID, own, Host(t, pod.ID))
	if len(unfit) == 0 {
		return ""
	}
	return strings.Join(unfit, "; ") + ". In " + state.Cluster + ", " + rules.needs(state.Cluster, nil)
}
