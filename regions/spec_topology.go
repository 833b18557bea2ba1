// Package regions owns the data model of a deployment: the topology, the replicas that it declares, the observed state of the clusters,
// and the state ConfigMap. Package regions/load turns a file into a valid topology.
//
// Start with [Topology] in spec_topology.go, then [ClusterState] in observed.go and [Layout] in survival.go.
//
// The package is pure: it uses no disk, network or clock.
package regions

import "quorate.dev/quorate/internal/profiles"

// APIVersion and Kind identify the topology format.
const (
	APIVersion = "quorate.dev/v1alpha1"
	Kind       = "Topology"
)

// Topology describes a deployment: one stateful database across Kubernetes clusters in one or more regions.
type Topology struct {
	APIVersion string   `yaml:"apiVersion" json:"apiVersion"` // the version of the topology format
	Kind       string   `yaml:"kind" json:"kind"`             // always Topology
	Metadata   Metadata `yaml:"metadata" json:"metadata"`
	Spec       Spec     `yaml:"spec" json:"spec"`
	// ProfileSource is the profile in the directory that spec.profile names. It is nil for a built-in profile, and after Parse, which
	// reads no directory.
	ProfileSource *profiles.Source `yaml:"-" json:"-"`
	// Installed has the omitted settings that keep the values of the running deployment. It is nil after Parse.
	Installed InstalledValues `yaml:"-" json:"-"`
	// Omitted reports which fields of spec.survive Parse has computed from the layout.
	Omitted struct{ Failure, Voters bool } `yaml:"-" json:"-"`
}

// Metadata identifies the deployment. With a single-pool profile, the StatefulSet has the same name, which limits the name to 52
// characters (kubernetes/kubernetes#64023).
type Metadata struct {
	Name string `yaml:"name" json:"name"` // the name of the deployment: a DNS label that starts with a letter (RFC 1035)
}

// Spec is the desired state of the deployment.
type Spec struct {
	// Profile provides the commands and health checks for one type of database, and optionally its manifests. It is the name of a
	// built-in profile (cockroachdb, etcd, postgres or generic), or a directory relative to the topology file, such as ./profiles/mydb.
	Profile string `yaml:"profile" json:"profile"`
	// Base is the kustomize directory with your own manifests, relative to the topology file.
	Base string `yaml:"base,omitempty" json:"base,omitempty"`
	// Image is the database's container image, with a tag or digest.
	Image string `yaml:"image,omitempty" json:"image,omitempty"`
	// HelperImage is an image of this quorate version, with a tag or digest. The schedules and the monitor run it, and the temporary
	// pods of `quorate backup` and `quorate recover` transfer files with it. Default: the image of the in-cluster DNS server, if there is
	// one. Changing it restarts no replica.
	HelperImage string `yaml:"helperImage,omitempty" json:"helperImage,omitempty"`
	// Advertised is the address that each replica advertises to its peers, if that is not its name in the DNS zone. Only for your own
	// manifests (spec.base). The placeholders {pod}, {cluster}, {namespace} and {domain} are replaced for each replica.
	Advertised string `yaml:"advertised,omitempty" json:"advertised,omitempty"`
	// Container is the name of the container in your own manifests whose image is replaced by spec.image. Optional if the StatefulSet
	// has only one container.
	Container string `yaml:"container,omitempty" json:"container,omitempty"`
	// Namespace is the namespace for all objects, unless a cluster overrides it. Default: the deployment's name.
	Namespace string    `yaml:"namespace,omitempty" json:"namespace,omitempty"`
	Storage   Storage   `yaml:"storage,omitempty" json:"storage,omitzero"`
	Resources Resources `yaml:"resources,omitempty" json:"resources,omitzero"`
	// ReadReplicaResources overrides individual quantities of a cluster's resources for its read replicas. Changing it restarts only them.
	ReadReplicaResources Resources `yaml:"readReplicaResources,omitempty" json:"readReplicaResources,omitzero"`
	// ProfileRevision is passed to the commands of a profile that has revisions. The postgres profile accepts 1 and 2, and ignores it.
	ProfileRevision int `yaml:"profileRevision,omitempty" json:"profileRevision,omitempty"`
	// Sidecars configures the further containers of the profile's manifests, by name. Changing an image or resources triggers a rolling
	// restart.
	Sidecars map[string]Sidecar `yaml:"sidecars,omitempty" json:"sidecars,omitempty"`
	// Parameters are the database's server parameters. Only for profiles that manage them. A change reloads all replicas at once, and
	// restarts their servers one at a time if a parameter requires it. Do not put secrets here.
	Parameters map[string]string `yaml:"parameters,omitempty" json:"parameters,omitempty"`
	// ClientAuthentication lists the rules by which the database authenticates applications, in the database's own syntax. Only for
	// profiles that manage them. Default: set by the profile. Changing it restarts nothing.
	ClientAuthentication []string `yaml:"clientAuthentication,omitempty" json:"clientAuthentication,omitempty"`
	// Databases are created with their owners and extensions. Only for profiles that manage them. Removing an entry drops nothing.
	// Changing it restarts nothing. docs/guides/postgres-roles.md describes it.
	Databases []DeclaredDatabase `yaml:"databases,omitempty" json:"databases,omitempty"`
	// Roles are the applications' login roles. Each gets a connection Secret in every cluster. Only for profiles that manage them.
	// Removing an entry drops nothing. Changing it restarts nothing.
	Roles []DeclaredRole `yaml:"roles,omitempty" json:"roles,omitempty"`
	// FailoverTimeout is how long the leader can be unreachable before it is replaced. A shorter one shortens an outage, but replaces the
	// leader after shorter network faults. Only for profiles that can set it. Default: 20s for postgres. Changing it restarts nothing.
	FailoverTimeout string `yaml:"failoverTimeout,omitempty" json:"failoverTimeout,omitempty"`
	// SynchronousStandbys is the number of standbys for which a commit waits, while so many are healthy. Only for profiles that can set
	// it. Default: 1. Changing it restarts nothing.
	SynchronousStandbys int `yaml:"synchronousStandbys,omitempty" json:"synchronousStandbys,omitempty"`
	// LogicalReplication lets consumers outside the deployment stream its changes, without missing any in a failover. Only for profiles
	// that support it. Changing it restarts the servers. docs/guides/postgres-logical-replication.md describes the setup.
	LogicalReplication string `yaml:"logicalReplication,omitempty" json:"logicalReplication,omitempty"`
	// Archive is the repository for the database's backups and its write-ahead log. Only for profiles that archive. Adding or removing
	// it triggers a rolling restart. docs/guides/postgres-backups.md describes the setup.
	Archive *Archive `yaml:"archive,omitempty" json:"archive,omitempty"`
	// Endpoints adds proxies to every cluster, so that applications need only one address, the Service NAME-public. Only for profiles
	// that have such proxies. Default: none. Changing it restarts no replica. docs/guides/postgres-endpoints.md describes them.
	Endpoints *Endpoints `yaml:"endpoints,omitempty" json:"endpoints,omitempty"`
	// EvictionWebhook adds an admission webhook to every cluster, which lets node drains evict a replica only if `quorate restart` could
	// stop it. Default: none. Changing it restarts no replica. docs/guides/node-upgrades.md describes it.
	EvictionWebhook *EvictionWebhook `yaml:"evictionWebhook,omitempty" json:"evictionWebhook,omitempty"`
	// Schedules adds CronJobs for backups, renewal, drills and the leader's return to every cluster. Default: none. Changing it restarts
	// no replica. docs/guides/schedules.md describes them.
	Schedules *Schedules `yaml:"schedules,omitempty" json:"schedules,omitempty"`
	// Monitor adds a Prometheus exporter to every cluster; write `monitor: {}` for the defaults. Default: none. Changing it restarts no
	// replica. docs/guides/monitoring.md describes it.
	Monitor *Monitor `yaml:"monitor,omitempty" json:"monitor,omitempty"`
	// Components are kustomize components that apply to every cluster. Each is a directory in the topology's Git work tree.
	Components []string `yaml:"components,omitempty" json:"components,omitempty"`
	// Patches are kustomize patches that apply to every cluster. Use them for settings that have no topology field.
	Patches []Patch `yaml:"patches,omitempty" json:"patches,omitempty"`
	Survive Survive `yaml:"survive,omitempty" json:"survive,omitzero"`
	Network Network `yaml:"network,omitempty" json:"network,omitzero"`
	TLS     TLS     `yaml:"tls,omitempty" json:"tls,omitzero"`
	// NonVotingPools names the pools (StatefulSets in spec.base) whose replicas have no vote, such as observers or brokers. They count
	// for no quorum or survival goal, but count towards rollout.maxUnavailable. Default: every pool votes. Changing it for a running
	// pool requires --allow-voting-change.
	NonVotingPools []string `yaml:"nonVotingPools,omitempty" json:"nonVotingPools,omitempty"`
	// DataChecks enables corruption checks, in which the replicas compare their data. Only for profiles that support them. Default:
	// enabled with the built-in manifests of etcd 3.6 or newer, and otherwise disabled. Changing it triggers a rolling restart.
	DataChecks string `yaml:"dataChecks,omitempty" json:"dataChecks,omitempty"`
	// DataQuota is the data size per replica at which the database rejects writes, as a Kubernetes quantity. Only for profiles whose
	// database has such a quota. Default: the database's default. Changing it triggers a rolling restart.
	DataQuota string `yaml:"dataQuota,omitempty" json:"dataQuota,omitempty"`
	// Membership controls whether members can be added, removed and replaced (dynamic) or are fixed (static). Only for profiles whose
	// replicas start with a member list. Default: dynamic with the built-in manifests of etcd, and otherwise static. Changing it
	// triggers a rolling restart.
	Membership string `yaml:"membership,omitempty" json:"membership,omitempty"`
	// ScaleInProtection protects against accidental scale-down: a plan that removes replicas or clusters only runs if you name the
	// clusters with --allow-removal. The setting is stored in the clusters, so the run that disables it is still protected.
	// Default: enabled.
	ScaleInProtection string `yaml:"scaleInProtection,omitempty" json:"scaleInProtection,omitempty"`
	// Spread enables multi-region expansion for your own manifests: quorate configures the replicas with their names in the DNS zone,
	// the seed DNS names and their locality, so that replicas in other regions can join. Default: disabled. Changing it triggers a
	// rolling restart.
	Spread string `yaml:"spread,omitempty" json:"spread,omitempty"`
	// Identity gives every container of your own manifests environment variables and files with the replica's name in the DNS zone, its
	// location, a numeric ID and the list of its peers. It requires spec.dns.zone, and a replica ID base for each cluster. Default:
	// disabled. Changing it triggers a rolling restart.
	Identity string `yaml:"identity,omitempty" json:"identity,omitempty"`
	// ReplicaIDVariable provides the replica ID in the variable QUORATE_REPLICA_ID, in addition to a file. The variable requires bases
	// that are multiples of 10, and at most 10 replicas in each StatefulSet. Default: enabled. Changing it triggers a rolling restart.
	ReplicaIDVariable string    `yaml:"replicaIDVariable,omitempty" json:"replicaIDVariable,omitempty"`
	PeerList          *PeerList `yaml:"peerList,omitempty" json:"peerList,omitempty"`
	// PodSecurity makes all pods comply with the restricted Pod Security Standard. Pods run as user 1000 (restricted), or as the user
	// that OpenShift assigns to the namespace (openshift). Default: the user of the database image, which may be root. Changing it
	// triggers a rolling restart.
	PodSecurity string `yaml:"podSecurity,omitempty" json:"podSecurity,omitempty"`
	// MinKubernetesVersion is the minor version of the oldest cluster. With v1.29, the DNS server and the eviction webhook delay their
	// shutdown with a command instead of preStop.sleep, which that version rejects. Default: v1.30.
	MinKubernetesVersion string `yaml:"minKubernetesVersion,omitempty" json:"minKubernetesVersion,omitempty"`
	// NetworkPolicy restricts incoming connections to the replicas: only other replicas and the clients listed here are allowed.
	// Default: quorate creates no NetworkPolicy.
	NetworkPolicy *NetworkPolicy `yaml:"networkPolicy,omitempty" json:"networkPolicy,omitempty"`
	Locality      Locality       `yaml:"locality,omitempty" json:"locality,omitzero"`
	DNS           DNS            `yaml:"dns,omitempty" json:"dns,omitzero"`
	Rollout       Rollout        `yaml:"rollout,omitempty" json:"rollout,omitzero"`
	// PreferredLeaderRegions lists the regions for the database's leader, most preferred first. A run that starts or restarts replicas,
	// or changes this field, ends by moving the leader to the first healthy one. With spec.schedules, the leader also returns after a
	// drain or a failover. Only for profiles that support `quorate switchover`. Default: no preference.
	PreferredLeaderRegions []string `yaml:"preferredLeaderRegions,omitempty" json:"preferredLeaderRegions,omitempty"`
	// Regions lists the regions, their clusters and the number of replicas in each cluster.
	Regions []Region `yaml:"regions" json:"regions"`
}

// Sidecar configures one sidecar container and its volume.
type Sidecar struct {
	Image string `yaml:"image,omitempty" json:"image,omitempty"` // the container image, with a tag or digest
	// Storage overrides the profile's size for the sidecar's PVC, and the StorageClass of the database's PVC.
	Storage Storage `yaml:"storage,omitempty" json:"storage,omitzero"`
	// Resources overrides individual quantities of the profile's requests and limits for the sidecar.
	Resources Resources `yaml:"resources,omitempty" json:"resources,omitzero"`
}

// PeerList configures the list of all replicas that spec.identity provides. Changing it restarts nothing.
type PeerList struct {
	// Entry is the text for one replica, with the placeholders {id}, {host}, {pod}, {cluster}, {region} and {port}. Default: the
	// profile's format, otherwise {id}={host}.
	Entry string `yaml:"entry,omitempty" json:"entry,omitempty"`
	// Separator joins the entries in the variable QUORATE_PEERS. Default: the profile's separator, otherwise a comma.
	Separator string `yaml:"separator,omitempty" json:"separator,omitempty"`
	// Pools are the StatefulSets whose replicas are listed. Default: all.
	Pools []string `yaml:"pools,omitempty" json:"pools,omitempty"`
}

// Storage configures each replica's persistent volume.
type Storage struct {
	Size      string `yaml:"size,omitempty" json:"size,omitempty"`           // the size of each PVC, as a Kubernetes quantity
	ClassName string `yaml:"className,omitempty" json:"className,omitempty"` // the name of the StorageClass; there is no default
}

// Resources are the requests and limits of the database container. Each maps a resource name (cpu, memory) to a Kubernetes quantity.
type Resources struct {
	Requests map[string]string `yaml:"requests,omitempty" json:"requests,omitempty"` // the resources reserved for each replica
	Limits   map[string]string `yaml:"limits,omitempty" json:"limits,omitempty"`     // the maximum that each replica can use
}

// Patch modifies the rendered manifests, like a patches entry in a kustomization. Set either Patch or Path.
type Patch struct {
	// Target selects the objects to patch. Without it, the patch must identify one object by kind and name.
	Target *PatchTarget `yaml:"target,omitempty" json:"target,omitempty"`
	// Patch is an inline strategic merge patch or JSON patch (RFC 6902).
	Patch string `yaml:"patch,omitempty" json:"patch,omitempty"`
	Path  string `yaml:"path,omitempty" json:"path,omitempty"` // the patch file, relative to the topology file
}

// PatchTarget selects objects. An object must match every field that is set. Group, Version, Kind, Name and Namespace are regular
// expressions that must match the whole value.
type PatchTarget struct {
	Group     string `yaml:"group,omitempty" json:"group,omitempty"`         // the object's API group, such as apps
	Version   string `yaml:"version,omitempty" json:"version,omitempty"`     // the API version, such as v1
	Kind      string `yaml:"kind,omitempty" json:"kind,omitempty"`           // the object's kind
	Name      string `yaml:"name,omitempty" json:"name,omitempty"`           // the object's name
	Namespace string `yaml:"namespace,omitempty" json:"namespace,omitempty"` // the object's namespace
	// a label selector, such as app.kubernetes.io/component=database
	LabelSelector string `yaml:"labelSelector,omitempty" json:"labelSelector,omitempty"`
	// an annotation selector, in label selector syntax
	AnnotationSelector string `yaml:"annotationSelector,omitempty" json:"annotationSelector,omitempty"`
}

// Survive sets the survival goals, the failures that the database must tolerate. The goal in Failure applies in steady state, and a
// layout that does not meet it is invalid. The goal in WhileUpdating applies during a run, except in a region outage, an evacuation
// or a drill.
type Survive struct {
	// the largest failure domain whose loss the database must tolerate in steady state. Default: the largest that the layout tolerates,
	// and a plan that lowers the fault tolerance of the installed layout is refused.
	Failure Failure `yaml:"failure,omitempty" json:"failure,omitempty"`
	// the number of voting replicas for each piece of data (the replication factor). Default: the number that the survival goal
	// requires.
	Voters int `yaml:"voters,omitempty" json:"voters,omitempty"`
	// the largest failure domain whose loss the database must tolerate while replicas are down for an update. Default:
	// the largest that the layout tolerates with one replica down.
	WhileUpdating Failure `yaml:"whileUpdating,omitempty" json:"whileUpdating,omitempty"`
	// Model is the quorum model used to compute fault tolerance: one group in which every replica votes (quorum-group), or many groups
	// with a fixed number of voters each (ranges). Database profiles define it. With profile generic, it is required for any survival
	// goal other than none.
	Model Model `yaml:"model,omitempty" json:"model,omitempty"`
}

// Locality configures how a replica learns its availability zone. Choose it before the first installation, because
// statefulSetPerZone changes the pod names.
type Locality struct {
	// the source of each replica's availability zone: a pod label that the API server copies from the node (podLabel; Kubernetes 1.35 or
	// newer, KEP-4742), one StatefulSet per zone (statefulSetPerZone), or no zone information (none). After installation you can switch
	// between podLabel and none, but not to or from statefulSetPerZone.
	Zone string `yaml:"zone,omitempty" json:"zone,omitempty"`
}

// DNS configures the DNS zone that contains the replicas' names, and the servers for that zone.
type DNS struct {
	Zone string `yaml:"zone,omitempty" json:"zone,omitempty"` // the DNS zone, in lower case and without a trailing dot
	TTL  string `yaml:"ttl,omitempty" json:"ttl,omitempty"`   // the TTL of the DNS records, in whole seconds
	// Publish lists how the DNS records are published.
	Publish []Publisher `yaml:"publish,omitempty" json:"publish,omitempty"`
	// Authorities are the permanent authoritative DNS servers (host:port) that must resolve a replica's name before it counts as ready.
	// Without any DNS server, `quorate apply` serves the zone from its own process, which only works in a sandbox.
	Authorities []string `yaml:"authorities,omitempty" json:"authorities,omitempty"`
}

// Publisher is one method of publishing the DNS zone. Set exactly one field.
type Publisher struct {
	Serve   *ServePublisher   `yaml:"serve,omitempty" json:"serve,omitempty"`
	RFC2136 *RFC2136Publisher `yaml:"rfc2136,omitempty" json:"rfc2136,omitempty"`
}

// ServePublisher is the built-in authoritative DNS server. It runs as a standalone server, in every cluster, or both.
type ServePublisher struct {
	Listen    string          `yaml:"listen,omitempty" json:"listen,omitempty"` // the standalone server's address, host:port
	InCluster *InClusterServe `yaml:"inCluster,omitempty" json:"inCluster,omitempty"`
}

// InClusterServe is the DNS server that runs in every cluster: two replicas behind a Service whose ClusterIPs are the cluster's
// dnsServers.
type InClusterServe struct {
	// Image is the quorate container image, with a tag or digest.
	Image string `yaml:"image,omitempty" json:"image,omitempty"`
	// Forwarder is a CoreDNS image, with a tag or digest. CoreDNS receives all queries, and forwards those for names outside the zone to
	// the cluster DNS.
	Forwarder string `yaml:"forwarder,omitempty" json:"forwarder,omitempty"`
	// ForwarderLimits limits the number of concurrent queries in the forwarder, which drops the excess. Default: enabled. Changing it
	// triggers a rolling restart of the DNS server pods.
	ForwarderLimits string `yaml:"forwarderLimits,omitempty" json:"forwarderLimits,omitempty"`
	// PodDNS is how the database pods reach the DNS server: directly (dnsConfig, the default), or through the
	// cluster DNS, which you configure to forward the zone (stubDomain).
	PodDNS string `yaml:"podDNS,omitempty" json:"podDNS,omitempty"`
	// PriorityClassName is the PriorityClass of the DNS server pods. It must exist in every cluster. Default: the cluster's default.
	PriorityClassName string `yaml:"priorityClassName,omitempty" json:"priorityClassName,omitempty"`
}

// RFC2136Publisher publishes the records to an existing primary DNS server with dynamic updates (RFC 2136). The topology only names
// the TSIG keys; their secrets are read from files or environment variables.
type RFC2136Publisher struct {
	// Server is the primary DNS server, as host:port. quorate sends updates to it and reads the zone's records from it.
	Server string `yaml:"server,omitempty" json:"server,omitempty"`
	// Zone is the DNS zone on that server: spec.dns.zone or one of its parent zones. Default: spec.dns.zone.
	Zone string `yaml:"zone,omitempty" json:"zone,omitempty"`
	// KeyName is the name of the TSIG key (RFC 8945) on the server.
	KeyName string `yaml:"keyName,omitempty" json:"keyName,omitempty"`
	// KeyFile is the file with the TSIG secret, in BIND or Knot format, relative to the topology file.
	KeyFile string `yaml:"keyFile,omitempty" json:"keyFile,omitempty"`
	// KeyEnv is the environment variable with the TSIG secret, as an alternative to KeyFile.
	KeyEnv string `yaml:"keyEnv,omitempty" json:"keyEnv,omitempty"`
	// Algorithm is the TSIG algorithm. Default: the algorithm in the key file, otherwise hmac-sha256.
	Algorithm string `yaml:"algorithm,omitempty" json:"algorithm,omitempty"`
	// TransferKeyName is the name of the TSIG key for zone transfers. Default: the key for updates.
	TransferKeyName string `yaml:"transferKeyName,omitempty" json:"transferKeyName,omitempty"`
	// TransferKeyFile is the file with the transfer key's secret.
	TransferKeyFile string `yaml:"transferKeyFile,omitempty" json:"transferKeyFile,omitempty"`
	// TransferKeyEnv is the environment variable with the transfer key's secret, as an alternative to TransferKeyFile.
	TransferKeyEnv string `yaml:"transferKeyEnv,omitempty" json:"transferKeyEnv,omitempty"`
	// Transfer is how quorate reads the zone. With axfr, it transfers the whole zone. With query, it only looks up the names in the
	// topology, so it cannot find stale records; use this if the server refuses zone transfers.
	Transfer string `yaml:"transfer,omitempty" json:"transfer,omitempty"`
	// ReverseZones are reverse DNS zones (under in-addr.arpa or ip6.arpa) on the same server, in which each replica's IP address gets a
	// PTR record.
	ReverseZones []string `yaml:"reverseZones,omitempty" json:"reverseZones,omitempty"`
}

// Region is a region and its clusters.
type Region struct {
	Name     string    `yaml:"name" json:"name"`         // a DNS label, unique among regions and clusters
	Clusters []Cluster `yaml:"clusters" json:"clusters"` // the region's Kubernetes clusters, at least one
}

// Cluster is one Kubernetes cluster.
type Cluster struct {
	Name      string `yaml:"name" json:"name"`                               // a DNS label, unique among regions and clusters
	Context   string `yaml:"context,omitempty" json:"context,omitempty"`     // the kubeconfig context; default: the cluster's name
	Namespace string `yaml:"namespace,omitempty" json:"namespace,omitempty"` // the namespace in this cluster; default: spec.namespace
	Replicas  int    `yaml:"replicas,omitempty" json:"replicas,omitempty"`   // the number of replicas in this cluster
	// ReadReplicas is the number of further replicas that only serve reads, in the non-voting pool NAME-read. A cluster that has them needs
	// no other replicas. Only for profiles that have read replicas. Default: 0. docs/guides/postgres-read-replicas.md describes them.
	ReadReplicas int `yaml:"readReplicas,omitempty" json:"readReplicas,omitempty"`
	// Pools maps each StatefulSet to its replica count. Use it instead of Replicas if there are several StatefulSets.
	Pools map[string]int `yaml:"pools,omitempty" json:"pools,omitempty"`
	// ReplicaIDBase is the numeric ID of the cluster's first replica, with spec.identity. A replica's ID is the base plus its ordinal. It
	// cannot change after installation.
	ReplicaIDBase *int `yaml:"replicaIDBase,omitempty" json:"replicaIDBase,omitempty"`
	// ReplicaIDBases maps each StatefulSet to the numeric ID of its first replica. Use it instead of ReplicaIDBase if the cluster has
	// pools.
	ReplicaIDBases map[string]int `yaml:"replicaIDBases,omitempty" json:"replicaIDBases,omitempty"`
	// Zones are the availability zones in which replicas can run: values of the node label topology.kubernetes.io/zone. The built-in
	// manifests get a node affinity for them.
	Zones []string `yaml:"zones,omitempty" json:"zones,omitempty"`
	// Domain is the cluster domain (clusterDomain in the kubelet configuration). Default: cluster.local.
	Domain string `yaml:"domain,omitempty" json:"domain,omitempty"`
	// DNSServers are the fixed ClusterIPs of the in-cluster DNS server, for pods that query it directly. List at most one per IP family.
	DNSServers []string `yaml:"dnsServers,omitempty" json:"dnsServers,omitempty"`
	// PodCIDRs are the cluster's pod CIDR ranges. The in-cluster DNS server only answers queries from these ranges.
	PodCIDRs []string `yaml:"podCIDRs,omitempty" json:"podCIDRs,omitempty"`
	// NodeCIDRs are the address ranges of the cluster's nodes. In the host network, replicas send DNS queries from these ranges, so
	// the in-cluster DNS server requires them with network.mode hostNetwork.
	NodeCIDRs []string `yaml:"nodeCIDRs,omitempty" json:"nodeCIDRs,omitempty"`
	// LoadBalancer overrides individual fields of spec.network.loadBalancer in this cluster. Annotations are merged.
	LoadBalancer *LoadBalancer `yaml:"loadBalancer,omitempty" json:"loadBalancer,omitempty"`
	// APIServer is the URL that the DNS servers in other clusters use to reach this cluster's API server. Default: the server in the
	// kubeconfig.
	APIServer string `yaml:"apiServer,omitempty" json:"apiServer,omitempty"`
	// Image overrides spec.image in this cluster, for example to use a regional registry.
	Image string `yaml:"image,omitempty" json:"image,omitempty"`
	// Storage overrides individual fields of spec.storage in this cluster.
	Storage Storage `yaml:"storage,omitempty" json:"storage,omitzero"`
	// Resources overrides individual quantities of spec.resources in this cluster.
	Resources Resources `yaml:"resources,omitempty" json:"resources,omitzero"`
	// Components are kustomize components for this cluster only. They are applied after spec.components.
	Components []string `yaml:"components,omitempty" json:"components,omitempty"`
	// Patches are kustomize patches for this cluster only. They are applied after spec.patches.
	Patches []Patch `yaml:"patches,omitempty" json:"patches,omitempty"`
	// IsBeingRemoved is set if the file no longer has the cluster, and a plan removes it. A file cannot set it.
	IsBeingRemoved bool `yaml:"-" json:"-"`
}

// NetworkPolicy lists who can connect to the replicas, in addition to the replicas in all clusters and the kubelets.
type NetworkPolicy struct {
	// Clients lists the peers that can connect to the database port.
	Clients []Peer `yaml:"clients,omitempty" json:"clients,omitempty"`
	// Monitoring lists the peers that can connect to the metrics port, including anything else served there, such as a web console.
	Monitoring []Peer `yaml:"monitoring,omitempty" json:"monitoring,omitempty"`
}

// Peer selects pods in the same cluster by namespace, labels or both, or a CIDR range outside the cluster.
type Peer struct {
	Namespace string            `yaml:"namespace,omitempty" json:"namespace,omitempty"` // the pods' namespace; default: any
	Labels    map[string]string `yaml:"labels,omitempty" json:"labels,omitempty"`       // the pods' labels; default: any
	// CIDR is an IP range, for clients that are not pods in the same cluster.
	CIDR string `yaml:"cidr,omitempty" json:"cidr,omitempty"`
}

// Archive describes a backup repository. Only the replicas connect to it.
type Archive struct {
	// Repository is the repository's type, its path, and the other options of the profile's backup tool. Do not put secrets here.
	Repository map[string]string `yaml:"repository" json:"repository"`
	// Secret is the name of the Kubernetes object with the repository's credentials and its optional encryption key. Create it in the
	// deployment's namespace in every cluster.
	Secret string `yaml:"secret" json:"secret"`
	// RetentionDays is how many days back a restore can go. Each backup deletes what is no longer needed for that.
	RetentionDays int `yaml:"retentionDays" json:"retentionDays"`
	// Processes is the number of files that archiving, a backup or a restore transfers at the same time. Default: set by the profile.
	// Changing it restarts nothing.
	Processes int `yaml:"processes,omitempty" json:"processes,omitempty"`
}
