package planner

import (
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// InstallsDatabase reports whether the plan installs a new database.
func (p *Plan) InstallsDatabase() bool {
	return p.Lifecycle().IsNew() && !p.Destroys && slices.ContainsFunc(p.Steps, func(s Step) bool { return s.ID == "ready" })
}

// HasStep reports whether the traits of any step match.
func (p *Plan) HasStep(trait func(Traits) bool) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return trait(s.Traits()) })
}

func (p *Plan) runsHook(hook string) bool {
	return p.HasStep(func(t Traits) bool { return t.Hook == hook })
}

// IrreversibleEffects describes the steps that cannot be undone, one line per reason.
func (p *Plan) IrreversibleEffects() []string {
	var reasons, first []string
	more := map[string]int{}
	for _, s := range p.Steps {
		switch why := s.Traits().Final; {
		case why == "":
		case slices.Contains(reasons, why):
			more[why]++
		default:
			reasons, first = append(reasons, why), append(first, s.Summary)
		}
	}
	for i, why := range reasons {
		subject := `step "` + first[i] + `" is`
		if n := more[why]; n > 0 {
			subject = `step "` + first[i] + `" and ` + texts.Count(n, "more step") + " are"
		}
		reasons[i] = subject + " irreversible, because " + why
	}
	return reasons
}

// EvacuatedReplicas returns the replicas that the plan stops while keeping their PVCs.
func (p *Plan) EvacuatedReplicas() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range p.Steps {
		if t := s.Traits(); t.Replicas == EffectStops && t.IsPlannedOutage {
			out = append(out, s.Payload.Targets...)
		}
	}
	return out
}

// ResizesVolumesIn reports whether the plan resizes a PVC or a volumeClaimTemplate in a cluster.
func (p *Plan) ResizesVolumesIn(cluster string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Traits().Resizes && s.Cluster == cluster })
}

// RBACMode returns the mode of `quorate rbac` that grants what the plan needs.
func (p *Plan) RBACMode() string {
	for _, s := range p.Steps {
		if mode := s.Traits().RBACMode; mode != "" {
			return mode
		}
	}
	// A refused plan may have no steps.
	if drill, isDrill := p.Request.(Drill); isDrill && drill.Evacuates == "" {
		return "drill"
	}
	if p.Destroys || isRequest[destroyRequest](p) {
		return "destroy"
	}
	return "apply"
}
