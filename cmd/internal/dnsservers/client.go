package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Client queries a deployment's DNS servers and requires them all to agree.
type Client struct {
	client    query.Client
	servers   []string         // host:port
	inCluster *inClusterClient // nil if there are no in-cluster DNS servers
	// allowUnreachable is set during a region outage, which may affect DNS servers. Those that respond must still agree.
	allowUnreachable bool
}

var _ rollout.DNSServers = Client{}

// lookupTimeout limits the lookup of one name on all external servers.
const lookupTimeout = 2 * time.Second

// ServerAnswer is one server's response for a name.
type ServerAnswer struct {
	server    string
	addresses []string // sorted
	viewer    string   // the cluster of an in-cluster server, otherwise empty
}

// Lookup returns the addresses for a name, if all external and in-cluster servers agree on them.
func (a Client) Lookup(ctx context.Context, name string) ([]string, error) {
	all, err := a.queryAllServers(ctx, name)
	if err != nil {
		return nil, err
	}
	return unanimousAddresses(all)
}

// LookupByViewer returns the addresses for a replica's name by the cluster of the in-cluster servers, and under "" for the external
// servers. The servers of one viewer must agree; see [mergeOverlappingAnswers].
func (a Client) LookupByViewer(ctx context.Context, name string) (map[string][]string, error) {
	all, err := a.queryAllServers(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errNoDNSServer
	}
	out := map[string][]string{}
	for _, viewer := range lists.SortedUnique(lists.Map(all, func(s ServerAnswer) string { return s.viewer })) {
		answers := lists.Filter(all, func(s ServerAnswer) bool { return s.viewer == viewer })
		if out[viewer], err = mergeOverlappingAnswers(answers); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// mergeOverlappingAnswers returns the union of answers that have an address in common, because each server may have resolved a load
// balancer's host name to a different subset. Other answers must be equal.
func mergeOverlappingAnswers(all []ServerAnswer) ([]string, error) {
	union := lists.SortedUnique(lists.FlatMap(all, func(s ServerAnswer) []string { return s.addresses }))
	for _, address := range union {
		if !slices.ContainsFunc(all, func(s ServerAnswer) bool { return !slices.Contains(s.addresses, address) }) {
			return union, nil
		}
	}
	return unanimousAddresses(all)
}

func (a Client) queryAllServers(ctx context.Context, name string) ([]ServerAnswer, error) {
	all, err := a.queryExternalServers(ctx, name)
	if err != nil {
		return nil, err
	}
	if a.inCluster != nil {
		more, err := a.inCluster.lookupInAllClusters(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}

func (a Client) queryExternalServers(ctx context.Context, name string) ([]ServerAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var all []ServerAnswer
	var unreachableErr error
	for _, server := range a.servers {
		answer, err := a.queryServer(ctx, server, name)
		if err != nil && a.allowUnreachable {
			unreachableErr = errors.Join(unreachableErr, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		got, err := toAuthoritativeAnswer(server, name, answer)
		if err != nil {
			return nil, err
		}
		all = append(all, got)
	}
	if len(all) == 0 {
		return nil, unreachableErr
	}
	return all, nil
}

// queryServer gives a server that may be unreachable only its share of the timeout.
func (a Client) queryServer(ctx context.Context, server, name string) (query.Answer, error) {
	if a.allowUnreachable {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTimeout/time.Duration(len(a.servers)+1))
		defer cancel()
	}
	return a.client.LookupAddresses(ctx, server, name)
}

// CheckServers checks that every ready DNS server pod in the cluster serves the DNS zone and has synced with all clusters.
func (a Client) CheckServers(ctx context.Context, cluster string) error {
	if a.inCluster == nil {
		return errors.New("the topology has no in-cluster DNS server")
	}
	return a.inCluster.checkClusterSynced(ctx, cluster)
}

var errNoDNSServer = errors.New("cannot check DNS records: the topology specifies no DNS server")

func unanimousAddresses(all []ServerAnswer) ([]string, error) {
	if len(all) == 0 {
		return nil, errNoDNSServer
	}
	for _, other := range all[1:] {
		if !slices.Equal(other.addresses, all[0].addresses) {
			return nil, fmt.Errorf("%s returns %s, but %s returns %s", all[0].server, formatAddresses(all[0].addresses), other.server,
				formatAddresses(other.addresses))
		}
	}
	return all[0].addresses, nil
}

func formatAddresses(addresses []string) string {
	if len(addresses) == 0 {
		return "no address"
	}
	return strings.Join(addresses, " ")
}

func toAuthoritativeAnswer(server, name string, answer query.Answer) (ServerAnswer, error) {
	if err := checkAuthoritative(server, name, answer.Authoritative, answer.Rcode); err != nil {
		return ServerAnswer{}, err
	}
	return ServerAnswer{server: server, addresses: sortedAddressStrings(answer.Addresses)}, nil
}

// inconclusiveAnswerError reports a response that is not authoritative or has an error code.
type inconclusiveAnswerError struct{ error }

// checkAuthoritative accepts an authoritative NOERROR or NXDOMAIN response.
func checkAuthoritative(server, name string, authoritative bool, rcode string) error {
	if !authoritative {
		return inconclusiveAnswerError{fmt.Errorf("%s is not authoritative for %s (%s)", server, name, rcode)}
	}
	if rcode != "NOERROR" && rcode != "NXDOMAIN" {
		return inconclusiveAnswerError{fmt.Errorf("%s returns %s for %s", server, rcode, name)}
	}
	return nil
}

func sortedAddressStrings(addresses []netip.Addr) []string {
	out := make([]string, 0, len(addresses))
	for _, address := range addresses {
		out = append(out, address.String())
	}
	slices.Sort(out)
	return out
}

// ClientForTopology returns a Client for the topology's external and in-cluster DNS servers, a description of them, and whether there are
// any. If some clusters are unreachable, the Client uses the servers that respond. It skips the servers in clusters that are being
// removed.
func (z DeploymentDNS) ClientForTopology(reachable []string) (Client, string, bool) {
	reachable = slices.DeleteFunc(slices.Clone(reachable), func(cluster string) bool {
		return regions.IsClusterBeingRemoved(z.Topology,
			cluster)
	})
	z.Topology = regions.WithoutRemovedClusters(z.Topology)
	out := Client{servers: z.Topology.ExternalDNSServers(), allowUnreachable: len(reachable) < len(z.clusterNames())}
	var where []string
	if len(out.servers) > 0 {
		where = append(where, "DNS servers at "+strings.Join(out.servers, ", "))
	}
	if z.Topology.InClusterDNSServer() != nil {
		out.inCluster = z.inClusterClientFor(reachable) // each query to an unreachable cluster would time out
		where = append(where, "the in-cluster DNS servers of "+strings.Join(z.clusterNames(), ", "))
	}
	return out, "DNS records are checked against " + strings.Join(where, " and "), len(where) > 0
}

// StartLocalServer starts a DNS server in this process that watches the clusters. It returns a Client for the server, a description, and
// a function that stops it.
func (z DeploymentDNS) StartLocalServer(ctx context.Context, seeds []regions.ReplicaID, clusters []string) (Client, string,
	func() error, error,
) {
	failed := func(err error) (Client, string, func() error, error) {
		return Client{}, "", nil, fmt.Errorf("cannot start the DNS server for %s: %w", z.Topology.Spec.DNS.Zone, err)
	}
	server, err := z.NewServer(ctx, seeds, clusters)
	if err != nil {
		return failed(err)
	}
	address, err := server.Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return failed(err)
	}
	stop, err := z.StartAndSync(ctx, server)
	if err != nil {
		return Client{}, "", nil, err
	}
	return Client{servers: []string{address}}, fmt.Sprintf("DNS records are served only by this quorate process, which listens on %s",
		address), stop, nil
}
