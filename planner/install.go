package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// install starts a new database region by region, until all replicas run and have DNS records. It then initialises the database once and
// waits until all replicas are ready. The survival goal does not apply before the initialisation, so replicas start together and outdated
// pods are replaced at once.
//
// An unavailable cluster may have data. In that case no pod is deleted, neither that region nor any later one is started, and nothing is
// initialised.
func install(pic *picture, d *draft) {
	if pic.incomplete() {
		d.note("this plan does not initialise the database, because an unreachable cluster may already have one")
	} else {
		for _, p := range pic.pools() {
			correctTemplate(pic, d, p)
		}
	}
	for _, region := range byRegion(pic.sites) {
		if slices.ContainsFunc(region, (*site).away) {
			return
		}
		startRegion(d, region)
	}
	completeInstallation(pic, d)
}

// correctTemplate deletes the pods that run an earlier template. Their controller would wait for them to become ready, which is
// impossible before the initialisation.
func correctTemplate(pic *picture, d *draft, p *pool) {
	var outdated, ready []regions.ReplicaID
	for _, ordinal := range p.outdated() {
		if ordinal >= p.replicas() {
			continue
		}
		outdated = append(outdated, p.id(ordinal))
		if p.serves(ordinal) {
			ready = append(ready, p.id(ordinal))
		}
	}
	if len(outdated) == 0 || refuseUnfinishedInit(pic, d, p) {
		return
	}
	s := p.site
	d.lowered[p] = true
	release := Step{
		ID: s.name + "/release/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
		Summary: "Release the rolling-update partition in " + s.name + " to roll out the new pod template",
		Why:     "the database is not initialised yet, so restarting its pods cannot cause an outage", Disrupts: ready,
		Payload: Payload{Pool: p.name, Partition: new(int)},
	}
	if release.Disruptive() {
		d.disrupt(release) // the controller replaces ready replicas, such as members of a static cluster
	} else {
		d.link(release)
	}
	d.disrupt(Step{
		ID: s.name + "/replace/" + p.name, Kind: KindReplace, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Recreate the pods of %s in %s", replicaCount(len(outdated)), s.name),
		Why:     "they still run an earlier pod template", Disrupts: outdated,
		Payload: Payload{Pool: p.name, Targets: outdated, Condition: ConditionRunning},
	})
}

// byRegion preserves the rollout order.
func byRegion(sites []*site) [][]*site {
	var out [][]*site
	for _, s := range sites {
		if n := len(out); n > 0 && out[n-1][0].region == s.region {
			out[n-1] = append(out[n-1], s)
			continue
		}
		out = append(out, []*site{s})
	}
	return out
}

// startRegion starts a region's clusters in parallel, once the previous region runs and has DNS records. Later steps wait for all of
// them.
func startRegion(d *draft, region []*site) {
	before := d.before()
	var named []string
	for _, s := range region {
		named = append(named, startCluster(d, s, before))
	}
	d.last = named
}

// startCluster scales up the cluster's pools, and returns the step after which all replicas run and have DNS records.
func startCluster(d *draft, s *site, before []string) string {
	for _, p := range s.pools {
		if p.replicas() < p.want {
			before = []string{d.add(startPool(d, p), before...)}
		}
	}
	targets := s.wanted()
	running := d.add(Step{
		ID: s.name + "/running", Kind: KindWait, Cluster: s.name, Region: s.region,
		Summary: "Wait for the pods in " + s.name + " to be running",
		Payload: Payload{Condition: ConditionRunning, Targets: targets},
	}, before...)
	return d.add(Step{
		ID: s.name + "/names", Kind: KindVerifyDNS, Cluster: s.name, Region: s.region,
		Summary: "Wait for DNS records of " + s.name,
		Why:     "replicas discover each other through DNS",
		Payload: Payload{Targets: targets},
	}, running)
}

func startPool(d *draft, p *pool) Step {
	want, what := p.want, replicaCount(p.want)
	if len(p.site.pools) > 1 {
		what += " of " + p.name
	}
	payload := Payload{Pool: p.name, Replicas: &want, Condition: ConditionRunning}
	if p.live != nil {
		// An earlier run may have changed this StatefulSet's template, and new pods must not start with the old one.
		payload.Partition = new(int)
		d.lowered[p] = true
	}
	return Step{
		ID: p.site.name + "/scale/" + p.name, Kind: KindScale, Cluster: p.site.name, Region: p.site.region,
		Summary: fmt.Sprintf("Start %s in %s", what, p.site.name), Why: "first installation",
		Payload: payload,
	}
}

// completeInstallation initialises the database once every replica runs.
func completeInstallation(pic *picture, d *draft) {
	why := ""
	if pic.Profile.Hooks.Init != nil {
		why = "replicas become ready only after the database is initialised"
		initialise(pic, d, "Initialise the database", "runs once, when all pods are running and have DNS records; no state ConfigMap "+
			"shows an existing database")
	}
	d.link(Step{
		ID: "ready", Kind: KindWait, Summary: "Wait for all replicas to become ready", Why: why,
		Payload: Payload{Condition: ConditionReady, Targets: pic.wanted()},
	})
	closeFounding(pic, d)
	changeSettings(pic, d)
	installVoters(pic, d)
	checkHealth(pic, d, "")
	if pic.Profile.Hooks.Init == nil && !pic.hasDatabaseID() {
		recordID(pic, d, "the new database is healthy, but its ID is not in any state ConfigMap yet")
	}
}

// initialise runs the profile's init hook in seed 0, which is never reassigned.
func initialise(pic *picture, d *draft, what, why string) {
	if len(pic.slots) == 0 {
		return // no replicas
	}
	slot := pic.slots[0]
	d.link(Step{
		ID: "init", Kind: KindInit, Cluster: slot.Cluster, Region: pic.Topology.RegionOf(slot.Cluster),
		Summary: what + " via " + slot.String(), Why: why,
		Payload: Payload{Targets: pic.slots[:1]},
	})
}
