package netcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

// spareHostPort is the port of a probe pod in the host network while replicas hold the database's ports. It is below the default ranges
// of node ports and ephemeral ports.
const spareHostPort = 29257

// DatabasePorts returns the ports that other clusters connect to: those of the load balancers, or else those of the containers.
func DatabasePorts(t *regions.Topology, c regions.Cluster, objects []map[string]any) []int {
	if listed := t.LoadBalancerOf(c).Ports; t.UsesLoadBalancers() && len(listed) > 0 {
		return listed
	}
	return preflight.Ports(objects)
}

func (p *networkProber) databasePorts(cluster string) []int {
	c, _ := p.Topology.ClusterByName(cluster)
	return DatabasePorts(p.Topology, c, p.Desired[cluster])
}

// portsOf omits the ports that only the members open, if the replica is a read replica.
func (p *networkProber) portsOf(id regions.ReplicaID) []int {
	ports := p.databasePorts(id.Cluster)
	if !p.Topology.IsReadPool(id.Pool) {
		return ports
	}
	own := preflight.Ports(lists.Filter(p.Desired[id.Cluster], func(object map[string]any) bool {
		metadata, _ := object["metadata"].(map[string]any)
		return metadata["name"] == id.Pool
	}))
	return lists.Difference(ports, lists.Difference(ports, own))
}

func isUnprivileged(port int) bool { return port >= 1024 }

// probePorts returns the database's ports, except those below 1024, which an unprivileged pod cannot bind by default.
func (p *networkProber) probePorts(cluster string) []int {
	const fallbackPort = 26257 // any unprivileged port works in a new pod
	ports := p.databasePorts(cluster)
	if !p.Topology.UsesLoadBalancers() { // a load balancer's ports are fixed
		ports = lists.Filter(ports, isUnprivileged)
	}
	if len(ports) == 0 {
		return []int{fallbackPort}
	}
	return preferUnprivileged(ports)
}

func joinHostsAndPorts(hosts []string, ports []int) []string {
	return lists.FlatMap(hosts, func(host string) []string {
		return lists.Map(ports, func(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) })
	})
}

// hostNetworkReplicaIPs returns the addresses of the ready replicas that are in the host network. If the nodes are unknown, it assumes
// that all are.
func (p *networkProber) hostNetworkReplicaIPs(cluster string) []string {
	state := p.observed[cluster].State
	var out []string
	for _, pod := range state.Pods {
		if !pod.IsUp() || len(pod.IPs) == 0 {
			continue
		}
		hasAddress := func(n regions.HostNode) bool {
			return slices.Contains(slices.Concat(n.Addresses.InternalIPs, n.Addresses.ExternalIPs), pod.IPs[0])
		}
		if host := state.HostNetwork; host == nil || host.NodesForbidden || slices.ContainsFunc(host.Nodes, hasAddress) {
			out = append(out, pod.IPs[0])
		}
	}
	return lists.SortedUnique(out)
}

// connectionQueries returns the checks of the other clusters' targets and, to test hairpinning, of the cluster's own load balancer.
func (p *networkProber) connectionQueries(from string, running map[string]*probePod) []preflight.ProbeQuery {
	var out []preflight.ProbeQuery
	for _, to := range p.reachableClusters() {
		pod := running[to]
		if pod == nil || to == from && !p.Topology.UsesLoadBalancers() {
			continue
		}
		for _, target := range pod.targets {
			out = append(out, preflight.ProbeQuery{Kind: preflight.QueryTCP, Target: target, To: to})
			if !pod.targetsReplicas {
				out = append(out, preflight.IdentityQuery(to, target, pod.job.Nonce))
			}
		}
	}
	return out
}

// nodeQueries returns connections to the kubelets of two nodes in each other cluster, if some pods of a flat network are not routable.
func (p *networkProber) nodeQueries(from string, found map[string]*preflight.ProbeReport) []preflight.ProbeQuery {
	const nodesPerCluster, defaultKubeletPort = 2, 10250
	if p.Topology.UsesLoadBalancers() || p.Topology.UsesHostNetwork() || p.options.OnlyConnectivity ||
		!slices.ContainsFunc(slices.Collect(maps.Values(found)), (*preflight.ProbeReport).HasUnroutableCluster) {
		return nil
	}
	var out []preflight.ProbeQuery
	for _, to := range lists.Difference(p.reachableClusters(), []string{from}) {
		nodes := lists.Filter(p.sites[to].Resources.Nodes, func(n regions.NodeHeadroom) bool { return len(n.Addresses.InternalIPs) > 0 })
		for _, n := range nodes[:min(nodesPerCluster, len(nodes))] {
			target := net.JoinHostPort(n.Addresses.InternalIPs[0], strconv.Itoa(cmp.Or(n.Addresses.KubeletPort, defaultKubeletPort)))
			out = append(out, preflight.ProbeQuery{Kind: preflight.QueryTCP, Target: target, To: to})
		}
	}
	return out
}

// checkNodeRoutes adds to the reports whether the other clusters' nodes are routable. run executes the queries in a cluster.
func (p *networkProber) checkNodeRoutes(
	found map[string]*preflight.ProbeReport, run func(cluster string, queries []preflight.ProbeQuery) *preflight.ProbeReport,
) {
	probed := p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		if queries := p.nodeQueries(cluster, found); len(queries) > 0 && found[cluster].Problem == "" {
			return run(cluster, queries)
		}
		return nil
	})
	for cluster, report := range probed {
		for _, path := range report.Paths {
			if strings.Contains(strings.ToLower(path.Error), "connection refused") { // the node responded
				path.Error = ""
			}
			found[cluster].Nodes = append(found[cluster].Nodes, path)
		}
	}
}

// probePodDNSChecks returns the DNS checks for a pod that is not a replica.
func (p *networkProber) probePodDNSChecks(cluster string) []preflight.ProbeQuery {
	out := []preflight.ProbeQuery{{Kind: preflight.QueryResolver, Target: "kubernetes.default.svc"}}
	name := strings.TrimSuffix(dns.SeedName(p.Topology.Spec.DNS.Zone, 0), ".")
	servers := p.Topology.ExternalDNSServers()
	if p.Topology.InClusterDNSServer() != nil && p.observed[cluster].State.Stored.Exists {
		c, _ := p.Topology.ClusterByName(cluster)
		for _, server := range c.DNSServers {
			servers = append(servers, net.JoinHostPort(server, "53"))
		}
	}
	for _, server := range servers {
		out = append(out, preflight.ProbeQuery{Kind: preflight.QueryDNSServer, Target: server + "/" + name})
	}
	return out
}

// checkFromReplicas uses one ready replica per cluster to connect to the other clusters' replicas and API servers, and to resolve all
// replica names.
func (p *networkProber) checkFromReplicas(ctx context.Context) map[string]*preflight.ProbeReport {
	from := map[string]regions.ReplicaID{}
	var connections, names []preflight.ProbeQuery
	for _, cluster := range p.reachableClusters() {
		for _, pod := range p.observed[cluster].State.Pods {
			if !pod.IsUp() || len(pod.IPs) == 0 {
				continue
			}
			if _, chosen := from[cluster]; !chosen {
				from[cluster] = pod.ID
			}
			for _, target := range joinHostsAndPorts(p.replicaAddresses(pod), p.portsOf(pod.ID)) {
				connections = append(connections, preflight.ProbeQuery{Kind: preflight.QueryTCP, Target: target, To: cluster})
			}
			if p.Topology.Spec.Advertised == "" { // otherwise the replicas advertise other names
				names = append(names, preflight.ProbeQuery{
					Kind: preflight.QueryResolver, Target: strings.TrimSuffix(dns.ReplicaName(p.Topology, pod.ID), "."),
				})
			}
		}
	}
	found := p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		if problem := p.whyReplicasCannotProbe(cluster); problem != "" {
			return &preflight.ProbeReport{
				IsInconclusive: true, Problem: problem, Hint: "pass --probe-image to run the check from dedicated probe pods",
			}
		}
		remote := lists.Filter(connections, func(q preflight.ProbeQuery) bool { return q.To != cluster })
		report := p.checkFromReplica(ctx, from[cluster], slices.Concat(remote, names))
		if servers := p.apiServersWatchedFrom(cluster); len(servers) > 0 && report.Problem == "" {
			api := p.checkFromReplica(ctx, from[cluster], lists.Map(servers, apiServer.tcpQuery))
			report.APIServers, report.APIServersUnchecked = api.Paths, api.Problem
		}
		report.FromReplica = true
		return report
	})
	p.checkNodeRoutes(found, func(cluster string, queries []preflight.ProbeQuery) *preflight.ProbeReport {
		return p.checkFromReplica(ctx, from[cluster], queries)
	})
	return found
}

// replicaAddresses returns the addresses at which other clusters reach a replica in the topology's mode.
func (p *networkProber) replicaAddresses(pod regions.PodState) []string {
	switch lb := p.observed[pod.ID.Cluster].State.LoadBalancerOf(pod.ID); {
	case p.Topology.UsesHostNetwork() && !slices.Contains(p.hostNetworkReplicaIPs(pod.ID.Cluster), pod.IPs[0]):
		return nil
	case !p.Topology.UsesLoadBalancers():
		return pod.IPs[:1]
	case lb != nil && lb.SelectsPod:
		return lb.IPs
	}
	return nil
}

// whyReplicasCannotProbe returns "" if the cluster's ready replicas already use the topology's network mode.
func (p *networkProber) whyReplicasCannotProbe(cluster string) string {
	ready := lists.Filter(p.observed[cluster].State.Pods, func(pod regions.PodState) bool { return pod.IsUp() && len(pod.IPs) > 0 })
	if len(ready) == 0 {
		return "the cluster has no ready replica to run the network check from"
	}
	if at := slices.IndexFunc(ready, func(pod regions.PodState) bool { return len(p.replicaAddresses(pod)) == 0 }); at >= 0 {
		return fmt.Sprintf("replica %s has no address for `network.mode: %s` yet", ready[at].ID.Pod(), p.Topology.Spec.Network.Mode)
	}
	return ""
}

func (p *networkProber) checkFromReplica(ctx context.Context, id regions.ReplicaID, checks []preflight.ProbeQuery) *preflight.ProbeReport {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	argv := preflight.ReplicaProbeCommand(checks)
	result, err := p.Exec(ctx, id, argv)
	problem := ""
	switch {
	case err != nil && strings.Contains(err.Error(), "executable file not found"), err == nil && result.ExitCode == 127:
		problem = "the image does not include bash"
	case err != nil: // omit the script from the message
		problem = strings.ReplaceAll(err.Error(), strings.Join(argv, " "), argv[0])
	case result.ExitCode != 0:
		problem = fmt.Sprintf("bash exited with code %d: %s", result.ExitCode, strings.TrimSpace(result.Stderr))
	}
	if problem != "" {
		return &preflight.ProbeReport{
			IsInconclusive: true, Problem: fmt.Sprintf("could not run the network check from replica %s: %s", id.Pod(), problem),
			Hint: "pass --probe-image to run the check from dedicated probe pods",
		}
	}
	return preflight.NewProbeReport(id.Cluster, "replica "+id.Pod(), checks, preflight.ParseProbeResults(result.Stdout))
}
