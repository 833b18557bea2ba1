# Bugs to inject into the lock, the guard and the state ConfigMap code (mutation testing). `was` must occur exactly once in `file`, and is
# replaced by `is`. A test in one of the `tests` packages must then fail. `make soak` injects every bug.

- bug: an expired lock counts as held
  file: planner/rollout/lock.go
  was: "return has && !renewed.Before(l.lentAt) && l.now().Sub(renewed) < l.ttl-l.ttl/6"
  is: "return has && !renewed.Before(l.lentAt)"
  tests: [planner/simulator]
- bug: the guard does not check that the other replicas are reachable through their load balancers
  file: planner/rollout/guard.go
  was: "missing = g.unreachableReplicas(ctx, fresh, targets)"
  is: "missing = nil"
  tests: [planner/simulator]
- bug: a write does not require a majority of Leases
  file: planner/rollout/lock.go
  was: "\tif l.isHeldBy(l.isLeaseFresh) {"
  is: "\tif l.lostErr == nil {"
  tests: [planner/simulator]
- bug: losing the lock is not permanent
  file: planner/rollout/lock.go
  was: "\t\tl.lostErr = errors.Join(slices.Collect(maps.Values(l.lostLeases))...)"
  is: "\t\tl.lostErr = nil"
  tests: [planner/simulator]
- bug: half of the regions count as a majority
  file: regions/lock_quorum.go
  was: "\treturn n > len(voters)/2"
  is: "\treturn n >= len(voters)/2"
  tests: [regions]
- bug: a lock quorum transition ignores the previous voters
  file: regions/lock_quorum.go
  was: "\treturn isMajority(e.Voters, has) && (len(e.PreviousVoters) == 0 || isMajority(e.PreviousVoters, has))"
  is: "\treturn isMajority(e.Voters, has)"
  tests: [regions, planner/simulator]
- bug: the lock quorum changes without a joint transition
  file: regions/lock_quorum.go
  was: "\treturn LockQuorum{Epoch: e.Epoch, Version: e.Version + 1, Voters: voters, PreviousVoters: e.Voters}, false"
  is: "\treturn LockQuorum{Epoch: e.Epoch, Version: e.Version + 1, Voters: voters}, false"
  tests: [regions, planner/simulator]
- bug: the older of two lock quorums takes precedence
  file: regions/lock_quorum.go
  was: "cmp.Compare(other.Version, e.Version)) > 0 {"
  is: "cmp.Compare(other.Version, e.Version)) < 0 {"
  tests: [regions, planner/simulator]
- bug: a single Lease that lists its own cluster as the only voter is trusted
  file: regions/lock_quorum_resolve.go
  was: "return EffectiveLockQuorum{LockQuorum: newest, Second: &fromTopology, By: by}"
  is: "return EffectiveLockQuorum{LockQuorum: newest}"
  tests: [regions]
- bug: a value from a single cluster is accepted without a majority
  file: regions/state_quorum.go
  was: "\t\tif 2*len(clusters) > c.voters {"
  is: "\t\tif len(clusters) > 0 && (key != \"\" || len(c.clustersByValue) == 1) {"
  tests: [regions]
- bug: two runs have the same epoch
  file: planner/rollout/lock_fencing.go
  was: "regions.LatestEpoch(epochs)) + 1, nil"
  is: "regions.LatestEpoch(epochs), 1), nil"
  tests: [planner/simulator]
- bug: an unexpired Lease is taken from its holder
  file: regions/kube/lock_lease_delete.go
  was: "if !now.Before(expires) {"
  is: "if now.Before(expires) {"
  tests: [regions/kube]
- bug: StatefulSets are not fenced
  file: planner/rollout/lock_fencing.go
  was: "\treturn c.fenceStatefulSets(ctx, epoch)"
  is: "\treturn nil"
  tests: [planner/simulator]
- bug: a run does not detect that a newer run has fenced it
  file: planner/rollout/lock_fencing.go
  was: "\t\t\tif regions.IsLaterEpoch(sts.Epoch, l.currentEpoch()) {"
  is: "\t\t\tif sts.Epoch < 0 {"
  tests: [planner/simulator]
- bug: a run that excludes regions changes the lock quorum
  file: planner/rollout/lock_fencing.go
  was: "\t\tif err != nil || len(c.excludedRegions()) > 0 {"
  is: "\t\tif err != nil {"
  tests: [planner/simulator]
- bug: other replicas that are down do not count towards maxUnavailable
  file: planner/rollout/guard_blockers.go
  was: "g.exceedsBudget(len(others), len(targets))"
  is: "g.exceedsBudget(0, len(targets))"
  tests: [planner/simulator]
- bug: the survival goal is not checked against live health
  file: planner/check_quorum.go
  was: "\t\tif reason := b.plan.DisruptionViolation(tolerance); reason != \"\" {"
  is: "\t\tif reason := b.plan.DisruptionViolation(tolerance); reason != \"\" && b.running == nil {"
  tests: [planner/simulator]
- bug: the guard does not wait for the StatefulSet controller to observe the latest generation
  file: planner/rollout/guard_blockers.go
  was: "\t\t\tif sts.ObservedGeneration < sts.Generation && matters {"
  is: "\t\t\tif sts.ObservedGeneration < 0 && matters {"
  tests: [planner/simulator]
- bug: an unreachable cluster does not block a disruption
  file: planner/rollout/observed_shared_reads.go
  was: "\tif err := v.firstError(); err != nil {"
  is: "\tif err := v.firstError(); err != nil && len(v.states) == 0 {"
  tests: [planner/simulator]
- bug: every replica counts as stuck
  file: regions/replicas/failures.go
  was: "return r.Process == Blocked || r.Process == SidecarFailing"
  is: "return r.IsLive()"
  tests: [planner/simulator]
- bug: database health is not checked before a replica is taken down
  file: planner/rollout/guard.go
  was: "\tcheck.PassedHealthCheck = len(targets) > 0 && g.needsHealthCheck(fresh, targets)"
  is: "\tcheck.PassedHealthCheck = false"
  tests: [planner/simulator]
- bug: a replica that is about to be replaced counts as up
  file: planner/rollout/guard_unhealthy_replicas.go
  was: "range replicasPendingUpdate(v) {"
  is: "range replicasPendingUpdate(v)[:0] {"
  tests: [planner/simulator]
- bug: the partition is written without a resourceVersion precondition
  file: planner/rollout/sts_client.go
  was: "SetRollout(ctx, p.step.Cluster, sts.Name, replicas, partition, sts.ResourceVersion)"
  is: "SetRollout(ctx, p.step.Cluster, sts.Name, replicas, partition, \"\")"
  tests: [planner/simulator]
- bug: an unplanned pod template is rolled out
  file: planner/rollout/guard_sts_drift.go
  was: "\tif changed := planner.DetectTemplateDrift(cluster, *sts, x.plannedTemplate(cluster, sts)); changed != nil {"
  is: "\tif changed := planner.DetectTemplateDrift(cluster, *sts, x.plannedTemplate(cluster, sts)); changed != nil && x.plan == nil {"
  tests: [planner/simulator]
- bug: a paused run continues
  file: planner/rollout/guard_approval.go
  was: "\tif by := g.run.describePause(v); by != \"\" && !g.policy.ignorePause {"
  is: "\tif by := g.run.describePause(v); by != \"\" && g.run.Run == \"\" {"
  tests: [planner/simulator]
- bug: one approval applies to all regions
  file: planner/rollout/guard_approval.go
  was: "\tif slices.Contains(rollout.Approve, region) && !regions.IsRegionApproved(states, region, g.run.Run) {"
  is: "\tif slices.Contains(rollout.Approve, region) && !regions.IsRegionApproved(states, rollout.Approve[0], g.run.Run) {"
  tests: [planner/simulator]
- bug: maintenance windows are ignored
  file: planner/rollout/guard_approval.go
  was: "\tif opens := rollout.NextWindowStart(g.run.Now()); !opens.IsZero() {"
  is: "\tif opens := rollout.NextWindowStart(g.run.Now()); opens.Year() == 1 && region == \"-\" {"
  tests: [planner/simulator]
- bug: the intent is not journalled before a write
  file: planner/rollout/step_base.go
  was: "\treturn b.run.Journal.Append(journal.Entry{\n\t\tEvent: journal.StepIntended,"
  is: "\treturn b.run.Journal.Append(journal.Entry{\n\t\tEvent: journal.StepWrote,"
  tests: [planner/simulator]
- bug: a pending health check is not recorded in the state ConfigMap
  file: planner/rollout/state_pending_verification.go
  was: "\tif !x.needsVerification() {\n\t\treturn nil\n\t}\n\treturn x.setUnverifiedEverywhere(ctx, \"unverified\""
  is: "\tif x.plan != nil {\n\t\treturn nil\n\t}\n\treturn x.setUnverifiedEverywhere(ctx, \"unverified\""
  tests: [planner/simulator]
- bug: the intent to initialise the database is not recorded
  file: planner/rollout/step_db_init.go
  was: "\t\td.IntentRun, d.IntentReplica = i.run.Run, i.targetReplica().String()"
  is: "\t\td.IntentRun = \"\""
  tests: [planner/simulator]
- bug: a second database is initialised although one exists
  file: planner/rollout/step_db_init.go
  was: "\tif record.ClusterID != \"\" {"
  is: "\tif record.ClusterID == \"-\" {"
  tests: [planner/simulator]
- bug: state ConfigMap keys written by a newer quorate are dropped
  file: regions/kube/state_configmap.go
  was: "\tdata := maps.Clone(stored)"
  is: "\tdata := map[string]string{}"
  tests: [regions/kube]
- bug: a run history in a newer format is overwritten
  file: regions/history_runs.go
  was: "\tif _, later := errors.AsType[unsupportedFormatError](err); later {\n\t\treturn r, err"
  is: "\tif _, later := errors.AsType[unsupportedFormatError](err); later && r == \"\" {\n\t\treturn r, err"
  tests: [regions]
- bug: the least up-to-date record of a run takes precedence
  file: regions/history_runs.go
  was: "\treturn cmp.Or(cmp.Compare(ended(o), ended(r)), o.Updated.Compare(r.Updated), cmp.Compare(o.Done, r.Done))"
  is: "\treturn cmp.Or(cmp.Compare(ended(r), ended(o)), r.Updated.Compare(o.Updated))"
  tests: [regions]
- bug: a rolled-back upgrade is re-applied without an override
  file: planner/rollback_refusals.go
  was: "\tcase ps.Reapply:"
  is: "\tcase ps.Topology != nil:"
  tests: [planner/simulator]
- bug: a read-only command runs the topology's backup command
  file: cmd/internal/session/db_backup.go
  was: "\tcase len(command) > 0 && !w.AllowPrograms:"
  is: "\tcase len(command) > 0 && w.PartialInput.ReadOnly:"
  tests: [cmd/internal/session]
- bug: a restore stops the replicas before the staged data is verified
  file: planner/restore_steps.go
  was: "\top.addStageStep(b)\n\tr.fenceClusters(ps, b, r.lost)\n\top.addStopSteps(b)\n"
  is: "\tr.fenceClusters(ps, b, r.lost)\n\top.addStopSteps(b)\n\top.addStageStep(b)\n"
  tests: [planner/simulator]
- bug: a resumed restore restores again, and discards the writes since the first attempt
  file: planner/restore_steps.go
  was: "if record.IsUnfinished() || record.ID == r.finishedID || ps.wasKilledAfterRestore(record.ID) {"
  is: "if record.IsUnfinished() {"
  tests: [planner/simulator]
- bug: a recovery starts the new database without stopping a reachable lost cluster
  file: planner/restore_lost_clusters.go
  was: "\tb.addParallel(stops)\n\tb.addParallel(detaches)\n"
  is: "\t_, _ = stops, detaches\n"
  tests: [planner/simulator]
- bug: a recovery rebuilds from a corrupt volume
  file: planner/rollout/step_restore_stage.go
  was: "\tcase report.Corrupt:"
  is: "\tcase report.Corrupt && databaseID == \"\":"
  tests: [planner/simulator]
- bug: a run does not repeat the safety checks under the lock
  file: planner/rollout/guard_replan.go
  was: "if !b.run.plan.IsRecheckedUnderLock() {"
  is: "if beforeFirstStep {"
  tests: [planner/simulator]
- bug: a failed query defers no step
  file: planner/check_unknown.go
  was: "if u.Defers = u.Status == evidence.Failed && !u.Assumed && !isLeftToEngine; u.Defers {"
  is: "if u.Defers = u.Status == evidence.Forbidden && !u.Assumed && !isLeftToEngine; u.Defers {"
  tests: [planner/simulator]
- bug: --assume-safe overrides every unknown result
  file: planner/check_unknown.go
  was: "slices.Contains(ps.AssumeSafe, c.name),"
  is: "len(ps.AssumeSafe) > 0,"
  tests: [planner/simulator]
- bug: a step that uses no guard skips its safety checks
  file: planner/rollout/guard_checks.go
  was: "\tcase permit.settled || permit.checked:"
  is: "\tcase permit.settled || !permit.healthy || permit.checked:"
  tests: [planner/simulator]
- bug: a repair stops a replica that the quorum needs
  file: planner/check_needed.go
  was: "\t\tif verdict.Needed == participation.Yes {"
  is: "\t\tif verdict.Needed == participation.Yes && b.plan.Destroys {"
  tests: [planner/simulator]
- bug: the guard does not check again whether a sick replica is needed
  file: planner/check_needed.go
  was: "\t\treturn ps.running.PassedHealthCheck"
  is: "\t\treturn true"
  tests: [planner/simulator]
- bug: a replica whose query fails counts as stopped
  file: planner/database/participation/participation.go
  was: "\tcase isStopped(state, pod, e.Hooks.Voting.ContainerName()):"
  is: "\tcase isStopped(state, pod, e.Hooks.Voting.ContainerName()), e.IsQueried && r.votes == Unknown:"
  tests: [planner/simulator]
- bug: a standby is stopped although commits need it, because the voters keep their quorum
  file: planner/database/participation/verdict.go
  was: "\tif votes.Needed == No || commits.Needed == Yes {\n\t\treturn commits"
  is: "\tif votes.Needed == Unknown && commits.Needed == Yes {\n\t\treturn commits"
  tests: [planner/simulator]
- bug: the volume with the last copy of a write is replaced or deleted
  file: planner/check_needed.go
  was: "verdict.Needed != participation.No {"
  is: "verdict.Needed == participation.Yes {"
  tests: [planner/simulator]
- bug: RollingUpdate is restored without the partition
  file: planner/rollout/step_update_out_of_order.go
  was: "setReplicasAndPartition(ctx, seen, sts, sts.Replicas, sts.Replicas)"
  is: "setReplicasAndPartition(ctx, seen, sts, sts.Replicas, 0)"
  tests: [planner/simulator]
- bug: a stale plan overwrites another operator's settings
  file: planner/check_approval.go
  was: "\t\tif !now.Unless && (!hadValue || !getsValue) {"
  is: "\t\tif now.Unless && (!hadValue || !getsValue) {"
  tests: [planner/simulator]
- bug: the placement of the replication groups is not read again before a batch
  file: planner/rollout/step_update_batch.go
  was: "\tcase limit.Size < len(u.step.Disrupts):"
  is: "\tcase limit.Size < 0:"
  tests: [planner/simulator]
- bug: an unknown placement does not shrink a batch
  file: planner/update_batches.go
  was: "\t\treturn 1, \"quorate cannot read \""
  is: "\t\treturn len(ids), \"quorate cannot read \""
  tests: [planner/simulator]
- bug: a lagging voter counts towards the quorum of its group
  file: internal/survival/groups.go
  was: "isMember && !slices.Contains(g.Lagging, id) {"
  is: "isMember {"
  tests: [planner/simulator]
- bug: a batch ignores the survival goal of the replication groups
  file: internal/survival/groups.go
  was: "if m.shares(goal, failed) {"
  is: "if m.shares(FailureNone, failed) {"
  tests: [planner/simulator]
- bug: a batch spans availability zones
  file: planner/update_batches.go
  was: "zones[r.id()] != \"\" && zones[r.id()] == zones[first.id()]"
  is: "zones[r.id()] != \"\""
  tests: [planner/simulator]
- bug: a batch starts although the guard's final read shows another replica down
  file: planner/rollout/guard_blockers.go
  was: "(targets == 0 || g.step.IsBatch() || hasOtherGroups)"
  is: "(targets == 0 || hasOtherGroups && targets < 0)"
  tests: [planner/simulator]
- bug: the leader stays in a batch
  file: planner/rollout/step_update_batch.go
  was: "if u.run.Profile.Hooks.LeadershipTransfer == nil {"
  is: "if id != u.targetReplica() || u.run.Profile.Hooks.LeadershipTransfer == nil {"
  tests: [planner/simulator]
- bug: the pods of a batch are deleted although another replica has failed since the guard
  file: planner/rollout/step_update_batch.go
  was: "err == nil && len(others) == 0 && "
  is: "err == nil && "
  tests: [planner/simulator]
