package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// WriteTopologyProposal prints the clusters of a generated topology, its problems and the next step. file is empty if the topology went to
// standard output.
func WriteTopologyProposal(w io.Writer, s Style, file string, p discover.Proposal) {
	writeProposalProfile(w, s, p)
	fmt.Fprintln(w, s.colourise(ansiBold, "Clusters"))
	rows := [][]string{{"CLUSTER", "REGION", "ZONES", "KUBERNETES", "NODES", "REPLICAS"}}
	for _, c := range p.Clusters {
		zones := strings.Join(c.Zones, ", ")
		if zones == "" {
			zones = s.colourise(ansiYellow, "no zones")
		}
		rows = append(rows, []string{
			c.Cluster, c.Region, zones, c.Version, fmt.Sprint(c.Nodes), fmt.Sprint(c.Replicas),
		})
	}
	Style{}.writeIndentedTable(w, rows)
	if len(p.LeftOut) > 0 {
		fmt.Fprintf(w, "\n%s\n%s", s.colourise(ansiBold, "Skipped contexts"), FormatSkippedContexts(p.LeftOut))
	}
	writeProposalTasks(w, s, p)
	if len(p.MissingFlags) > 0 {
		fmt.Fprintf(w, "\nTo set the missing values, edit the topology, or delete it and re-run init with:\n  %s\n", FormatMissingFlags(p))
	}
	switch {
	case len(p.Problems.Errors()) > 0:
	case file == "":
		fmt.Fprintln(w, "\nThe topology is valid. Save it to a file, review its comments, then run: quorate plan -f FILE")
	default:
		fmt.Fprintf(w, "\nWrote %s. Review its comments, then run: quorate plan -f %s\n", file, file)
	}
}

// WriteExampleTopology is WriteTopologyProposal for an example, which can be simulated but not applied.
func WriteExampleTopology(w io.Writer, s Style, file, profile string, p discover.Proposal) {
	writeProposalProfile(w, s, p)
	fmt.Fprintln(w, s.colourise(ansiBold, "Placeholder clusters"))
	rows := [][]string{{"CLUSTER", "REGION", "REPLICAS"}}
	for _, c := range p.Clusters {
		rows = append(rows, []string{c.Cluster, c.Region, fmt.Sprint(c.Replicas)})
	}
	Style{}.writeIndentedTable(w, rows)
	writeProposalTasks(w, s, p)
	if len(p.Problems.Errors()) > 0 {
		return
	}
	result, name, flag := "Wrote "+texts.SafeLine(file), texts.SafeLine(planner.ShellQuote(file)), ""
	if file == "" {
		result, name = "Save the topology to a file", "FILE"
	}
	if file != "topology.yaml" {
		flag = " -f " + name
	}
	fmt.Fprintf(w, "\n%s. Next steps, which need no cluster:\n", result)
	Style{}.writeIndentedTable(w, [][]string{
		{"quorate rehearse" + flag, "# simulate the installation"},
		{"quorate rehearse" + flag + " --from " + name + " --every-loss", "# simulate outages after it"},
		{"quorate validate" + flag, "# check your edits"},
	})
	fmt.Fprintf(w, "\nFor your own clusters, run in a new directory: quorate init --profile %s\n",
		texts.SafeLine(planner.ShellQuote(profile)))
}

func writeProposalProfile(w io.Writer, s Style, p discover.Proposal) {
	fmt.Fprintf(w, "%s %s\n\n", s.colourise(ansiBold, "Profile:"), texts.SafeLine(p.Profile))
}

// FormatMissingFlags returns the flags that a generated topology still needs, quoted for a shell.
func FormatMissingFlags(p discover.Proposal) string {
	return strings.Join(lists.Map(p.MissingFlags, func(arg string) string { return texts.SafeLine(planner.ShellQuote(arg)) }), " ")
}

// writeProposalTasks prints the errors and warnings of a generated topology, and what else the first apply needs.
func writeProposalTasks(w io.Writer, s Style, p discover.Proposal) {
	for _, problem := range p.Problems {
		if problem.Severity != regions.SeverityNote {
			fmt.Fprintf(w, "\n%s: %s (line %d)\n    %s\n", formatSeverity(s, problem.Severity), texts.SafeLine(problem.Message),
				problem.Line,
				texts.SafeLine(problem.Hint))
		}
	}
	for _, text := range p.Ahead {
		fmt.Fprintf(w, "\n%s %s\n", s.colourise(ansiYellow, "before the first apply:"), texts.SafeLine(text))
	}
}

// FormatSkippedContexts lists the contexts that a generated topology omits.
func FormatSkippedContexts(skipped []discover.SkippedContext) string {
	var text strings.Builder
	rows := lists.Map(skipped, func(l discover.SkippedContext) []string { return []string{l.Context, l.Reason} })
	Style{}.writeIndentedTable(&text, rows)
	return text.String()
}

// WriteTopologyProposalJSON prints the same information as WriteTopologyProposal, as one document.
func WriteTopologyProposalJSON(w io.Writer, file string, p discover.Proposal) error {
	doc := struct {
		FormatVersion string                     `json:"format_version"`
		File          string                     `json:"file"`
		Valid         bool                       `json:"valid"`
		Clusters      []discover.ProposedCluster `json:"clusters"`
		LeftOut       []discover.SkippedContext  `json:"left_out"`
		Problems      regions.Problems           `json:"problems"`
		Ahead         []string                   `json:"ahead"`
		Profile       string                     `json:"profile"`
		MissingFlags  []string                   `json:"missing_flags"`
	}{
		planner.FormatVersion, file, len(p.Problems.Errors()) == 0, p.Clusters, p.LeftOut, p.Problems, p.Ahead, p.Profile,
		append([]string{}, p.MissingFlags...),
	}
	if doc.LeftOut == nil {
		doc.LeftOut = []discover.SkippedContext{}
	}
	if doc.Problems == nil {
		doc.Problems = regions.Problems{}
	}
	if doc.Ahead == nil {
		doc.Ahead = []string{}
	}
	return writeJSONDocument(w, doc)
}
