package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func renderAllPlans(r Report) safeHTML {
	var out safeHTML
	for i, p := range r.Parts {
		if len(r.Parts) > 1 {
			out += htmlElement("h2", "", escapeTextf("Plan %d of %d", i+1, len(r.Parts)))
		}
		out += renderPlan(*p, fmt.Sprintf("-%d", i+1))
	}
	return out
}

func renderPlan(p PlanRecord, id string) safeHTML {
	var out safeHTML
	if !p.Plan.Empty() {
		out = htmlElement("p", "", escapeText(p.Plan.SummaryLine()))
	}
	if removal := p.Plan.Removal; removal != nil {
		facts := lists.Map(view.DescribeRemoval(removal), func(f [2]string) labeledValue { return labeledValue{f[0], f[1]} })
		out += renderDefinitionList(facts...)
	}
	if p.Run == nil {
		out += renderPlanEstimate(p.Plan)
	}
	if len(p.Plan.Refusals) > 0 {
		out += htmlSection("refused"+id, "Why the plan was refused", htmlElement("ul", "", renderEach(p.Plan.Refusals, renderRefusal)))
	}
	out += htmlSection("where"+id, "Clusters and replicas", htmlElement("ul", "places", renderClustersByRegion(p)))
	if !p.Plan.Destroys {
		out += htmlSection("exposed"+id, "Fault tolerance", renderFaultTolerance(p))
	}
	out += renderProfile(p.Plan.Profile, id)
	if len(p.Plan.Steps) > 0 {
		out += htmlSection("steps"+id, "Steps", htmlElement("ol", "steps", renderSteps(p)))
	}
	if len(p.Plan.Objects) > 0 {
		out += htmlSection("changes"+id, "Object changes", renderEach(view.GroupChanges(p.Plan.Objects), renderObjectChange))
	}
	notes := slices.Clone(p.Plan.Notes)
	if p.Run != nil {
		notes = append(notes, p.Run.Notes...)
	}
	if len(notes) > 0 {
		out += htmlSection("notes"+id, "Notes", htmlElement("ul", "", renderEach(notes, func(n string) safeHTML {
			return htmlElement("li", "", htmlElement("p", "", escapeText(n)))
		})))
	}
	return out
}

// renderPlanEstimate renders how long a plan takes, when it waits, and how to undo it.
func renderPlanEstimate(p *planner.Plan) safeHTML {
	var facts []labeledValue
	for _, line := range view.RunEstimateLines(p.Estimate) {
		facts = append(facts, labeledValue{line.Label, line.Text})
	}
	if len(facts) == 0 {
		return ""
	}
	return renderDefinitionList(facts...)
}

func renderRefusal(r planner.Refusal) safeHTML {
	return htmlElement("li", "", htmlElement("p", "", htmlElement("b", "bad", escapeText(r.Code)), " ", escapeText(r.Message),
		omitIfEmpty(r.Hint, "<br>"+htmlElement("small", "", escapeText(r.Hint)))))
}

// latestHealth returns the last known state of the replicas, or nil if they were never observed.
func (p PlanRecord) latestHealth() *rollout.Health {
	if p.Run == nil || len(p.Run.HealthChanges) == 0 {
		return p.InitialHealth
	}
	return p.Run.HealthChanges[len(p.Run.HealthChanges)-1].Health
}

func renderClustersByRegion(p PlanRecord) safeHTML {
	var out, region safeHTML
	for i, c := range p.Plan.Clusters {
		region += renderCluster(c, p.latestHealth())
		if last := i == len(p.Plan.Clusters)-1; last || p.Plan.Clusters[i+1].Region != c.Region {
			out += htmlElement("li", "", htmlElement("h3", "", escapeText(c.Region)), region)
			region = ""
		}
	}
	return out
}

func renderCluster(c planner.ClusterView, health *rollout.Health) safeHTML {
	var replicas safeHTML
	if health != nil {
		for _, r := range health.Replicas {
			if r.ID.Cluster == c.Name {
				replicas += htmlElement("li", string(replicaStateStyle(r.State)), escapeText(r.ID.Pod()), " ", htmlElement("b", "",
					escapeText(replicaStateLabel(r.State))),
					omitIfEmpty(r.Why, " "+htmlElement("small", "", escapeText(r.Why))))
			}
		}
	}
	return htmlElement("div", "cluster", escapeText(c.Name), " ", omitIfEmpty(c.Version, htmlElement("small", "",
		escapeText("Kubernetes "+c.Version))),
		omitIfEmpty(c.Error, htmlElement("b", "bad", "unreachable")+" "+htmlElement("small", "", escapeText(c.Error))),
		htmlElement("ul", "", replicas))
}

// replicaStateLabel returns the display name of a replica state. JSON uses the raw value.
func replicaStateLabel(s rollout.ReplicaState) string {
	return cmp.Or(map[rollout.ReplicaState]string{
		rollout.ReplicaServing: "ready", rollout.ReplicaStopping: "terminating", rollout.ReplicaLeaving: "decommissioning",
		rollout.ReplicaAbsent: "no pod", rollout.ReplicaUnreachable: "unreachable",
	}[s], string(s))
}

func replicaStateStyle(s rollout.ReplicaState) styleClass {
	switch s {
	case rollout.ReplicaServing:
		return styleGood
	case rollout.ReplicaStarting, rollout.ReplicaStopping, rollout.ReplicaLeaving, rollout.ReplicaUnreachable:
		return styleWarning
	case rollout.ReplicaFailing, rollout.ReplicaAbsent:
	}
	return styleBad
}

// renderFaultTolerance renders the fault tolerance in steady state, now, after the plan and during the run.
func renderFaultTolerance(p PlanRecord) safeHTML {
	now := view.DescribeObservedTolerance(p.Plan.Goal.Now, len(p.Plan.UnreachableClusters()) > 0)
	if health := p.latestHealth(); health != nil {
		now = describeFaultTolerance(health)
	}
	now = cmp.Or(view.DescribeSplitBrainTolerance(p.Plan), now)
	facts := []labeledValue{{"In steady state", p.Plan.Goal.SteadyState.String()}, {"Last observed", now}}
	if after := view.DescribeFinalFaultTolerance(p.Plan); after != "" {
		facts = append(facts, labeledValue{"After this plan", after})
	}
	out := renderDefinitionList(facts...)
	if p.Run == nil || len(p.Run.HealthChanges) == 0 {
		return out
	}
	timeline, spans := p.Run.timeRange(), safeHTML("")
	var levels []string
	durations, styles := map[string]time.Duration{}, map[string]styleClass{}
	for i, c := range p.Run.HealthChanges {
		end := timeline.to
		if i+1 < len(p.Run.HealthChanges) {
			end = p.Run.HealthChanges[i+1].At
		}
		level := describeFaultTolerance(c.Health)
		if styles[level] == "" {
			levels, styles[level] = append(levels, level), faultToleranceStyle(c.Health, p.Plan.Goal.Applies)
		}
		durations[level] += end.Sub(c.At)
		spans += timeline.renderSpan(c.At, end, styles[level])
	}
	return out + htmlElement("p", "soft", "Fault tolerance during the run, and the total time at each level:") +
		htmlElement("div", "levels", renderTimelineBar(spans), timeline.renderAxis(), htmlElement("ul", "", renderEach(levels,
			func(level string) safeHTML {
				return htmlElement("li", "", renderLegendSwatch(styles[level]), escapeTextf("%s: %s", level,
					view.FormatDuration(durations[level])))
			})))
}

func describeFaultTolerance(h *rollout.Health) string {
	if h.HealthCheckFailed {
		return view.DescribeUnknownTolerance(h)
	}
	if h.IsUnknown {
		return "unknown (full replication not yet confirmed by the database)"
	}
	return view.DescribeObservedTolerance(h.FaultTolerance, view.HasUnreachableReplicas(h))
}

// faultToleranceStyle returns the style for a level of fault tolerance. Unavailability during installation is not shown as an error.
func faultToleranceStyle(h *rollout.Health, goalApplies bool) styleClass {
	e := h.FaultTolerance
	switch {
	case h.IsUnknown, !goalApplies && !e.HasQuorum():
		return stylePlain
	case !e.HasQuorum():
		return styleBad
	case e.LargestTolerated() == regions.FailureNone:
		return styleToleratesNothing
	case e.LargestTolerated() == regions.FailureNode:
		return styleToleratesNode
	case e.LargestTolerated() == regions.FailureZone:
		return styleToleratesZone
	}
	return styleToleratesRegion
}

func renderSteps(p PlanRecord) safeHTML {
	var out safeHTML
	for i, s := range p.Plan.Steps {
		status, message, bar := renderStepOutcome(p.Run, s)
		tolerance := view.DescribeStepFaultTolerance(s)
		out += htmlElement("li", "",
			htmlElement("span", "number", escapeTextf("%d", i+1)),
			htmlElement("div", "", escapeText(s.Summary), omitIfEmpty(s.Why, "<br>"+htmlElement("small", "", escapeText(s.Why))),
				omitIfEmpty(message, "<br>"+htmlElement("small", "", escapeText(message)))), htmlElement("div", "fails soft", status,
				omitIfEmpty(tolerance, "<br>"+escapeText(tolerance))), bar)
	}
	return out
}

// renderStepOutcome returns a step's status, last message and timeline bar, or nothing if the step never started.
func renderStepOutcome(r *RunRecord, planned planner.Step) (status safeHTML, message string, bar safeHTML) {
	if r == nil {
		return "", "", ""
	}
	at := slices.IndexFunc(r.Steps, func(s StepRecord) bool { return s.ID == planned.ID })
	if at < 0 {
		return "", "", ""
	}
	s, timeline := r.Steps[at], r.timeRange()
	end := s.Ended
	if end.IsZero() {
		end = timeline.to
	}
	style, statusStyle := stylePlain, map[StepState]styleClass{
		StepRunning: styleWarning, StepFailed: styleBad, StepDone: styleGood,
		StepSkipped: styleGood,
	}[s.State]
	switch {
	case s.State == StepFailed:
		style = styleBad
	case planned.Disruptive():
		style = styleWarning
	}
	return htmlElement("b", string(statusStyle), escapeText(string(s.State))) + escapeTextf(" in %s",
			view.FormatDuration(end.Sub(s.Began))), s.Message,
		renderTimelineBar(timeline.renderSpan(s.Began, end, style))
}

func renderObjectChange(g view.ChangeGroup) safeHTML {
	summary := htmlElement("summary", "", escapeTextf("%s %s/%s ", g.Change.Action, g.Change.Object.Kind, g.Change.Object.Name),
		htmlElement("small", "", escapeText(strings.Join(g.Clusters, ", "))))
	if len(g.Change.Fields) == 0 {
		return "<details open>" + summary + "</details>\n"
	}
	return htmlElement("details", "", summary, htmlElement("ul", "", renderEach(g.Change.Fields, func(f planner.FieldChange) safeHTML {
		return htmlElement("li", "", escapeText(f.String()))
	})))
}

// timeRange returns the period that the run is known to cover.
func (r RunRecord) timeRange() timeScale {
	s := timeScale{r.Began, r.Ended}
	for _, c := range r.HealthChanges {
		s.extendTo(c.At)
	}
	for _, step := range r.Steps {
		s.extendTo(step.Ended)
	}
	return s
}
