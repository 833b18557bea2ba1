package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func parts(r Report) markup {
	var out markup
	for i, p := range r.Parts {
		if len(r.Parts) > 1 {
			out += tag("h2", "", textf("Plan %d of %d", i+1, len(r.Parts)))
		}
		out += part(*p, fmt.Sprintf("-%d", i+1))
	}
	return out
}

func part(p Part, id string) markup {
	var out markup
	if !p.Plan.Empty() {
		out = tag("p", "", text(p.Plan.Brief()))
	}
	if removal := p.Plan.Removal; removal != nil {
		var facts []fact
		for _, f := range view.RemovalFacts(removal) {
			facts = append(facts, fact{f[0], f[1]})
		}
		out += factList(facts...)
	}
	if p.Run == nil {
		out += outlook(p.Plan)
	}
	if len(p.Plan.Refusals) > 0 {
		out += section("refused"+id, "Why the plan was refused", tag("ul", "", each(p.Plan.Refusals, refusal)))
	}
	out += section("where"+id, "Clusters and replicas", tag("ul", "places", places(p)))
	if !p.Plan.Destroys {
		out += section("exposed"+id, "Fault tolerance", exposed(p))
	}
	if len(p.Plan.Steps) > 0 {
		out += section("steps"+id, "Steps", tag("ol", "steps", steps(p)))
	}
	if len(p.Plan.Objects) > 0 {
		out += section("changes"+id, "Object changes", each(view.GroupChanges(p.Plan.Objects), change))
	}
	notes := slices.Clone(p.Plan.Notes)
	if p.Run != nil {
		notes = append(notes, p.Run.Notes...)
	}
	if len(notes) > 0 {
		out += section("notes"+id, "Notes", tag("ul", "", each(notes, func(n string) markup {
			return tag("li", "", tag("p", "", text(n)))
		})))
	}
	return out
}

// outlook renders how long a plan takes, when it waits, and how to undo it.
func outlook(p *planner.Plan) markup {
	var facts []fact
	for _, line := range view.OutlookLines(p.Outlook) {
		facts = append(facts, fact{line.About, line.Text})
	}
	if len(facts) == 0 {
		return ""
	}
	return factList(facts...)
}

func refusal(r planner.Refusal) markup {
	return tag("li", "", tag("p", "", tag("b", "bad", text(r.Code)), " ", text(r.Message),
		unless(r.Hint, "<br>"+tag("small", "", text(r.Hint)))))
}

// latest returns the last known state of the replicas, or nil if they were never observed.
func (p Part) latest() *rollout.Health {
	if p.Run == nil || len(p.Run.Changes) == 0 {
		return p.First
	}
	return p.Run.Changes[len(p.Run.Changes)-1].Health
}

func places(p Part) markup {
	var out, region markup
	for i, c := range p.Plan.Clusters {
		region += cluster(c, p.latest())
		if last := i == len(p.Plan.Clusters)-1; last || p.Plan.Clusters[i+1].Region != c.Region {
			out += tag("li", "", tag("h3", "", text(c.Region)), region)
			region = ""
		}
	}
	return out
}

func cluster(c planner.ClusterView, seen *rollout.Health) markup {
	var replicas markup
	if seen != nil {
		for _, r := range seen.Replicas {
			if r.ID.Cluster == c.Name {
				replicas += tag("li", string(toneOf(r.State)), text(r.ID.Pod()), " ", tag("b", "", text(stateLabel(r.State))),
					unless(r.Why, " "+tag("small", "", text(r.Why))))
			}
		}
	}
	return tag("div", "cluster", text(c.Name), " ", unless(c.Version, tag("small", "", text("Kubernetes "+c.Version))),
		unless(c.Error, tag("b", "bad", "unreachable")+" "+tag("small", "", text(c.Error))), tag("ul", "", replicas))
}

// stateLabel returns the display name of a replica state. JSON uses the raw value.
func stateLabel(s rollout.ReplicaState) string {
	return cmp.Or(map[rollout.ReplicaState]string{
		rollout.ReplicaServing: "ready", rollout.ReplicaStopping: "terminating", rollout.ReplicaLeaving: "decommissioning",
		rollout.ReplicaAbsent: "no pod", rollout.ReplicaUnseen: "unreachable",
	}[s], string(s))
}

func toneOf(s rollout.ReplicaState) tone {
	switch s {
	case rollout.ReplicaServing:
		return good
	case rollout.ReplicaStarting, rollout.ReplicaStopping, rollout.ReplicaLeaving, rollout.ReplicaUnseen:
		return fair
	case rollout.ReplicaFailing, rollout.ReplicaAbsent:
	}
	return bad
}

// exposed renders the fault tolerance in steady state, now, after the plan and during the run.
func exposed(p Part) markup {
	now := p.Plan.Promise.Now.String()
	if seen := p.latest(); seen != nil {
		now = exposure(seen)
	}
	facts := []fact{{"In steady state", p.Plan.Promise.AtRest.String()}, {"Last observed", now}}
	if after := view.Afterwards(p.Plan); after != "" {
		facts = append(facts, fact{"After this plan", after})
	}
	out := factList(facts...)
	if p.Run == nil || len(p.Run.Changes) == 0 {
		return out
	}
	when, spans := p.Run.scale(), markup("")
	var kinds []string
	lasted, colours := map[string]time.Duration{}, map[string]tone{}
	for i, c := range p.Run.Changes {
		end := when.to
		if i+1 < len(p.Run.Changes) {
			end = p.Run.Changes[i+1].At
		}
		kind := exposure(c.Health)
		if colours[kind] == "" {
			kinds, colours[kind] = append(kinds, kind), exposureTone(c.Health, p.Plan.Promise.InForce)
		}
		lasted[kind] += end.Sub(c.At)
		spans += when.span(c.At, end, colours[kind])
	}
	return out + tag("p", "soft", "Fault tolerance during the run, and the total time at each level:") +
		tag("div", "levels", strip(spans), when.axis(), tag("ul", "", each(kinds, func(kind string) markup {
			return tag("li", "", key(colours[kind]), textf("%s: %s", kind, view.Briefly(lasted[kind])))
		})))
}

func exposure(h *rollout.Health) string {
	if h.Unsure {
		return "unknown (full replication not yet confirmed by the database)"
	}
	return h.Exposure.String()
}

// exposureTone returns the style for a level of fault tolerance. Unavailability during installation is not shown as an error.
func exposureTone(h *rollout.Health, promised bool) tone {
	e := h.Exposure
	switch {
	case h.Unsure, !promised && !e.Available():
		return plain
	case !e.Available():
		return bad
	case e.Strongest() == regions.FailureNone:
		return toleratesNothing
	case e.Strongest() == regions.FailureNode:
		return toleratesNode
	case e.Strongest() == regions.FailureZone:
		return toleratesZone
	}
	return toleratesRegion
}

func steps(p Part) markup {
	var out markup
	for i, s := range p.Plan.Steps {
		how, said, bar := went(p.Run, s)
		fails := view.MayFail(s)
		out += tag("li", "",
			tag("span", "number", textf("%d", i+1)),
			tag("div", "", text(s.Summary), unless(s.Why, "<br>"+tag("small", "", text(s.Why))),
				unless(said, "<br>"+tag("small", "", text(said)))), tag("div", "fails soft", how, unless(fails, "<br>"+text(fails))), bar)
	}
	return out
}

// went returns a step's status, last message and timeline bar, or nothing if the step never started.
func went(r *Run, planned planner.Step) (how markup, said string, bar markup) {
	if r == nil {
		return "", "", ""
	}
	at := slices.IndexFunc(r.Steps, func(s Step) bool { return s.ID == planned.ID })
	if at < 0 {
		return "", "", ""
	}
	s, when := r.Steps[at], r.scale()
	end := s.Ended
	if end.IsZero() {
		end = when.to
	}
	colour, word := plain, map[State]tone{Running: fair, Failed: bad, Done: good, Skipped: good}[s.State]
	switch {
	case s.State == Failed:
		colour = bad
	case planned.Disruptive():
		colour = fair
	}
	return tag("b", string(word), text(string(s.State))) + textf(" in %s", view.Briefly(end.Sub(s.Began))), s.Said,
		strip(when.span(s.Began, end, colour))
}

func change(g view.ChangeGroup) markup {
	summary := tag("summary", "", textf("%s %s/%s ", g.Change.Action, g.Change.Object.Kind, g.Change.Object.Name),
		tag("small", "", text(strings.Join(g.Clusters, ", "))))
	if len(g.Change.Fields) == 0 {
		return "<details open>" + summary + "</details>\n"
	}
	return tag("details", "", summary, tag("ul", "", each(g.Change.Fields, func(f planner.FieldChange) markup {
		return tag("li", "", text(f.String()))
	})))
}

// scale returns the period that the run is known to cover.
func (r Run) scale() scale {
	s := scale{r.Began, r.Ended}
	for _, c := range r.Changes {
		s.upTo(c.At)
	}
	for _, step := range r.Steps {
		s.upTo(step.Ended)
	}
	return s
}
