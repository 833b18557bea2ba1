package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// dataReturns is enough to copy several terabytes to an empty volume over a slow link.
const dataReturns = 24 * time.Hour

// loseDisk implements --discard-volume: it restarts the named replica, whose volume is lost with its pod, and waits until its data is
// re-replicated. Topology changes wait for the next apply. If the volume is already gone it only waits, so the command can be re-run
// after a crash.
func loseDisk(pic *picture, d *draft) {
	id := pic.LoseDisk
	s, p := pic.poolOf(id)
	if p == nil {
		d.refuse(Refusal{
			Code: "no-such-replica", Message: fmt.Sprintf("replica %s does not exist", id),
			Hint: "specify a replica listed by `quorate status`",
		})
		return
	}
	if !pic.initialised && !pic.incomplete() {
		d.refuse(Refusal{
			Code: "not-installed", Cluster: s.name, Message: "there is no volume to discard: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
		return
	}
	if DiskGoes(s.state, id) == "" {
		awaitData(pic, d, s, id)
		return
	}
	refuseLosing(pic, d, s, id)
	if len(d.plan.Refusals) > 0 {
		return
	}
	if p.serves(id.Ordinal) { // otherwise the health check cannot pass yet
		checkHealth(pic, d, "")
	}
	step := d.exposed(Step{
		ID: id.Cluster + "/disk/" + id.Pod(), Kind: KindReplace, Cluster: s.name, Region: s.region,
		Summary: "Restart " + id.String() + " with an empty volume", Why: "requested with --discard-volume; the old PVC is deleted with " +
			"the pod",
		Disrupts: []regions.ReplicaID{id},
		Payload:  Payload{Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: ConditionReady, LoseDisk: true},
	})
	if reason := BreaksPromise(*step.Exposure, d.plan.PromisedMeanwhile()); reason != "" && d.members.Layout.Model != regions.ModelNone {
		d.refuse(Refusal{
			Code: "breaks-promise", Cluster: s.name, Step: step.ID, Message: step.Summary + ": " + reason + d.weakestText(),
			Hint: d.promiseHint(*step.Exposure),
		})
	}
	d.takeDown(step)
	checkData(pic, d, step.ID)
}

// poolOf returns the cluster and pool of a replica that is within its StatefulSet's spec.replicas, or in an unavailable cluster.
func (pic *picture) poolOf(id regions.ReplicaID) (*site, *pool) {
	if p := pic.findPool(id); p != nil && (p.site.away() || id.Ordinal < p.replicas()) {
		return p.site, p
	}
	return nil, nil
}

// awaitData plans the remaining steps once the replica has no volume at risk.
func awaitData(pic *picture, d *draft, s *site, id regions.ReplicaID) {
	if pic.incomplete() {
		d.refuseAway(pic.away(), "", "cannot verify that the data is fully replicated: "+d.plan.whyAway())
		return
	}
	down := d.members.Down[id]
	if !down && pic.unverifiedRun() == "" {
		d.note(id.String() + " keeps its volume: none of its PVCs is being deleted")
		return
	}
	if pod := FindPod(s.state, id); pod != nil && pod.Waiting != "" {
		d.note(fmt.Sprintf("%s has a new volume, but its pod does not start: %s; run `quorate apply` to repair it", id, WaitsFor(*pod)))
		return
	}
	if down {
		d.link(Step{
			ID: "recovered", Kind: KindWait, Summary: "Wait for " + id.String() + " to become ready",
			Why:     "none of the replica's PVCs is being deleted any more",
			Payload: Payload{Condition: ConditionReady, Targets: []regions.ReplicaID{id}, LoseDisk: true},
		})
		d.recovered(id)
	}
	checkData(pic, d, "recovered")
}

func checkData(pic *picture, d *draft, after string) {
	checkHealth(pic, d, after)
	if last := len(d.plan.Steps) - 1; last >= 0 && d.plan.Steps[last].Traits().Gate {
		payload := &d.plan.Steps[last].Payload
		payload.Within, payload.LoseDisk = dataReturns.String(), true
		return
	}
	d.note("quorate has no replication check for this database: verify that the data is fully replicated before you discard another volume")
}

// refuseLosing refuses cases that are unsafe even though the user named the replica.
func refuseLosing(pic *picture, d *draft, s *site, id regions.ReplicaID) {
	kept := s.volumesToKeep([]regions.ReplicaID{id})
	// Without permission to read PVs, quorate relies on the user.
	deletes := slices.DeleteFunc(slices.Clone(regions.GoingClaims(s.state, id)), func(c regions.ClaimState) bool {
		return c.Reclaim == "" || c.Kept()
	})
	switch claim := lostClaim(s.state, id); {
	case pic.incomplete():
		d.refuseAway(pic.away(), "", "discarding a volume requires all clusters to be available, but "+d.plan.whyAway())
	case pic.Topology.ListsMembers():
		d.refuse(Refusal{
			Code: "member-lost-its-data", Cluster: s.name,
			Message: fmt.Sprintf("cannot discard the volume of %s: %s members cannot rejoin with an empty volume, because they would "+
				"vote again under their old member ID", id, pic.Profile.Name),
			Hint: pic.volumeAtRiskHint(s, []regions.ReplicaID{id}),
		})
	case claim != "":
		d.refuse(Refusal{
			Code: codeDiskGoes, Cluster: s.name, Message: DiskGoes(s.state, id),
			Hint: "delete the PVC so that the StatefulSet creates a new one: `" + deleteClaimCommand(s,
				claim) + "`; then re-run the command",
		})
	case len(deletes) > 0:
		d.refuse(Refusal{
			Code: "volume-not-kept", Cluster: s.name,
			Message: fmt.Sprintf("cannot discard the volume of %s yet: PV %s would be deleted with its PVC, and its data could not be "+
				"recovered", id, deletes[0].Volume),
			Hint: "to keep a copy of the data, retain the PV first: `" + retainCommand(s, kept) + "`. Then re-run the command",
		})
	case len(kept) > 0:
		d.note("no permission to read PVs, so quorate cannot check that this replica's PV is retained. Before you continue, run `" +
			retainCommand(s,
				kept) + "`")
	}
}
