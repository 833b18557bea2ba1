package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"net"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var _ rollout.DNSNameChecker = Client{}

// CheckNewName checks that every quorate DNS server knows and has read the replica's cluster. Such a server resolves any pod of that
// cluster as soon as it exists. Other servers, including secondaries, return NXDOMAIN until then, so they are skipped.
func (a Client) CheckNewName(ctx context.Context, zone string, id regions.ReplicaID) error {
	for _, server := range a.servers {
		if err := a.checkExternalServer(ctx, server, zone, id); err != nil {
			return err
		}
	}
	if a.inCluster == nil {
		return nil
	}
	for _, cluster := range a.inCluster.clusters {
		if err := a.inCluster.checkNewName(ctx, cluster, zone, id); err != nil && !errors.Is(err, errClusterUnreachable) {
			return err
		}
	}
	return nil
}

func (a Client) checkExternalServer(ctx context.Context, server, zone string, id regions.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	lookup := func(name string) (query.Answer, error) { return a.client.LookupAddresses(ctx, server, name) }
	switch marker, err := lookup(serve.MarkerName(zone)); {
	case err != nil && !a.allowUnreachable:
		return fmt.Errorf("%w. Start that DNS server, or correct spec.dns.authorities", err)
	case err != nil || marker.Rcode != "NOERROR":
		return nil
	}
	return checkClusterIsServed(lookup, "DNS server "+server, zone, id, "Restart `quorate dns serve` there with the current topology "+
		"file, and with a kubeconfig that has the new cluster's context")
}

func (in *inClusterClient) checkNewName(ctx context.Context, cluster, zone string, id regions.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, inClusterQueryTimeout)
	defer cancel()
	spec, _ := in.topology.ClusterByName(cluster)
	restart := fmt.Sprintf("Restart the DNS server with `kubectl --context %s -n %s rollout restart deployment %s`. If Argo CD or Flux "+
		"manages it, sync the current overlays first", texts.SafeValue(spec.Context), spec.Namespace,
		regions.DNSServerName(in.topology.Metadata.Name))
	_, err := in.queryEachPod(ctx, cluster, func(stream net.Conn, label string) (ServerAnswer, error) {
		lookup := func(name string) (query.Answer, error) { return query.LookupAddressesOver(ctx, stream, name) }
		return ServerAnswer{}, checkClusterIsServed(lookup, label, zone, id, restart)
	})
	return err
}

// checkClusterIsServed queries one quorate DNS server. It returns NXDOMAIN for the name of a cluster that is not in its topology, and
// SERVFAIL for the names of a cluster that it has never read.
func checkClusterIsServed(lookup func(string) (query.Answer, error), server, zone string, id regions.ReplicaID, restartHint string) error {
	name := dns.ClusterName(zone, id.Cluster)
	answer, err := lookup(name)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", server, err)
	case answer.Rcode == "NXDOMAIN":
		return fmt.Errorf("%s returns NXDOMAIN for %s, so its topology lacks cluster %s. %s", server, name, id.Cluster, restartHint)
	case answer.Rcode == "SERVFAIL":
		return fmt.Errorf("%s returns SERVFAIL for %s, so it has not read cluster %s yet. Check its log, and that it can reach the API "+
			"server of %[3]s", server, name, id.Cluster)
	}
	return checkAuthoritative(server, name, answer.Authoritative, answer.Rcode)
}
