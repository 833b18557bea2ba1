package regions

// Former names, for other users of this package. A name server used to be called an authority, which is also the name for a
// certificate authority.
const (
	// AuthorityComponent is the former name of NameServerComponent.
	//
	// Deprecated: use NameServerComponent.
	AuthorityComponent = NameServerComponent
	// AuthorityPort is the former name of NameServerPort.
	//
	// Deprecated: use NameServerPort.
	AuthorityPort = NameServerPort
)

// AuthorityState is the former name of NameServerState.
//
// Deprecated: use NameServerState.
type AuthorityState = NameServerState

// AuthorityInCluster is the former name of NameServerInCluster.
//
// Deprecated: use NameServerInCluster.
func (t *Topology) AuthorityInCluster() *InClusterServe { return t.NameServerInCluster() }

// AuthorityName is the former name of NameServerName.
//
// Deprecated: use NameServerName.
func AuthorityName(deployment string) string { return NameServerName(deployment) }

// AuthorityPodAccount is the former name of NameServerPodAccount.
//
// Deprecated: use NameServerPodAccount.
func AuthorityPodAccount(deployment string) string { return NameServerPodAccount(deployment) }

// AuthorityAccount is the former name of NameServerAccount.
//
// Deprecated: use NameServerAccount.
func AuthorityAccount(deployment, holder string) string { return NameServerAccount(deployment, holder) }
