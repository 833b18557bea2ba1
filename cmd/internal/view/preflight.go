package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

type preflightDocument struct {
	FormatVersion string              `json:"format_version"`
	Deployment    string              `json:"deployment"`
	Outcome       preflight.Level     `json:"outcome"` // the worst level
	Findings      []preflight.Finding `json:"findings"`
	// Paths are the connections between clusters, if the network was checked.
	Paths []preflight.NetworkPath `json:"paths,omitempty"`
	// CommitLatency is computed from the paths.
	CommitLatency []leadership.CommitLatency `json:"commit_latency,omitempty"`
}

// WritePreflightJSON prints the findings as one document.
func WritePreflightJSON(w io.Writer, t *regions.Topology, findings []preflight.Finding, clusters []preflight.TargetCluster) error {
	if findings == nil {
		findings = []preflight.Finding{}
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(preflightDocument{
		FormatVersion: "1.0", Deployment: t.Metadata.Name, Outcome: preflight.WorstLevel(findings), Findings: findings,
		Paths: preflight.NetworkPaths(clusters), CommitLatency: commitLatencies(t, clusters),
	})
}

// commitLatencies takes the slowest successful connection between two clusters for their round trip.
func commitLatencies(t *regions.Topology, clusters []preflight.TargetCluster) []leadership.CommitLatency {
	roundTrips := map[[2]string]time.Duration{}
	for _, path := range preflight.NetworkPaths(clusters) {
		if key := [2]string{path.From, path.To}; path.Error == "" {
			roundTrips[key] = max(roundTrips[key], path.RTT)
		}
	}
	return leadership.ExpectedCommitLatencies(t, roundTrips)
}

// CommitLatencyFindings returns a finding for each region that the leader can be in, if the network was checked.
func CommitLatencyFindings(t *regions.Topology, clusters []preflight.TargetCluster) []preflight.Finding {
	return lists.Map(commitLatencies(t, clusters), func(l leadership.CommitLatency) preflight.Finding {
		return preflight.Finding{Check: "commit-latency", Level: preflight.OK, Message: fmt.Sprintf(
			"with the leader in %s, a commit waits about %s for %s", l.Region, preflight.FormatRTT(l.Duration()), l.WaitsFor)}
	})
}

// WritePreflight prints the findings as a table, followed by suggested fixes.
func WritePreflight(w io.Writer, style Style, findings []preflight.Finding) {
	colours := map[preflight.Level]string{preflight.OK: ansiGreen, preflight.Warning: ansiYellow, preflight.Failed: ansiRed}
	counts := map[preflight.Level]int{}
	cluster, check := len("CLUSTER"), len("CHECK")
	for _, f := range findings {
		counts[f.Level]++
		cluster, check = max(cluster, len(f.Cluster)), max(check, len(f.Check))
	}
	lead := cluster + check + len("warning") + 3*len(columnGap)
	row := func(name, about, level, text string) {
		style.writeWrapped(w, strings.TrimRight(fmt.Sprintf("%-*s  %-*s  %s  %s", cluster, name, check, about, level, text), " "), lead)
	}
	row("CLUSTER", "CHECK", "RESULT ", "MESSAGE")
	for _, f := range findings {
		row(cmp.Or(f.Cluster, "all"), f.Check, style.colourise(colours[f.Level], fmt.Sprintf("%-7s", f.Level)), f.Message)
	}
	if counts[preflight.Warning]+counts[preflight.Failed] > 0 {
		style.writeHeading(w, "Suggested fixes")
		for _, line := range groupPreflightHints(findings) {
			style.writeWrapped(w, "  "+line, 4)
		}
	}
	fmt.Fprintf(w, "\n%d ok, %s, %d failed\n", counts[preflight.OK], texts.CountAs(counts[preflight.Warning], "warning", "warnings"),
		counts[preflight.Failed])
}

// groupPreflightHints returns each hint once with its clusters, in the order of the findings.
func groupPreflightHints(findings []preflight.Finding) []string {
	type hint struct{ check, text string }
	var order []hint
	clustersByHint := map[hint][]string{}
	for _, f := range findings {
		if h := (hint{f.Check, f.Hint}); f.Level != preflight.OK && f.Hint != "" {
			if clustersByHint[h] == nil {
				order = append(order, h)
			}
			clustersByHint[h] = append(clustersByHint[h], cmp.Or(f.Cluster, "all"))
		}
	}
	var out []string
	for _, h := range order {
		out = append(out, fmt.Sprintf("%s (%s): %s", h.check, strings.Join(slices.Compact(clustersByHint[h]), ", "), h.text))
	}
	return out
}
