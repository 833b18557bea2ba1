package database

import (
	"errors"
	"slices"
	"sort"
	"time"
)

// ErrAlreadyInitialised is returned by a second `cockroach init`.
var ErrAlreadyInitialised = errors.New("cluster has already been initialized")

// InitCluster simulates `cockroach init` against the pod with the given UID. Only the first call bootstraps the database, but every
// attempt is recorded.
func (w *Simulation) InitCluster(podUID string, now time.Time, newClusterID func() string) error {
	database, member := w.findMemberByPodUID(podUID)
	if member == nil {
		return errors.New("no node runs in this pod")
	}
	if database.ClusterID != "" {
		database.InitAttempts = append(database.InitAttempts, InitAttempt{At: now, Target: member.QualifiedPodName()})
		return ErrAlreadyInitialised
	}
	database.bootstrap(member, now, newClusterID)
	w.JoinPendingNodes(now)
	return nil
}

// bootstrap assigns the cluster ID and makes first node 1.
func (d *Database) bootstrap(first *Member, now time.Time, newClusterID func() string) {
	d.ClusterID = newClusterID()
	d.InitAttempts = append(d.InitAttempts, InitAttempt{At: now, Target: first.QualifiedPodName(), Accepted: true})
	d.assignNodeID(first)
	if first.ReadyAt.After(now) {
		first.ReadyAt = now
	}
}

func (d *Database) assignNodeID(member *Member) {
	member.NodeID = d.NextNodeID
	d.NextNodeID++
}

// IsLive reports whether the node has joined, is not decommissioned, is running and is past its start delay.
func (m *Member) IsLive(now time.Time) bool {
	return m.NodeID > 0 && !m.Decommissioned && m.PodUID != "" && !now.Before(m.ReadyAt)
}

// IsDead reports whether the node has been down long enough for its ranges to be re-replicated.
func (m *Member) IsDead(settings Settings, now time.Time) bool {
	return m.PodUID == "" && now.Sub(m.DownSince) >= settings.DeadAfter
}

// CurrentNodes returns the members that have joined and are not decommissioned, sorted by node ID.
func (d *Database) CurrentNodes() []*Member {
	return slices.DeleteFunc(d.NodesIncludingDecommissioned(), func(m *Member) bool { return m.Decommissioned })
}

// NodesIncludingDecommissioned returns all members that have ever joined, sorted by node ID.
func (d *Database) NodesIncludingDecommissioned() []*Member {
	var nodes []*Member
	for _, member := range d.Members {
		if member.NodeID > 0 {
			nodes = append(nodes, member)
		}
	}
	sort.Slice(nodes, func(i, j int) bool { return nodes[i].NodeID < nodes[j].NodeID })
	return nodes
}

func (d *Database) hasAnyHostname(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, found := slices.BinarySearch(d.Hostnames, name)
		return found
	})
}

func (d *Database) addHostnames(names []string) {
	d.Hostnames = append(d.Hostnames, names...)
	slices.Sort(d.Hostnames)
	d.Hostnames = slices.Compact(d.Hostnames)
}

// mergeFrom takes the members of an uninitialised database, and resets that database to the zero value.
func (d *Database) mergeFrom(other *Database) {
	d.Members = append(d.Members, other.Members...)
	d.InitAttempts = append(d.InitAttempts, other.InitAttempts...)
	d.addHostnames(other.Hostnames)
	d.sortMembers()
	*other = Database{}
}

// pruneDeletedMembers removes the members that never joined and whose volume is deleted. It marks the database deleted if no volumes
// remain.
func (d *Database) pruneDeletedMembers() {
	d.Members = slices.DeleteFunc(d.Members, func(m *Member) bool { return m.NodeID == 0 && m.VolumeID == "" })
	d.Deleted = !slices.ContainsFunc(d.Members, func(m *Member) bool { return m.VolumeID != "" })
}

// DialResult is the outcome of connecting to a node.
type DialResult int

// Results of Dial and DialPod.
const (
	NoSuchHost        DialResult = iota // no node has that name
	ConnectionRefused                   // the node is known, but not running
	Unreachable                         // the network blocks the connection
	NotJoined                           // running, but still starting or decommissioned: SQL times out
	NoQuorum                            // joined, but the database has lost quorum
	ServesSQL                           // healthy
)

// Dial connects to the replica with the given advertised name or pod IP. If several databases use that name, it prefers the calling pod's
// database.
func (w *Simulation) Dial(host, fromPodUID string, now time.Time) (*Database, *Member, DialResult) {
	own, client := w.findMemberByPodUID(fromPodUID)
	databases := slices.Clone(w.Databases)
	sort.SliceStable(databases, func(i, j int) bool { return databases[i] == own && databases[j] != own })
	known := false
	for _, database := range databases {
		for _, member := range database.Members {
			if member.advertisedHost() != host && member.IP != host {
				continue
			}
			known = true
			if client != nil && member.PodUID != "" && w.arePartitioned(client, member) {
				return database, member, Unreachable
			}
			if member.PodUID != "" {
				return database, member, w.servingStatus(database, member, now)
			}
		}
	}
	if known {
		return nil, nil, ConnectionRefused
	}
	return nil, nil, NoSuchHost
}

// DialPod connects to the replica in the given pod, as a client on localhost does.
func (w *Simulation) DialPod(podUID string, now time.Time) (*Database, *Member, DialResult) {
	database, member := w.findMemberByPodUID(podUID)
	if member == nil {
		return nil, nil, ConnectionRefused
	}
	return database, member, w.servingStatus(database, member, now)
}

// servingStatus returns the result of connecting to a running replica.
func (w *Simulation) servingStatus(database *Database, member *Member, now time.Time) DialResult {
	switch {
	case !member.IsLive(now):
		return NotJoined
	case !w.ViewFrom(database, member, now).HasQuorum():
		return NoQuorum
	default:
		return ServesSQL
	}
}

// IsConnected reports whether the TCP connection succeeded, which is enough for `cockroach init`.
func (r DialResult) IsConnected() bool { return r >= NotJoined }
