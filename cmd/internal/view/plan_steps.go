package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// stepRow is one row of a plan: a step with its health check and soak, or several such steps that differ only in their replicas.
type stepRow struct {
	first, last int // indexes into the plan's steps
	steps       []planner.Step
	checks      followUpSteps
}

// followUpSteps are the health check and soak after a step, which share its line.
type followUpSteps struct {
	text           string
	steps          int
	faultTolerance *regions.FaultTolerance // during the last of them
}

func writePlanSteps(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Steps) == 0 {
		return
	}
	s.writeHeading(w, "Steps")
	for _, line := range p.Preamble {
		s.writeWrapped(w, "   "+s.colourise(ansiFaint, s.symbol("·", "-"))+"  "+s.colourise(ansiFaint, line), 6)
	}
	s.writeStepRows(w, p, func(r stepRow) string {
		if r.first == r.last {
			return fmt.Sprintf("%2d", r.first+1)
		}
		return fmt.Sprintf("%2d–%d", r.first+1, r.last+1)
	})
}

// writeStepRows prints the rows for which label returns a first column. It omits the details that an earlier row of the same kind has
// just shown, apart from the fault tolerance while replicas are down.
func (s Style) writeStepRows(w io.Writer, p *planner.Plan, label func(stepRow) string) {
	var table [][]string
	shown := map[planner.Kind][2]string{}
	rows := s.stepRows(p)
	isLarge := s.isLarge(p)
	if isLarge {
		rows = foldClusters(rows)
	}
	for _, r := range rows {
		step := r.representative(s)
		details := [2]string{s.describeStepFaultTolerance(step, r.checks.faultTolerance), step.Why}
		cells := details
		for i := range cells {
			if isLarge && cells[i] == shown[step.Kind][i] && (i > 0 || !step.Disruptive()) {
				cells[i] = ""
			}
		}
		if step.Disruptive() || !isLarge || step.Payload.Partition == nil {
			shown[step.Kind] = details
		} else {
			cells[1] = "" // a pin between the updates
		}
		if checks, has := strings.CutPrefix(r.checks.text, ", "); has && len(r.steps) > 1 {
			r.checks.text = "; after each: " + checks
		}
		if first := label(r); first != "" {
			table = append(table, []string{first, step.Summary + r.checks.text, cells[0], s.colourise(ansiFaint, cells[1])})
		}
	}
	s.writeIndentedTable(w, s.inlineThirdColumn(table))
}

// isLarge reports whether a plan has too many steps or replicas to show each in full.
func (s Style) isLarge(p *planner.Plan) bool {
	const manySteps, manyReplicas = 48, 24
	replicas := map[regions.ReplicaID]bool{}
	for _, step := range p.Steps {
		for _, id := range step.Payload.Targets {
			replicas[id] = true
		}
	}
	return !s.ShowAll && (len(p.Steps) >= manySteps || len(replicas) >= manyReplicas)
}

// fitted limits the width of a large plan also where there is no terminal, as in a pull request.
func (s Style) fitted(p *planner.Plan) Style {
	const width = 120
	if s.isLarge(p) && s.Width == 0 {
		s.Width, s.Suggestions = width, cmp.Or(s.Suggestions, s.SuggestionsIfWrapped)
	}
	return s
}

func (s Style) stepRows(p *planner.Plan) (rows []stepRow) {
	for i := 0; i < len(p.Steps); i++ {
		checks := collectFollowUpSteps(p.Steps[i+1:], p.Steps[i].ID)
		rows = append(rows, stepRow{i, i + checks.steps, p.Steps[i : i+1 : i+1], checks})
		i += checks.steps
	}
	var out []stepRow
	for len(rows) > 0 {
		similar := lists.TakeWhile(rows, rows[0].repeats)
		if !s.folds(len(similar)) {
			out, rows = append(out, rows[0]), rows[1:]
			continue
		}
		folded := similar[len(similar)-1]
		folded.first, folded.steps = rows[0].first, lists.Map(similar, func(r stepRow) planner.Step { return r.steps[0] })
		out, rows = append(out, folded), rows[len(similar):]
	}
	return out
}

// foldClusters merges a short sequence of harmless steps that is repeated for one cluster after another.
func foldClusters(rows []stepRow) (out []stepRow) {
	const maxSequence, minClusters, maxNamed = 4, 3, 6
	for len(rows) > 0 {
		length, end := 1, 1
		for n := 1; n <= maxSequence && end == 1; n++ {
			next := n
			for next < len(rows) && rows[next].repeatsInCluster(rows[next-n]) {
				next++
			}
			if next/n >= minClusters {
				length, end = n, next/n*n
			}
		}
		for i, row := range rows[:length] {
			var clusters []string
			for at := i; at < end; at += length {
				clusters, row.last = append(clusters, rows[at].steps[0].Cluster), rows[at].last
			}
			if len(clusters) > maxNamed {
				clusters = []string{fmt.Sprintf("each of %d clusters", len(clusters))}
			}
			if end > 1 {
				step := row.steps[0]
				step.Summary = withClusterName(step, strings.Join(clusters, ", "))
				row.steps = []planner.Step{step}
			}
			out = append(out, row)
		}
		rows = rows[end:]
	}
	return out
}

func (r stepRow) repeatsInCluster(other stepRow) bool {
	a, b := r.steps[0], other.steps[0]
	return a.Cluster != b.Cluster && len(r.steps)+len(other.steps) == 2 && !a.Disruptive() && a.Why == b.Why && r.checks == other.checks &&
		withClusterName(a, b.Cluster) == b.Summary && withClusterName(a, "") != a.Summary
}

// withClusterName returns a step's summary with the last word that names its cluster replaced.
func withClusterName(s planner.Step, name string) string {
	words := strings.Split(s.Summary, " ")
	for i, word := range slices.Backward(words) {
		if word == s.Cluster {
			words[i] = name
			break
		}
	}
	return strings.Join(words, " ")
}

// repeats reports whether another row does the same to other replicas. Restarts are folded only within a cluster.
func (r stepRow) repeats(other stepRow) bool {
	a, b := r.steps[0], other.steps[0]
	before, after, hasName := cutTargets(a)
	otherBefore, otherAfter, otherHasName := cutTargets(b)
	return hasName && otherHasName && before == otherBefore && after == otherAfter && r.checks.text == other.checks.text &&
		a.Payload.Wave+b.Payload.Wave == 0 && (!a.Disruptive() || a.Cluster == b.Cluster && a.Why == b.Why)
}

// cutTargets returns a step's summary before and after the names of its replicas.
func cutTargets(s planner.Step) (before, after string, found bool) {
	if len(s.Payload.Targets) == 0 {
		return "", "", false
	}
	return strings.Cut(s.Summary, planner.JoinOrdinals(s.Payload.Targets))
}

// representative returns a step that describes the row, with the lowest fault tolerance of its steps.
func (r stepRow) representative(s Style) planner.Step {
	step := r.steps[0]
	if len(r.steps) == 1 {
		return step
	}
	var names []string
	for _, other := range r.steps {
		names = append(names, lists.Map(other.Payload.Targets, regions.ReplicaID.String)...)
		if step.FaultTolerance = weakestOf(step.FaultTolerance, other.FaultTolerance); !step.Disruptive() {
			step.FaultTolerance = other.FaultTolerance // it describes the result
		}
		if other.Why != step.Why {
			step.Why = ""
		}
	}
	how := " one at a time"
	if slices.ContainsFunc(r.steps, planner.Step.IsBatch) {
		sizes := lists.Map(r.steps, func(s planner.Step) int { return len(s.Disrupts) })
		how = fmt.Sprintf(" in %d batches of up to %d", len(r.steps), slices.Max(sizes))
	}
	before, after, _ := cutTargets(step)
	step.Summary = before + strings.Join(s.foldOrdinals(names), ", ") + after + how
	return step
}

func collectFollowUpSteps(steps []planner.Step, id string) followUpSteps {
	var f followUpSteps
	for _, s := range steps {
		t := s.Traits()
		if !strings.HasPrefix(s.ID, id+"/") || t.InlineLabel == "" {
			break
		}
		f.steps++
		f.faultTolerance = s.FaultTolerance
		if t.IsHealthCheck {
			f.text += ", check health"
		} else {
			f.text += ", " + t.InlineLabel
		}
		if t.Soaks {
			f.text += " " + s.Payload.Duration
		}
	}
	return f
}
