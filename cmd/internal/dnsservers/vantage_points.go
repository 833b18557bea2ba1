package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

const (
	serverQueryTimeout         = 3 * time.Second
	maxConcurrentServerQueries = 16
	maxConcurrentPodQueries    = 4
)

// VantagePoints returns the locations to resolve names from: the topology's DNS servers, the given resolvers and, if fromClusters is set, a
// replica in each cluster.
func (z DeploymentDNS) VantagePoints(observed []planner.Observation, resolvers []string, fromClusters bool) []matrix.VantagePoint {
	var out []matrix.VantagePoint
	reverse := map[string][]string{}
	servers := slices.Clone(z.Topology.Spec.DNS.Authorities)
	for _, p := range z.Topology.RFC2136Publishers() {
		if !slices.Contains(servers, p.Server) {
			servers = append(servers, p.Server)
		}
		for _, zone := range p.ReverseZones {
			reverse[p.Server] = append(reverse[p.Server], dns.Canonical(zone))
		}
	}
	for _, server := range servers {
		servesZone := func(q matrix.Question) bool { return q.Zone == "" || slices.Contains(reverse[server], q.Zone) }
		validate := func(name string, answer query.Records) error {
			return checkAuthoritative(server, name, answer.Authoritative, answer.Rcode)
		}
		lookup := serverQueryFunc(query.Client{}, server, validate)
		out = append(out, matrix.VantagePoint{
			Kind: matrix.FromDNSServer, Label: "DNS server " + server, Parallel: maxConcurrentServerQueries, Query: lookup,
			Applies: servesZone,
		})
	}
	if z.Topology.InClusterDNSServer() != nil {
		inCluster := z.inClusterClientFor(z.clusterNames())
		inCluster.answersMayVary = hasLoadBalancerHostnames(observed)
		for _, o := range observed {
			if o.Unreachable != "" {
				continue
			}
			servesZone := func(q matrix.Question) bool { return q.Zone == "" }
			out = append(out, matrix.VantagePoint{
				Kind: matrix.FromDNSServer, Label: "DNS server in " + o.Cluster, Parallel: maxConcurrentPodQueries, Applies: servesZone,
				Viewer: o.Cluster, Query: inClusterQueryFunc(inCluster, o.Cluster),
			})
		}
	}
	for i, server := range resolvers {
		if slices.Contains(resolvers[:i], server) {
			continue
		}
		out = append(out, matrix.VantagePoint{
			Kind: matrix.FromResolver, Label: "resolver " + server, Parallel: maxConcurrentServerQueries,
			Query: serverQueryFunc(query.Client{Recursive: true}, server, checkResolverRcode),
		})
	}
	if !fromClusters {
		return out
	}
	for _, o := range observed {
		if o.Unreachable == "" {
			out = append(out, z.replicaVantagePoint(o))
		}
	}
	return out
}

func hasLoadBalancerHostnames(observed []planner.Observation) bool {
	return slices.ContainsFunc(observed, func(o planner.Observation) bool {
		return slices.ContainsFunc(o.State.LoadBalancers, func(lb regions.LoadBalancerState) bool { return len(lb.Hostnames) > 0 })
	})
}

// CheckRunningReplicasHaveAddresses returns an error for each running replica whose name has no address for other clusters, because its
// load balancer is not usable. Lookups cannot detect that: such a name has no desired record.
func (z DeploymentDNS) CheckRunningReplicasHaveAddresses(observed []planner.Observation) error {
	var errs []error
	for _, o := range observed {
		for _, pod := range o.State.Pods {
			lb := o.State.LoadBalancerOf(pod.ID)
			if len(pod.IPs) > 0 && len(loadbalancer.Addresses(z.Topology, pod.ID, pod.IPs, lb, "")) == 0 {
				errs = append(errs, fmt.Errorf("%s has no address for other clusters: %s", pod.ID,
					loadbalancer.MissingAddressReason(pod.ID, lb)))
			}
		}
	}
	return errors.Join(errs...)
}

// ReverseZones returns the DNS zones in which the primary servers hold PTR records.
func (z DeploymentDNS) ReverseZones() []string {
	var out []string
	for _, p := range z.Topology.RFC2136Publishers() {
		out = append(out, p.ReverseZones...)
	}
	return out
}

// serverQueryFunc returns a function that queries a DNS server. validate rejects inconclusive responses.
func serverQueryFunc(
	client query.Client, server string, validate func(name string, answer query.Records) error,
) func(context.Context, matrix.Question) ([]string, error) {
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, serverQueryTimeout)
		defer cancel()
		var answer query.Records
		var err error
		if q.Kind == matrix.KindAddress {
			var found query.Answer
			found, err = client.LookupAddresses(ctx, server, q.Name)
			answer = query.Records{Rcode: found.Rcode, Authoritative: found.Authoritative, Values: sortedAddressStrings(found.Addresses)}
		} else {
			answer, err = client.LookupRecords(ctx, server, q.Name, q.Kind)
		}
		if err != nil {
			return nil, matrix.WrapQueryFailed(err)
		}
		if err := validate(q.Name, answer); err != nil {
			return nil, err
		}
		return answer.Values, nil
	}
}

// inClusterQueryFunc returns a function that queries all ready DNS server pods of a cluster, which must agree. A failure without a
// response is attributed to the server instead of the queried name.
func inClusterQueryFunc(in *inClusterClient, cluster string) func(context.Context, matrix.Question) ([]string, error) {
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, inClusterQueryTimeout)
		defer cancel()
		all, err := in.queryEachPod(ctx, cluster, func(stream net.Conn, label string) (ServerAnswer, error) {
			return queryOverStream(ctx, stream, label, q)
		})
		if _, answered := errors.AsType[inconclusiveAnswerError](err); answered {
			return nil, err
		}
		if err != nil {
			return nil, matrix.WrapQueryFailed(err)
		}
		if in.answersMayVary && q.Kind == matrix.KindAddress {
			return mergeOverlappingAnswers(all)
		}
		return unanimousAddresses(all)
	}
}

func queryOverStream(ctx context.Context, stream net.Conn, label string, q matrix.Question) (ServerAnswer, error) {
	if q.Kind == matrix.KindAddress {
		answer, err := query.LookupAddressesOver(ctx, stream, q.Name)
		if err != nil {
			return ServerAnswer{}, fmt.Errorf("%s: %w", label, err)
		}
		return toAuthoritativeAnswer(label, q.Name, answer)
	}
	answer, err := query.LookupRecordsOver(ctx, stream, q.Name, q.Kind)
	if err != nil {
		return ServerAnswer{}, fmt.Errorf("%s: %w", label, err)
	}
	return ServerAnswer{server: label, addresses: answer.Values}, checkAuthoritative(label, q.Name, answer.Authoritative, answer.Rcode)
}

func checkResolverRcode(_ string, answer query.Records) error {
	if answer.Rcode != "NOERROR" && answer.Rcode != "NXDOMAIN" {
		return fmt.Errorf("the resolver returned %s", answer.Rcode)
	}
	return nil
}
