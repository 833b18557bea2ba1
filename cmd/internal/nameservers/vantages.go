package nameservers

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
)

const (
	askTimeout    = 3 * time.Second
	asksAtOnce    = 16
	lookupsAtOnce = 4
)

// Vantages returns the locations to resolve names from: the topology's DNS servers, the given resolvers and, if fromClusters is set, a
// replica in each cluster.
func (z Zone) Vantages(observed []planner.Observation, resolvers []string, fromClusters bool) []matrix.Vantage {
	var out []matrix.Vantage
	reverse := map[string][]string{}
	servers := slices.Clone(z.Topology.Spec.DNS.Authorities)
	for _, p := range z.Topology.Updated() {
		if !slices.Contains(servers, p.Server) {
			servers = append(servers, p.Server)
		}
		for _, zone := range p.ReverseZones {
			reverse[p.Server] = append(reverse[p.Server], dns.Canonical(zone))
		}
	}
	for _, server := range servers {
		speaks := func(q matrix.Question) bool { return q.Zone == "" || slices.Contains(reverse[server], q.Zone) }
		proven := func(name string, answer query.Records) error {
			return proves(server, name, answer.Authoritative, answer.Rcode)
		}
		ask := askServer(query.Client{}, server, proven)
		out = append(out, matrix.Vantage{
			Kind: matrix.FromAuthority, Label: "DNS server " + server, Parallel: asksAtOnce, Ask: ask, Asks: speaks,
		})
	}
	if z.Topology.NameServerInCluster() != nil {
		inside := z.inside(z.names())
		for _, o := range observed {
			if o.Unreachable != "" {
				continue
			}
			speaks := func(q matrix.Question) bool { return q.Zone == "" }
			out = append(out, matrix.Vantage{
				Kind: matrix.FromAuthority, Label: "DNS server in " + o.Cluster, Parallel: lookupsAtOnce, Asks: speaks,
				Ask: askInside(inside, o.Cluster),
			})
		}
	}
	for i, server := range resolvers {
		if slices.Contains(resolvers[:i], server) {
			continue
		}
		out = append(out, matrix.Vantage{
			Kind: matrix.FromResolver, Label: "resolver " + server, Parallel: asksAtOnce,
			Ask: askServer(query.Client{Recursive: true}, server, resolves),
		})
	}
	if !fromClusters {
		return out
	}
	for _, o := range observed {
		if o.Unreachable == "" {
			out = append(out, z.replicaVantage(o))
		}
	}
	return out
}

// ReverseZones returns the DNS zones in which the primary servers hold PTR records.
func (z Zone) ReverseZones() []string {
	var out []string
	for _, p := range z.Topology.Updated() {
		out = append(out, p.ReverseZones...)
	}
	return out
}

// askServer returns a function that queries a DNS server. validate rejects inconclusive responses.
func askServer(
	client query.Client, server string, wrong func(name string, answer query.Records) error,
) func(context.Context, matrix.Question) ([]string, error) {
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		var answer query.Records
		var err error
		if q.Kind == matrix.ForAddresses {
			var found query.Answer
			found, err = client.LookupAddresses(ctx, server, q.Name)
			answer = query.Records{Rcode: found.Rcode, Authoritative: found.Authoritative, Values: texts(found.Addresses)}
		} else {
			answer, err = client.LookupRecords(ctx, server, q.Name, q.Kind)
		}
		if err != nil {
			return nil, matrix.CannotAsk(err)
		}
		if err := wrong(q.Name, answer); err != nil {
			return nil, err
		}
		return answer.Values, nil
	}
}

// askInside returns a function that queries all ready DNS server pods of a cluster, which must agree. A failure without a response is
// attributed to the server instead of the queried name.
func askInside(in *inside, cluster string) func(context.Context, matrix.Question) ([]string, error) {
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, insideTimeout)
		defer cancel()
		all, err := in.askEach(ctx, cluster, func(stream net.Conn, label string) (Answer, error) {
			return askStream(ctx, stream, label, q)
		})
		if _, answered := errors.AsType[provesNothing](err); answered {
			return nil, err
		}
		if err != nil {
			return nil, matrix.CannotAsk(err)
		}
		return agreed(all)
	}
}

func askStream(ctx context.Context, stream net.Conn, label string, q matrix.Question) (Answer, error) {
	if q.Kind == matrix.ForAddresses {
		answer, err := query.LookupAddressesOver(ctx, stream, q.Name)
		if err != nil {
			return Answer{}, fmt.Errorf("%s: %w", label, err)
		}
		return authoritative(label, q.Name, answer)
	}
	answer, err := query.LookupRecordsOver(ctx, stream, q.Name, q.Kind)
	if err != nil {
		return Answer{}, fmt.Errorf("%s: %w", label, err)
	}
	return Answer{label, answer.Values}, proves(label, q.Name, answer.Authoritative, answer.Rcode)
}

func resolves(_ string, answer query.Records) error {
	if answer.Rcode != "NOERROR" && answer.Rcode != "NXDOMAIN" {
		return fmt.Errorf("the resolver returned %s", answer.Rcode)
	}
	return nil
}
