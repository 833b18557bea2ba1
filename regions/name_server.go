package regions

import (
	"fmt"
	"time"
)

// The name server inside the clusters: `quorate dns serve --in-cluster` as a Deployment in every cluster, each of which watches
// all clusters.
const (
	// NameServerComponent is the value of label app.kubernetes.io/component on every
	// object of the name server.
	NameServerComponent = "dns-authority"
	// NameServerPort is the port on which the name server answers over TCP, only on the loopback of its pod.
	NameServerPort = 1054
	// CredentialsDir is the directory in which the Secret with the name server's credentials is mounted.
	CredentialsDir = "/etc/quorate/credentials"
	// CredentialsKubeconfig is the key in the Secret for the kubeconfig, which has a context for each of the other clusters,
	// with the cluster's name.
	CredentialsKubeconfig = "kubeconfig"
	// CredentialsState is the key in the Secret for what the name server last knew about all clusters. It is not a credential,
	// but in the Secret a new pod has it at hand.
	CredentialsState = "state.json"
	// NotLookedCredentials is in ClusterState.NotLooked if the Secret with the name server's credentials may not be read.
	NotLookedCredentials = "the credentials of the name server"
)

// NameServerInCluster returns the settings of the name server that runs inside every cluster, or nil if the topology has none.
func (t *Topology) NameServerInCluster() *InClusterServe {
	for _, p := range t.Spec.DNS.Publish {
		if p.Serve != nil && p.Serve.InCluster != nil {
			return p.Serve.InCluster
		}
	}
	return nil
}

// PodNameServers returns the addresses to which the pods of a cluster send all their DNS questions, through a dnsConfig of
// their own. It is empty if they keep the cluster's DNS.
func (t *Topology) PodNameServers(c Cluster) []string {
	if in := t.NameServerInCluster(); in != nil && in.PodDNS == podDNSStubDomain {
		return nil
	}
	return c.DNSServers
}

// NameServerName returns the name of the name server's objects in every cluster, including its ServiceAccount and its Deployment.
func NameServerName(deployment string) string { return "quorate-dns-" + deployment }

// NameServerPodAccount returns the name of the ServiceAccount of the name server's pods. It has more rights in its own cluster
// than the accounts with which others watch that cluster.
func NameServerPodAccount(deployment string) string { return NameServerName(deployment) + "-pod" }

// CredentialsName returns the name of the Secret with which the name server of one cluster watches the others.
func CredentialsName(deployment string) string { return NameServerName(deployment) + "-credentials" }

// WriterName returns the name of the Lease that decides which of several writers of the deployment's zones leads (quorate dns sync).
func WriterName(deployment string) string { return NameServerName(deployment) + "-sync" }

// CredentialsToken returns the key in the Secret for the token for one cluster.
func CredentialsToken(cluster string) string { return cluster + ".token" }

// NameServerState is what one cluster has of the name server that runs inside it. It never contains a token.
type NameServerState struct {
	// Account is the UID of the name server's ServiceAccount with which the name servers of the other clusters watch this one.
	// It is empty if the account does not exist.
	Account string
	// Accounts has the UIDs of the ServiceAccounts with which single clusters watch this one, by cluster; nil: not known.
	Accounts map[string]string
	// OwnAccounts: its pods can renew tokens for such accounts in the other clusters.
	OwnAccounts bool
	Exists      bool // its Deployment exists
	Seen        bool // the Deployment's controller has reported on its newest generation
	Wanted      int  // replicas that the Deployment asks for
	Updated     int  // replicas with its newest template
	Total       int  // replicas with any template
	Ready       int
	// Credentials says which credentials its Secret has or lacks, by cluster.
	Credentials []Credential
}

// Credential is a cluster's access to one other cluster, as its Secret has it.
type Credential struct {
	Cluster string // the cluster to which it gives access
	// Account is the UID of the ServiceAccount for which the token was issued. It is empty if none was issued.
	Account string
	// Own is the UID of the ServiceAccount of the token if no other cluster uses that account; empty: they share Account.
	Own     string
	Expires time.Time // zero: none was issued
	// Due says why a new one has to be issued, judging by this cluster and the time; empty: it does not.
	Due string
	// Extra: the topology does not have this cluster, or no longer has it.
	Extra bool
}

// DueNever is the reason for a credential that was never issued.
const DueNever = "never issued"

// Missing says why the name server of a cluster does not yet run its newest template with all replicas ready. It is empty if it does.
func (a *NameServerState) Missing() string {
	switch {
	case a == nil || !a.Exists:
		return "the Deployment does not exist"
	case !a.Seen:
		return "the Deployment has not started rolling out its latest pod template"
	case a.Updated < a.Wanted:
		return fmt.Sprintf("%d of %d replicas are updated", a.Updated, a.Wanted)
	case a.Total > a.Wanted:
		return "old replicas are pending termination"
	case a.Ready < a.Wanted:
		return fmt.Sprintf("%d of %d replicas are ready", a.Ready, a.Wanted)
	}
	return ""
}

// CredentialFor returns the credential of this cluster's name server for another cluster. If none was seen, it counts as never issued.
func (a *NameServerState) CredentialFor(cluster string) Credential {
	if a != nil {
		for _, c := range a.Credentials {
			if c.Cluster == cluster {
				return c
			}
		}
	}
	return Credential{Cluster: cluster, Due: DueNever}
}
