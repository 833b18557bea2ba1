package rollout

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// ErrConflict is returned by a write whose precondition failed. The engine then re-reads the cluster and decides again.
var ErrConflict = errors.New("the object has changed since it was read")

// ErrForbidden is returned by a read that the user's RBAC role does not permit.
var ErrForbidden = errors.New("permission denied")

// Replanner builds a plan again, so that the engine can repeat all its safety checks.
type Replanner interface {
	// Replan observes the clusters, collects new evidence and returns the result of planner.Replan. It changes nothing.
	Replan(ctx context.Context, plan *planner.Plan) (*planner.Plan, error)
}

// ConfigMapReader reads the ConfigMaps that configure the database.
type ConfigMapReader interface {
	// ConfigMap returns the data of a ConfigMap in the deployment's namespace, or nil if it does not exist.
	ConfigMap(ctx context.Context, cluster, name string) (map[string]string, error)
}

// Observer reads and watches clusters.
type Observer interface {
	// Observe returns a consistent read of the cluster's current state.
	Observe(ctx context.Context, cluster string) (regions.ClusterState, error)
	// Watch delivers the newest state after every change, until ctx is cancelled. A slow reader misses intermediate states, but never the
	// last one.
	Watch(ctx context.Context, cluster string) <-chan Snapshot
}

// Snapshot is a cluster's newest state, or the error that prevented reading it.
type Snapshot struct {
	State regions.ClusterState
	Err   error
}

// ObjectWriter writes the overlay's objects as field manager quorate.
type ObjectWriter interface {
	// Apply is a server-side apply.
	Apply(ctx context.Context, cluster string, object map[string]any, takeover FieldTakeover) error
	Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error
}

// FieldTakeover specifies which fields of other field managers an apply may take over.
type FieldTakeover struct {
	Equal    bool     // fields that already have the value that is applied
	Managers []string // fields of these managers, whatever their value
}

// Destroyer permanently deletes the objects that run the database or hold its data.
type Destroyer interface {
	// DeleteStatefulSet deletes a StatefulSet with UID and resourceVersion preconditions. Its pods terminate with their own grace period.
	DeleteStatefulSet(ctx context.Context, cluster string, sts regions.StatefulSetState) error
	// DeleteDataPVC deletes a PVC. It succeeds if the PVC is already gone.
	DeleteDataPVC(ctx context.Context, cluster, name string) error
}

// StatefulSets creates StatefulSets, and writes their replica count and partition.
type StatefulSets interface {
	// Install creates a StatefulSet with a pinned partition. It has zero replicas or, if there are orphaned pods, enough for its
	// controller to adopt them.
	Install(ctx context.Context, cluster string, object map[string]any, partition int) error
	// SetRollout sets replicas and partition as field manager quorate-rollout, under
	// a resourceVersion precondition, and returns the new resourceVersion.
	SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, resourceVersion string) (string, error)
	// Release drops ownership of the partition and keeps the replica count, with a resourceVersion precondition. It returns the new
	// resourceVersion.
	Release(ctx context.Context, cluster, pool string, replicas int, resourceVersion string) (string, error)
}

// Pods acts on the pods of replicas.
type Pods interface {
	// Delete deletes exactly this pod (UID precondition), with its own grace period.
	Delete(ctx context.Context, cluster string, pod regions.PodState) error
	Exec(ctx context.Context, id regions.ReplicaID, argv []string) (ExecResult, error)
}

// ExecResult is the output and exit code of a command in a container.
type ExecResult struct {
	Stdout, Stderr string
	ExitCode       int // -1 if the API server did not report it
}

// Output converts the result for package answers, which parses database output.
func (r ExecResult) Output() dboutput.Output {
	return dboutput.Output{Stdout: r.Stdout, Stderr: r.Stderr, ExitCode: r.ExitCode}
}

// StateConfigMaps updates quorate's state ConfigMap in each cluster.
type StateConfigMaps interface {
	Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error
}

// Leases manages the Leases that make up the deployment lock.
type Leases interface {
	// Acquire acquires the Lease, and calls waiting with a message if it has to wait. It fails if another live run holds the Lease.
	Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error
	Renew(ctx context.Context, cluster, holder string) error
	Release(ctx context.Context, cluster, holder string) error
}

// EvictionBlocker keeps other clients, such as a node drain, from evicting replicas.
type EvictionBlocker interface {
	// Block blocks evictions in a cluster until Release, or for at most two minutes. It returns the replicas whose eviction was already
	// admitted but which are not terminating yet.
	Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error)
	Release(ctx context.Context, cluster string) error
}

// DNSServers queries the authoritative servers of the DNS zone.
type DNSServers interface {
	// Lookup returns the addresses for a name. It fails if a server does not answer authoritatively, or if the servers disagree.
	Lookup(ctx context.Context, name string) ([]string, error)
	// LookupByViewer returns the addresses by viewer, which differ with load balancers. A viewer is the cluster of an in-cluster DNS
	// server, or "" for the servers that all clusters share. It fails like Lookup, but compares only servers with the same viewer.
	LookupByViewer(ctx context.Context, name string) (map[string][]string, error)
	// CheckServers returns an error unless every ready pod of the cluster's DNS server serves the DNS zone and has read every cluster.
	CheckServers(ctx context.Context, cluster string) error
}

// DNSCredentialIssuer issues the tokens with which in-cluster DNS servers watch the other clusters.
type DNSCredentialIssuer interface {
	// Issue gives a cluster's DNS server new tokens for the peers, and keeps its tokens for the topology's other clusters. Tokens issued
	// before an error are kept.
	Issue(ctx context.Context, cluster string, peers []string) error
}

// CertificateIssuer issues the replicas' TLS certificates. Private keys never pass through the engine.
type CertificateIssuer interface {
	// Issue issues new certificates to the replicas of a cluster.
	Issue(ctx context.Context, cluster string, generation int) error
	// PresentsCertificate reports whether a replica presents the cluster's current certificate to its clients.
	PresentsCertificate(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error)
}

// Journal makes entries durable before it returns.
type Journal interface {
	Append(journal.Entry) error
}

// Ports holds all of the engine's external dependencies. Every port is required.
type Ports struct {
	Observer            Observer
	Objects             ObjectWriter
	StatefulSets        StatefulSets
	Strategies          UpdateStrategySwitcher
	Pods                Pods
	State               StateConfigMaps
	Leases              Leases
	Evictions           EvictionBlocker
	Fence               Fence
	DNS                 DNSServers
	DNSNames            DNSNameChecker
	Credentials         DNSCredentialIssuer
	Certificates        CertificateIssuer
	MountedCertificates MountedCertificateChecker
	Distributor         CertificateDistributor
	UserCertificates    UserCertificateReader
	Faults              FaultInjector
	Destroyer           Destroyer
	MemberLists         MemberLists
	Volumes             VolumeRetainer
	Expander            VolumeExpander
	Discarder           VolumeDiscarder
	Retention           RetainedPVManager
	Deletions           DeletionObserver
	Cleaner             ClusterCleaner
	Workspaces          Workspaces
	Attacher            VolumeAttacher
	Services            LoadBalancerWriter
	Hairpin             HairpinChecker
	Secrets             GeneratedSecrets
	Images              ImageRunner
	Planner             Replanner
	ConfigMaps          ConfigMapReader
	Proxies             ProxyReader
	Imports             Importer
	Accounts            AccountStore
	Webhooks            PeerCredentials
	Lender              LockLender
	Journal             Journal
	Now                 func() time.Time
	// Clock drives the run's waits, and must agree with Now. If nil, the system clock is used.
	Clock *clock.Clock
	// Emit receives every event of the run, in order; it must not block for long.
	Emit func(Event)
}
