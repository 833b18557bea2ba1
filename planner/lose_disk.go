package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// dataReturns is how long the database may take to copy its data to an empty disk: enough for some terabytes over a slow line.
const dataReturns = 24 * time.Hour

// loseDisk restarts the one replica that a person named, whose disk goes with its pod, and waits until its data is complete
// again. It does nothing else: changes of the topology come with the next apply. If the disk is gone already, it only waits, so
// the same command can finish after a crash.
func loseDisk(pic *picture, d *draft) {
	id := pic.LoseDisk
	s, p := pic.poolOf(id)
	if p == nil {
		d.refuse(Refusal{
			Code: "no-such-replica", Message: fmt.Sprintf("there is no replica %s", id), Hint: "name one that `quorate status` shows",
		})
		return
	}
	if !pic.initialised && !pic.incomplete() {
		d.refuse(Refusal{
			Code: "not-installed", Cluster: s.name, Message: "there is no data yet: the database is not installed",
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
		Summary: "start " + id.String() + " again with an empty disk", Why: "you named it; its old disk goes with its pod",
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

// poolOf finds the pool of a replica that its StatefulSet asks for.
func (pic *picture) poolOf(id regions.ReplicaID) (*site, *pool) {
	if p := poolNamed(pic, id); p != nil && (p.site.away() || id.Ordinal < p.replicas()) {
		return p.site, p
	}
	return nil, nil
}

// awaitData plans what is left to do once no disk of the replica is about to go.
func awaitData(pic *picture, d *draft, s *site, id regions.ReplicaID) {
	if pic.incomplete() {
		d.refuseAway(pic.away(), "", "nobody can tell whether the data is whole: "+d.plan.whyAway())
		return
	}
	down := d.members.Down[id]
	if !down && unverifiedRun(pic) == "" {
		d.note(id.String() + " has a disk that stays: no volume claim of it is being deleted")
		return
	}
	if pod := FindPod(s.state, id); pod != nil && pod.Waiting != "" {
		d.note(fmt.Sprintf("%s has a new disk, but its pod does not start: %s; `quorate apply` repairs it", id, WaitsFor(*pod)))
		return
	}
	if down {
		d.link(Step{
			ID: "recovered", Kind: KindWait, Summary: "wait until " + id.String() + " is back",
			Why:     "no volume claim of it is being deleted any more",
			Payload: Payload{Condition: ConditionReady, Targets: []regions.ReplicaID{id}, LoseDisk: true},
		})
		d.recovered(id)
	}
	checkData(pic, d, "recovered")
}

// checkData waits until the database has copied its data to an empty disk.
func checkData(pic *picture, d *draft, after string) {
	checkHealth(pic, d, after)
	if last := len(d.plan.Steps) - 1; last >= 0 && d.plan.Steps[last].Traits().Gate {
		payload := &d.plan.Steps[last].Payload
		payload.Within, payload.LoseDisk = dataReturns.String(), true
		return
	}
	d.note("quorate does not know how to ask this database whether its data is whole: make sure of that before the next replica loses " +
		"its disk")
}

// refuseLosing refuses what is unsafe even if a person has named the replica.
func refuseLosing(pic *picture, d *draft, s *site, id regions.ReplicaID) {
	kept := s.volumesToKeep([]regions.ReplicaID{id})
	// If quorate may not read the volumes, it relies on the person who named the replica.
	deletes := slices.DeleteFunc(slices.Clone(regions.GoingClaims(s.state, id)), func(c regions.ClaimState) bool {
		return c.Reclaim == "" || c.Kept()
	})
	switch claim := lostClaim(s.state, id); {
	case pic.incomplete():
		d.refuseAway(pic.away(), "", "a disk may be lost only while everybody can be seen, and "+d.plan.whyAway())
	case pic.Topology.ListsMembers():
		d.refuse(Refusal{
			Code: "member-lost-its-data", Cluster: s.name,
			Message: fmt.Sprintf("%s: a member of %s that starts without its data would vote again under its old identity, and does "+
				"not join", id, pic.Profile.Name),
			Hint: wayOn(pic, s, []regions.ReplicaID{id}),
		})
	case claim != "":
		d.refuse(Refusal{
			Code: codeDiskGoes, Cluster: s.name, Message: DiskGoes(s.state, id),
			Hint: "give the claim up first, so that its StatefulSet makes a new one: `" + deleteClaimCommand(s, claim) +
				"`; then run the same command again",
		})
	case len(deletes) > 0:
		d.refuse(Refusal{
			Code: "volume-not-kept", Cluster: s.name,
			Message: fmt.Sprintf("%s: volume %s would be deleted with its claim, and nobody could go back to it", id, deletes[0].Volume),
			Hint:    "keep it first: `" + retainCommand(s, kept) + "`; then run the same command again",
		})
	case len(kept) > 0:
		d.note("quorate may not read volumes: make sure that this one is kept before you go on: `" + retainCommand(s, kept) + "`")
	}
}
