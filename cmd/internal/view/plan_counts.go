package view

import (
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// planCounts summarises the changes to objects and replicas of a runnable plan.
func planCounts(p *planner.Plan) string {
	return "Plan: " + strings.TrimPrefix(p.Brief(), "Objects: ")
}

type tally struct {
	started, updated, restarted, replaced, removed, stopped, disrupted int // replicas
	expanded, recreated, credentials                                   int // PVCs, StatefulSets, tokens
}

// tallyOf counts all steps except the skipped ones.
func tallyOf(p *planner.Plan, skipped map[string]bool) tally {
	var t tally
	replaced := map[regions.ReplicaID]bool{}
	for _, step := range p.Steps {
		if skipped[step.ID] {
			continue
		}
		t.credentials += len(step.Payload.Peers)
		if step.Traits().News == regions.ChangeReplaced && len(step.Payload.Targets) > 0 {
			replaced[step.Payload.Targets[0]] = true // a replacement takes several steps
		} else {
			t.add(step)
		}
	}
	t.replaced = len(replaced)
	return t
}

// recreatesSet reports whether a step deletes and creates a StatefulSet while its pods keep running.
func recreatesSet(step planner.Step) bool { return step.Traits().Orphans && !step.ChangesReplicas() }

func (t *tally) add(step planner.Step) {
	switch traits, n := step.Traits(), len(step.Payload.Targets); {
	case traits.Resizes && !traits.Orphans:
		t.expanded++
	case recreatesSet(step):
		t.recreated++
	case traits.News == regions.ChangeDrilled:
		t.disrupted += n
	case traits.Replicas == planner.Adds && n == 0 && step.Payload.Replicas != nil: // a StatefulSet starts all its replicas at once
		t.started += *step.Payload.Replicas
	case traits.Replicas == planner.Adds:
		t.started += n
	case traits.Replicas == planner.Restarts && traits.Renews:
		t.updated += n
	case traits.Replicas == planner.Restarts:
		t.restarted += n
	case traits.Replicas == planner.Ends && traits.Removes:
		t.removed += n
	case traits.Replicas == planner.Ends:
		t.stopped += n
	}
}

// counted returns a clause such as "3 PVCs expanded", or "" if n is 0.
func counted(n int, noun, predicate string) string {
	if n == 0 {
		return ""
	}
	return count(n, noun, noun+"s") + " " + predicate
}

// clauses joins the parts that are not empty.
func clauses(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}
