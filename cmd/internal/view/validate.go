package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const problemHangingIndent = 4

// WriteValidation prints a topology's problems and the verdict. guaranteed is set if the manifests guarantee less than the survival goal.
func WriteValidation(w io.Writer, s Style, file string, t *regions.Topology, problems regions.Problems,
	guaranteed *planner.SchedulingGuarantee,
) {
	WriteProblems(w, s, file, problems)
	if n := len(problems.Errors()); n > 0 {
		fmt.Fprintf(w, "%s: invalid, %s\n", file, texts.CountAs(n, "error", "errors"))
		return
	}
	s.writeWrapped(w, fmt.Sprintf("%s: valid; %s", file, describeValidTopology(t, guaranteed)), problemHangingIndent)
}

// WriteProblems prints each problem as file:line: severity, followed by its hint.
func WriteProblems(w io.Writer, s Style, file string, problems regions.Problems) {
	for _, p := range problems {
		location := cmp.Or(texts.SafeLine(p.File), file)
		if p.Line > 0 {
			location = fmt.Sprintf("%s:%d", location, p.Line)
		}
		line := fmt.Sprintf("%s: %s: %s", location, formatSeverity(s, p.Severity), texts.SafeLine(p.Message))
		if p.Path != "" && !strings.HasPrefix(p.Message, p.Path+" ") {
			line += " " + s.colourise(ansiFaint, "("+texts.SafeLine(p.Path)+")")
		}
		s.writeWrapped(w, line+" "+s.colourise(ansiFaint, "["+p.Code+"]"), problemHangingIndent)
		if p.Hint != "" {
			s.writeWrapped(w, strings.Repeat(" ", problemHangingIndent)+texts.SafeLine(p.Hint), problemHangingIndent)
		}
	}
}

func formatSeverity(s Style, severity regions.Severity) string {
	switch severity {
	case regions.SeverityError:
		return s.colourise(ansiRed, string(severity))
	case regions.SeverityWarning:
		return s.colourise(ansiYellow, string(severity))
	case regions.SeverityNote:
		return s.colourise(ansiFaint, string(severity))
	}
	return string(severity)
}

// describeValidTopology states both survival goals, even if they are defaults.
func describeValidTopology(t *regions.Topology, guaranteed *planner.SchedulingGuarantee) string {
	replicas, clusters := len(t.Replicas()), len(t.OrderedClusters())
	steady, updating := describeGuaranteedTolerance(t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating, guaranteed)
	if layout, goal := regions.DeclaredLayout(t), t.Spec.Survive; guaranteed == nil {
		steady = describeLimitedTolerance(layout.FaultTolerance(nil), goal.Failure)
		updating = describeLimitedTolerance(layout.WorstFaultTolerance(1), goal.WhileUpdating)
	}
	size := texts.CountAs(replicas, "replica", "replicas")
	if voters := len(t.VotingReplicas()); voters < replicas {
		size += fmt.Sprintf(" (%d voting)", voters)
	}
	if goal := t.Spec.Survive; t.IsSurvivalConditional() && (isFailureDomain(goal.Failure) || isFailureDomain(goal.WhileUpdating)) {
		return fmt.Sprintf("%s in %s. The survival goal is conditional, because profile %q cannot verify membership: %s, then in "+
			"steady state %s %s; during a rollout it %s", size, texts.CountAs(clusters, "cluster", "clusters"), t.Spec.Profile,
			survival.MembershipCondition, t.Metadata.Name, steady, updating)
	}
	return fmt.Sprintf("%s in %s. In steady state %s %s; during a rollout it %s", size, texts.CountAs(clusters, "cluster", "clusters"),
		t.Metadata.Name, steady, updating)
}

// describeLimitedTolerance describes a survival goal, but claims no more than the system ranges tolerate.
func describeLimitedTolerance(e regions.FaultTolerance, goal regions.Failure) string {
	if e.IsLimitedBelow(goal) {
		return e.String()
	}
	return describeToleratedLoss(goal)
}

// WriteValidationJSON prints the problems as one document.
func WriteValidationJSON(w io.Writer, t *regions.Topology, problems regions.Problems) error {
	valid := len(problems.Errors()) == 0
	problems = append(regions.Problems{}, problems...)
	for i, p := range problems {
		problems[i].Message, problems[i].Hint = redact.URLPasswords(p.Message), redact.URLPasswords(p.Hint)
	}
	doc := struct {
		FormatVersion string           `json:"format_version"`
		Valid         bool             `json:"valid"`
		Problems      regions.Problems `json:"problems"`
		// Conditional means that the survival goal is met only if the replicas form one database.
		Conditional bool `json:"survival_conditional,omitempty"`
	}{planner.FormatVersion, valid, problems, valid && t.IsSurvivalConditional()}
	return writeJSONDocument(w, doc)
}

func writeJSONDocument(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
