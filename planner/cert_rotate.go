package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Rotation selects the certificates to rotate, in addition to those that are due.
type Rotation string

// The rotations.
const (
	RotateCertificates Rotation = "certificates" // reissue the certificates of all replicas
	RotateCA           Rotation = "authority"    // also trust a new CA, so that clients can migrate to it
	RotateFinish       Rotation = "finish"       // move the replicas to the new CA, and trust only that CA
)

// CheckRotation returns a refused plan if a rotation cannot start, an empty plan if it is already complete, and otherwise nil. Any other
// change must first be applied in a separate run. An interrupted rotation may resume.
func CheckRotation(in Input, rotation Rotation) *Plan {
	in.KeepsDefaults = true
	plan := Build(in)
	in.Rotation = rotation
	lost := in.lostCAReplacementGeneration() > 0
	if lost { // rotating the CA is the remedy
		plan.Refusals = slices.DeleteFunc(plan.Refusals, func(r Refusal) bool { return r.Code == codeCAKeyLost })
	}
	if len(plan.Refusals) > 0 {
		return plan
	}
	if !lost && plan.noteIfRotationComplete(in.availableStates(), rotation) {
		return plan
	}
	message, hint := plan.rotationBlocker(in.availableStates(), rotation)
	switch _, highest := certificates.GenerationRange(in.availableStates()); {
	case lost:
		message, hint = plan.lostCARotationBlocker()
	case rotation == RotateCertificates && in.CA.Replaces > 0 && in.CA.Replaces == highest:
		message = "cannot renew the replicas' certificates during this CA rotation, because the old CA's private key is lost, and " +
			"clients may " +
			"not trust the new CA yet"
		hint = "issue a new certificate to every client, then run `quorate certs rotate --finish`, which also renews the replicas' " +
			"certificates"
	}
	if unavailable := plan.UnavailableClusters(); len(unavailable) > 0 {
		message, hint = "certificate rotation requires all clusters to be available, but "+strings.Join(unavailable,
			", ")+" is unavailable",
			plan.availabilityHint()+", then re-run the command"
	}
	if in.Profile.Certificates.TrustedAtStart && rotation != RotateCertificates && len(plan.DisksAtRisk) > 0 {
		message, hint = "cannot rotate the certificates, because the rotation restarts all replicas. These replicas would lose their "+
			"volumes in a restart, because their PVCs are terminating or lost: "+joinIDs(plan.DisksAtRisk),
			"run `quorate plan` and follow its notes"
	}
	if message == "" {
		return nil
	}
	return plan.withRotationRefusal(message, hint)
}

// withRotationRefusal replaces the plan's steps with a refusal.
func (p *Plan) withRotationRefusal(message, hint string) *Plan {
	p.Steps, p.Refusals = []Step{}, []Refusal{{Code: "rotation-refused", Message: message, Hint: hint}}
	return p
}

const reasonUnappliedChanges = "the topology has other changes that are not applied yet"

// noteIfRotationComplete reports whether the rotation is already complete, as when the user repeats a command that was killed at its very
// end.
func (p *Plan) noteIfRotationComplete(states []regions.ClusterState, rotation Rotation) bool {
	_, highest := certificates.GenerationRange(states)
	if !p.Empty() || len(p.UnavailableClusters()) > 0 || highest == 0 {
		return false
	}
	switch phase := certificates.RotationPhase(highest); {
	case rotation == RotateCA && phase == certificates.PhaseTrustBoth: // ensureCertificates has noted the next step
		return true
	case rotation == RotateFinish && phase == 0:
		p.Notes = append(p.Notes, "the CA rotation is complete: all replicas have certificates from the new CA and trust only that CA")
		return true
	}
	return false
}

// BuildRenewal builds a plan that only issues the certificates that are due. It must change nothing else, because a scheduled renewal may
// use an outdated topology.
func BuildRenewal(in Input) *Plan {
	plan := buildApply(in, false)
	restarts := slices.ContainsFunc(plan.Steps, Step.Disruptive) && !in.Profile.Certificates.TrustedAtStart
	if len(plan.Refusals) > 0 || plan.Empty() || plan.changesOnlyCertificates() && !restarts {
		return plan
	}
	return plan.withRotationRefusal(reasonUnappliedChanges, "run `quorate apply` first, or run this command with the last applied topology")
}

// rotationBlocker explains why a rotation cannot start, based on the plan without it. The message is empty if the rotation can start or
// resume.
func (p *Plan) rotationBlocker(states []regions.ClusterState, rotation Rotation) (message, hint string) {
	lowest, highest := certificates.GenerationRange(states)
	phase, interrupted := certificates.RotationPhase(highest), highest > 0 && !p.Empty() && p.changesOnlyCertificates()
	clientsHaveTime := phase == certificates.PhaseTrustBoth
	switch {
	case interrupted && (rotation == RotateCA && clientsHaveTime || rotation == RotateFinish && !clientsHaveTime):
		return "", "" // resumes an interrupted rotation
	case rotation == RotateFinish && phase == 0:
		return "no CA rotation is in progress", "to start a CA rotation, run `quorate certs rotate --ca`"
	case rotation == RotateCA && phase != 0:
		return "a CA rotation is already in progress", "issue a new certificate to every client, then run `quorate certs rotate --finish`"
	case lowest == highest && p.changesOnlyCertificates() && !slices.ContainsFunc(p.Steps, Step.Disruptive):
		return "", ""
	}
	return reasonUnappliedChanges, "run `quorate apply` first"
}

// lostCARotationBlocker explains why a CA with a lost key cannot be rotated now. The same run may recreate missing replicas and objects,
// which may be missing for lack of certificates, but must not change existing ones.
func (p *Plan) lostCARotationBlocker() (message, hint string) {
	if p.changesExistingObjects() || len(p.RemovedClusters)+p.Summary.Removed > 0 {
		return "the topology has other changes that would modify objects in the clusters",
			"revert the other topology changes and rotate the CA. Then make the other changes again"
	}
	return "", ""
}

// changesOnlyCertificates also allows a change of the trust annotation.
func (p *Plan) changesOnlyCertificates() bool {
	return !p.HasStep(func(t Traits) bool { return t.Replicas == EffectAdds || t.Replicas == EffectChangesMembership }) &&
		!p.changesExistingObjects() &&
		len(p.RemovedClusters) == 0 && !slices.ContainsFunc(p.Objects, func(o ObjectChange) bool { return len(o.Fields) == 0 })
}

// changesExistingObjects ignores the trust annotation.
func (p *Plan) changesExistingObjects() bool {
	return slices.ContainsFunc(p.Objects, func(o ObjectChange) bool {
		return o.Action != ActionCreate && slices.ContainsFunc(o.Fields, func(f FieldChange) bool {
			return !strings.Contains(fmt.Sprint(f.Path, f.Before, f.After), trustAnnotation)
		})
	})
}

func certificateGenerationAfterPlan(in Input) int {
	_, highest := certificates.GenerationRange(in.availableStates())
	if len(in.unavailableClusters()) > 0 {
		return highest // no phase starts until every cluster has completed the previous one
	}
	if next := in.lostCAReplacementGeneration(); next > 0 {
		return next
	}
	switch phase := certificates.RotationPhase(highest); {
	case phase == certificates.PhaseReissue: // a rotation was interrupted near its end
		return highest + 1
	case phase == 0 && in.Rotation == RotateCA:
		return highest + 1
	case phase == certificates.PhaseTrustBoth && in.Rotation == RotateFinish:
		return highest + 2
	}
	return highest
}

// trustAnnotation counts the changes of the trust bundle, in the pod templates of databases that load it only at startup.
const trustAnnotation = "quorate.dev/trust"

// SetTrustAnnotation updates the annotation in the desired objects if the trust bundle changes, which triggers a rolling restart. It
// reports whether it changed anything.
func SetTrustAnnotation(in Input) bool {
	if !in.Topology.MountsCertificates() || !in.Profile.Certificates.TrustedAtStart {
		return false
	}
	changed := false
	for _, c := range in.Topology.OrderedClusters() {
		mark := countTrustChanges(in, c.Name)
		for _, object := range in.Desired[c.Name] {
			if mark == 0 || !RefOf(object).IsBuiltinKind("StatefulSet") {
				continue
			}
			annotations := ensureMap(ensureMap(ensureMap(ensureMap(object, "spec"), "template"), "metadata"), "annotations")
			changed = changed || annotations[trustAnnotation] != strconv.Itoa(mark)
			annotations[trustAnnotation] = strconv.Itoa(mark)
		}
	}
	return changed
}

// CopyDesired returns a copy of Input.Desired that SetTrustAnnotation can edit.
func CopyDesired(desired map[string][]map[string]any) map[string][]map[string]any {
	out := map[string][]map[string]any{}
	for cluster, objects := range desired {
		out[cluster] = lists.Map(objects, func(o map[string]any) map[string]any { return copyJSON(o).(map[string]any) })
	}
	return out
}

func copyJSON(value any) any {
	object, isObject := value.(map[string]any)
	if !isObject {
		return value // lists are never edited
	}
	out := make(map[string]any, len(object))
	for key, inner := range object {
		out[key] = copyJSON(inner)
	}
	return out
}

// countTrustChanges returns how often a cluster's trust bundle will have changed after the plan. No new CA is trusted while a cluster is
// unavailable.
func countTrustChanges(in Input, cluster string) int {
	if in.Topology.IssuesCertificates() {
		return certificates.TrustChangeCount(certificateGenerationAfterPlan(in))
	}
	if len(in.unavailableClusters()) == 0 {
		return certificates.ExternalGeneration(in.Topology, cluster, in.availableStates())
	}
	if state := findClusterState(in.availableStates(), cluster); state != nil && state.Certificates != nil {
		return state.Certificates.Generation
	}
	return 0
}

// ensureMap returns the map at a key of an object, creating it if necessary.
func ensureMap(object map[string]any, key string) map[string]any {
	inner, _ := object[key].(map[string]any)
	if inner == nil {
		inner = map[string]any{}
		object[key] = inner
	}
	return inner
}
