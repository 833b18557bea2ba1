package fleet

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// network simulates DNS resolution. With the user's own manifests the result depends on the client's cluster: a cluster-local name
// resolves to a different pod, or to none, in other clusters.
type network struct {
	*Fleet
	starts map[launch]start
	// noStubDomain has the clusters whose DNS does not forward queries for the DNS zone.
	unlinked map[string]bool
}

type launch struct {
	id       regions.ReplicaID
	revision string
}

// start describes how a pod starts its database. With the profile's manifests, only host is set.
type start struct {
	startup.Start
	pod  string
	host string // the advertised host
}

// setting returns the value of a flag, or else of its environment variable, or "" if neither is set.
func (s start) setting(flag, variable string) string {
	value, _ := s.Command.Value([]string{flag})
	return strings.ReplaceAll(cmp.Or(value, s.Variable(variable)), "{pod}", s.pod)
}

func (n *network) ownNames() bool { return n.topology.Spec.Base != "" }

// startOf parses a pod's command. If the command has no advertised host, the host comes from the topology at the time the revision first
// ran.
func (n *network) startOf(p *pod) start {
	if !n.ownNames() {
		return start{host: planner.Host(n.topology, p.id)}
	}
	key := launch{p.id, p.revision}
	if known, found := n.starts[key]; found {
		return known
	}
	out, c := start{pod: p.id.Pod(), host: planner.Host(n.topology, p.id)}, p.declared()
	if pods, err := startup.Of(p.templateNamed(p.revision), p.service(), c.Namespace, c.DNSDomain()); err == nil {
		out.Start, _ = pods.Start()
		if all := pods.Advertised(); len(all) == 1 {
			out.host = strings.ReplaceAll(all[0].Host, "{pod}", out.pod)
		}
	}
	n.starts[key] = out
	return out
}

// hostOf falls back to the host in the topology if the replica has no pod.
func (n *network) hostOf(id regions.ReplicaID) string {
	if p := n.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		return n.startOf(p).host
	}
	return planner.Host(n.topology, id)
}

// leadsTo returns the replica that host resolves to in cluster from, or the zero value.
func (n *network) leadsTo(from, host string) regions.ReplicaID {
	name, rest, _ := strings.Cut(host, ".")
	if strings.HasSuffix(host, "."+n.topology.Spec.DNS.Zone) {
		return n.inZone(from, host)
	}
	if n.clusters[from].completes(rest) {
		return replicaNamed(name + "." + from)
	}
	for _, cluster := range n.inhabited() {
		if p := n.clusters[cluster].pods[name]; p != nil && n.startOf(p).host == host {
			return p.id
		}
	}
	return regions.ReplicaID{}
}

// completes reports whether cluster DNS resolves the suffix after a pod name, using the pods' search list.
func (c *cluster) completes(rest string) bool {
	_, place, _ := strings.Cut(rest, ".")
	return place == "" || strings.HasPrefix(c.declared().Namespace+".svc."+c.declared().DNSDomain()+".", place+".")
}

func (n *network) inZone(from, host string) regions.ReplicaID {
	zone := n.topology.Spec.DNS.Zone
	if n.unlinked[from] {
		return regions.ReplicaID{}
	}
	if id := replicaNamed(strings.TrimSuffix(host, "."+zone)); id.Cluster != "" && n.clusters[id.Cluster] != nil {
		return id
	}
	for slot, id := range regions.Slots(n.topology, regions.RecordedSlots(n.states())) {
		if dns.SlotName(zone, slot) == host+"." {
			return id
		}
	}
	return regions.ReplicaID{}
}

// misled returns a member that the replica could not reach, or that could not reach the replica at host.
func (n *network) misled(id regions.ReplicaID, host string) (regions.ReplicaID, bool) {
	if !n.ownNames() {
		return regions.ReplicaID{}, false
	}
	others := n.database.roll.present()
	at := slices.IndexFunc(others, func(e *entry) bool {
		if e.replica == id || !n.database.lives(e) {
			return false
		}
		return n.leadsTo(id.Cluster, e.host) != e.replica || n.leadsTo(e.replica.Cluster, host) != id
	})
	if at < 0 {
		return regions.ReplicaID{}, false
	}
	return others[at].replica, true
}

// hostInURL matches the host in a URL or a --host flag.
var hostInURL = regexp.MustCompile(`(?:^--host=|://(?:\w+@)?)([^:/@]+):\d`)

// hostIn returns "" if no word contains a host.
func hostIn(words ...string) string {
	for _, word := range words {
		if m := hostInURL.FindStringSubmatch(word); m != nil {
			return m[1]
		}
	}
	return ""
}

// answering returns the replica that a command run in replica id connects to, or false if that replica is not reachable.
func (n *network) answering(id regions.ReplicaID, argv []string) (regions.ReplicaID, bool) {
	host := hostIn(argv...)
	if host == "" || host == "127.0.0.1" || host == n.hostOf(id) {
		return id, true
	}
	to := n.leadsTo(id.Cluster, host)
	return to, to.Cluster != "" && n.clusters[to.Cluster].pods[to.Pod()].runs()
}
