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

type stateScene struct {
	code condition.Code
	edit func(*scene)
}

// stateScenes returns at least one case for each state, keyed by the name of its golden file.
func stateScenes() map[string]stateScene {
	out := map[string]stateScene{
		"well":          {condition.Well, func(*scene) {}},
		"wrong-cluster": {condition.WrongCluster, func(s *scene) { s.wrong = "use1: the context points to a different cluster" }},
		"unknown":       {condition.Unknown, func(s *scene) { s.silent("use1", "usw1", "euw1") }},
		"corrupt": {condition.Corrupt, func(s *scene) {
			for _, o := range s.observed {
				s.down(o.Cluster, 0, 1, 2)
			}
			id := regions.ReplicaID{Cluster: "usw1", Pool: "bank"}
			s.corrupt = &planner.Corruption{
				Alarm: "CORRUPT", Replicas: []regions.ReplicaID{id}, Commands: []string{"quorate replace usw1/bank-0"},
			}
		}},
		"not-installed": {condition.NotInstalled, func(s *scene) {
			for i := range s.observed {
				s.observed[i].State = regions.ClusterState{Cluster: s.observed[i].Cluster, ServerVersion: "v1.37.2"}
			}
		}},
		"no-quorum": {condition.NoQuorum, func(s *scene) { s.down("use1", 0, 1, 2); s.down("usw1", 0, 1, 2) }},
		"no-quorum-after-destroy": {condition.NoQuorum, func(s *scene) {
			for i := range s.observed {
				s.observed[i].State.StatefulSets, s.observed[i].State.Pods = nil, nil
			}
		}},
		"no-quorum-while-evacuated": {condition.NoQuorum, func(s *scene) {
			s.evacuated(0)
			s.down("usw1", 0, 1, 2)
		}},
		"data-goes": {condition.DataGoes, func(s *scene) {
			s.in("use1").State.Claims = []regions.ClaimState{{Name: "data-bank-1", Phase: "Bound", Terminating: true}}
		}},
		"exposed": {condition.Exposed, func(s *scene) { s.down("usw1", 2) }},
		"exposed-without-room": {condition.Exposed, func(s *scene) {
			s.down("usw1", 0, 2)
			s.in("usw1").State.Pods[2].Phase = "Pending"
		}},
		"exposed-before-others-join": {condition.Exposed, func(s *scene) {
			for _, cluster := range []string{"usw1", "euw1"} {
				state := &s.in(cluster).State
				state.Pods, state.Claims, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = nil, nil, 0, 0
			}
		}},
		"exposed-by-many": {condition.Exposed, func(s *scene) { s.down("usw1", 0, 1, 2) }},
		"exposed-after-a-failure": {condition.Exposed, func(s *scene) {
			s.run("quorate apply", regions.OutcomeFailed, version())
			s.updating("use1/bank-2", "use1/bank-1")
			s.down("use1", 1)
			s.wayOut = &regions.WayOut{Failed: "20260302T141000Z-0a1b2c", To: "20260101T100000Z-0a1b2c"}
		}},
		"silent":       {condition.SilentOnes, func(s *scene) { s.silent("euw1") }},
		"silent-most":  {condition.SilentOnes, func(s *scene) { s.silent("euw1", "usw1") }},
		"certificates": {condition.Certificates, func(s *scene) { s.certificates(20) }},
		"certificates-ended": {condition.Certificates, func(s *scene) {
			s.certificates(-1)
		}},
		"unfinished": {condition.Unfinished, func(s *scene) {
			s.run("quorate apply", regions.OutcomeInterrupted, version())
			s.updating("use1/bank-2", "use1/bank-1", "use1/bank-0", "usw1/bank-2")
		}},
		"unfinished-rollback": {condition.Unfinished, func(s *scene) { // another rollback would go further back
			s.run("quorate rollback", regions.OutcomeFailed, version())
			s.updating("use1/bank-2")
			s.wanted = "sets"
		}},
		"unfinished-restart": {condition.Unfinished, func(s *scene) {
			s.restarting(1)
			s.run("quorate restart",
				regions.OutcomeStopped)
		}},
		"unfinished-evacuation": {condition.Unfinished, func(s *scene) { s.evacuated(2) }},
		"unfinished-installation": {condition.Unfinished, func(s *scene) {
			s.record(func(r *regions.Record) { r.Database = regions.DatabaseRecord{} })
			s.down("use1", 0, 1, 2)
			s.down("usw1", 0, 1, 2)
			s.down("euw1", 0, 1, 2)
		}},
		"replicas-down": {condition.ReplicasDown, func(s *scene) {
			s.topology.Spec.Survive.Failure = regions.FailureZone
			s.down("usw1", 2)
		}},
		"evacuated": {condition.EvacuatedOne, func(s *scene) { s.evacuated(0) }},
		"attention": {condition.Attention, func(s *scene) { s.in("usw1").State.Pods[1].IPs = []string{"10.0.0.7"} }},
		"set-being-deleted": {condition.Attention, func(s *scene) {
			state := &s.in("use1").State
			state.StatefulSets, state.Ending = nil, []string{"bank"}
			for n := range state.Pods {
				state.Pods[n].Loose = &regions.LoosePod{}
			}
			s.topology.Spec.Survive.Failure = regions.FailureNone
		}},
		"unhealthy": {condition.Attention, func(s *scene) { s.unwell = []string{"the database: ranges_underreplicated is 3"} }},
		"upgrade-open": {condition.UpgradeOpen, func(s *scene) {
			s.record(func(r *regions.Record) {
				r.Upgrade = &regions.UpgradeRecord{From: "25.3", Run: "run", Since: s.ago(90)}
			})
		}},
		"paused":   {condition.Paused, func(s *scene) { s.paused() }},
		"outdated": {condition.Outdated, func(s *scene) { s.updating() }},
		"smaller":  {condition.Outdated, func(s *scene) { s.topology.Spec.Regions[1].Clusters[0].Replicas = 4 }},
		"unseen":   {condition.Unseen, func(s *scene) { s.unasked = true }},
	}
	maps.Copy(out, workScenes())
	maps.Copy(out, memberScenes())
	maps.Copy(out, moveScenes())
	maps.Copy(out, diskScenes())
	return out
}

func workScenes() map[string]stateScene {
	update := func(s *scene) {
		s.run("quorate apply", "", version())
		s.updating("use1/bank-2", "use1/bank-1", "use1/bank-0", "usw1/bank-2")
	}
	at := func(command string, changes ...regions.Change) func(*scene) {
		return func(s *scene) { s.run(command, "", changes...) }
	}
	return map[string]stateScene{
		"updating":         {condition.Code(condition.Updating), func(s *scene) { update(s); s.down("usw1", 1) }},
		"updating-begins":  {condition.Code(condition.Updating), func(s *scene) { s.run("quorate apply", "", version()) }},
		"updating-paused":  {condition.Code(condition.Updating), func(s *scene) { update(s); s.paused() }},
		"updating-exposed": {condition.Exposed, func(s *scene) { update(s); s.down("usw1", 0, 1, 2) }},
		"restarting":       {condition.Code(condition.Restarting), func(s *scene) { s.restarting(1); s.run("quorate restart", "") }},
		"adding-replicas": {condition.Code(condition.Adding), func(s *scene) {
			s.topology.Spec.Regions[1].Clusters[0].Replicas = 4
			s.run("quorate apply", "", regions.Change{Kind: regions.ChangeReplicas, Where: "usw1", From: "3", To: "4"})
		}},
		"renewing-certificates": {condition.Code(condition.Renewing), at("quorate certs renew")},
		"evacuating": {condition.Code(condition.Evacuating), func(s *scene) {
			s.evacuated(2)
			s.run("quorate region evacuate", "", regions.Change{Kind: regions.ChangeEvacuated, Where: "us-east1"})
		}},
		"restoring": {condition.Code(condition.Restoring), func(s *scene) {
			s.down("use1", 0, 1, 2)
			s.run("quorate region restore", "", regions.Change{Kind: regions.ChangeRestored, Where: "us-east1"})
		}},
		"drilling": {condition.Code(condition.Drilling), func(s *scene) {
			s.down("use1", 0, 1, 2)
			s.run("quorate drill run", "", regions.Change{Kind: regions.ChangeDrilled, To: "Stop region us-east1 for 5m0s"})
		}},
		"removing": {condition.Code(condition.Removing), func(s *scene) {
			s.run("quorate destroy", "", regions.Change{Kind: regions.ChangeRemoved})
			s.down("use1", 0, 1, 2)
			s.down("usw1", 0, 1, 2)
		}},
		"installing": {condition.Code(condition.Installing), func(s *scene) {
			s.record(func(r *regions.Record) { r.Database = regions.DatabaseRecord{} })
			s.run("quorate apply", "", regions.Change{Kind: regions.ChangeInstalled, To: "v25.4.1"})
			s.down("usw1", 0, 1, 2)
		}},
		"installing-without-quorum": {condition.Code(condition.Installing), func(s *scene) {
			s.record(func(r *regions.Record) { r.Database = regions.DatabaseRecord{} })
			s.run("quorate apply", "", regions.Change{Kind: regions.ChangeInstalled, To: "v25.4.1"})
			s.down("use1", 1, 2)
			s.down("usw1", 0, 1, 2)
			s.in("euw1").State.Pods = nil
		}},
		"changing": {condition.Code(condition.Changing), at("quorate apply", regions.Change{Kind: regions.ChangeObjects, To: "ConfigMap"})},
	}
}

func (s *scene) certificates(days int) {
	s.topology.Spec.TLS.Mode = regions.TLSBuiltin
	issued := s.now.AddDate(0, 0, days).Add(-certificates.Lifetime)
	ca, err := certificates.NewCA("bank", issued, rand.Reader)
	assert.NilError(s.t, err)
	pair, err := ca.Issue(certificates.Wanted{File: "node", User: "node"}, issued, rand.Reader)
	assert.NilError(s.t, err)
	for i := range s.observed {
		s.observed[i].State.Certificates = &regions.CertificatesState{Chains: map[string]string{"node": string(pair.Certificate)}}
	}
}

func (s *scene) paused() {
	s.record(func(r *regions.Record) { r.Control.Pause = &regions.Pause{On: true, By: "bob@desk", At: s.ago(10)} })
}

// restarting records a restart of usw1 in which the first done pods have been replaced.
func (s *scene) restarting(done int) {
	pods := map[string]string{}
	state := &s.in("usw1").State
	for n := range state.Pods {
		pods[state.Pods[n].ID.Pod()] = state.Pods[n].UID
		if n < done {
			state.Pods[n].UID, state.Pods[n].ReadySince = "new", s.now.Add(-time.Minute)
		}
	}
	state.Record.Restart = &regions.RestartRecord{Scope: "usw1", Pods: pods}
}

func (s *scene) renewed(at time.Time) {
	for i := range s.observed {
		s.observed[i].State.Lease.RenewTime = at
	}
}
