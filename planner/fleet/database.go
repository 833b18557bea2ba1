package fleet

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// database is what all played databases have in common: one database over all clusters, with its state on the replicas'
// disks.
type database struct {
	*Fleet
	id          string // its own cluster ID
	initialised bool
	inits       int
	members     map[regions.ReplicaID]*member
	roll        roll                       // empty for a database that does not know its members by IDs
	destroyed   bool                       // a run has erased some of its disks
	published   map[string]string          // name → address
	refused     map[regions.ReplicaID]bool // replicas in which nobody may run a command
	cut         map[regions.ReplicaID]bool // members that no other member reaches, although they are ready
}

// member is one node of the database.
type member struct {
	up       bool
	emptied  bool // it lost its disk, and has not got its data back
	troubles []trouble
}

// trouble is a time in which ranges were under-replicated because of a member.
type trouble struct{ from, to time.Time }

// figuresAge is how old the figures may be that a database reports about its members.
const figuresAge = 10 * time.Second

// underReplicated returns the members because of which ranges were under-replicated at a moment.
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

// upIDs returns the members that are up: first those of the topology, in its order.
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

// reached returns the members that are up and that the others reach.
func (d *database) reached() []regions.ReplicaID {
	return slices.DeleteFunc(d.upIDs(), func(id regions.ReplicaID) bool { return d.cut[id] })
}

// lacks is what a drill has cut a replica off from.
func (d *database) lacks(id regions.ReplicaID) planner.Fault {
	if failure := d.clusters[id.Cluster].failure; failure != nil {
		return failure.lacks
	}
	return ""
}

// reaches tells whether a command in a replica can open its connection: to the API server of its cluster if it names
// that, otherwise to a replica of another region.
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
			continue // somebody took it while the command was on its way: a run cannot know that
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

// timedOut is what clients print that get no answer.
func timedOut() rollout.ExecResult {
	return rollout.ExecResult{Stderr: "Error: context deadline exceeded", ExitCode: 1}
}
