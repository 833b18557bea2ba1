package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// DueCredentials are the credentials that the name server inside one cluster needs so that it can watch the others.
type DueCredentials struct {
	Cluster string   // the cluster whose name server gets them
	Peers   []string // the clusters for which it gets tokens, in rollout order
	Extra   []string // clusters outside the topology whose tokens it has and should forget, sorted
	Why     string
}

// CredentialsDue compares the credentials that the name servers inside the clusters have with those that they need: each one a
// token for every other cluster, issued for the ServiceAccount that exists there now. The states are those of the clusters that
// answered; the others are left out, and so is a cluster whose credentials we may not read. The result is in rollout order.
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

// credentialDue says why the credential for a cluster has to be issued. It is empty if it does not.
func credentialDue(receiver, peer regions.ClusterState) string {
	credential := receiver.Authority.CredentialFor(peer.Cluster)
	owner, account := credential.Account, ""
	if peer.Authority != nil {
		account = peer.Authority.Account
	}
	if credential.Own != "" && peer.Authority != nil {
		owner, account = credential.Own, credential.Own // if the accounts may not be listed, we assume that it still exists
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

// whyDue gives one reason if it is the same for all clusters, and otherwise each cluster with its reason.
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

// Summary says in words which clusters the name server gets to watch and which it forgets.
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
