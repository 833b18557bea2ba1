package regions

// Previous names, kept for importers. "Authority" meant the DNS server, and was easily confused with a CA.
const (
	// Deprecated: Use [DNSServerComponent].
	AuthorityComponent = NameServerComponent
	// Deprecated: Use [DNSServerPort].
	AuthorityPort = NameServerPort
)

// Deprecated: Use [DNSServerState].
type AuthorityState = NameServerState

// Deprecated: Use [Topology.InClusterDNSServer].
func (t *Topology) AuthorityInCluster() *InClusterServe { return t.NameServerInCluster() }

// Deprecated: Use [DNSServerName].
func AuthorityName(deployment string) string { return NameServerName(deployment) }

// Deprecated: Use [DNSServerPodAccount].
func AuthorityPodAccount(deployment string) string { return NameServerPodAccount(deployment) }

// Deprecated: Use [DNSServerWatchAccount].
func AuthorityAccount(deployment, holder string) string { return NameServerAccount(deployment, holder) }
