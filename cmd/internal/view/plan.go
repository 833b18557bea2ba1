package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// WritePlan prints a plan as text: the verdict, the clusters, the changes, and the steps with their fault tolerance.
func WritePlan(w io.Writer, s Style, p *planner.Plan) {
	s = s.fitted(p)
	s.writeWrapped(w, s.colourise(ansiBold, planSummary(p)), 0)
	WriteRunEstimate(w, s, p)
	writePlanRefusals(w, s, p)
	fmt.Fprintln(w)
	fmt.Fprintf(w, "%s %s\n", s.colourise(ansiBold, "Plan for "+p.Deployment), s.colourise(ansiFaint, shortenDigest(p.Digest)))
	writePlanRemoval(w, s, p.Removal)
	writePlanClusters(w, s, p)
	if !p.Destroys && !p.Discards && p.Recovery == nil {
		writePlanFaultTolerance(w, s, p)
	}
	writePlanProfile(w, s, p.Profile)
	writePlanDefaults(w, s, p.Defaults)
	writePlanChanges(w, s, p)
	writePlanLoadBalancers(w, s, p)
	writePlanDNSRecords(w, s, p)
	writePlanSteps(w, s, p)
	writeSourceStatements(w, s, p)
	writeDeferredSteps(w, s, p)
	for _, note := range p.Notes {
		fmt.Fprintln(w)
		s.writeNote(w, note)
	}
	if len(p.UnreachableOrTerminating()) > 0 {
		s.writeRestoreHint(w, p.RestorableRegions(), !p.Goal.Applies || p.Goal.Now.HasQuorum())
	}
}

// WritePlanJSONLine prints a plan as one line of JSON, the first of a run's output.
func WritePlanJSONLine(w io.Writer, p *planner.Plan) error {
	line := struct {
		FormatVersion string        `json:"format_version"`
		Type          string        `json:"type"`
		Plan          *planner.Plan `json:"plan"`
	}{planner.FormatVersion, "plan", WithoutURLPasswords(p)}
	return json.NewEncoder(w).Encode(line)
}

func shortenDigest(digest string) string {
	const shown = len("sha256:") + 12
	if len(digest) > shown {
		return digest[:shown]
	}
	return digest
}

func writePlanClusters(w io.Writer, s Style, p *planner.Plan) {
	s.writeHeading(w, "Clusters")
	var rows [][]string
	for _, c := range p.Clusters {
		state := c.Version
		switch {
		case c.Evacuated:
			state = s.colourise(ansiYellow, "evacuated")
		case c.NamespaceGoes:
			state = s.colourise(ansiRed, c.Error)
		case !c.Reachable:
			state = s.colourise(ansiRed, "unreachable: "+c.Error)
		case c.Version == "":
			state = s.colourise(ansiFaint, "not contacted")
		case c.Sandbox:
			state += s.colourise(ansiFaint, "  sandbox")
		}
		if slices.ContainsFunc(p.RemovedClusters, func(l planner.RemovedClusterView) bool { return l.Name == c.Name }) {
			state += s.colourise(ansiYellow, "  to be removed")
		}
		rows = append(rows, []string{texts.SafeValue(c.Name), texts.SafeValue(c.Region), state})
	}
	for _, l := range p.RemovedClusters {
		text := "to be removed; its objects are left in place"
		if p.Recovery != nil {
			text = "lost; to be removed"
		}
		if l.Untouched != "" {
			rows = append(rows, []string{texts.SafeValue(l.Name), texts.SafeValue(l.Region), s.colourise(ansiYellow, text)})
		}
	}
	s.writeIndentedTable(w, rows)
}

// ChangeGroup is a change that is identical in several clusters.
type ChangeGroup struct {
	Clusters []string
	Change   planner.ObjectChange
}

func writePlanSettings(w io.Writer, s Style, settings []planner.SettingChange) {
	if len(settings) == 0 {
		return
	}
	s.writeWrapped(w, "  "+formatAction(s, planner.ActionUpdate)+" database settings", 6)
	for _, c := range settings {
		after := cmp.Or(c.After, "default")
		line := fmt.Sprintf("      %s: %s %s %s", c.Name, cmp.Or(c.Before, "not set"), s.symbol("→", "->"), after)
		if c.Unless {
			line += s.colourise(ansiFaint, " (only if unset)")
		}
		if c.Restart {
			line += s.colourise(ansiFaint, " (needs a restart)")
		}
		s.writeWrapped(w, line, 8)
	}
}

func deletedNamespaceSuffix(c planner.ObjectChange) string {
	if c.Action != planner.ActionDelete || c.Object.Namespace == "" {
		return ""
	}
	return " in namespace " + texts.SafeValue(c.Object.Namespace)
}

func formatAction(s Style, action string) string {
	switch action {
	case planner.ActionCreate:
		return s.colourise(ansiGreen, "+ create")
	case planner.ActionDelete:
		return s.colourise(ansiRed, "- delete")
	case planner.ActionTakeOver:
		return s.colourise(ansiYellow, "~ adopt")
	}
	return s.colourise(ansiYellow, "~ update")
}

// GroupChanges groups changes that differ only in their cluster, in the order in which they first appear.
func GroupChanges(changes []planner.ObjectChange) []ChangeGroup {
	var groups []ChangeGroup
	index := map[string]int{}
	for _, c := range changes {
		c = summariseBuiltinScripts(c)
		key := fmt.Sprint(c.Object.Kind, "/", c.Object.Name, c.Action, deletedNamespaceSuffix(c), c.Note, c.Fields)
		if i, known := index[key]; known {
			groups[i].Clusters = append(groups[i].Clusters, c.Cluster)
			continue
		}
		index[key] = len(groups)
		groups = append(groups, ChangeGroup{[]string{c.Cluster}, c})
	}
	return groups
}

func writePlanDNSRecords(w io.Writer, s Style, p *planner.Plan) {
	primaries := p.DNS.Primaries
	if p.Empty() {
		primaries = nil // an empty plan sends no updates
	}
	if len(p.DNS.Changes)+len(primaries) == 0 {
		return
	}
	s.writeHeading(w, "DNS records")
	if len(primaries) > 0 {
		s.writeWrapped(w, "  The run sends dynamic DNS updates to "+strings.Join(primaries, ", ")+". To see the records, run `quorate dns "+
			"plan`.", 4)
	}
	var lines []string
	for _, c := range p.DNS.Changes {
		line := fmt.Sprintf("  %s %s", formatAction(s, string(c.Action)), strings.TrimSuffix(c.Name, "."))
		if len(c.After) > 0 {
			line += " " + s.colourise(ansiFaint, strings.Join(c.After, " "))
		}
		lines = append(lines, line)
	}
	for _, line := range s.foldOrdinals(lines) {
		s.writeWrapped(w, line, 6)
	}
}

func writePlanRefusals(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Refusals) == 0 {
		return
	}
	s.writeHeading(w, "Refused")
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
		s.writeWrapped(w, fmt.Sprintf("  %s %s", s.colourise(ansiRed, r.Code+":"), r.Message), 6)
		if more > 0 {
			s.writeWrapped(w, "      "+s.colourise(ansiFaint, fmt.Sprintf("and %d more with the same refusal code in %s", more,
				cmp.Or(r.Cluster,
					"this plan"))), 6)
		}
		if r.Hint != "" {
			s.writeWrapped(w, "      "+r.Hint, 6)
		}
	}
}
