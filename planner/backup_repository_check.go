package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// This file decides when a plan tests the backup repository: whenever it changes the repository, or how the members access it.

const repositoryCheckStepID = "check-repository"

// repositoryCheck is a planned test of the repository.
type repositoryCheck struct {
	// onlyWarns is set if a failure must not block a repair or a restore.
	onlyWarns bool
	// followsRepairs is set if the test must not even delay a repair.
	followsRepairs bool
	// followsRepairPhase is set if the test blocks the update, but must not block a PVC expansion or the start of a replica that is down.
	followsRepairPhase bool
	// pool is set if only a new pod template needs the test, which is then deferred together with the update.
	pool string
}

// checkRepository tests the repository in every available cluster, before the configuration names it and any replica restarts.
func checkRepository(ps *planState, b *planBuilder) {
	if check := ps.neededRepositoryCheck(b); check != nil && !check.followsRepairs && !check.followsRepairPhase {
		addRepositoryCheck(ps, b, *check)
	}
}

func checkRepositoryBeforeUpdate(ps *planState, b *planBuilder) {
	if check := ps.neededRepositoryCheck(b); check != nil && check.followsRepairPhase && b.plan.findStep(repositoryCheckStepID) == nil {
		addRepositoryCheck(ps, b, *check)
	}
}

func checkRepositoryAfterRepairs(ps *planState, b *planBuilder) {
	if check := ps.neededRepositoryCheck(b); check != nil && check.followsRepairs && b.plan.findStep(repositoryCheckStepID) == nil {
		addRepositoryCheck(ps, b, *check)
	}
}

func (ps *planState) poolsForRepositoryCheck() []*pool {
	return lists.Filter(ps.allPools(), func(p *pool) bool { return !p.cluster.isUnavailable() && !p.cluster.beingRemoved })
}

// neededRepositoryCheck returns nil if the plan needs none.
func (ps *planState) neededRepositoryCheck(b *planBuilder) *repositoryCheck {
	pools := ps.poolsForRepositoryCheck()
	if !ps.archives() || ps.Profile.Archive.Check == nil || !ps.appliesDatabaseSettings || len(pools) == 0 {
		return nil
	}
	changesObjects := func(p *pool) bool { return ps.changesIdentityOrConfig(b, p) }
	updated := lists.FlatMap(pools, ps.replicasGettingOtherAccess)
	isRestore := ps.restoreSource != nil
	repairs := !isRestore && (len(DownReplicas(ps.clusterStates)) > 0 ||
		slices.ContainsFunc(pools, func(p *pool) bool { return p.cluster.pvcTemplatesDifferFor(p.name) }))
	switch ready := lists.Filter(updated, ps.isReady); {
	case !ps.stage.IsInstalled(), slices.ContainsFunc(ps.Configuration.Changes(), dbconfig.Change.ChangesRepository):
		return &repositoryCheck{onlyWarns: isRestore}
	case slices.ContainsFunc(pools, changesObjects):
		return &repositoryCheck{onlyWarns: isRestore, followsRepairPhase: repairs}
	case len(ready) > 0:
		return &repositoryCheck{onlyWarns: isRestore, followsRepairPhase: repairs, pool: ready[0].Pool}
	case slices.ContainsFunc(pools, func(p *pool) bool { return p.members == 0 && p.want > 0 }):
		return &repositoryCheck{onlyWarns: true}
	case len(updated) > 0:
		return &repositoryCheck{onlyWarns: true, followsRepairs: true, pool: updated[0].Pool}
	case ps.mayHaveUncheckedObjects():
		return &repositoryCheck{onlyWarns: isRestore, followsRepairPhase: repairs}
	}
	return nil
}

func addRepositoryCheck(ps *planState, b *planBuilder, check repositoryCheck) {
	if ps.KeepsScripts {
		b.addNote("the backup repository is not checked beforehand, because another version saved this plan. To check it, save a new plan")
		return
	}
	clusters := lists.SortedUnique(lists.Map(ps.poolsForRepositoryCheck(), func(p *pool) string { return p.cluster.name }))
	b.chainStep(Step{
		ID: repositoryCheckStepID, Kind: KindHook, Summary: "Check the backup repository in " + strings.Join(clusters, ", "),
		Why:     "runs in temporary pods, with the replicas' credentials",
		Payload: Payload{Hook: HookCheckRepository, Peers: clusters, Optional: check.onlyWarns, Pool: check.pool},
	})
}

// replicasGettingOtherAccess includes a replica if one of the two pod templates is unknown.
func (ps *planState) replicasGettingOtherAccess(p *pool) []regions.ReplicaID {
	return lists.Map(lists.Filter(p.outdatedOrdinals(), func(ordinal int) bool {
		return p.template == nil || !equalValues(ps.repositoryAccessOf(p.templateOfReplica(ordinal)), ps.repositoryAccessOf(p.template))
	}), p.replicaID)
}

// repositoryAccessOf returns the fields of a pod template that the temporary pod shares, and that can affect its access. The placement is
// among them, because a node has an identity and a network of its own.
func (ps *planState) repositoryAccessOf(template map[string]any) map[string]any {
	access, container := map[string]any{}, databaseContainer(template, ps.Topology, ps.Profile)
	for _, field := range []string{"image", "env", "envFrom", "volumeMounts", "securityContext"} {
		access["container."+field] = container[field]
	}
	for _, field := range []string{
		"serviceAccountName", "volumes", "securityContext", "hostUsers", "runtimeClassName", "nodeSelector", "affinity", "tolerations",
		"dnsPolicy", "dnsConfig", "hostAliases",
	} {
		access[field] = specOf(template)[field]
	}
	return access
}

// changesIdentityOrConfig reports whether the plan changes the pool's ServiceAccount, or a Secret or ConfigMap that its pods read.
func (ps *planState) changesIdentityOrConfig(b *planBuilder, p *pool) bool {
	account := specOf(podTemplate(p.cluster.desiredStatefulSet(p.name)))["serviceAccountName"]
	return p.members > 0 && (len(ps.changedConfigByPool(p.cluster)[p.name]) > 0 ||
		slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
			return c.Cluster == p.cluster.name && c.Object.IsBuiltinKind("ServiceAccount") && c.Object.Name == account && len(c.Fields) > 0
		}))
}

// mayHaveUncheckedObjects reports whether the latest run that applied a topology stopped between applying its objects and the end of the
// test. Its changes to those objects no longer show in a diff.
func (ps *planState) mayHaveUncheckedObjects() bool {
	runs, _ := regions.KnownRuns(ps.clusterStates, ps.Now) // every cluster has a copy of each run
	for _, run := range runs {
		if run.StatefulSetsDigest != "" && run.Step != "" {
			return run.Outcome != regions.OutcomeDone && run.Done < run.Steps && slices.ContainsFunc(
				[]string{repositoryCheckStepID, "/apply", "scripts", "/credentials", "certificates"}, // the steps of the preparePhase
				func(part string) bool { return strings.HasSuffix(run.Step, part) })
		}
	}
	return false
}
