package fleet

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// database is the state that all simulated databases share: one database across all clusters, stored on the replicas' volumes.
type database struct {
	*Fleet
	id          string // the database's own cluster ID
	initialised bool
	inits       int
	members     map[regions.ReplicaID]*member
	roll        roll                       // empty for a database without member IDs
	destroyed   bool                       // a run has deleted some of its volumes
	published   map[string]string          // name → address
	refused     map[regions.ReplicaID]bool // replicas in which exec fails
	cut         map[regions.ReplicaID]bool // ready replicas that no other member can reach
}

// member is the database's view of one replica.
type member struct {
	up       bool
	emptied  bool // it lost its volume and has not been re-replicated yet
	troubles []trouble
}

// trouble is open-ended while to is zero.
type trouble struct{ from, to time.Time }

// figuresAge is the maximum age of the metrics that a database reports about its members.
const figuresAge = 10 * time.Second

// underReplicated returns the replicas that caused ranges to be under-replicated at a given time.
func (d *database) underReplicated(at time.Time) []regions.ReplicaID {
	var out []regions.ReplicaID
	for id, m := range d.members {
		if slices.ContainsFunc(m.troubles, func(t trouble) bool {
			return !at.Before(t.from) && (t.to.IsZero() || at.Before(t.to))
		}) {
			out = append(out, id)
		}
	}
	return out
}

func (d *database) upCount() int {
	n := 0
	for _, m := range d.members {
		if m.up {
			n++
		}
	}
	return n
}

// upIDs returns the topology's replicas first, in its order.
func (d *database) upIDs() []regions.ReplicaID {
	var out, others []regions.ReplicaID
	for _, r := range d.topology.Replicas() {
		if m := d.members[r.ID]; m != nil && m.up {
			out = append(out, r.ID)
		}
	}
	if len(out) == d.upCount() {
		return out
	}
	for id, m := range d.members {
		if m.up && !slices.Contains(out, id) {
			others = append(others, id)
		}
	}
	slices.SortFunc(others, regions.ReplicaID.Compare)
	return append(out, others...)
}

// reached returns the replicas that are up and not partitioned.
func (d *database) reached() []regions.ReplicaID {
	return slices.DeleteFunc(d.upIDs(), func(id regions.ReplicaID) bool { return d.cut[id] })
}

// lacks returns what a drill blocks a replica from reaching.
func (d *database) lacks(id regions.ReplicaID) planner.Fault {
	if failure := d.clusters[id.Cluster].failure; failure != nil {
		return failure.lacks
	}
	return ""
}

// reaches reports whether a command in a replica can connect to its cluster's API server, if it names that, or else to a replica in
// another region.
func (d *database) reaches(id regions.ReplicaID, argv []string) bool {
	if strings.Contains(strings.Join(argv, " "), "kubernetes.default.svc") {
		return d.lacks(id) != planner.FaultAPI
	}
	failure := d.clusters[id.Cluster].failure
	return failure == nil || !slices.Contains(failure.cut, id)
}

func (d *database) initialise(id regions.ReplicaID) {
	d.inits++
	d.initialised = true
	d.logf("initialised in %s", id)
	if d.inits > 1 {
		d.violation("the database was initialised %d times", d.inits)
	}
	for _, r := range d.topology.Replicas() {
		c := d.clusters[r.ID.Cluster]
		p := c.pods[r.ID.Pod()]
		if p != nil && p.terminating && d.since(p.taken) <= 3*maxLatency {
			continue // deleted while the command was in flight, which a run cannot know
		}
		if p == nil || p.phase != "Running" || p.terminating {
			d.violation("the database was initialised while %s was not running", r.ID)
			continue
		}
		if d.published[p.name()] != p.ip {
			d.violation("the database was initialised while %s had no DNS record", r.ID)
		}
	}
	for _, name := range d.names() {
		for _, p := range d.clusters[name].sortedPods() {
			if p.phase == "Running" && p.waiting == "" {
				p.becomeReady()
			}
		}
	}
}

func timedOut() rollout.ExecResult {
	return rollout.ExecResult{Stderr: "Error: context deadline exceeded", ExitCode: 1}
}
