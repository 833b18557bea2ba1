package nameservers

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Client asks name servers over the wire; all of them must agree.
type Client struct {
	client  query.Client
	servers []string // host:port
	inside  *inside  // those inside the clusters; nil: there are none
	// partial: a region is silent, and servers may be lost with it. Those that answer must still agree.
	partial bool
}

var _ rollout.Authority = Client{}

// lookupTimeout limits the questions about one name to all servers outside of the clusters.
const lookupTimeout = 2 * time.Second

// Answer is what one server answers for a name.
type Answer struct {
	server    string
	addresses []string // sorted
}

// Lookup returns the addresses that every server gives for the name, those inside the
// clusters included.
func (a Client) Lookup(ctx context.Context, name string) ([]string, error) {
	all, err := a.askServers(ctx, name)
	if err != nil {
		return nil, err
	}
	if a.inside != nil {
		more, err := a.inside.ask(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return agreed(all)
}

func (a Client) askServers(ctx context.Context, name string) ([]Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var all []Answer
	var lost error
	for _, server := range a.servers {
		answer, err := a.ask(ctx, server, name)
		if err != nil && a.partial {
			lost = errors.Join(lost, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		got, err := authoritative(server, name, answer)
		if err != nil {
			return nil, err
		}
		all = append(all, got)
	}
	if len(all) == 0 {
		return nil, lost
	}
	return all, nil
}

// ask gives a server that may be lost only its share of the time.
func (a Client) ask(ctx context.Context, server, name string) (query.Answer, error) {
	if a.partial {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTimeout/time.Duration(len(a.servers)+1))
		defer cancel()
	}
	return a.client.LookupAddresses(ctx, server, name)
}

// Answers asks every ready replica of the name server inside the cluster.
func (a Client) Answers(ctx context.Context, cluster string) error {
	if a.inside == nil {
		return errors.New("the topology has no in-cluster DNS server")
	}
	return a.inside.answers(ctx, cluster)
}

// agreed returns the addresses that all of them answer.
func agreed(all []Answer) ([]string, error) {
	if len(all) == 0 {
		return nil, errors.New("cannot check DNS records: the topology specifies no DNS server")
	}
	for _, other := range all[1:] {
		if !slices.Equal(other.addresses, all[0].addresses) {
			return nil, fmt.Errorf("%s returns %s, but %s returns %s", all[0].server, listed(all[0].addresses), other.server,
				listed(other.addresses))
		}
	}
	return all[0].addresses, nil
}

func listed(addresses []string) string {
	if len(addresses) == 0 {
		return "no address"
	}
	return strings.Join(addresses, " ")
}

// authoritative accepts an answer that proves something: it speaks for the zone, and is no failure.
func authoritative(server, name string, answer query.Answer) (Answer, error) {
	if err := proves(server, name, answer.Authoritative, answer.Rcode); err != nil {
		return Answer{}, err
	}
	return Answer{server, texts(answer.Addresses)}, nil
}

// provesNothing is the error of an answer that came, and says nothing about the zone.
type provesNothing struct{ error }

// proves returns nil for an answer that speaks for the zone.
func proves(server, name string, authoritative bool, rcode string) error {
	if !authoritative {
		return provesNothing{fmt.Errorf("%s is not authoritative for %s (%s)", server, name, rcode)}
	}
	if rcode != "NOERROR" && rcode != "NXDOMAIN" {
		return provesNothing{fmt.Errorf("%s returns %s for %s", server, rcode, name)}
	}
	return nil
}

func texts(addresses []netip.Addr) []string {
	out := make([]string, 0, len(addresses))
	for _, address := range addresses {
		out = append(out, address.String())
	}
	slices.Sort(out)
	return out
}

// Standing returns a Client for the name servers that the topology names: by their addresses, inside the clusters, or both.
// If not all clusters answer, it makes do with the servers that do. The text says where they are; it is false if the
// topology names none. Those inside a leaving cluster are not asked: they go with it.
func (z Zone) Standing(answering []string) (Client, string, bool) {
	answering = slices.DeleteFunc(slices.Clone(answering), func(cluster string) bool { return regions.Leaves(z.Topology, cluster) })
	z.Topology = regions.Staying(z.Topology)
	out := Client{servers: z.Topology.NameServers(), partial: len(answering) < len(z.names())}
	var where []string
	if len(out.servers) > 0 {
		where = append(where, "DNS servers at "+strings.Join(out.servers, ", "))
	}
	if z.Topology.NameServerInCluster() != nil {
		out.inside = z.inside(answering) // each question to a silent cluster would take its time
		where = append(where, "the in-cluster DNS servers of "+strings.Join(z.names(), ", "))
	}
	return out, "DNS records are checked against " + strings.Join(where, " and "), len(where) > 0
}

// Own starts a name server in this process, which watches these clusters. The text says where it is; the returned function ends it.
func (z Zone) Own(ctx context.Context, slots []regions.ReplicaID, clusters []string) (Client, string, func() error, error) {
	failed := func(err error) (Client, string, func() error, error) {
		return Client{}, "", nil, fmt.Errorf("cannot start the DNS server for %s: %w", z.Topology.Spec.DNS.Zone, err)
	}
	server, err := z.Server(ctx, slots, clusters)
	if err != nil {
		return failed(err)
	}
	address, err := server.Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return failed(err)
	}
	end, err := z.Begin(ctx, server)
	if err != nil {
		return Client{}, "", nil, err
	}
	return Client{servers: []string{address}}, fmt.Sprintf("DNS records are served only by this quorate process, which listens on %s",
		address), end, nil
}
