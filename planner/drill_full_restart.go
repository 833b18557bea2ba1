package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// fullRestartBackupAge is the maximum age of the backup that a full restart requires if rollout.requireBackup is unset.
const fullRestartBackupAge = 24 * time.Hour

// addFullRestartSteps deletes all pods, and verifies that they return. The recovery deadline is rollout.timeout, or the recovery time
// objective if that is longer.
func (r Drill) addFullRestartSteps(ps *planState, b *planBuilder) {
	revisions := map[string]string{}
	for _, p := range ps.everyPool() {
		if p.live != nil {
			revisions[p.cluster.name+"/"+p.name] = p.live.UpdateRevision
		}
	}
	deadline := max(ps.Topology.Spec.Rollout.TimeoutDuration(), r.RecoveryTime)
	b.chainDisruption(b.withFaultTolerance(Step{
		ID: "fault", Kind: KindFault, Summary: fmt.Sprintf("Delete the pods of all %s at once", formatReplicaCount(len(r.Replicas))),
		Disrupts: r.Replicas, Why: "the database is down until it restarts; no new pod starts before every old pod has terminated",
		Payload: Payload{Fault: FaultFullRestart, Targets: r.Replicas, Revisions: revisions, AcceptsOutage: r.Unavailable},
	}))
	b.chainStep(Step{
		ID: "heal", Kind: KindHeal, Summary: "Wait for all replicas to restart with the same volumes and database ID",
		Why:     "the drill fails if that takes longer than " + deadline.String(),
		Payload: Payload{Fault: FaultFullRestart, Targets: r.Replicas, Condition: ConditionReady, Within: deadline.String()},
	})
	addHealthCheck(ps, b, "heal")
	addSoak(b, "after", r.After)
	b.addNote("the drill writes test data to the database to check for lost writes, and deletes it afterwards")
	noteOrderedReadyDeadlock(ps, b)
}

func noteOrderedReadyDeadlock(ps *planState, b *planBuilder) {
	var ordered []string
	for _, p := range ps.everyPool() {
		if p.liveReplicas() > 1 && !p.live.Parallel {
			ordered = append(ordered, p.cluster.name+"/"+p.name)
		}
	}
	if len(ordered) > 0 {
		b.addNote("StatefulSet " + strings.Join(ordered, ", ") + " has podManagementPolicy OrderedReady. If readiness requires a " +
			"quorum that the first pods cannot form, the database stays down until you recreate the StatefulSet with policy Parallel")
	}
}

// refuseUnsafeFullRestart reports all unmet preconditions together.
func (r Drill) refuseUnsafeFullRestart(ps *planState, b *planBuilder) {
	if !r.Unavailable {
		b.addRefusal(Refusal{
			Code: codeOutage, Message: "this drill causes an outage: it deletes every database pod in all clusters at once",
			Hint: hintOutage,
		})
	}
	if hooks := ps.Profile.Hooks; hooks.WriteAudit == nil || hooks.ClusterID == nil {
		b.addRefusal(Refusal{
			Code: "full-restart-unsupported", Message: "the profile cannot verify that the data survives a full restart",
			Hint: "the profile must define hooks.writeAudit and hooks.clusterID. To restart one replica at a time instead, run `quorate " +
				"restart`",
		})
	}
	if !ps.stage.IsInstalled() || ps.hasUnavailableCluster() {
		return
	}
	// The health precondition has reported some of these already.
	reported := slices.Clone(b.plan.Refusals)
	for _, refusal := range FullRestartRefusals(ps.Topology, ps.clusterStates, r.Replicas) {
		if !slices.ContainsFunc(reported, func(earlier Refusal) bool { return earlier.Code == refusal.Code }) {
			b.addRefusal(refusal)
		}
	}
	refusePendingHealthCheck(ps, b)
	for _, p := range ps.everyPool() {
		refusePartlyExpandedPool(b, p)
	}
	refuseUnknownDataVolumes(ps, b)
	r.refuseFullRestartWithoutBackup(ps, b)
}

// refuseFullRestartWithoutBackup lets the user waive only the default. rollout.requireBackup applies to every drill.
func (r Drill) refuseFullRestartWithoutBackup(ps *planState, b *planBuilder) {
	const waiverHint = ". To run the drill without a recent backup, pass --skip-backup-check"
	switch {
	case ps.Topology.Spec.Rollout.MaxBackupAge() > 0:
		if r.SkipBackupCheck {
			b.addNote("--skip-backup-check has no effect, because the topology sets rollout.requireBackup")
		}
	case r.SkipBackupCheck:
		b.addNote("the latest backup was not checked (--skip-backup-check)")
	case !ps.Backup.WasQueried && (len(ps.Backup.SkippedCommand) > 0 || ps.Backup.Forbidden):
		noteBackupNotChecked(ps.Backup, b)
	default:
		if message, hint := describeMissingBackup(ps, fullRestartBackupAge); message != "" {
			b.addRefusal(Refusal{
				Code: "no-backup", Hint: hint + waiverHint,
				Message: fmt.Sprintf("%s; a full restart requires a backup from the last %.0fh", message, fullRestartBackupAge.Hours()),
			})
		}
	}
}

func refusePendingHealthCheck(ps *planState, b *planBuilder) {
	at := slices.IndexFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Database.Unverified != "" })
	if at >= 0 {
		b.addRefusal(Refusal{
			Code: "health-check-pending", Cluster: ps.clusterStates[at].Cluster,
			Message: "run " + texts.SafeValue(ps.clusterStates[at].Stored.Database.Unverified) + " stopped before its final health check",
			Hint:    "complete the health check first: quorate apply",
		})
	}
}

// refusePartlyExpandedPool refuses if a run has expanded some of a pool's PVCs, but has not recreated its StatefulSet yet.
func refusePartlyExpandedPool(b *planBuilder, p *pool) {
	if p.live == nil || !p.pvcTemplatesDiffer() || slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool {
		return r.Code == codeExpansionUnfinished && r.Cluster == p.cluster.name
	}) {
		return
	}
	volumes := regions.PoolVolumes(p.cluster.state, p.name, p.live.Replicas, p.live.Volumes)
	if at := slices.IndexFunc(volumes, func(v regions.Volume) bool { return v.Mismatch() == regions.VolumeTooLarge }); at >= 0 {
		b.addRefusal(expansionUnfinishedRefusal(volumes[at]))
	}
}
