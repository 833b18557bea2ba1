package view

import (
	"crypto/rand"
	"maps"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

type statusCase struct {
	code condition.Code
	edit func(*statusFixture)
}

// allStatusCases returns at least one case for each state, keyed by the name of its golden file.
func allStatusCases() map[string]statusCase {
	out := map[string]statusCase{
		"well": {condition.Healthy, func(*statusFixture) {}},
		"wrong-cluster": {condition.WrongCluster, func(s *statusFixture) {
			s.wrongClusterError = "use1: the context points to a " +
				"different cluster"
		}},
		"unknown": {condition.Unknown, func(s *statusFixture) { s.markUnreachable("use1", "usw1", "euw1") }},
		"corrupt": {condition.Corrupt, func(s *statusFixture) {
			for _, o := range s.observed {
				s.markNotReady(o.Cluster, 0, 1, 2)
			}
			id := regions.ReplicaID{Cluster: "usw1", Pool: "bank"}
			s.corrupt = &planner.Corruption{
				Alarm: "CORRUPT", Replicas: []regions.ReplicaID{id}, Commands: []string{"quorate replace usw1/bank-0"},
			}
		}},
		"not-installed": {condition.NotInstalled, func(s *statusFixture) {
			for i := range s.observed {
				s.observed[i].State = regions.ClusterState{Cluster: s.observed[i].Cluster, ServerVersion: "v1.37.2"}
			}
		}},
		"no-quorum": {condition.NoQuorum, func(s *statusFixture) { s.markNotReady("use1", 0, 1, 2); s.markNotReady("usw1", 0, 1, 2) }},
		"no-quorum-after-destroy": {condition.NoQuorum, func(s *statusFixture) {
			for i := range s.observed {
				s.observed[i].State.StatefulSets, s.observed[i].State.Pods = nil, nil
			}
		}},
		"no-quorum-while-evacuated": {condition.NoQuorum, func(s *statusFixture) {
			s.evacuateFirstRegion(0)
			s.markNotReady("usw1", 0, 1, 2)
		}},
		"data-goes": {condition.PendingDataLoss, func(s *statusFixture) {
			s.observationOf("use1").State.PVCs = []regions.PVCState{{Name: "data-bank-1", Phase: "Bound", Terminating: true}}
		}},
		"exposed": {condition.SurvivalGoalNotMet, func(s *statusFixture) { s.markNotReady("usw1", 2) }},
		"exposed-without-room": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.markNotReady("usw1", 0, 2)
			s.observationOf("usw1").State.Pods[2].Phase = "Pending"
		}},
		"exposed-before-others-join": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			for _, cluster := range []string{"usw1", "euw1"} {
				state := &s.observationOf(cluster).State
				state.Pods, state.PVCs, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = nil, nil, 0, 0
			}
		}},
		"exposed-by-many": {condition.SurvivalGoalNotMet, func(s *statusFixture) { s.markNotReady("usw1", 0, 1, 2) }},
		"exposed-after-a-failure": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.recordRun("quorate apply", regions.OutcomeFailed, sampleVersionChange())
			s.setUpdateProgress("use1/bank-2", "use1/bank-1")
			s.markNotReady("use1", 1)
			s.rollback = &regions.RollbackSuggestion{Failed: "20260302T141000Z-0a1b2c", To: "20260101T100000Z-0a1b2c"}
		}},
		"silent":       {condition.ClustersUnreachable, func(s *statusFixture) { s.markUnreachable("euw1") }},
		"silent-most":  {condition.QuorumUnknown, func(s *statusFixture) { s.markUnreachable("euw1", "usw1") }},
		"certificates": {condition.CertificateProblem, func(s *statusFixture) { s.setCertificateExpiry(20) }},
		"certificates-ended": {condition.CertificateProblem, func(s *statusFixture) {
			s.setCertificateExpiry(-1)
		}},
		"unfinished": {condition.RunIncomplete, func(s *statusFixture) {
			s.recordRun("quorate apply", regions.OutcomeInterrupted, sampleVersionChange())
			s.setUpdateProgress("use1/bank-2", "use1/bank-1", "use1/bank-0", "usw1/bank-2")
		}},
		"unfinished-rollback": {condition.RunIncomplete, func(s *statusFixture) { // another rollback would go further back
			s.recordRun("quorate rollback", regions.OutcomeFailed, sampleVersionChange())
			s.setUpdateProgress("use1/bank-2")
			s.desiredDigest = "sets"
		}},
		"unfinished-restart": {condition.RunIncomplete, func(s *statusFixture) {
			s.setRestartProgress(1)
			s.recordRun("quorate restart",
				regions.OutcomeStopped)
		}},
		"unfinished-evacuation": {condition.RunIncomplete, func(s *statusFixture) { s.evacuateFirstRegion(2) }},
		"unfinished-installation": {condition.RunIncomplete, func(s *statusFixture) {
			s.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Database = regions.DatabaseRecord{} })
			s.markNotReady("use1", 0, 1, 2)
			s.markNotReady("usw1", 0, 1, 2)
			s.markNotReady("euw1", 0, 1, 2)
		}},
		"replicas-down": {condition.ReplicasDown, func(s *statusFixture) {
			s.topology.Spec.Survive.Failure = regions.FailureZone
			s.markNotReady("usw1", 2)
		}},
		"not-writable": {condition.NotWritable, (*statusFixture).reportFullPrimary},
		"replica-cut-off": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.markNotReady("usw1", 2)
			s.reportFindings(findingIn("usw1", "cut-off", "its etcd member cannot reach the others", "check the network"))
		}},
		"replica-warnings": {condition.NeedsAttention, func(s *statusFixture) {
			for _, cluster := range []string{"use1", "usw1"} {
				s.reportFindings(findingIn(cluster, "restart-pending", "it lacks a fix", "run `quorate restart`"))
			}
			s.reportFindings(findingIn("euw1", "recent-crash", "its server has crashed", "see `quorate logs euw1/bank-2`"))
		}},
		"evacuated": {condition.RegionEvacuated, func(s *statusFixture) { s.evacuateFirstRegion(0) }},
		"attention": {
			condition.NeedsAttention,
			func(s *statusFixture) { s.observationOf("usw1").State.Pods[1].IPs = []string{"10.0.0.7"} },
		},
		"set-being-deleted": {condition.NeedsAttention, func(s *statusFixture) {
			state := &s.observationOf("use1").State
			state.StatefulSets, state.Terminating = nil, []string{"bank"}
			for n := range state.Pods {
				state.Pods[n].Orphaned = &regions.OrphanedPod{}
			}
			s.topology.Spec.Survive.Failure = regions.FailureNone
		}},
		"unhealthy": {condition.NeedsAttention, func(s *statusFixture) {
			s.healthProblems = []string{"the database: " +
				"ranges_underreplicated is 3"}
		}},
		"upgrade-open": {condition.UpgradeUnfinalized, func(s *statusFixture) {
			s.editStateConfigMaps(func(r *regions.StateConfigMap) {
				r.Upgrade = &regions.UpgradeRecord{From: "25.3", Run: "run", Since: s.minutesAgo(90)}
			})
		}},
		"paused":   {condition.Paused, func(s *statusFixture) { s.pauseRuns() }},
		"outdated": {condition.ReplicasOutdated, func(s *statusFixture) { s.setUpdateProgress() }},
		"smaller":  {condition.ReplicasOutdated, func(s *statusFixture) { s.topology.Spec.Regions[1].Clusters[0].Replicas = 4 }},
		"unseen":   {condition.ChecksSkipped, func(s *statusFixture) { s.skipDNSCheck = true }},
	}
	maps.Copy(out, activeRunStatusCases())
	maps.Copy(out, memberStatusCases())
	maps.Copy(out, membershipChangeStatusCases())
	maps.Copy(out, volumeStatusCases())
	maps.Copy(out, quorumStatusCases())
	maps.Copy(out, tombstoneStatusCases())
	return out
}

func activeRunStatusCases() map[string]statusCase {
	update := func(s *statusFixture) {
		s.recordRun("quorate apply", "", sampleVersionChange())
		s.setUpdateProgress("use1/bank-2", "use1/bank-1", "use1/bank-0", "usw1/bank-2")
	}
	withActiveRun := func(command string, changes ...regions.Change) func(*statusFixture) {
		return func(s *statusFixture) { s.recordRun(command, "", changes...) }
	}
	return map[string]statusCase{
		"updating": {condition.Code(condition.Updating), func(s *statusFixture) {
			update(s)
			s.markNotReady("usw1", 1)
			s.observationOf("usw1").State.Pods[1].DownSince = s.minutesAgo(1)
		}},
		"updating-down-before": {condition.ReplicasDown, func(s *statusFixture) { update(s); s.markNotReady("usw1", 1) }},
		"updating-lost-node": {condition.ReplicasDown, func(s *statusFixture) {
			update(s)
			state := &s.observationOf("usw1").State
			state.Pods[1].Node, state.Pods[1].Ready = "n1", false
			state.Nodes = []regions.NodeState{{Name: "n1", Unreachable: true, NotReadySince: s.minutesAgo(3)}}
		}},
		"updating-begins": {condition.Code(condition.Updating), func(s *statusFixture) {
			s.recordRun("quorate apply", "",
				sampleVersionChange())
		}},
		"updating-paused":  {condition.Code(condition.Updating), func(s *statusFixture) { update(s); s.pauseRuns() }},
		"updating-exposed": {condition.SurvivalGoalNotMet, func(s *statusFixture) { update(s); s.markNotReady("usw1", 0, 1, 2) }},
		"restarting": {
			condition.Code(condition.Restarting),
			func(s *statusFixture) { s.setRestartProgress(1); s.recordRun("quorate restart", "") },
		},
		"adding-replicas": {condition.Code(condition.ScalingUp), func(s *statusFixture) {
			s.topology.Spec.Regions[1].Clusters[0].Replicas = 4
			s.recordRun("quorate apply", "", regions.Change{Kind: regions.ChangeReplicas, Where: "usw1", From: "3", To: "4"})
		}},
		"renewing-certificates": {condition.Code(condition.RenewingCertificates), withActiveRun("quorate certs renew")},
		"evacuating": {condition.Code(condition.Evacuating), func(s *statusFixture) {
			s.evacuateFirstRegion(2)
			s.recordRun("quorate region evacuate", "", regions.Change{Kind: regions.ChangeEvacuated, Where: "us-east1"})
		}},
		"restoring": {condition.Code(condition.RestoringRegion), func(s *statusFixture) {
			s.markNotReady("use1", 0, 1, 2)
			s.recordRun("quorate region restore", "", regions.Change{Kind: regions.ChangeRestored, Where: "us-east1"})
		}},
		"drilling": {condition.Code(condition.RunningDrill), func(s *statusFixture) {
			s.markNotReady("use1", 0, 1, 2)
			s.recordRun("quorate drill run", "", regions.Change{Kind: regions.ChangeDrilled, To: "Stop region us-east1 for 5m0s"})
		}},
		"removing": {condition.Code(condition.Uninstalling), func(s *statusFixture) {
			s.recordRun("quorate destroy", "", regions.Change{Kind: regions.ChangeRemoved})
			s.markNotReady("use1", 0, 1, 2)
			s.markNotReady("usw1", 0, 1, 2)
		}},
		"installing": {condition.Code(condition.Installing), func(s *statusFixture) {
			s.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Database = regions.DatabaseRecord{} })
			s.recordRun("quorate apply", "", regions.Change{Kind: regions.ChangeInstalled, To: "v25.4.1"})
			s.markNotReady("usw1", 0, 1, 2)
		}},
		"installing-without-quorum": {condition.Code(condition.Installing), func(s *statusFixture) {
			s.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Database = regions.DatabaseRecord{} })
			s.recordRun("quorate apply", "", regions.Change{Kind: regions.ChangeInstalled, To: "v25.4.1"})
			s.markNotReady("use1", 1, 2)
			s.markNotReady("usw1", 0, 1, 2)
			s.observationOf("euw1").State.Pods = nil
		}},
		"changing": {condition.Code(condition.Applying), withActiveRun("quorate apply", regions.Change{
			Kind: regions.ChangeObjects,
			To:   "ConfigMap",
		})},
	}
}

func (s *statusFixture) setCertificateExpiry(days int) {
	s.topology.Spec.TLS.Mode = regions.TLSBuiltin
	issued := s.now.AddDate(0, 0, days).Add(-certificates.Lifetime)
	ca, err := certificates.NewCA("bank", issued, rand.Reader)
	assert.NilError(s.t, err)
	pair, err := ca.Issue(certificates.Requirement{File: "node", User: "node"}, issued, rand.Reader)
	assert.NilError(s.t, err)
	for i := range s.observed {
		s.observed[i].State.Certificates = &regions.CertificatesState{Chains: map[string]string{"node": string(pair.Certificate)}}
	}
}

func (s *statusFixture) pauseRuns() {
	s.editStateConfigMaps(func(r *regions.StateConfigMap) {
		r.Control.Pause = &regions.Pause{On: true, By: "bob@desk", At: s.minutesAgo(10)}
	})
}

// setRestartProgress records a restart of usw1 in which the first done pods have been replaced.
func (s *statusFixture) setRestartProgress(done int) {
	pods := map[string]string{}
	state := &s.observationOf("usw1").State
	for n := range state.Pods {
		pods[state.Pods[n].ID.Pod()] = state.Pods[n].UID
		if n < done {
			state.Pods[n].UID, state.Pods[n].ReadySince = "new", s.now.Add(-time.Minute)
		}
	}
	state.Stored.Restart = &regions.RestartRecord{Scope: "usw1", Pods: pods}
}

func (s *statusFixture) renewLeases(at time.Time) {
	for i := range s.observed {
		s.observed[i].State.Lease.RenewTime = at
	}
}
