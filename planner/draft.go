package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// draft accumulates a plan. Steps that affect replicas form a single chain, so that they never overlap.
type draft struct {
	plan    *Plan
	members regions.Membership // includes which replicas are down at this point of the plan
	// last has the steps that the next step in the chain depends on.
	last []string
	// applied has, for each cluster, the last step that applies objects.
	applied map[string]string
	rebuilt []string       // the steps that record rebuilt clusters
	lowered map[*pool]bool // a step lowers the partition, so a later one must pin it again
	held    map[*pool]bool // the partition needs no further pinning step
	// waits has the replicas that are down and that only the user may repair, because their volumes would be lost.
	waits map[regions.ReplicaID]bool
	// grows is set if the plan adds replicas, which happens after its updates.
	grows bool
	// listed has the step that closes each cluster's member list.
	listed map[*site]string
	// first has the steps that all later steps depend on. afterBarrier has the steps that are known to depend on them.
	first  []string
	behind map[string]bool
}

func (pic *picture) newPlanBuilder() *draft {
	t := pic.Topology
	d := &draft{
		applied: map[string]string{}, lowered: map[*pool]bool{}, held: map[*pool]bool{}, waits: map[regions.ReplicaID]bool{},
		listed: map[*site]string{}, behind: map[string]bool{}, grows: pic.addsReplicas(),
		plan: &Plan{
			FormatVersion: FormatVersion, Deployment: t.Metadata.Name,
			Steps: []Step{}, Objects: []ObjectChange{},
			DNS: DNSChanges{Zone: t.Spec.DNS.Zone, Changes: []dns.Change{}}, Without: pic.Without, ExpectsNodes: pic.ExpectNodes,
			DisksAtRisk: pic.atRisk(),
		},
	}
	d.promise(pic)
	promiseOnTheWay(pic, d)
	return d
}

func (d *draft) refuse(r Refusal) { d.plan.Refusals = append(d.plan.Refusals, r) }

func (d *draft) note(text string) { d.plan.Notes = append(d.plan.Notes, text) }

// add appends a step with the given dependencies, ignoring empty ones, and returns its ID.
func (d *draft) add(s Step, needs ...string) string {
	if len(d.first) > 0 && !s.Traits().First {
		if !slices.ContainsFunc(needs, func(need string) bool { return d.behind[need] }) {
			needs = slices.Concat(needs, d.first)
		}
		d.behind[s.ID] = true
	}
	for _, need := range needs {
		if need != "" && !slices.Contains(s.Needs, need) {
			s.Needs = append(s.Needs, need)
		}
	}
	slices.Sort(s.Needs)
	d.plan.Steps = append(d.plan.Steps, s)
	return s.ID
}

// beforeAll makes all later steps depend on the current chain. A new chain starts once all clusters have their objects.
func (d *draft) beforeAll() {
	if len(d.last) > 0 {
		d.first, d.last, d.behind = d.last, nil, map[string]bool{}
	}
}

// before returns the dependencies of the next step in the chain. The chain starts once every cluster has its objects, so that a conflict
// in any cluster stops the run before a replica goes down.
func (d *draft) before() []string {
	if len(d.last) == 0 {
		return d.allApplied()
	}
	return d.last
}

// allApplied returns the steps after which every cluster has its objects.
func (d *draft) allApplied() []string { return slices.Sorted(maps.Values(d.applied)) }

// link appends a step to the chain.
func (d *draft) link(s Step) { d.last = []string{d.add(s, d.before()...)} }

// disrupt appends a step that takes replicas down. If the step violates the survival goal, the plan is refused; while a cluster is
// unavailable, the step is deferred instead.
func (d *draft) disrupt(s Step) {
	s = d.exposed(s)
	if d.keepsPromise(s) {
		d.takeDown(s)
	}
}

func (d *draft) takeDown(s Step) {
	d.link(s)
	d.recovered(s.Disrupts...) // the replicas are ready again when the step finishes
}

// exposed returns the step with the fault tolerance that remains while its replicas are down.
func (d *draft) exposed(s Step) Step {
	exposure := d.members.Exposure(s.Disrupts...)
	s.Exposure = &exposure
	return s
}

// recovered counts these replicas as ready from this point of the plan on.
func (d *draft) recovered(ids ...regions.ReplicaID) {
	for _, id := range ids {
		delete(d.members.Down, id)
	}
}

// exposureBetween returns nil if the survival goal does not apply yet, or if the database's quorum model is unknown.
func (d *draft) exposureBetween() *regions.Exposure {
	if !d.plan.Promise.InForce || d.members.Layout.Model == regions.ModelNone {
		return nil
	}
	exposure := d.members.Exposure()
	return &exposure
}
