package database

import (
	"errors"
	"slices"
	"sort"
	"time"
)

// ErrInitialised is returned by a second `cockroach init`.
var ErrInitialised = errors.New("cluster has already been initialized")

// Init simulates `cockroach init` against the pod with the given UID. Only the first call bootstraps the database, but every attempt is
// recorded.
func (w *World) Init(podUID string, now time.Time, newID func() string) error {
	database, member := w.findPod(podUID)
	if member == nil {
		return errors.New("no node runs in this pod")
	}
	if database.ClusterID != "" {
		database.Inits = append(database.Inits, Init{At: now, Target: member.Name()})
		return ErrInitialised
	}
	database.initialise(member, now, newID)
	w.Settle(now)
	return nil
}

// initialise assigns the cluster ID and makes first node 1.
func (d *Database) initialise(first *Member, now time.Time, newID func() string) {
	d.ClusterID = newID()
	d.Inits = append(d.Inits, Init{At: now, Target: first.Name(), Accepted: true})
	d.admit(first)
	if first.ReadyAt.After(now) {
		first.ReadyAt = now
	}
}

func (d *Database) admit(member *Member) {
	member.NodeID = d.NextID
	d.NextID++
}

// Live reports whether the node has joined, is not decommissioned, is running and is past its start delay.
func (m *Member) Live(now time.Time) bool {
	return m.NodeID > 0 && !m.Left && m.PodUID != "" && !now.Before(m.ReadyAt)
}

// Dead reports whether the node has been down long enough for its ranges to be re-replicated.
func (m *Member) Dead(settings Settings, now time.Time) bool {
	return m.PodUID == "" && now.Sub(m.DownSince) >= settings.DeadAfter
}

// Nodes returns the members that have joined and are not decommissioned, sorted by node ID.
func (d *Database) Nodes() []*Member {
	return slices.DeleteFunc(d.Remembered(), func(m *Member) bool { return m.Left })
}

// Remembered returns all members that have ever joined, sorted by node ID.
func (d *Database) Remembered() []*Member {
	var nodes []*Member
	for _, member := range d.Members {
		if member.NodeID > 0 {
			nodes = append(nodes, member)
		}
	}
	sort.Slice(nodes, func(i, j int) bool { return nodes[i].NodeID < nodes[j].NodeID })
	return nodes
}

func (d *Database) knows(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, found := slices.BinarySearch(d.Names, name)
		return found
	})
}

func (d *Database) addNames(names []string) {
	d.Names = append(d.Names, names...)
	slices.Sort(d.Names)
	d.Names = slices.Compact(d.Names)
}

// absorb takes the members of an uninitialised database, and resets that database to the zero value.
func (d *Database) absorb(other *Database) {
	d.Members = append(d.Members, other.Members...)
	d.Inits = append(d.Inits, other.Inits...)
	d.addNames(other.Names)
	d.sortMembers()
	*other = Database{}
}

// tidy removes the members that never joined and whose volume is deleted. It marks the database deleted if no volumes remain.
func (d *Database) tidy() {
	d.Members = slices.DeleteFunc(d.Members, func(m *Member) bool { return m.NodeID == 0 && m.Disk == "" })
	d.Forgotten = !slices.ContainsFunc(d.Members, func(m *Member) bool { return m.Disk != "" })
}

// Reach is the outcome of connecting to a node.
type Reach int

// Results of Dial and DialPod.
const (
	NoSuchHost Reach = iota // no node has that name
	Refused                 // the node is known, but not running
	Silent                  // the network blocks the connection
	Waiting                 // running, but still starting or decommissioned: SQL times out
	NoQuorum                // joined, but the database has lost quorum
	ServesSQL               // healthy
)

// Dial connects to the replica with the given advertised name or pod IP. If several databases use that name, it prefers the calling pod's
// database.
func (w *World) Dial(host, fromPodUID string, now time.Time) (*Database, *Member, Reach) {
	own, client := w.findPod(fromPodUID)
	databases := slices.Clone(w.Databases)
	sort.SliceStable(databases, func(i, j int) bool { return databases[i] == own && databases[j] != own })
	known := false
	for _, database := range databases {
		for _, member := range database.Members {
			if member.host() != host && member.IP != host {
				continue
			}
			known = true
			if client != nil && member.PodUID != "" && w.apart(client, member) {
				return database, member, Silent
			}
			if member.PodUID != "" {
				return database, member, w.reach(database, member, now)
			}
		}
	}
	if known {
		return nil, nil, Refused
	}
	return nil, nil, NoSuchHost
}

// DialPod connects to the replica in the given pod, as a client on localhost does.
func (w *World) DialPod(podUID string, now time.Time) (*Database, *Member, Reach) {
	database, member := w.findPod(podUID)
	if member == nil {
		return nil, nil, Refused
	}
	return database, member, w.reach(database, member, now)
}

// reach returns the result of connecting to a running replica.
func (w *World) reach(database *Database, member *Member, now time.Time) Reach {
	switch {
	case !member.Live(now):
		return Waiting
	case !w.View(database, member, now).Quorate():
		return NoQuorum
	default:
		return ServesSQL
	}
}

// Connects reports whether the TCP connection succeeded, which is enough for `cockroach init`.
func (r Reach) Connects() bool { return r >= Waiting }
