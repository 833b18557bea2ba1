package view

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// planChanges lists the changes to objects, PVCs and database settings.
func planChanges(w io.Writer, s Style, p *planner.Plan) {
	expansions := stepsOf(p, planner.KindGrow)
	if len(p.Objects)+len(p.Settings)+len(expansions) == 0 {
		return
	}
	s.heading(w, "Changes")
	var updated, recreated, dnsConfig []planner.ObjectChange
	for _, c := range p.Objects {
		switch {
		case isRecreated(p, c):
			recreated = append(recreated, c)
		case isDNSConfig(p, c):
			dnsConfig = append(dnsConfig, c)
		default:
			updated = append(updated, c)
		}
	}
	for _, g := range GroupChanges(updated) {
		s.changeGroup(w, g, mark(s, g.Change.Action))
	}
	planExpansions(w, s, expansions)
	for _, g := range GroupChanges(recreated) {
		s.changeGroup(w, g, s.paint(yellow, "-/+ recreate"))
	}
	planDNSConfig(w, s, dnsConfig)
	planSettings(w, s, p.Settings)
}

func (s Style) changeGroup(w io.Writer, g ChangeGroup, action string) {
	s.changeLine(w, action, g.Change.Object.Kind+"/"+g.Change.Object.Name+whence(g.Change), g.Clusters)
	for _, f := range g.Change.Fields {
		s.text(w, "      "+f.String(), 8)
	}
	if g.Change.Note != "" && g.Change.Action != planner.ActionCreate {
		s.text(w, "      "+s.paint(faint, g.Change.Note), 6)
	}
}

func (s Style) changeLine(w io.Writer, action, what string, clusters []string) {
	s.text(w, fmt.Sprintf("  %s %s  %s", action, what, s.paint(faint, strings.Join(clusters, ", "))), 6)
}

func stepsOf(p *planner.Plan, kind planner.Kind) []planner.Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(step planner.Step) bool { return step.Kind != kind })
}

// isRecreated reports whether the change is to a StatefulSet that the plan deletes and creates again.
func isRecreated(p *planner.Plan, c planner.ObjectChange) bool {
	return c.Action == planner.ActionUpdate && c.Object.Is("StatefulSet") && slices.ContainsFunc(p.Steps, func(step planner.Step) bool {
		return recreatesSet(step) && step.Cluster == c.Cluster && step.Payload.Pool == c.Object.Name
	})
}

// planExpansions lists the PVCs to expand, each with the clusters in which it has the same name and size.
func planExpansions(w io.Writer, s Style, steps []planner.Step) {
	var order []string
	clusters := map[string][]string{}
	for _, step := range steps {
		what := "PersistentVolumeClaim/" + regions.InLine(step.Payload.Claim) + " to " + regions.InLine(step.Payload.Size)
		if clusters[what] == nil {
			order = append(order, what)
		}
		clusters[what] = append(clusters[what], step.Cluster)
	}
	for _, what := range order {
		s.changeLine(w, s.paint(yellow, "~ expand"), what, clusters[what])
	}
}

// dnsHashAnnotation has the hash of the DNS server's configuration, so that its pods restart when that changes.
const dnsHashAnnotation = "quorate.dev/authority"

// isDNSConfig reports whether a change only passes the new topology to an in-cluster DNS server. A change that overwrites a manual
// edit, or that has a note, is shown in full.
func isDNSConfig(p *planner.Plan, c planner.ObjectChange) bool {
	if c.Action != planner.ActionUpdate || c.Note != "" || len(c.Fields) == 0 || c.Object.Name != regions.NameServerName(p.Deployment) {
		return false
	}
	return !slices.ContainsFunc(c.Fields, func(f planner.FieldChange) bool {
		generated := c.Object.Is("ConfigMap") && strings.HasPrefix(f.Path, "data") ||
			c.Object.Is("Deployment") && strings.Contains(f.Path, dnsHashAnnotation)
		return !generated || f.By != ""
	})
}

// planDNSConfig summarises the generated DNS server changes in one line.
func planDNSConfig(w io.Writer, s Style, changes []planner.ObjectChange) {
	if len(changes) == 0 {
		return
	}
	var clusters []string
	effect := "no restart"
	for _, c := range changes {
		if !slices.Contains(clusters, c.Cluster) {
			clusters = append(clusters, c.Cluster)
		}
		if c.Object.Is("Deployment") {
			effect = "DNS pods restart"
		}
	}
	what := fmt.Sprintf("DNS server configuration (%s; %s)", count(len(changes), "object", "objects"), effect)
	s.changeLine(w, mark(s, planner.ActionUpdate), what, clusters)
}
