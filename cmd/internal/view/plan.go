package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Plan prints a plan as text: the clusters, the changes, the steps with their fault tolerance, and a summary. An empty plan starts with
// the summary.
func Plan(w io.Writer, s Style, p *planner.Plan) {
	if p.Empty() {
		s.text(w, s.paint(bold, planSummary(p)), 0)
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "%s %s\n", s.paint(bold, "Plan for "+p.Deployment), s.paint(faint, short(p.Digest)))
	planRemoval(w, s, p.Removal)
	planClusters(w, s, p)
	if !p.Destroys && !p.Discards {
		planPromise(w, s, p)
	}
	planChanges(w, s, p)
	planNames(w, s, p)
	planSteps(w, s, p)
	planPutOff(w, s, p)
	for _, note := range p.Notes {
		fmt.Fprintln(w)
		s.note(w, note)
	}
	planRefusals(w, s, p)
	if len(p.Unreachable()) > 0 {
		s.bringBack(w, p.Restorable(), !p.Promise.InForce || p.Promise.Now.Available())
	}
	if !p.Empty() {
		fmt.Fprintln(w)
		s.text(w, planSummary(p), 0)
	}
	Outlook(w, s, p)
}

// PlanLine prints a plan as one line of JSON, the first of a run's output.
func PlanLine(w io.Writer, p *planner.Plan) error {
	line := struct {
		FormatVersion string        `json:"format_version"`
		Type          string        `json:"type"`
		Plan          *planner.Plan `json:"plan"`
	}{planner.FormatVersion, "plan", p}
	return json.NewEncoder(w).Encode(line)
}

func short(digest string) string {
	const shown = len("sha256:") + 12
	if len(digest) > shown {
		return digest[:shown]
	}
	return digest
}

func planClusters(w io.Writer, s Style, p *planner.Plan) {
	s.heading(w, "Clusters")
	var rows [][]string
	for _, c := range p.Clusters {
		state := c.Version
		switch {
		case c.Evacuated:
			state = s.paint(yellow, "evacuated")
		case c.NamespaceGoes:
			state = s.paint(red, c.Error)
		case !c.Reachable:
			state = s.paint(red, "unreachable: "+c.Error)
		case c.Version == "":
			state = s.paint(faint, "not contacted")
		case c.Sandbox:
			state += s.paint(faint, "  sandbox")
		}
		if slices.ContainsFunc(p.Leavers, func(l planner.LeaverView) bool { return l.Name == c.Name }) {
			state += s.paint(yellow, "  to be removed")
		}
		rows = append(rows, []string{regions.InLine(c.Name), regions.InLine(c.Region), state})
	}
	for _, l := range p.Leavers {
		if l.Untouched != "" {
			rows = append(rows, []string{regions.InLine(l.Name), regions.InLine(l.Region), s.paint(yellow,
				"to be removed; its objects are left in place")})
		}
	}
	s.table(w, rows)
}

// ChangeGroup is a change that is identical in several clusters.
type ChangeGroup struct {
	Clusters []string
	Change   planner.ObjectChange
}

func planSettings(w io.Writer, s Style, settings []planner.SettingChange) {
	if len(settings) == 0 {
		return
	}
	s.text(w, "  "+mark(s, planner.ActionUpdate)+" database settings", 6)
	for _, c := range settings {
		after := cmp.Or(c.After, "default")
		line := fmt.Sprintf("      %s: %s %s %s", c.Name, cmp.Or(c.Before, "not set"), s.sign("→", "->"), after)
		if c.Unless {
			line += s.paint(faint, " (only if unset)")
		}
		s.text(w, line, 8)
	}
}

func whence(c planner.ObjectChange) string {
	if c.Action != planner.ActionDelete || c.Object.Namespace == "" {
		return ""
	}
	return " in namespace " + regions.InLine(c.Object.Namespace)
}

func mark(s Style, action string) string {
	switch action {
	case planner.ActionCreate:
		return s.paint(green, "+ create")
	case planner.ActionDelete:
		return s.paint(red, "- delete")
	case planner.ActionTakeOver:
		return s.paint(yellow, "~ adopt")
	}
	return s.paint(yellow, "~ update")
}

// GroupChanges groups changes that differ only in their cluster, in the order in which they first appear.
func GroupChanges(changes []planner.ObjectChange) []ChangeGroup {
	var groups []ChangeGroup
	index := map[string]int{}
	for _, c := range changes {
		key := fmt.Sprint(c.Object.Kind, "/", c.Object.Name, c.Action, whence(c), c.Note, c.Fields)
		if i, known := index[key]; known {
			groups[i].Clusters = append(groups[i].Clusters, c.Cluster)
			continue
		}
		index[key] = len(groups)
		groups = append(groups, ChangeGroup{[]string{c.Cluster}, c})
	}
	return groups
}

func planNames(w io.Writer, s Style, p *planner.Plan) {
	primaries := p.DNS.Primaries
	if p.Empty() {
		primaries = nil // an empty plan sends no updates
	}
	if len(p.DNS.Changes)+len(primaries) == 0 {
		return
	}
	s.heading(w, "DNS records")
	if len(primaries) > 0 {
		s.text(w, "  The run sends dynamic DNS updates to "+strings.Join(primaries, ", ")+". To see the records, run `quorate dns "+
			"plan`.", 4)
	}
	for _, c := range p.DNS.Changes {
		line := fmt.Sprintf("  %s %s", mark(s, string(c.Action)), strings.TrimSuffix(c.Name, "."))
		if len(c.After) > 0 {
			line += " " + s.paint(faint, strings.Join(c.After, " "))
		}
		s.text(w, line, 6)
	}
}

func planSteps(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Steps) == 0 {
		return
	}
	s.heading(w, "Steps")
	for _, line := range p.Preamble {
		s.text(w, "   "+s.paint(faint, s.sign("·", "-"))+"  "+s.paint(faint, line), 6)
	}
	var rows [][]string
	for i := 0; i < len(p.Steps); i++ {
		step := p.Steps[i]
		follow := followers(p.Steps[i+1:], step.ID)
		rows = append(rows, []string{
			places(i+1, follow.steps), step.Summary + follow.text, s.mayFail(step, follow.exposure), s.paint(faint, step.Why),
		})
		i += follow.steps
	}
	s.table(w, s.joined(rows))
}

func places(first, more int) string {
	if more == 0 {
		return fmt.Sprintf("%2d", first)
	}
	return fmt.Sprintf("%2d–%d", first, first+more)
}

// follow are the health check and soak after a step, which share its line.
type follow struct {
	text     string
	steps    int
	exposure *regions.Exposure // during the last of them
}

func followers(steps []planner.Step, id string) follow {
	var f follow
	for _, s := range steps {
		t := s.Traits()
		if !strings.HasPrefix(s.ID, id+"/") || t.Beside == "" {
			break
		}
		f.steps++
		f.exposure = s.Exposure
		if t.Gate {
			f.text += ", check health"
		} else {
			f.text += ", " + t.Beside
		}
		if t.Soaks {
			f.text += " " + s.Payload.Duration
		}
	}
	return f
}

func planRefusals(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Refusals) == 0 {
		return
	}
	s.heading(w, "Refused")
	for i, r := range p.Refusals {
		if i > 0 && p.Refusals[i-1].Code == r.Code && p.Refusals[i-1].Cluster == r.Cluster {
			continue // counted with the first refusal that has this code
		}
		more := 0
		for _, next := range p.Refusals[i+1:] {
			if next.Code != r.Code || next.Cluster != r.Cluster {
				break
			}
			more++
		}
		s.text(w, fmt.Sprintf("  %s %s", s.paint(red, r.Code+":"), r.Message), 6)
		if more > 0 {
			s.text(w, "      "+s.paint(faint, fmt.Sprintf("and %d more with the same refusal code in %s", more, cmp.Or(r.Cluster,
				"this plan"))), 6)
		}
		if r.Hint != "" {
			s.text(w, "      "+r.Hint, 6)
		}
	}
}
