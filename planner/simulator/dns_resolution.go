package simulator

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

// fakeNetwork simulates DNS resolution. With the user's own manifests the result depends on the client's cluster: a cluster-local name
// resolves to a different pod, or to none, in other clusters.
type fakeNetwork struct {
	sim            *Simulator
	startupConfigs map[replicaRevision]startupConfig
	// noStubDomain has the clusters whose DNS does not forward queries for the DNS zone.
	noStubDomain map[string]bool
}

type replicaRevision struct {
	id       regions.ReplicaID
	revision string
}

// startupConfig describes how a pod starts its database. With the profile's manifests, only host is set.
type startupConfig struct {
	startup.Invocation
	pod  string
	host string // the advertised host
}

// flagOrEnv returns the value of a flag, or else of its environment variable, or "" if neither is set.
func (s startupConfig) flagOrEnv(flag, variable string) string {
	value, _ := s.Command.FlagValue([]string{flag})
	return strings.ReplaceAll(cmp.Or(value, s.EnvValue(variable)), "{pod}", s.pod)
}

func (n *fakeNetwork) usesUserManifests() bool { return n.sim.topology.Spec.Base != "" }

// startupConfigOf parses a pod's command. If the command has no advertised host, the host comes from the topology at the time the
// revision first ran.
func (n *fakeNetwork) startupConfigOf(p *fakePod) startupConfig {
	if !n.usesUserManifests() {
		return startupConfig{host: planner.Hostname(n.sim.topology, p.id)}
	}
	key := replicaRevision{p.id, p.revision}
	if known, found := n.startupConfigs[key]; found {
		return known
	}
	out, c := startupConfig{pod: p.id.Pod(), host: planner.Hostname(n.sim.topology, p.id)}, p.clusterSpec()
	if pods, err := startup.ParsePodTemplate(p.revisionTemplate(p.revision), p.serviceName(), c.Namespace, c.DNSDomain()); err == nil {
		out.Invocation, _ = pods.FindInvocation()
		if all := pods.AdvertisedAddresses(); len(all) == 1 {
			out.host = strings.ReplaceAll(all[0].Host, "{pod}", out.pod)
		}
	}
	n.startupConfigs[key] = out
	return out
}

// advertisedHost falls back to the host in the topology if the replica has no pod.
func (n *fakeNetwork) advertisedHost(id regions.ReplicaID) string {
	if p := n.sim.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		return n.startupConfigOf(p).host
	}
	return planner.Hostname(n.sim.topology, id)
}

// resolveHost returns the replica that host resolves to in cluster from, or the zero value.
func (n *fakeNetwork) resolveHost(from, host string) regions.ReplicaID {
	name, rest, _ := strings.Cut(host, ".")
	if strings.HasSuffix(host, "."+n.sim.topology.Spec.DNS.Zone) {
		return n.resolveInDNSZone(from, host)
	}
	if n.sim.clusters[from].resolvesLocally(rest) {
		return parseMemberName(name + "." + from)
	}
	for _, cluster := range n.sim.clusterNamesWithRemoved() {
		if p := n.sim.clusters[cluster].pods[name]; p != nil && n.startupConfigOf(p).host == host {
			return p.id
		}
	}
	return regions.ReplicaID{}
}

// resolvesLocally reports whether cluster DNS resolves the suffix after a pod name, using the pods' search list.
func (c *fakeCluster) resolvesLocally(rest string) bool {
	_, domain, _ := strings.Cut(rest, ".")
	return domain == "" || strings.HasPrefix(c.clusterSpec().Namespace+".svc."+c.clusterSpec().DNSDomain()+".", domain+".")
}

func (n *fakeNetwork) resolveInDNSZone(from, host string) regions.ReplicaID {
	zone := n.sim.topology.Spec.DNS.Zone
	if n.noStubDomain[from] {
		return regions.ReplicaID{}
	}
	if id := parseMemberName(strings.TrimSuffix(host, "."+zone)); id.Cluster != "" && n.sim.clusters[id.Cluster] != nil {
		return id
	}
	for seed, id := range regions.AssignSeeds(n.sim.topology, regions.RecordedSeeds(n.sim.clusterStates())) {
		if dns.SeedName(zone, seed) == host+"." {
			return id
		}
	}
	return regions.ReplicaID{}
}

// findUnreachablePeer returns a member that the replica could not reach, or that could not reach the replica at host.
func (n *fakeNetwork) findUnreachablePeer(id regions.ReplicaID, host string) (regions.ReplicaID, bool) {
	if !n.usesUserManifests() {
		return regions.ReplicaID{}, false
	}
	others := n.sim.database.members.currentMembers()
	at := slices.IndexFunc(others, func(e *databaseMember) bool {
		if e.replica == id || !n.sim.database.isMemberLive(e) {
			return false
		}
		return n.resolveHost(id.Cluster, e.peerHost) != e.replica || n.resolveHost(e.replica.Cluster, host) != id
	})
	if at < 0 {
		return regions.ReplicaID{}, false
	}
	return others[at].replica, true
}

// hostPattern matches the host in a URL or a --host flag.
var hostPattern = regexp.MustCompile(`(?:^--host=|://(?:\w+@)?)([^:/@]+):\d`)

// parseFirstHost returns "" if no word contains a host.
func parseFirstHost(words ...string) string {
	for _, word := range words {
		if !strings.HasPrefix(word, "--host=") && !strings.Contains(word, "://") {
			continue // much faster than the pattern on long SQL statements
		}
		if m := hostPattern.FindStringSubmatch(word); m != nil {
			return m[1]
		}
	}
	return ""
}

// commandTarget returns the replica that a command run in replica id connects to, or false if that replica is not reachable.
func (n *fakeNetwork) commandTarget(id regions.ReplicaID, argv []string) (regions.ReplicaID, bool) {
	host := parseFirstHost(argv...)
	if host == "" || host == "127.0.0.1" || host == n.advertisedHost(id) {
		return id, true
	}
	to := n.resolveHost(id.Cluster, host)
	return to, to.Cluster != "" && n.sim.clusters[to.Cluster].pods[to.Pod()].canExec() && n.canOpenConnection(id.Cluster, to)
}
