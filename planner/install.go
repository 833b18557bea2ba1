package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

const codeInitUnfinished = "init-unfinished"

// installDatabase starts a new database region by region, until all replicas run and have DNS records. It then initialises the database
// once and waits until all replicas are ready. The survival goal does not apply before the initialisation, so replicas start together and
// outdated pods are replaced at once.
//
// An unavailable cluster may have data. In that case no pod is deleted, neither that region nor any later one is started, and nothing is
// initialised.
func installDatabase(ps *planState, b *planBuilder) {
	if ps.hasUnavailableCluster() {
		b.addNote("this plan does not initialise the database, because an unreachable cluster may already have one")
	} else {
		for _, p := range ps.allPools() {
			recreateOutdatedPodsBeforeInit(ps, b, p)
		}
	}
	for _, region := range groupByRegion(ps.clusters) {
		if slices.ContainsFunc(region, (*targetCluster).isUnavailable) {
			return
		}
		startRegion(ps, b, region)
	}
	completeInstallation(ps, b)
}

// recreateOutdatedPodsBeforeInit deletes the pods that run an earlier template. Their controller would wait for them to become ready,
// which is impossible before the initialisation.
func recreateOutdatedPodsBeforeInit(ps *planState, b *planBuilder, p *pool) {
	var outdated, ready []regions.ReplicaID
	for _, ordinal := range p.outdatedOrdinals() {
		if ordinal >= p.liveReplicas() {
			continue
		}
		outdated = append(outdated, p.replicaID(ordinal))
		if p.isReady(ordinal) {
			ready = append(ready, p.replicaID(ordinal))
		}
	}
	if len(outdated) == 0 || refuseUnfinishedInit(ps, b, p) || refuseServingDatabase(ps, b, p) {
		return
	}
	s, why := p.cluster, "the database is not initialised yet, so restarting its pods cannot cause an outage"
	mayServe := ps.stage != lifecycle.CannotServe
	if mayServe {
		why = "all replicas restart at once although they may be serving clients, which may cause an outage (--expect-unavailable)"
	}
	b.lowered[p] = true
	release := Step{
		ID: s.name + "/release/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
		Summary: "Release the rolling-update partition in " + s.name + " to roll out the new pod template",
		Why:     why, Disrupts: ready,
		Payload: Payload{Pool: p.name, Partition: new(int), AcceptsOutage: mayServe},
	}
	if release.Disruptive() {
		b.chainDisruptionIfSafe(release) // the controller replaces ready replicas, such as members of a static cluster
	} else {
		b.chainStep(release)
	}
	b.chainDisruptionIfSafe(Step{
		ID: s.name + "/replace/" + p.name, Kind: KindRecreatePod, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Recreate the pods of %s in %s", formatReplicaCount(len(outdated)), s.name),
		Why:     "they still run an earlier pod template", Disrupts: outdated,
		Payload: Payload{Pool: p.name, Targets: outdated, Condition: ConditionRunning, AcceptsOutage: mayServe},
	})
}

// refuseServingDatabase keeps an installation from restarting replicas that may serve although their readiness probes fail.
func refuseServingDatabase(ps *planState, b *planBuilder, p *pool) bool {
	if ps.stage == lifecycle.CannotServe || ps.ExpectsOutage {
		return false
	}
	reason := cmp.Or(ps.possibleQuorumReason(), "they are running, and may belong to a database that was installed outside quorate")
	b.addRefusal(Refusal{
		Code: codeInitUnfinished, Cluster: p.cluster.name,
		Message: fmt.Sprintf("%s: cannot change the pod template of StatefulSet %s. Until an installation or adoption has finished, that "+
			"restarts all replicas at once. They are not ready, but may be serving clients: %s",
			p.cluster.name, p.name, texts.SafeLine(reason)),
		Hint: "if the database has no clients yet, or you accept an outage, re-run the command with --expect-unavailable. Otherwise, " +
			"revert your change, fix the replicas, and run `quorate apply` to finish the installation first",
	})
	return true
}

// groupByRegion preserves the rollout order.
func groupByRegion(clusters []*targetCluster) [][]*targetCluster {
	var out [][]*targetCluster
	for _, s := range clusters {
		if n := len(out); n > 0 && out[n-1][0].region == s.region {
			out[n-1] = append(out[n-1], s)
			continue
		}
		out = append(out, []*targetCluster{s})
	}
	return out
}

// startRegion starts a region's clusters in parallel, once the previous region runs and has DNS records. Later steps wait for all of
// them.
func startRegion(ps *planState, b *planBuilder, region []*targetCluster) {
	before := b.chainDependencies()
	var named []string
	for _, s := range region {
		if !s.spec.HasOnlyReadReplicas() {
			named = append(named, startCluster(ps, b, s, before))
		}
	}
	if len(named) > 0 {
		b.chainTail = named
	}
}

// startCluster scales up the cluster's pools, and returns the step after which all replicas run and have DNS records.
func startCluster(ps *planState, b *planBuilder, s *targetCluster, before []string) string {
	for _, p := range ps.poolsIn(s) {
		if p.liveReplicas() < p.want {
			before = []string{b.addStep(startPoolStep(b, p), before...)}
		}
	}
	targets := lists.Filter(s.desiredReplicas(), func(id regions.ReplicaID) bool { return id.Pool != b.readPool })
	running := b.addStep(Step{
		ID: s.name + "/running", Kind: KindWait, Cluster: s.name, Region: s.region,
		Summary: "Wait for the pods in " + s.name + " to be running",
		Payload: Payload{Condition: ConditionRunning, Targets: targets},
	}, before...)
	return b.addStep(Step{
		ID: s.name + "/names", Kind: KindVerifyDNS, Cluster: s.name, Region: s.region,
		Summary: "Wait for DNS records of " + s.name,
		Why:     "replicas discover each other through DNS",
		Payload: Payload{Targets: targets},
	}, running)
}

func startPoolStep(b *planBuilder, p *pool) Step {
	want, what := p.want, formatReplicaCount(p.want)
	if len(p.cluster.pools) > 1 {
		what += " of " + p.name
	}
	payload := Payload{Pool: p.name, Replicas: &want, Condition: ConditionRunning}
	if p.live != nil {
		// An earlier run may have changed this StatefulSet's template, and new pods must not start with the old one.
		payload.Partition = new(int)
		b.lowered[p] = true
	}
	return Step{
		ID: p.cluster.name + "/scale/" + p.name, Kind: KindScale, Cluster: p.cluster.name, Region: p.cluster.region,
		Summary: fmt.Sprintf("Start %s in %s", what, p.cluster.name), Why: "first installation",
		Payload: payload,
	}
}

// completeInstallation initialises the database once every replica runs.
func completeInstallation(ps *planState, b *planBuilder) {
	why := ""
	if ps.Profile.Hooks.Init != nil {
		why = "replicas become ready only after the database is initialised"
		addInitStep(ps, b, "Initialise the database", "runs once, when all pods are running and have DNS records; no state ConfigMap "+
			"shows an existing database")
	}
	b.chainStep(Step{
		ID: "ready", Kind: KindWait, Summary: "Wait for all replicas to become ready", Why: why,
		Payload: Payload{Condition: ConditionReady, Targets: ps.desiredReplicas()},
	})
	disableBootstrap(ps, b)
	configureUnsetSettings(ps, b)
	configureNewDatabase(ps, b)
	setInitialReplicationFactor(ps, b)
	addHealthCheck(ps, b, "")
	if ps.Profile.Hooks.Init == nil && !ps.hasDatabaseID() {
		recordIDFromReplicas(ps, b, "the new database is healthy, but its ID is not in any state ConfigMap yet")
	}
}

// addInitStep runs the profile's init hook in seed 0, which is never reassigned.
func addInitStep(ps *planState, b *planBuilder, what, why string) {
	if len(ps.seeds) == 0 {
		return // no replicas
	}
	seed := ps.seeds[0]
	var job *archive.Request
	if ps.restoreSource != nil {
		what, job = "Restore "+ps.restoreSource.String(), &archive.Request{Operation: archive.Restore, Source: ps.restoreSource}
	}
	b.chainStep(Step{
		ID: "init", Kind: KindInit, Cluster: seed.Cluster, Region: ps.Topology.RegionOf(seed.Cluster),
		Summary: what + " via " + seed.String(), Why: why,
		Payload: Payload{Targets: ps.seeds[:1], Archive: job},
	})
}
