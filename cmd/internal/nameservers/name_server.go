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

// Client queries a deployment's DNS servers and requires them all to agree.
type Client struct {
	client  query.Client
	servers []string // host:port
	inside  *inside  // nil if there are no in-cluster DNS servers
	// partial is set during a region outage, which may affect DNS servers. Those that respond must still agree.
	partial bool
}

var _ rollout.Authority = Client{}

// lookupTimeout limits the lookup of one name on all external servers.
const lookupTimeout = 2 * time.Second

// Answer is one server's response for a name.
type Answer struct {
	server    string
	addresses []string // sorted
}

// Lookup returns the addresses for a name, if all external and in-cluster servers agree on them.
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

// ask gives a server that may be unreachable only its share of the timeout.
func (a Client) ask(ctx context.Context, server, name string) (query.Answer, error) {
	if a.partial {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTimeout/time.Duration(len(a.servers)+1))
		defer cancel()
	}
	return a.client.LookupAddresses(ctx, server, name)
}

// Answers checks that every ready DNS server pod in the cluster serves the DNS zone and has synced with all clusters.
func (a Client) Answers(ctx context.Context, cluster string) error {
	if a.inside == nil {
		return errors.New("the topology has no in-cluster DNS server")
	}
	return a.inside.answers(ctx, cluster)
}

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

func authoritative(server, name string, answer query.Answer) (Answer, error) {
	if err := proves(server, name, answer.Authoritative, answer.Rcode); err != nil {
		return Answer{}, err
	}
	return Answer{server, texts(answer.Addresses)}, nil
}

// provesNothing reports a response that is not authoritative or has an error code.
type provesNothing struct{ error }

// proves accepts an authoritative NOERROR or NXDOMAIN response.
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

// Standing returns a Client for the topology's external and in-cluster DNS servers, a description of them, and whether there are any. If
// some clusters are unreachable, the Client uses the servers that respond. It skips the servers in clusters that are being removed.
func (z Zone) Standing(answering []string) (Client, string, bool) {
	answering = slices.DeleteFunc(slices.Clone(answering), func(cluster string) bool { return regions.Leaves(z.Topology, cluster) })
	z.Topology = regions.Staying(z.Topology)
	out := Client{servers: z.Topology.NameServers(), partial: len(answering) < len(z.names())}
	var where []string
	if len(out.servers) > 0 {
		where = append(where, "DNS servers at "+strings.Join(out.servers, ", "))
	}
	if z.Topology.NameServerInCluster() != nil {
		out.inside = z.inside(answering) // each query to an unreachable cluster would time out
		where = append(where, "the in-cluster DNS servers of "+strings.Join(z.names(), ", "))
	}
	return out, "DNS records are checked against " + strings.Join(where, " and "), len(where) > 0
}

// Own starts a DNS server in this process that watches the clusters. It returns a Client for the server, a description, and a function
// that stops it.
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
