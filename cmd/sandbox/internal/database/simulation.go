// Package database simulates CockroachDB's membership, liveness and replication state. It does no I/O: callers pass in the time and
// report changes to pods and volumes. Start with [Simulation].
//
// It follows CockroachDB as far as an orchestrator can observe. A node's identity is stored on its volume, so the node ID survives a pod
// restart. A node with an empty volume joins the cluster that its seeds belong to. No node is ready before `cockroach init`.
package database

import (
	"slices"
	"sort"
	"strings"
	"time"
)

// Simulation holds all simulated databases of a sandbox. Replicas belong to the same database if their seeds overlap. The zero value is
// ready to use. It is not safe for concurrent use.
type Simulation struct {
	Databases []*Database `json:"databases"`
	Settings  Settings    `json:"settings"`
	// IsPartitioned reports whether the network separates two replicas. If it is nil, all replicas can connect.
	IsPartitioned func(a, b Replica) bool `json:"-"`
	// CertificateCoversHost reports whether a replica's certificate is valid for host, or none is needed. If it is nil, all are valid.
	CertificateCoversHost func(r Replica, host string) bool `json:"-"`
}

// Settings are the database's simulated delays.
type Settings struct {
	// UnderReplicatedFor is how long ranges stay under-replicated after a node restarts.
	UnderReplicatedFor time.Duration `json:"under_replicated_for_ns"`
	// DeadAfter is how long a node must be down before its ranges are re-replicated (server.time_until_store_dead, by default 5 minutes).
	DeadAfter time.Duration `json:"dead_after_ns"`
	// DecommissionDuration is how long a decommissioning node takes to move all its range replicas.
	DecommissionDuration time.Duration `json:"hand_over_for_ns"`
}

// Database is one CockroachDB cluster.
type Database struct {
	Number       int           `json:"number"`               // in order of creation, from 1
	ClusterID    string        `json:"cluster_id,omitempty"` // empty until initialised
	Hostnames    []string      `json:"names"`                // every seed and advertised host, sorted
	InitAttempts []InitAttempt `json:"inits"`                // accepted and rejected, in order
	Members      []*Member     `json:"members"`
	// Deleted means that all volumes have been deleted, so no node can join again.
	Deleted    bool `json:"forgotten,omitempty"`
	NextNodeID int  `json:"next_id"`
	// Voters is the replication factor of RANGE default; 0 means DefaultVoterCount.
	Voters int `json:"voters,omitempty"`
	// RebalanceStartedAt is when ranges started to spread across regions; zero if they cannot.
	RebalanceStartedAt time.Time `json:"spreads_since,omitzero"`
	// NeedsRebalancing is set once a query has found that the ranges cannot spread across regions.
	NeedsRebalancing bool `json:"needs_rebalancing,omitempty"`
	// Version is the cluster version, such as 25.4. It follows the nodes' version unless finalization is blocked.
	Version                 string `json:"version,omitempty"`
	PreserveDowngradeOption string `json:"held,omitempty"`
	// AutoUpgradeDisabled means that cluster.auto_upgrade.enabled is false, so upgrades must be finalized manually.
	AutoUpgradeDisabled bool `json:"by_hand,omitempty"`
	// TelemetryDisabled means that diagnostics.reporting.enabled is false. This blocks finalization under the Enterprise Free licence
	// that simulated databases have.
	TelemetryDisabled bool `json:"untold,omitempty"`
	DefaultDBDropped  bool `json:"defaultdb_dropped,omitempty"`
	// RequiredRegion is the region in which a constraint of RANGE default requires a replica, if any.
	RequiredRegion string `json:"required_region,omitempty"`
	// DrainWait is the setting server.shutdown.drain_wait; empty if unset.
	DrainWait string `json:"drain_wait,omitempty"`
	// LastBackupAt is when the latest BACKUP finished.
	LastBackupAt time.Time `json:"backed_up,omitzero"`
	// DrillTable holds the keys that a drill has written; nil if the table does not exist.
	DrillTable map[int]bool `json:"audit"`
	// Users and Databases were created with SQL statements.
	Users     []string `json:"users,omitempty"`
	Databases []string `json:"databases,omitempty"`
}

// InitAttempt records a `cockroach init` that reached a node.
type InitAttempt struct {
	At       time.Time `json:"at"`
	Target   string    `json:"target"` // cluster/namespace/pod
	Accepted bool      `json:"accepted"`
}

// Member is a database node: one volume, and the pod that currently uses it, if any.
type Member struct {
	Replica
	NodeID    int       `json:"node_id,omitempty"` // 0 until the node has joined
	StartedAt time.Time `json:"started_at"`
	ReadyAt   time.Time `json:"ready_at"` // end of the start delay
	DownSince time.Time `json:"down_since"`
	Rejoined  bool      `json:"rejoined,omitempty"` // restarted after it had joined
	// DecommissionStartedAt is zero for an active node. Once Decommissioned is set, the volume can never rejoin.
	DecommissionStartedAt time.Time `json:"leaves_since,omitzero"`
	Decommissioned        bool      `json:"left,omitempty"`
	// Draining keeps the node unready until it restarts, even if it is recommissioned.
	Draining bool `json:"draining,omitempty"`
	// Emptied means that the node had no replicas when it was recommissioned. It gets none while it is draining.
	Emptied bool `json:"emptied,omitempty"`
}

// Replica is a pod that runs CockroachDB.
type Replica struct {
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	PodUID    string `json:"pod_uid,omitempty"` // empty while no pod uses the volume
	VolumeID  string `json:"disk,omitempty"`    // UID of the volume's first PVC, or of a pod without a PVC; empty once deleted
	Address   string `json:"address"`           // advertised host:port
	IP        string `json:"ip"`
	Locality  string `json:"locality"`
	Build     string `json:"build"`

	ClusterName string `json:"cluster_name,omitempty"` // --cluster-name

	Seeds      []string `json:"-"` // host names of --join
	SingleNode bool     `json:"-"` // start-single-node: needs no init
}

// QualifiedPodName returns cluster/namespace/pod.
func (r Replica) QualifiedPodName() string { return r.Cluster + "/" + r.Namespace + "/" + r.Pod }

func (r Replica) advertisedHost() string {
	host, _, _ := strings.Cut(r.Address, ":")
	return host
}

// qualifiedHostnames returns the advertised host and the seeds. SERVICE and POD.SERVICE resolve in the pod's own namespace.
func (r Replica) qualifiedHostnames() []string {
	names := append([]string{r.advertisedHost()}, r.Seeds...)
	for i, name := range names {
		if strings.Count(name, ".") <= 1 {
			names[i] = name + "." + r.Namespace + ".svc.cluster.local"
		}
	}
	return names
}

// StartNode records that the pod's process is running. The node serves SQL from readyAt, if it can join. It reports whether the state
// changed.
func (w *Simulation) StartNode(r Replica, readyAt, now time.Time, newClusterID func() string) bool {
	database, member := w.findMemberByVolume(r.VolumeID)
	if member != nil && member.PodUID == r.PodUID {
		return false
	}
	if member == nil {
		database = w.findOrCreateDatabase(r)
		member = &Member{}
		database.Members = append(database.Members, member)
	}
	member.Rejoined, member.Draining, member.Emptied = member.NodeID > 0, false, false
	member.Replica, member.StartedAt, member.ReadyAt, member.DownSince = r, now, readyAt, time.Time{}
	database.addHostnames(r.qualifiedHostnames())
	database.sortMembers()
	if r.SingleNode && database.ClusterID == "" {
		database.bootstrap(member, now, newClusterID)
	}
	return true
}

// StopNode records that the pod's process has exited or is draining. It reports whether the state changed.
func (w *Simulation) StopNode(podUID string, now time.Time) bool {
	_, member := w.findMemberByPodUID(podUID)
	if member == nil {
		return false
	}
	member.PodUID, member.DownSince = "", now
	return true
}

// PruneDeletedPodsAndVolumes takes the UIDs of a cluster's existing pods and volumes, and treats all others as deleted. It reports
// whether the state changed.
func (w *Simulation) PruneDeletedPodsAndVolumes(cluster string, pods, volumes map[string]bool, now time.Time) bool {
	changed := false
	for _, database := range w.Databases {
		for _, member := range database.Members {
			if member.Cluster != cluster {
				continue
			}
			if member.PodUID != "" && !pods[member.PodUID] {
				member.PodUID, member.DownSince = "", now
				changed = true
			}
			if member.VolumeID != "" && !volumes[member.VolumeID] && member.PodUID == "" {
				member.VolumeID = ""
				changed = true
			}
		}
		database.pruneDeletedMembers()
	}
	return changed
}

// JoinPendingNodes admits the new nodes that are past their start delay and reachable from the others. It reports whether the state
// changed.
func (w *Simulation) JoinPendingNodes(now time.Time) bool {
	changed := false
	for _, database := range w.Databases {
		if database.ClusterID == "" || !w.ViewFrom(database, nil, now).HasQuorum() {
			continue
		}
		for _, member := range database.Members {
			if member.NodeID == 0 && member.PodUID != "" && !now.Before(member.ReadyAt) && w.isReachableAtAdvertisedHost(database, member) {
				database.assignNodeID(member)
				changed = true
			}
		}
	}
	return changed
}

// IsPodReady simulates /health?ready=1: the pod's node is live, active and not draining, and the database has quorum.
func (w *Simulation) IsPodReady(podUID string, now time.Time) bool {
	database, member := w.findMemberByPodUID(podUID)
	return member != nil && member.IsLive(now) && member.Membership() == MembershipActive && !member.Draining &&
		w.ViewFrom(database, member, now).HasQuorum()
}

func (w *Simulation) findMemberByVolume(volumeID string) (*Database, *Member) {
	return w.findMember(func(m *Member) bool { return volumeID != "" && m.VolumeID == volumeID })
}

func (w *Simulation) findMemberByPodUID(uid string) (*Database, *Member) {
	return w.findMember(func(m *Member) bool { return uid != "" && m.PodUID == uid })
}

func (w *Simulation) findMember(match func(*Member) bool) (*Database, *Member) {
	for _, database := range w.Databases {
		for _, member := range database.Members {
			if match(member) {
				return database, member
			}
		}
	}
	return nil, nil
}

// findOrCreateDatabase returns the database that a node with an empty volume would find through its seeds, or a new one. It merges
// uninitialised databases that the seeds connect.
func (w *Simulation) findOrCreateDatabase(r Replica) *Database {
	var found *Database
	for _, database := range w.Databases {
		if database.Deleted || !database.hasAnyHostname(r.qualifiedHostnames()) {
			continue
		}
		switch {
		case found == nil:
			found = database
		case database.ClusterID == "":
			found.mergeFrom(database)
		case found.ClusterID == "":
			database.mergeFrom(found)
			found = database
		}
	}
	w.Databases = slices.DeleteFunc(w.Databases, func(d *Database) bool { return d.Number == 0 })
	if found == nil {
		found = &Database{Number: w.nextDatabaseNumber(), NextNodeID: 1, InitAttempts: []InitAttempt{}}
		w.Databases = append(w.Databases, found)
	}
	return found
}

func (w *Simulation) nextDatabaseNumber() int {
	highest := 0
	for _, database := range w.Databases {
		highest = max(highest, database.Number)
	}
	return highest + 1
}

// sortMembers sorts by cluster, namespace and ordinal, so that node IDs are deterministic.
func (d *Database) sortMembers() {
	sort.SliceStable(d.Members, func(i, j int) bool {
		a, b := d.Members[i], d.Members[j]
		if a.Cluster != b.Cluster {
			return a.Cluster < b.Cluster
		}
		if a.Namespace != b.Namespace {
			return a.Namespace < b.Namespace
		}
		if len(a.Pod) != len(b.Pod) {
			return len(a.Pod) < len(b.Pod) // bank-9 before bank-10
		}
		return a.Pod < b.Pod
	})
}
