package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// DueCredentials lists the changes to the tokens with which one cluster's DNS server watches the other clusters.
type DueCredentials struct {
	Cluster string   // the cluster whose DNS server gets the tokens
	Peers   []string // the clusters to issue tokens for, in rollout order
	Extra   []string // clusters outside the topology whose tokens are removed, sorted
	Why     string
}

// CredentialsDue returns the token changes that the in-cluster DNS servers need, in rollout order. Each server needs a token for every
// other cluster, issued for that cluster's current ServiceAccount. Clusters that are not in states, or whose credentials may not be read,
// are skipped.
func CredentialsDue(t *regions.Topology, states []regions.ClusterState) []DueCredentials {
	var out []DueCredentials
	for _, c := range t.OrderedClusters() {
		receiver := stateOf(states, c.Name)
		if receiver == nil || slices.Contains(receiver.NotLooked, regions.NotLookedCredentials) {
			continue
		}
		due := DueCredentials{Cluster: c.Name, Extra: extraCredentials(receiver.Authority)}
		var reasons []string
		for _, other := range t.OrderedClusters() {
			peer := stateOf(states, other.Name)
			if peer == nil || other.Name == c.Name {
				continue
			}
			if why := credentialDue(*receiver, *peer); why != "" {
				due.Peers, reasons = append(due.Peers, other.Name), append(reasons, why)
			}
		}
		if due.Why = whyDue(due.Peers, reasons); len(due.Peers)+len(due.Extra) > 0 {
			out = append(out, due)
		}
	}
	return out
}

func stateOf(states []regions.ClusterState, cluster string) *regions.ClusterState {
	i := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == cluster })
	if i < 0 {
		return nil
	}
	return &states[i]
}

// credentialDue returns why the receiver needs a new token for the peer, or "" if it does not.
func credentialDue(receiver, peer regions.ClusterState) string {
	credential := receiver.Authority.CredentialFor(peer.Cluster)
	owner, account := credential.Account, ""
	if peer.Authority != nil {
		account = peer.Authority.Account
	}
	if credential.Own != "" && peer.Authority != nil {
		owner, account = credential.Own, credential.Own // assume that it exists if accounts may not be listed
		if peer.Authority.Accounts != nil {
			account = peer.Authority.Accounts[receiver.Cluster]
		}
	}
	if credential.Due == "" && owner != account {
		return "the token belongs to a different ServiceAccount"
	}
	return credential.Due
}

func extraCredentials(server *regions.NameServerState) []string {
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

// whyDue returns the common reason, or each cluster with its own reason if they differ.
func whyDue(peers, reasons []string) string {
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
func (d DueCredentials) Summary() string {
	var texts []string
	if len(d.Peers) > 0 {
		texts = append(texts, "add tokens for "+enumerate(d.Peers))
	}
	if len(d.Extra) > 0 {
		texts = append(texts, "remove tokens for "+enumerate(d.Extra))
	}
	return fmt.Sprintf("Update the DNS server credentials in %s (%s)", d.Cluster, strings.Join(texts, "; "))
}
