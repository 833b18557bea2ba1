package netcheck

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

// ports returns the database's ports from the overlay, except those below 1024, which an unprivileged probe pod cannot bind.
func (p *prober) ports(cluster string) []int {
	const otherwise = 26257 // any unprivileged port works in a new pod
	var out []int
	for _, port := range preflight.Ports(p.Desired[cluster]) {
		if port >= 1024 {
			out = append(out, port)
		}
	}
	if len(out) == 0 {
		return []int{otherwise}
	}
	return out
}

// questions returns TCP checks for the targets (address:port) in all other clusters, followed by the DNS checks.
func (p *prober) questions(cluster string, targets map[string][]string, names []preflight.Question) []preflight.Question {
	var out []preflight.Question
	for _, to := range p.answered() { // only reachable clusters have targets
		if to == cluster {
			continue
		}
		for _, target := range targets[to] {
			out = append(out, preflight.Question{Kind: preflight.AskTCP, Target: target, To: to})
		}
	}
	return append(out, names...)
}

// outside returns the DNS checks for a pod that is not a replica.
func (p *prober) outside(cluster string) []preflight.Question {
	out := []preflight.Question{{Kind: preflight.AskName, Target: "kubernetes.default.svc"}}
	name := strings.TrimSuffix(dns.SlotName(p.Topology.Spec.DNS.Zone, 0), ".")
	servers := p.Topology.NameServers()
	if p.Topology.NameServerInCluster() != nil && p.observed[cluster].State.Record.Exists {
		c, _ := p.Topology.ClusterByName(cluster)
		for _, server := range c.DNSServers {
			servers = append(servers, net.JoinHostPort(server, "53"))
		}
	}
	for _, server := range servers {
		out = append(out, preflight.Question{Kind: preflight.AskAuthority, Target: server + "/" + name})
	}
	return out
}

// fromReplicas uses one ready replica per cluster to connect to the other clusters' replicas and to resolve all replica names.
func (p *prober) fromReplicas(ctx context.Context) map[string]*preflight.Probe {
	targets, from := map[string][]string{}, map[string]regions.ReplicaID{}
	var names []preflight.Question
	for _, cluster := range p.answered() {
		for _, pod := range p.observed[cluster].State.Pods {
			if !pod.Up() || len(pod.IPs) == 0 {
				continue
			}
			if _, chosen := from[cluster]; !chosen {
				from[cluster] = pod.ID
			}
			for _, port := range preflight.Ports(p.Desired[cluster]) {
				targets[cluster] = append(targets[cluster], net.JoinHostPort(pod.IPs[0], strconv.Itoa(port)))
			}
			if p.Topology.Spec.Advertised == "" { // otherwise the replicas advertise other names
				names = append(names, preflight.Question{
					Kind: preflight.AskName, Target: strings.TrimSuffix(dns.ReplicaName(p.Topology, pod.ID), "."),
				})
			}
		}
	}
	return p.each(func(cluster string) *preflight.Probe {
		replica, ready := from[cluster]
		if !ready {
			return &preflight.Probe{
				Doubt: true, Problem: "the cluster has no ready replica to run the network check from",
				Mend: "pass --probe-image to run the check from dedicated probe pods",
			}
		}
		return p.askReplica(ctx, replica, p.questions(cluster, targets, names))
	})
}

func (p *prober) askReplica(ctx context.Context, replica regions.ReplicaID, asked []preflight.Question) *preflight.Probe {
	ctx, cancel := context.WithTimeout(ctx, asksFor)
	defer cancel()
	argv := preflight.ReplicaCommand(asked)
	result, err := p.Exec(ctx, replica, argv)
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
		return &preflight.Probe{
			Doubt: true, Problem: fmt.Sprintf("could not run the network check from replica %s: %s", replica.Pod(), problem),
			Mend: "pass --probe-image to run the check from dedicated probe pods",
		}
	}
	return preflight.Learned(replica.Cluster, "replica "+replica.Pod(), asked, preflight.ReadAnswers(result.Stdout))
}
