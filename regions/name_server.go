package regions

import (
	"fmt"
	"time"
)

// The in-cluster DNS server is a Deployment of `quorate dns serve --in-cluster` in every cluster. Each watches all clusters.
const (
	// NameServerComponent is the app.kubernetes.io/component label of the DNS server's objects.
	NameServerComponent = "dns-authority"
	// NameServerPort is the TCP port on which the DNS server listens, only on its pod's loopback interface.
	NameServerPort = 1054
	// CredentialsDir is the mount path of the DNS server's credentials Secret.
	CredentialsDir = "/etc/quorate/credentials"
	// CredentialsKubeconfig is the Secret key of the kubeconfig, which has a context named after each other cluster.
	CredentialsKubeconfig = "kubeconfig"
	// CredentialsState is the Secret key of the DNS server's last known state of all clusters. It is not a credential, but is stored
	// there so that a new pod starts with it.
	CredentialsState = "state.json"
	// NotLookedCredentials is in ClusterState.NotLooked if reading the credentials Secret is forbidden.
	NotLookedCredentials = "the credentials of the name server"
)

// NameServerInCluster returns the settings of the in-cluster DNS server, or nil if the topology has none.
func (t *Topology) NameServerInCluster() *InClusterServe {
	for _, p := range t.Spec.DNS.Publish {
		if p.Serve != nil && p.Serve.InCluster != nil {
			return p.Serve.InCluster
		}
	}
	return nil
}

// PodNameServers returns the nameservers in the dnsConfig of a cluster's database pods. It is empty if they use the cluster DNS.
func (t *Topology) PodNameServers(c Cluster) []string {
	if in := t.NameServerInCluster(); in != nil && in.PodDNS == podDNSStubDomain {
		return nil
	}
	return c.DNSServers
}

// NameServerName returns the name of the DNS server's objects, including its ServiceAccount and Deployment.
func NameServerName(deployment string) string { return "quorate-dns-" + deployment }

// NameServerPodAccount returns the name of the ServiceAccount of the DNS server pods. It has more permissions in its cluster than the
// accounts with which other clusters watch it.
func NameServerPodAccount(deployment string) string { return NameServerName(deployment) + "-pod" }

// CredentialsName returns the name of the Secret with which one cluster's DNS server watches the others.
func CredentialsName(deployment string) string { return NameServerName(deployment) + "-credentials" }

// WriterName returns the name of the leader election Lease of `quorate dns sync`.
func WriterName(deployment string) string { return NameServerName(deployment) + "-sync" }

// CredentialsToken returns the Secret key of the token for one cluster.
func CredentialsToken(cluster string) string { return cluster + ".token" }

// NameServerState is the observed state of one cluster's DNS server. It never contains a token.
type NameServerState struct {
	// Account is the UID of the shared ServiceAccount with which other clusters' DNS servers watch this one; empty if it does not exist.
	Account string
	// Accounts are the UIDs of the per-cluster ServiceAccounts that watch this one, by cluster; nil if unknown.
	Accounts map[string]string
	// OwnAccounts is true if its pods can renew tokens for per-cluster accounts in the other clusters.
	OwnAccounts bool
	Exists      bool // its Deployment exists
	Seen        bool // the controller has observed the latest generation
	Wanted      int  // desired replicas
	Updated     int  // replicas with the latest template
	Total       int  // replicas with any template
	Ready       int
	// Credentials lists the credentials that its Secret has or lacks, by cluster.
	Credentials []Credential
}

// Credential is a DNS server's access to one other cluster, as stored in its Secret.
type Credential struct {
	Cluster string // the target cluster
	// Account is the UID of the ServiceAccount that the token was issued for; empty if none was issued.
	Account string
	// Own is the UID of the token's ServiceAccount if that is a per-cluster account; empty if it is the shared Account.
	Own     string
	Expires time.Time // zero if none was issued
	// Due is the reason why a new token is needed, based on this cluster's state and the time; empty if none is.
	Due string
	// Extra is true if the target cluster is not in the topology.
	Extra bool
}

// DueNever is the value of Credential.Due for a token that was never issued.
const DueNever = "never issued"

// Missing returns why the DNS server's rollout is not complete, or "" if all replicas are updated and ready.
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

// CredentialFor returns this DNS server's credential for another cluster. A missing one is returned as never issued.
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
