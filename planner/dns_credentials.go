package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// DNSCredentialsUpdate lists the changes to the tokens with which one cluster's DNS server watches the other clusters.
type DNSCredentialsUpdate struct {
	Cluster string   // the cluster whose DNS server gets the tokens
	Peers   []string // the clusters to issue tokens for, in rollout order
	Extra   []string // clusters outside the topology whose tokens are removed, sorted
	Why     string
}

// DNSCredentialsUpdates returns the token changes that the in-cluster DNS servers need, in rollout order. Each server needs a token for
// every other cluster, issued for that cluster's current ServiceAccount. Clusters that are not in states, or whose credentials may not be
// read, are skipped.
func DNSCredentialsUpdates(t *regions.Topology, states []regions.ClusterState) []DNSCredentialsUpdate {
	var out []DNSCredentialsUpdate
	for _, c := range t.OrderedClusters() {
		receiver := findClusterState(states, c.Name)
		if receiver == nil || slices.Contains(receiver.Forbidden, regions.UnreadDNSCredentials) {
			continue
		}
		due := DNSCredentialsUpdate{Cluster: c.Name, Extra: obsoleteTokenClusters(receiver.DNSServer)}
		var reasons []string
		for _, other := range t.OrderedClusters() {
			peer := findClusterState(states, other.Name)
			if peer == nil || other.Name == c.Name {
				continue
			}
			if why := tokenIssueReason(*receiver, *peer); why != "" {
				due.Peers, reasons = append(due.Peers, other.Name), append(reasons, why)
			}
		}
		if due.Why = joinTokenReasons(due.Peers, reasons); len(due.Peers)+len(due.Extra) > 0 {
			out = append(out, due)
		}
	}
	return out
}

func findClusterState(states []regions.ClusterState, cluster string) *regions.ClusterState {
	i := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == cluster })
	if i < 0 {
		return nil
	}
	return &states[i]
}

// tokenIssueReason returns why the receiver needs a new token for the peer, or "" if it does not.
func tokenIssueReason(receiver, peer regions.ClusterState) string {
	credential := receiver.DNSServer.CredentialFor(peer.Cluster)
	owner, account := credential.Account, ""
	if peer.DNSServer != nil {
		account = peer.DNSServer.Account
	}
	if credential.Own != "" && peer.DNSServer != nil {
		owner, account = credential.Own, credential.Own // assume that it exists if accounts may not be listed
		if peer.DNSServer.Accounts != nil {
			account = peer.DNSServer.Accounts[receiver.Cluster]
		}
	}
	if credential.Due == "" && owner != account {
		return "the token belongs to a different ServiceAccount"
	}
	return credential.Due
}

func obsoleteTokenClusters(server *regions.DNSServerState) []string {
	if server == nil {
		return nil
	}
	var out []string
	for _, c := range server.Credentials {
		if c.Extra {
			out = append(out, c.Cluster)
		}
	}
	slices.Sort(out)
	return out
}

// joinTokenReasons returns the common reason, or each cluster with its own reason if they differ.
func joinTokenReasons(peers, reasons []string) string {
	if len(slices.Compact(slices.Sorted(slices.Values(reasons)))) == 1 {
		return reasons[0]
	}
	texts := make([]string, len(peers))
	for i, peer := range peers {
		texts[i] = peer + ": " + reasons[i]
	}
	return strings.Join(texts, "; ")
}

// Summary describes which tokens are added and removed.
func (u DNSCredentialsUpdate) Summary() string {
	var texts []string
	if len(u.Peers) > 0 {
		texts = append(texts, "add tokens for "+joinWithAnd(u.Peers))
	}
	if len(u.Extra) > 0 {
		texts = append(texts, "remove tokens for "+joinWithAnd(u.Extra))
	}
	return fmt.Sprintf("Update the DNS server credentials in %s (%s)", u.Cluster, strings.Join(texts, "; "))
}
