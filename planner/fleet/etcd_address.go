package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (d *etcd) peerScheme(id regions.ReplicaID) string {
	p := d.clusters[id.Cluster].pods[id.Pod()]
	switch {
	case p == nil:
	case d.network.ownNames() && strings.HasPrefix(d.network.startOf(p).setting("--listen-peer-urls", "ETCD_LISTEN_PEER_URLS"), "https:"),
		strings.Contains(fmt.Sprint(p.templateNamed(p.revision)), "--listen-peer-urls=https:"):
		return "https"
	}
	return "http"
}

// understands reports whether the command's TLS flags match the member. A member without certificates has none for its client, and a
// member with certificates rejects a client without one.
func (d *etcd) understands(id regions.ReplicaID, argv []string) bool {
	p := d.clusters[id.Cluster].pods[id.Pod()]
	with := slices.ContainsFunc(argv, func(arg string) bool { return strings.HasPrefix(arg, "--cacert=") })
	if with && d.network.ownNames() { // any Secret may hold them
		return d.peerScheme(id) == "https" || d.topology.Secure()
	}
	if with {
		return p != nil && p.mounts(regions.CertificatesName(d.topology.Metadata.Name))
	}
	return d.peerScheme(id) == "http"
}

// meet checks that the members can reach each other. One member with a wrong registered peer URL can still dial the others, but two such
// members never connect.
func (d *etcd) meet() {
	var lost []string
	for _, other := range d.upIDs() {
		e := d.roll.of(other)
		if d.sought[other] != d.peerScheme(other) || e != nil && e.host != d.network.hostOf(other) {
			lost = append(lost, other.String())
		}
		if e != nil {
			d.checkFound(other, e.host)
		}
	}
	if len(lost) > 1 {
		d.violation("%s cannot reach each other", strings.Join(lost, " and "))
	}
}

// updateMember simulates `member update`. Until then, a member keeps the peer URL that it was bootstrapped or added with.
func (d *etcd) updateMember(e *entry, flag string) rollout.ExecResult {
	address, found := strings.CutPrefix(flag, "--peer-urls=")
	if !found {
		return refusal(errNotFound)
	}
	d.sought[e.replica], _, _ = strings.Cut(address, "://")
	e.host = hostIn(address)
	d.logf("%s is looked for at %s", e.replica, address)
	d.meet()
	return rollout.ExecResult{Stdout: "Member " + e.hex() + " updated in cluster " + etcdID + "\n"}
}

func peerURL(scheme, host string) string { return scheme + "://" + host + ":2380" }

func clientURL(e *entry) string { return "http://" + e.client + ":2379" }

// publish publishes a starting member's name and client URL (etcdserver/server.go, publishV3).
func (d *etcd) publish(p *pod) {
	own, start := p.disk.data, d.network.startOf(p)
	own.name = cmp.Or(start.setting("--name", "ETCD_NAME"), regions.MemberName(p.id))
	if own.client = hostIn(start.setting("--advertise-client-urls", "ETCD_ADVERTISE_CLIENT_URLS")); !resolvable(own.client) {
		own.client = start.host
	}
}

// resolvable reports whether a host is known before its pod runs.
func resolvable(host string) bool { return host != "" && !strings.Contains(host, "$") }

// saysTwice reports whether a flag is also set as an environment variable, which is fatal (pkg/flags/flag.go, verifyEnv).
func (d *etcd) saysTwice(p *pod) bool {
	start := d.network.startOf(p)
	return slices.ContainsFunc(start.Command, func(word string) bool {
		flag, _, _ := strings.Cut(word, "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		return isFlag && start.Variable("ETCD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))) != ""
	})
}
