package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// Input is everything that a plan is made from.
type Input struct {
	Topology *regions.Topology // valid: Parse returned no errors
	Profile  kustomize.Profile
	// Desired has the built objects of each cluster, in the order of the build.
	Desired map[string][]map[string]any
	// Observed has one entry for each cluster of the topology, in any order.
	Observed []Observation
	// Offline plans an installation from nothing; Observed is not used.
	Offline bool
	// ReadOnly: the clusters were only read, so Observed contains no dry runs.
	ReadOnly bool
	// ForceManagers are the field managers whose values may be overwritten, as named by the user.
	ForceManagers []string
	// Replication has the rules by which the database places its voters, as the database reported them (ReadReplication). It is
	// empty if the database was not asked or did not say.
	Replication []regions.Replication
	// Placing is how far the database has spread its data over the regions; nil: it was not asked (PlacementAsks).
	Placing *regions.Placing
	// OwnSecrets is what is known of the Secrets of a database of others that is about to spread.
	OwnSecrets OwnSecrets
	// Obstacles says, in sentences, what would keep an upgrade from being completed, as the database reported it (UpgradeAsks).
	Obstacles []string
	// Rotation says which certificates people want replaced; empty: only those that are due.
	Rotation Rotation
	// CA is what is known about the certificate authority, if the plan depends on it (AsksCA).
	CA CA
	// NewCA: the operator allows a new certificate authority if only disks are left of the database.
	NewCA bool
	// Without has the regions that people gave up for this run: it does not need their votes to get the lock.
	Without []string
	// Returns has the regions whose evacuation does not count, because the plan is about ending or beginning it.
	Returns []string
	// Rebuilt has the clusters that people say were rebuilt, each with the UID that people were shown. An empty UID stands for
	// the cluster that answers now.
	Rebuilt map[string]string
	// Again: pod templates that a rollback left may run again.
	Again bool
	// GoesBack: the plan is a rollback.
	GoesBack bool
	// ExpectNodes: replicas may be restarted even if there is no node for them yet.
	ExpectNodes bool
	// LoseDisk is the replica that a person named to start again with an empty disk; the plan then does nothing else. Zero: none.
	LoseDisk regions.ReplicaID
	// VolumesDenied are the clusters in which these credentials may not change volumes, if the plan gives up disks (Departing).
	VolumesDenied []string
	// LeaveClaims: disks that are given up there may keep the names of their claims.
	LeaveClaims bool
	// Offers has what the clusters said whose volumes change (StorageAsks).
	Offers map[string]regions.StorageOffer
	// NewDisks: no volume grows; the StatefulSets get the volume templates of the topology, for `quorate replace --all`.
	NewDisks bool
	// RestartToGrow: replicas may be restarted if their driver enlarges no volume that is mounted.
	RestartToGrow bool
	// AllowRemoval are the clusters from which the user allows replicas to be removed under scale-in protection.
	AllowRemoval []string
	// PromptsForRemoval: the caller prompts for the other clusters (Removal.Unconfirmed), so the plan is not refused for them.
	PromptsForRemoval bool
	// GitOpsSuspended: the user confirms that Argo CD or Flux does not reconcile the StatefulSets during the run.
	GitOpsSuspended bool
	// DeclaredLost is the replica whose volume the user declares lost, so that it can be replaced without a quorum. Zero: none.
	DeclaredLost regions.ReplicaID
	// SkipControllerChecks: the creation of a replacement's pod and PVCs is not checked. A dry run has the user's identity, so a policy
	// that admits only the StatefulSet controller denies it.
	SkipControllerChecks bool
	// SkipDataVolumeChecks: the user allows data directories that are not on a PVC, and updates that move them.
	SkipDataVolumeChecks bool
	// CheckManifests refuses faults in Desired that the plan would introduce (docs/reference/manifest-checks.md). Every command sets it,
	// except for the installation with which a simulation reproduces a running deployment.
	CheckManifests bool
	// ConfigMaps has, by cluster, the live objects that ConfigMapsToRead names, as far as they could be read.
	ConfigMaps map[string][]map[string]any
	// FindingSources says which patch or component causes a fault in the manifests, for messages. Its keys are opaque.
	FindingSources map[string]string
	// Prechecks has, by cluster, the results of dry-running the plan's destructive writes (WritesToPrecheck).
	Prechecks map[string]regions.Precheck
	// DataVersion is the version of the database's data, such as 26.2, if the database was asked for it (DowngradeAsks).
	DataVersion string
	// Space is how large the data of the members is, as most clusters say, if the database was asked for it (SpaceAsks).
	Space []answers.Space
	// Backup is what is known about the latest backup, if rollout.requireBackup asks for one.
	Backup Backup
	// Former has the pod templates of the recorded topology. They are needed if pods run without a StatefulSet and nothing else
	// tells which template they were made from (NeedsFormer).
	Former Templates
	// FormerUntried: it is not known whether replicas ever ran well with Former. Replicas whose pods are gone too do not come
	// back with it.
	FormerUntried bool
	// Room is what is known about the database's disks, if a region will be emptied or replicas are removed.
	Room Room
	// RemovalCheck is the result of the database's dry run, if members are removed or replaced (CheckRemoval).
	RemovalCheck RemovalCheck
	// Quorum is what the replicas said about the database's quorum, if they had to be asked (AsksQuorum).
	Quorum []QuorumAnswer
	// Now is the time at which the clusters were observed.
	Now time.Time
	// ReplicasAt says where the topology sets the replicas of a cluster, as file:line, for messages.
	ReplicasAt map[string]string
}

// Observation is what was seen of one cluster, or why nothing was.
type Observation struct {
	Cluster string
	State   regions.ClusterState
	Objects []regions.ObjectState
	// Unreachable says why the cluster could not be asked. It is empty if the cluster answered.
	Unreachable string
}

// notAsked is the reason given for a cluster without any observation.
const notAsked = "the cluster was not contacted"

// seen returns a cluster's observation. A cluster without one counts as unreachable, but an offline plan takes every cluster to be empty.
func (in Input) seen(cluster string) Observation {
	empty := Observation{Cluster: cluster, State: regions.ClusterState{Cluster: cluster}}
	if in.Offline {
		return empty
	}
	for _, o := range in.Observed {
		if o.Cluster == cluster {
			return in.setAside(o)
		}
	}
	empty.Unreachable = notAsked
	return empty
}

// present returns the observations of the clusters that the plan does not leave alone. They are in the order of the topology,
// so that nothing depends on who answered first.
func (in Input) present() []Observation {
	if in.Offline {
		return nil
	}
	var out []Observation
	for _, c := range in.Topology.OrderedClusters() {
		if o := in.seen(c.Name); in.absence(o) == "" {
			out = append(out, o)
		}
	}
	return out
}

// Term returns what these clusters say about former runs.
func (in Input) Term() regions.Term { return regions.TermNow(in.Topology, in.states()) }

// states returns the observed states of the clusters that are present.
func (in Input) states() []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range in.present() {
		out = append(out, o.State)
	}
	return out
}

// forces returns the managers named by the user that own fields of the object with other values.
func (in Input) forces(o regions.ObjectState) []string {
	return slices.DeleteFunc(conflictManagers(o.Conflicts), func(manager string) bool {
		return !slices.Contains(in.ForceManagers, manager)
	})
}

// databaseID returns the database's own ID that most records have.
func (in Input) databaseID() string {
	id, _ := regions.RecordedDatabase(in.states()) // the run finds out which ID is the real one
	return id
}
