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

// network says where names lead. With manifests of the user's own that depends on who asks: the names of a cluster's DNS mean another
// pod, or none, in every other cluster.
type network struct {
	*Fleet
	starts map[launch]start
	// unlinked are the clusters whose DNS does not pass questions about the zone on to its name servers.
	unlinked map[string]bool
}

// launch is a replica with one of its pod templates.
type launch struct {
	id       regions.ReplicaID
	revision string
}

// start is how a pod starts its database. Only the host is known of one with the profile's manifests.
type start struct {
	startup.Start
	pod  string
	host string // under which it advertises itself
}

// setting returns what a flag says, or else the variable that stands for it; empty: neither is there.
func (s start) setting(flag, variable string) string {
	value, _ := s.Command.Value([]string{flag})
	return strings.ReplaceAll(cmp.Or(value, s.Variable(variable)), "{pod}", s.pod)
}

func (n *network) ownNames() bool { return n.topology.Spec.Base != "" }

// startOf reads a pod's command. If that does not tell the name, it is what the topology said when the template first ran.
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

// hostOf returns the name that a replica advertises; without a pod, the one that the topology gives it.
func (n *network) hostOf(id regions.ReplicaID) string {
	if p := n.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		return n.startOf(p).host
	}
	return planner.Host(n.topology, id)
}

// leadsTo returns the replica at which a name ends for the pods of a cluster; zero: none.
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

// completes tells whether the cluster's own DNS answers for what follows the name of a pod, with the help of the pods' search list.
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

// misled returns a member that a replica with a name would not find, or that would not find the replica.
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

// hostInURL finds the host in a URL, and in a flag that names a server.
var hostInURL = regexp.MustCompile(`(?:^--host=|://(?:\w+@)?)([^:/@]+):\d`)

// hostIn returns the first host in some words; empty: there is none.
func hostIn(words ...string) string {
	for _, word := range words {
		if m := hostInURL.FindStringSubmatch(word); m != nil {
			return m[1]
		}
	}
	return ""
}

// answering returns the replica that answers a command in another one, which need not dial itself; false: none does.
func (n *network) answering(id regions.ReplicaID, argv []string) (regions.ReplicaID, bool) {
	host := hostIn(argv...)
	if host == "" || host == "127.0.0.1" || host == n.hostOf(id) {
		return id, true
	}
	to := n.leadsTo(id.Cluster, host)
	return to, to.Cluster != "" && n.clusters[to.Cluster].pods[to.Pod()].runs()
}
