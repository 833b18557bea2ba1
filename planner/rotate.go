package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Rotation says which certificates people want replaced, apart from those that are due.
type Rotation string

// The rotations.
const (
	RotateCertificates Rotation = "certificates" // new ones for all replicas
	RotateAuthority    Rotation = "authority"    // trust the next certificate authority too, so that clients can move to it
	RotateFinish       Rotation = "finish"       // move the replicas to the next authority, and trust it alone
)

// RefuseRotation returns a refused plan if a rotation cannot begin, an empty plan if it is complete already, and otherwise nil.
// If the clusters need any other change, that has to be applied first, in a run of its own, so that a rotation does only what
// it was asked for. An interrupted rotation may continue.
func RefuseRotation(in Input, rotation Rotation) *Plan {
	plan := Build(in)
	in.Rotation = rotation
	lost := in.replacement() > 0
	if lost { // replacing the authority is the way out
		plan.Refusals = slices.DeleteFunc(plan.Refusals, func(r Refusal) bool { return r.Code == codeLostCA })
	}
	if len(plan.Refusals) > 0 {
		return plan
	}
	if !lost && plan.rotated(in.states(), rotation) {
		return plan
	}
	message, hint := plan.againstRotation(in.states(), rotation)
	switch _, highest := certificates.Generations(in.states()); {
	case lost:
		message, hint = plan.againstReplacement()
	case rotation == RotateCertificates && in.CA.Replaces > 0 && in.CA.Replaces == highest:
		message = "the private key of the current CA is lost. New certificates would have to be issued by the new CA, which clients may " +
			"not trust yet"
		hint = "issue a new certificate to every client, then run `quorate certs rotate --finish`, which also renews the replicas' " +
			"certificates"
	}
	if away := plan.Away(); len(away) > 0 {
		message, hint = "certificate rotation requires all clusters to be available, but "+strings.Join(away, ", ")+" is unavailable",
			plan.comeBack()+", then re-run the command"
	}
	if in.Profile.Certificates.TrustedAtStart && rotation != RotateCertificates && len(plan.DisksAtRisk) > 0 {
		message, hint = "cannot rotate the certificates, because the rotation restarts all replicas. These replicas would lose their "+
			"volumes in a restart, because their PVCs are terminating or lost: "+joinIDs(plan.DisksAtRisk),
			"run `quorate plan` and follow its notes"
	}
	if message == "" {
		return nil
	}
	return plan.notForCertificates(message, hint)
}

// notForCertificates returns the plan as a refused one without steps.
func (p *Plan) notForCertificates(message, hint string) *Plan {
	p.Steps, p.Refusals = []Step{}, []Refusal{{Code: "rotation-refused", Message: message, Hint: hint}}
	return p
}

// lacksMore is the reason why certificates have to wait.
const lacksMore = "the topology has other changes that are not applied yet"

// rotated reports whether a rotation is complete, and notes what that means: if people repeat a command that was killed at its
// very end, nothing is left to do.
func (p *Plan) rotated(states []regions.ClusterState, rotation Rotation) bool {
	_, highest := certificates.Generations(states)
	if !p.Empty() || len(p.Away()) > 0 || highest == 0 {
		return false
	}
	switch move := certificates.Move(highest); {
	case rotation == RotateAuthority && move == certificates.MoveTrustBoth: // certify has noted what comes next
		return true
	case rotation == RotateFinish && move == 0:
		p.Notes = append(p.Notes, "the CA rotation is complete: all replicas have certificates from the new CA and trust only that CA")
		return true
	}
	return false
}

// BuildRenewal returns a plan that only gives the replicas the certificates that are due. It must change nothing else, since a
// scheduled renewal may have an old topology.
func BuildRenewal(in Input) *Plan {
	plan := Build(in)
	restarts := slices.ContainsFunc(plan.Steps, Step.Disruptive) && !in.Profile.Certificates.TrustedAtStart
	if len(plan.Refusals) > 0 || plan.Empty() || plan.changesOnlyTrust() && !restarts {
		return plan
	}
	return plan.notForCertificates(lacksMore, "run `quorate apply` first, or run this command with the last applied topology")
}

// againstRotation says why a rotation cannot begin, judging by the plan without it, and what to do. It is empty if the rotation
// can begin or continue.
func (p *Plan) againstRotation(states []regions.ClusterState, rotation Rotation) (message, hint string) {
	lowest, highest := certificates.Generations(states)
	move, left := certificates.Move(highest), highest > 0 && !p.Empty() && p.changesOnlyTrust()
	clientsHaveTime := move == certificates.MoveTrustBoth
	switch {
	case left && (rotation == RotateAuthority && clientsHaveTime || rotation == RotateFinish && !clientsHaveTime):
		return "", "" // the rest of an interrupted rotation
	case rotation == RotateFinish && move == 0:
		return "no CA rotation is in progress", "to start a CA rotation, run `quorate certs rotate --ca`"
	case rotation == RotateAuthority && move != 0:
		return "a CA rotation is already in progress", "issue a new certificate to every client, then run `quorate certs rotate --finish`"
	case lowest == highest && p.changesOnlyTrust() && !slices.ContainsFunc(p.Steps, Step.Disruptive):
		return "", ""
	}
	return lacksMore, "run `quorate apply` first"
}

// againstReplacement says why an authority whose key is lost cannot be replaced now. Missing replicas and objects may come back
// in the same run, since they may be missing because they lack certificates; what runs must stay as it is.
func (p *Plan) againstReplacement() (message, hint string) {
	if p.changesFields() || len(p.Leavers)+p.Summary.Removed > 0 {
		return "the topology has other changes that would modify objects in the clusters",
			"revert the other topology changes and rotate the CA. Then make the other changes again"
	}
	return "", ""
}

// changesOnlyTrust reports whether a plan changes nothing but certificates, and the annotation that restarts replicas for them.
func (p *Plan) changesOnlyTrust() bool {
	return !p.Has(func(t Traits) bool { return t.Replicas == Adds || t.Replicas == Regroups }) && !p.changesFields() &&
		len(p.Leavers) == 0 && !slices.ContainsFunc(p.Objects, func(o ObjectChange) bool { return len(o.Fields) == 0 })
}

// changesFields reports whether a plan changes a field of an existing object, apart from that annotation.
func (p *Plan) changesFields() bool {
	return slices.ContainsFunc(p.Objects, func(o ObjectChange) bool {
		return o.Action != ActionCreate && slices.ContainsFunc(o.Fields, func(f FieldChange) bool {
			return !strings.Contains(fmt.Sprint(f.Path, f.Before, f.After), trustAnnotation)
		})
	})
}

// generation returns the generation that the certificates will have after the plan has run.
func (pic *picture) generation() int { return targetGeneration(pic.Input) }

func targetGeneration(in Input) int {
	_, highest := certificates.Generations(in.states())
	if len(in.away()) > 0 {
		return highest // no move begins before every cluster has made the previous one
	}
	if next := in.replacement(); next > 0 {
		return next
	}
	switch move := certificates.Move(highest); {
	case move == certificates.MoveIssue: // a replacement was interrupted near its end
		return highest + 1
	case move == 0 && in.Rotation == RotateAuthority:
		return highest + 1
	case move == certificates.MoveTrustBoth && in.Rotation == RotateFinish:
		return highest + 2
	}
	return highest
}

// trustAnnotation is in the pod templates of databases that read the trusted authorities only when they start. It counts how
// often these have changed.
const trustAnnotation = "quorate.dev/trust"

// MarkTrust changes that annotation if the trusted authorities change, so that a rollout restarts the replicas, one at a time.
// It reports whether it changed the desired objects.
func MarkTrust(in Input) bool {
	if !in.Topology.MountsCertificates() || !in.Profile.Certificates.TrustedAtStart {
		return false
	}
	changed := false
	for _, c := range in.Topology.OrderedClusters() {
		mark := trustChanges(in, c.Name)
		for _, object := range in.Desired[c.Name] {
			if mark == 0 || !RefOf(object).Is("StatefulSet") {
				continue
			}
			annotations := mapIn(mapIn(mapIn(mapIn(object, "spec"), "template"), "metadata"), "annotations")
			changed = changed || annotations[trustAnnotation] != strconv.Itoa(mark)
			annotations[trustAnnotation] = strconv.Itoa(mark)
		}
	}
	return changed
}

// trustChanges returns how often the trusted authorities of a cluster's replicas will have changed after the plan has run.
// While a cluster is silent, no replica gets to trust a new authority.
func trustChanges(in Input, cluster string) int {
	if in.Topology.IssuesCertificates() {
		return certificates.TrustChanges(targetGeneration(in))
	}
	if len(in.away()) == 0 {
		return certificates.GenerationOffered(in.Topology, cluster, in.states())
	}
	if state := stateOf(in.states(), cluster); state != nil && state.Certificates != nil {
		return state.Certificates.Generation
	}
	return 0
}

// mapIn returns the map at a key of an object, and creates it if there is none.
func mapIn(object map[string]any, key string) map[string]any {
	inner, _ := object[key].(map[string]any)
	if inner == nil {
		inner = map[string]any{}
		object[key] = inner
	}
	return inner
}
