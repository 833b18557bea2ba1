package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// draft is a plan while it is being written. Steps that touch replicas form one line, each after the one before, so that no two
// of them can overlap.
type draft struct {
	plan    *Plan
	members regions.Membership // including who is down at this point of the plan
	// last has the steps that the next step of the line waits for.
	last []string
	// applied has, for each cluster, the last of its steps that write objects.
	applied map[string]string
	rebuilt []string       // the steps that record which clusters were rebuilt
	lowered map[*pool]bool // a step lowers the partition, so another one has to raise it again
	held    map[*pool]bool // a step raises the partition for good
	// waits has the replicas that are down and may be repaired only with a person's consent, since their disks would go.
	waits map[regions.ReplicaID]bool
	// grows: the plan adds replicas, which comes after its updates.
	grows bool
	// listed has the step that closes the list of members of a site.
	listed map[*site]string
	// first has the steps that come before all others, and behind those that are known to wait for them.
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

// add appends a step that needs the given steps, and returns its ID. Empty needs are left out.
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

// beforeAll ends the line: all steps that are added from now on wait for it, and a new line begins once the clusters have their objects.
func (d *draft) beforeAll() {
	if len(d.last) > 0 {
		d.first, d.last, d.behind = d.last, nil, map[string]bool{}
	}
}

// before returns the steps that the next step of the line needs. The line begins once every cluster has its objects, so that a
// conflict anywhere stops the run while nothing is down yet.
func (d *draft) before() []string {
	if len(d.last) == 0 {
		return d.allApplied()
	}
	return d.last
}

// allApplied returns the steps after which every cluster has its objects.
func (d *draft) allApplied() []string { return slices.Sorted(maps.Values(d.applied)) }

// link appends a step to the line.
func (d *draft) link(s Step) { d.last = []string{d.add(s, d.before()...)} }

// disrupt appends a step that takes replicas down to the line, with what may fail meanwhile. If the step would break the
// promise, disrupt refuses the plan; while a cluster is silent, it leaves the step out instead.
func (d *draft) disrupt(s Step) {
	s = d.exposed(s)
	if d.keepsPromise(s) {
		d.takeDown(s)
	}
}

func (d *draft) takeDown(s Step) {
	d.link(s)
	d.recovered(s.Disrupts...) // the replica is back when the step ends
}

// exposed returns the step with what may fail while its replicas are down.
func (d *draft) exposed(s Step) Step {
	exposure := d.members.Exposure(s.Disrupts...)
	s.Exposure = &exposure
	return s
}

// recovered notes that these replicas are up from here on.
func (d *draft) recovered(ids ...regions.ReplicaID) {
	for _, id := range ids {
		delete(d.members.Down, id)
	}
}

// exposureBetween returns what may fail while no step takes a replica down. It returns nil while nothing is promised yet, or if
// it is not known how the database survives.
func (d *draft) exposureBetween() *regions.Exposure {
	if !d.plan.Promise.InForce || d.members.Layout.Model == regions.ModelNone {
		return nil
	}
	exposure := d.members.Exposure()
	return &exposure
}
