package view

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// writePlanChanges lists the changes to objects, PVCs and database settings.
func writePlanChanges(w io.Writer, s Style, p *planner.Plan) {
	expansions := stepsOfKind(p, planner.KindExpandPVC)
	if len(p.Objects)+len(p.Settings)+len(expansions) == 0 {
		return
	}
	s.writeHeading(w, "Changes")
	var updated, recreated, dnsConfig []planner.ObjectChange
	for _, c := range p.Objects {
		switch {
		case isRecreated(p, c):
			recreated = append(recreated, c)
		case isDNSConfigChange(p, c):
			dnsConfig = append(dnsConfig, c)
		default:
			updated = append(updated, c)
		}
	}
	for _, g := range GroupChanges(updated) {
		s.writeChangeGroup(w, g, formatAction(s, g.Change.Action))
	}
	writePlanPVCExpansions(w, s, expansions)
	for _, g := range GroupChanges(recreated) {
		s.writeChangeGroup(w, g, s.colourise(ansiYellow, "-/+ recreate"))
	}
	writePlanDNSConfig(w, s, dnsConfig)
	s, w = s.verbatim(w)
	writePlanSettings(w, s, p.Settings)
}

func (s Style) writeChangeGroup(w io.Writer, g ChangeGroup, action string) {
	s.writeChangeLine(w, action, g.Change.Object.Kind+"/"+g.Change.Object.Name+deletedNamespaceSuffix(g.Change), g.Clusters)
	dataStyle, dataOut := s.verbatim(w)
	for _, f := range g.Change.Fields {
		dataStyle.writeWrapped(dataOut, "      "+f.String(), 8)
	}
	if g.Change.Note != "" && g.Change.Action != planner.ActionCreate {
		s.writeWrapped(w, "      "+s.colourise(ansiFaint, g.Change.Note), 6)
	}
}

func (s Style) writeChangeLine(w io.Writer, action, what string, clusters []string) {
	s.writeWrapped(w, fmt.Sprintf("  %s %s  %s", action, what, s.colourise(ansiFaint, strings.Join(clusters, ", "))), 6)
}

func stepsOfKind(p *planner.Plan, kind planner.Kind) []planner.Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(step planner.Step) bool { return step.Kind != kind })
}

// isRecreated reports whether the change is to a StatefulSet that the plan deletes and creates again.
func isRecreated(p *planner.Plan, c planner.ObjectChange) bool {
	return c.Action == planner.ActionUpdate && c.Object.IsBuiltinKind("StatefulSet") && slices.ContainsFunc(p.Steps,
		func(step planner.Step) bool {
			return recreatesStatefulSet(step) && step.Cluster == c.Cluster && step.Payload.Pool == c.Object.Name
		})
}

// writePlanPVCExpansions lists the PVCs to expand, each with the clusters in which it has the same name and size.
func writePlanPVCExpansions(w io.Writer, s Style, steps []planner.Step) {
	var order []string
	clusters := map[string][]string{}
	for _, step := range steps {
		what := "PersistentVolumeClaim/" + texts.SafeValue(step.Payload.PVC) + " to " + texts.SafeValue(step.Payload.Size)
		if clusters[what] == nil {
			order = append(order, what)
		}
		clusters[what] = append(clusters[what], step.Cluster)
	}
	for _, line := range s.foldOrdinals(lists.Map(order, func(what string) string {
		return what + "  " + s.colourise(ansiFaint, strings.Join(clusters[what], ", "))
	})) {
		s.writeWrapped(w, "  "+s.colourise(ansiYellow, "~ expand")+" "+line, 6)
	}
}

// dnsHashAnnotation has the hash of the DNS server's configuration, so that its pods restart when that changes.
const dnsHashAnnotation = "quorate.dev/authority"

// isDNSConfigChange reports whether a change only passes the new topology to an in-cluster DNS server. A change that overwrites a manual
// edit, or that has a note, is shown in full.
func isDNSConfigChange(p *planner.Plan, c planner.ObjectChange) bool {
	if c.Action != planner.ActionUpdate || c.Note != "" || len(c.Fields) == 0 || c.Object.Name != regions.DNSServerName(p.Deployment) {
		return false
	}
	return !slices.ContainsFunc(c.Fields, func(f planner.FieldChange) bool {
		generated := c.Object.IsBuiltinKind("ConfigMap") && strings.HasPrefix(f.Path, "data") ||
			c.Object.IsBuiltinKind("Deployment") && strings.Contains(f.Path, dnsHashAnnotation)
		return !generated || f.By != ""
	})
}

// writePlanDNSConfig summarises the generated DNS server changes in one line.
func writePlanDNSConfig(w io.Writer, s Style, changes []planner.ObjectChange) {
	if len(changes) == 0 {
		return
	}
	var clusters []string
	effect := "no restart"
	for _, c := range changes {
		if !slices.Contains(clusters, c.Cluster) {
			clusters = append(clusters, c.Cluster)
		}
		if c.Object.IsBuiltinKind("Deployment") {
			effect = "DNS pods restart"
		}
	}
	what := fmt.Sprintf("DNS server configuration (%s; %s)", texts.CountAs(len(changes), "object", "objects"), effect)
	s.writeChangeLine(w, formatAction(s, planner.ActionUpdate), what, clusters)
}
