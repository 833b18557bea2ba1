package simulator

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (d *fakeEtcd) listenPeerScheme(id regions.ReplicaID) string {
	p := d.sim.clusters[id.Cluster].pods[id.Pod()]
	switch {
	case p == nil:
	case d.sim.network.usesUserManifests() && strings.HasPrefix(d.sim.network.startupConfigOf(p).flagOrEnv("--listen-peer-urls",
		"ETCD_LISTEN_PEER_URLS"), "https:"),
		strings.Contains(p.printedTemplate(), "--listen-peer-urls=https:"):
		return "https"
	}
	return "http"
}

// acceptsClientTLS reports whether the command's TLS flags match the member. A member without certificates has none for its client, and a
// member with certificates rejects a client without one.
func (d *fakeEtcd) acceptsClientTLS(id regions.ReplicaID, argv []string) bool {
	p := d.sim.clusters[id.Cluster].pods[id.Pod()]
	usesTLS := slices.ContainsFunc(argv, func(arg string) bool { return strings.HasPrefix(arg, "--cacert=") })
	if usesTLS && d.sim.network.usesUserManifests() { // any Secret may hold them
		return d.listenPeerScheme(id) == "https" || d.sim.topology.Secure()
	}
	if usesTLS {
		return p != nil && p.mountsSecret(regions.CertificatesName(d.sim.topology.Metadata.Name))
	}
	return d.listenPeerScheme(id) == "http"
}

// checkPeerConnectivity checks that the members can reach each other. One member with a wrong registered peer URL can still dial the
// others, but two such members never connect.
func (d *fakeEtcd) checkPeerConnectivity() {
	var misregistered []string
	for _, other := range d.upReplicas() {
		e := d.members.byReplica(other)
		if d.peerSchemes[other] != d.listenPeerScheme(other) || e != nil && e.peerHost != d.sim.network.advertisedHost(other) {
			misregistered = append(misregistered, other.String())
		}
		if e != nil {
			d.sim.checkPeersResolve(other, e.peerHost)
		}
	}
	if len(misregistered) > 1 {
		d.sim.reportViolation("%s cannot reach each other", strings.Join(misregistered, " and "))
	}
}

// updatePeerURL simulates `member update`. Until then, a member keeps the peer URL that it was bootstrapped or added with.
func (d *fakeEtcd) updatePeerURL(e *databaseMember, flag string) rollout.ExecResult {
	address, found := strings.CutPrefix(flag, "--peer-urls=")
	if !found {
		return etcdErrorResult(errMemberNotFound)
	}
	d.peerSchemes[e.replica], _, _ = strings.Cut(address, "://")
	e.peerHost = parseFirstHost(address)
	d.sim.logf("%s is looked for at %s", e.replica, address)
	d.checkPeerConnectivity()
	return rollout.ExecResult{Stdout: "Member " + e.hexID() + " updated in cluster " + d.id + "\n"}
}

func peerURL(scheme, host string) string { return scheme + "://" + host + ":2380" }

func clientURL(e *databaseMember) string { return "http://" + e.clientHost + ":2379" }

// publishAttributes publishes a starting member's name and client URL (etcdserver/server.go, publishV3).
func (d *fakeEtcd) publishAttributes(p *fakePod) {
	member, start := p.dataVolume.member, d.sim.network.startupConfigOf(p)
	member.name = cmp.Or(start.flagOrEnv("--name", "ETCD_NAME"), regions.MemberName(p.id))
	if member.clientHost = parseFirstHost(start.flagOrEnv("--advertise-client-urls",
		"ETCD_ADVERTISE_CLIENT_URLS")); !isLiteralHost(member.clientHost) {
		member.clientHost = start.host
	}
}

// isLiteralHost reports whether a host is known before its pod runs.
func isLiteralHost(host string) bool { return host != "" && !strings.Contains(host, "$") }

// hasFlagEnvConflict reports whether a flag is also set as an environment variable, which is fatal (pkg/flags/flag.go, verifyEnv).
func (d *fakeEtcd) hasFlagEnvConflict(p *fakePod) bool {
	start := d.sim.network.startupConfigOf(p)
	return slices.ContainsFunc(start.Command, func(word string) bool {
		flag, _, _ := strings.Cut(word, "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		return isFlag && start.EnvValue("ETCD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))) != ""
	})
}
