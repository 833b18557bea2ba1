package planner

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// The members of an etcd that others installed may show one certificate to clients, and another one to their peers, who also check it when
// such a member calls them. No command of the profile goes to the port for peers, so both are judged by what a handshake shows.

// loopback is the address at which the commands of a profile ask the replica in which they run.
const loopback = "127.0.0.1"

// memberRules is what the members of a cluster ask of certificates, once they run with the newest template.
type memberRules struct {
	start startup.Start
	t     *regions.Topology
}

// rulesOf reads them from a pod template. It reports false unless the user's own manifests bring the certificates of such a database.
func rulesOf(t *regions.Topology, cluster string, template map[string]any) (memberRules, bool) {
	c, _ := t.ClusterByName(cluster)
	_, start, found := startIn(c, template)
	return memberRules{start, t}, found && regions.Spreads(t) && t.Spec.TLS.Mode == regions.TLSSecret
}

// checksPeers is false if the members make certificates for their peers themselves, and take any.
func (r memberRules) checksPeers() bool {
	return !r.start.Turned(r.start.Known.Running.TLS.Callers.Auto)
}

// checksAddress reports whether a name in a caller's certificate has to lead to the caller.
func (r memberRules) checksAddress() bool {
	return r.checksPeers() && !slices.ContainsFunc(r.start.Known.Running.TLS.Callers.AnyAddress, r.start.Turned)
}

// unfit says what is wrong with the certificates that a member shows, one sentence each. hosts are the names by which it is reached.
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

// notFor lists the names for which a certificate does not hold. Nothing is known of one that was not seen.
func notFor(leaf *x509.Certificate, names []string) string {
	if leaf == nil {
		return ""
	}
	return regions.OneLine(strings.Join(slices.DeleteFunc(slices.Compact(slices.Clone(names)), func(name string) bool {
		return leaf.VerifyHostname(name) == nil
	}), ", "))
}

// refusedCaller says why members of other clusters would refuse a member that calls them with this certificate.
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

// needs says which names the certificates of a cluster's members need, beside those that they have. running are its present replicas.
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

// refuseMemberCertificates refuses to tell the members of a name under which they would not take one of them. It also says what those need
// that are still to come: only the step that lets one in can see its certificates.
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

// ShowsOwnCertificates reports whether a new member has certificates from the user's own manifests, which UnfitMember judges.
func ShowsOwnCertificates(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	_, found := rulesOf(t, state.Cluster, templateOf(state, pod))
	return found
}

// UnfitMember says what is wrong with the certificates that such a member shows, and what they need; empty: nothing.
func UnfitMember(t *regions.Topology, state regions.ClusterState, pod regions.PodState, own OwnCertificate) string {
	rules, _ := rulesOf(t, state.Cluster, templateOf(state, pod))
	unfit := rules.unfit(pod.ID, own, Host(t, pod.ID))
	if len(unfit) == 0 {
		return ""
	}
	return strings.Join(unfit, "; ") + ". In " + state.Cluster + ", " + rules.needs(state.Cluster, nil)
}
