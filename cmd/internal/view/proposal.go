package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// ProposalText prints the clusters of a generated topology, its problems and the next step. file is empty if the topology went to
// standard output.
func ProposalText(w io.Writer, s Style, file string, p discover.Proposal) {
	fmt.Fprintln(w, s.paint(bold, "Clusters"))
	rows := [][]string{{"CLUSTER", "REGION", "ZONES", "KUBERNETES", "NODES", "REPLICAS"}}
	for _, c := range p.Clusters {
		zones := strings.Join(c.Zones, ", ")
		if zones == "" {
			zones = s.paint(yellow, "no zones")
		}
		rows = append(rows, []string{
			c.Cluster, c.Region, zones, c.Version, fmt.Sprint(c.Nodes), fmt.Sprint(c.Replicas),
		})
	}
	Style{}.table(w, rows)
	if len(p.LeftOut) > 0 {
		fmt.Fprintf(w, "\n%s\n%s", s.paint(bold, "Skipped contexts"), LeftOutText(p.LeftOut))
	}
	for _, problem := range p.Problems {
		if problem.Severity != regions.SeverityNote {
			fmt.Fprintf(w, "\n%s: %s (line %d)\n    %s\n", severity(s, problem.Severity), regions.OneLine(problem.Message), problem.Line,
				regions.OneLine(problem.Hint))
		}
	}
	for _, text := range p.Ahead {
		fmt.Fprintf(w, "\n%s %s\n", s.paint(yellow, "before the first apply:"), regions.OneLine(text))
	}
	switch {
	case len(p.Problems.Errors()) > 0:
	case file == "":
		fmt.Fprintln(w, "\nThe topology is valid. Save it to a file, review its comments, then run: quorate plan -f FILE")
	default:
		fmt.Fprintf(w, "\nWrote %s. Review its comments, then run: quorate plan -f %s\n", file, file)
	}
}

// LeftOutText lists the contexts that a generated topology omits.
func LeftOutText(left []discover.LeftOut) string {
	var text strings.Builder
	var rows [][]string
	for _, l := range left {
		rows = append(rows, []string{l.Context, l.Reason})
	}
	Style{}.table(&text, rows)
	return text.String()
}

// ProposalJSON prints the same information as WriteTopologyProposal, as one document.
func ProposalJSON(w io.Writer, file string, p discover.Proposal) error {
	doc := struct {
		FormatVersion string             `json:"format_version"`
		File          string             `json:"file"`
		Valid         bool               `json:"valid"`
		Clusters      []discover.Found   `json:"clusters"`
		LeftOut       []discover.LeftOut `json:"left_out"`
		Problems      regions.Problems   `json:"problems"`
		Ahead         []string           `json:"ahead"`
	}{planner.FormatVersion, file, len(p.Problems.Errors()) == 0, p.Clusters, p.LeftOut, p.Problems, p.Ahead}
	if doc.LeftOut == nil {
		doc.LeftOut = []discover.LeftOut{}
	}
	if doc.Problems == nil {
		doc.Problems = regions.Problems{}
	}
	if doc.Ahead == nil {
		doc.Ahead = []string{}
	}
	return document(w, doc)
}
