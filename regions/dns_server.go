package regions

import (
	"fmt"
	"time"
)

// The in-cluster DNS server is a Deployment of `quorate dns serve --in-cluster` in every cluster. Each watches all clusters.
const (
	// DNSServerComponent is the app.kubernetes.io/component label of the DNS server's objects.
	DNSServerComponent = "dns-authority"
	// DNSServerPort is the TCP port on which the DNS server listens, only on its pod's loopback interface.
	DNSServerPort = 1054
	// CredentialsDir is the mount path of the DNS server's credentials Secret.
	CredentialsDir = "/etc/quorate/credentials"
	// CredentialsKubeconfigKey is the Secret key of the kubeconfig, which has a context named after each other cluster.
	CredentialsKubeconfigKey = "kubeconfig"
	// CredentialsStateKey is the Secret key of the DNS server's last known state of all clusters. It is not a credential, but is stored
	// there so that a new pod starts with it.
	CredentialsStateKey = "state.json"
	// UnreadDNSCredentials is in ClusterState.Forbidden if reading the credentials Secret is forbidden.
	UnreadDNSCredentials = "the credentials of the name server"
)

// HelperImage returns the quorate image for helper pods, or "" if the topology names none.
func (t *Topology) HelperImage() string {
	if in := t.InClusterDNSServer(); in != nil && t.Spec.HelperImage == "" {
		return in.Image
	}
	return t.Spec.HelperImage
}

// InClusterDNSServer returns the settings of the in-cluster DNS server, or nil if the topology has none.
func (t *Topology) InClusterDNSServer() *InClusterServe {
	for _, p := range t.Spec.DNS.Publish {
		if p.Serve != nil && p.Serve.InCluster != nil {
			return p.Serve.InCluster
		}
	}
	return nil
}

// PodDNSServers returns the nameservers in the dnsConfig of a cluster's database pods. It is empty if they use the cluster DNS.
func (t *Topology) PodDNSServers(c Cluster) []string {
	if in := t.InClusterDNSServer(); in != nil && in.PodDNS == PodDNSStubDomain {
		return nil
	}
	return c.DNSServers
}

// DNSServerName returns the name of the DNS server's objects, including its ServiceAccount and Deployment.
func DNSServerName(deployment string) string { return "quorate-dns-" + deployment }

// DNSServerPodAccount returns the name of the ServiceAccount of the DNS server pods. It has more permissions in its cluster than the
// accounts with which other clusters watch it.
func DNSServerPodAccount(deployment string) string { return DNSServerName(deployment) + "-pod" }

// CredentialsSecretName returns the name of the Secret with which one cluster's DNS server watches the others.
func CredentialsSecretName(deployment string) string {
	return DNSServerName(deployment) + "-credentials"
}

// DNSSyncLeaseName returns the name of the leader election Lease of `quorate dns sync`.
func DNSSyncLeaseName(deployment string) string { return DNSServerName(deployment) + "-sync" }

// CredentialsTokenKey returns the Secret key of the token for one cluster.
func CredentialsTokenKey(cluster string) string { return cluster + ".token" }

// DNSServerState is the observed state of one cluster's DNS server. It never contains a token.
type DNSServerState struct {
	// Account is the UID of the shared ServiceAccount with which other clusters' DNS servers watch this one; empty if it does not exist.
	Account string
	// Accounts are the UIDs of the per-cluster ServiceAccounts that watch this one, by cluster; nil if unknown.
	Accounts map[string]string
	// OwnAccounts is true if its pods can renew tokens for per-cluster accounts in the other clusters.
	OwnAccounts bool
	Exists      bool // its Deployment exists
	Seen        bool // the controller has observed the latest generation
	Desired     int  // desired replicas
	Updated     int  // replicas with the latest template
	Total       int  // replicas with any template
	Ready       int
	Problem     DeploymentProblem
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

// ReasonNeverIssued is the value of Credential.Due for a token that was never issued.
const ReasonNeverIssued = "never issued"

// NotReadyReason returns why the DNS server's rollout is not complete, or "" if all replicas are updated and ready.
func (a *DNSServerState) NotReadyReason() string {
	switch {
	case a == nil || !a.Exists:
		return "the Deployment does not exist"
	case !a.Seen:
		return "the Deployment has not started rolling out its latest pod template"
	case a.Updated < a.Desired:
		return fmt.Sprintf("%d of %d replicas are updated", a.Updated, a.Desired)
	case a.Total > a.Desired:
		return "old replicas are pending termination"
	case a.Ready < a.Desired:
		return fmt.Sprintf("%d of %d replicas are ready", a.Ready, a.Desired)
	}
	return ""
}

// CredentialFor returns this DNS server's credential for another cluster. A missing one is returned as never issued.
func (a *DNSServerState) CredentialFor(cluster string) Credential {
	if a != nil {
		for _, c := range a.Credentials {
			if c.Cluster == cluster {
				return c
			}
		}
	}
	return Credential{Cluster: cluster, Due: ReasonNeverIssued}
}
