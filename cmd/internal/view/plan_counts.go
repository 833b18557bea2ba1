package view

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// describePlanCounts summarises the changes to objects and replicas of a runnable plan.
func describePlanCounts(p *planner.Plan) string {
	return "Plan: " + strings.TrimPrefix(p.SummaryLine(), "Objects: ")
}

type stepCounts struct {
	started, updated, restarted, replaced, removed, stopped, disrupted int // replicas
	expanded, recreated, credentials                                   int // PVCs, StatefulSets, tokens
}

// countSteps counts all steps except the skipped ones.
func countSteps(p *planner.Plan, skipped map[string]bool) stepCounts {
	var t stepCounts
	replaced := map[regions.ReplicaID]bool{}
	for _, step := range p.Steps {
		if skipped[step.ID] {
			continue
		}
		t.credentials += len(step.Payload.Peers)
		if step.Traits().HistoryChange == regions.ChangeReplaced && len(step.Payload.Targets) > 0 {
			replaced[step.Payload.Targets[0]] = true // a replacement takes several steps
		} else {
			t.addStep(step)
		}
	}
	t.replaced = len(replaced)
	return t
}

// recreatesStatefulSet reports whether a step deletes and creates a StatefulSet while its pods keep running.
func recreatesStatefulSet(step planner.Step) bool {
	return step.Traits().Orphans && !step.ChangesReplicas()
}

func (t *stepCounts) addStep(step planner.Step) {
	switch traits, n := step.Traits(), len(step.Payload.Targets); {
	case traits.Resizes && !traits.Orphans:
		t.expanded++
	case recreatesStatefulSet(step):
		t.recreated++
	case traits.HistoryChange == regions.ChangeDrilled:
		t.disrupted += n
	case traits.Replicas == planner.EffectAdds:
		t.started += countStartedReplicas(step)
	case traits.Replicas == planner.EffectRestarts && traits.UsesLatestTemplate:
		t.updated += n
	case traits.Replicas == planner.EffectRestarts:
		t.restarted += n
	case traits.Replicas == planner.EffectStops && traits.Removes:
		t.removed += n
	case traits.Replicas == planner.EffectStops && !traits.PreparesRemoval:
		t.stopped += n
	}
}

func countStartedReplicas(step planner.Step) int {
	if len(step.Payload.Targets) == 0 && step.Payload.Replicas != nil {
		return *step.Payload.Replicas // a StatefulSet starts all its replicas at once
	}
	return len(step.Payload.Targets)
}

// countClause returns a clause such as "3 PVCs expanded", or "" if n is 0.
func countClause(n int, noun, predicate string) string {
	if n == 0 {
		return ""
	}
	return texts.CountAs(n, noun, noun+"s") + " " + predicate
}

// joinClauses joins the parts that are not empty.
func joinClauses(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}
