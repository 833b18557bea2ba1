package netcheck

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

// probePorts returns the database's ports from the overlay, except those below 1024, which an unprivileged probe pod cannot bind.
func (p *networkProber) probePorts(cluster string) []int {
	const fallbackPort = 26257 // any unprivileged port works in a new pod
	out := lists.Filter(preflight.Ports(p.Desired[cluster]), func(port int) bool { return port >= 1024 })
	if len(out) == 0 {
		return []int{fallbackPort}
	}
	return out
}

// buildChecks returns TCP checks for the targets (address:port) in all other clusters, followed by the DNS checks.
func (p *networkProber) buildChecks(cluster string, targets map[string][]string, names []preflight.ProbeQuery) []preflight.ProbeQuery {
	var out []preflight.ProbeQuery
	for _, to := range p.reachableClusters() { // only reachable clusters have targets
		if to == cluster {
			continue
		}
		for _, target := range targets[to] {
			out = append(out, preflight.ProbeQuery{Kind: preflight.QueryTCP, Target: target, To: to})
		}
	}
	return append(out, names...)
}

// probePodDNSChecks returns the DNS checks for a pod that is not a replica.
func (p *networkProber) probePodDNSChecks(cluster string) []preflight.ProbeQuery {
	out := []preflight.ProbeQuery{{Kind: preflight.QueryResolver, Target: "kubernetes.default.svc"}}
	name := strings.TrimSuffix(dns.SeedName(p.Topology.Spec.DNS.Zone, 0), ".")
	servers := p.Topology.ExternalDNSServers()
	if p.Topology.InClusterDNSServer() != nil && p.observed[cluster].State.Record.Exists {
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

// checkFromReplicas uses one ready replica per cluster to connect to the other clusters' replicas and to resolve all replica names.
func (p *networkProber) checkFromReplicas(ctx context.Context) map[string]*preflight.ProbeReport {
	targets, from := map[string][]string{}, map[string]regions.ReplicaID{}
	var names []preflight.ProbeQuery
	for _, cluster := range p.reachableClusters() {
		for _, pod := range p.observed[cluster].State.Pods {
			if !pod.IsUp() || len(pod.IPs) == 0 {
				continue
			}
			if _, chosen := from[cluster]; !chosen {
				from[cluster] = pod.ID
			}
			for _, port := range preflight.Ports(p.Desired[cluster]) {
				targets[cluster] = append(targets[cluster], net.JoinHostPort(pod.IPs[0], strconv.Itoa(port)))
			}
			if p.Topology.Spec.Advertised == "" { // otherwise the replicas advertise other names
				names = append(names, preflight.ProbeQuery{
					Kind: preflight.QueryResolver, Target: strings.TrimSuffix(dns.ReplicaName(p.Topology, pod.ID), "."),
				})
			}
		}
	}
	return p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		replica, ready := from[cluster]
		if !ready {
			return &preflight.ProbeReport{
				Doubt: true, Problem: "the cluster has no ready replica to run the network check from",
				Mend: "pass --probe-image to run the check from dedicated probe pods",
			}
		}
		return p.checkFromReplica(ctx, replica, p.buildChecks(cluster, targets, names))
	})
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
			Doubt: true, Problem: fmt.Sprintf("could not run the network check from replica %s: %s", id.Pod(), problem),
			Mend: "pass --probe-image to run the check from dedicated probe pods",
		}
	}
	return preflight.NewProbeReport(id.Cluster, "replica "+id.Pod(), checks, preflight.ParseProbeResults(result.Stdout))
}
