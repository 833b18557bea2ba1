package view

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// renderFrame renders the live display in at most height lines: progress, replicas, fault tolerance and running steps.
func (r *runState) renderFrame(s Style, now time.Time, height int) string {
	top := []string{"", s.formatRunHeadline(r, now)}
	bottom := r.footerLines(s, now)
	lines := append(top, r.replicaLines(s, max(1, height-len(top)-len(bottom)))...)
	lines = append(lines, bottom...)
	return strings.Join(lines[:min(len(lines), max(height, 1))], "\n")
}

func (s Style) wrapAndTruncate(line string, hangingIndent, limit int) []string {
	var text strings.Builder
	s.writeWrapped(&text, line, hangingIndent)
	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	if len(lines) > limit {
		lines = append(lines[:limit-1], lines[limit-1]+s.symbol("…", "..."))
	}
	return lines
}

func (s Style) formatRunHeadline(r *runState, now time.Time) string {
	return fmt.Sprintf("%s  %s  %s", s.colourise(ansiBold, r.deployment), describeStepProgress(r), s.colourise(ansiFaint,
		strings.TrimSpace(formatElapsed(r.elapsedSinceStart(now))+"  "+r.describeRemainingTime(now))))
}

func describeStepProgress(r *runState) string {
	return fmt.Sprintf("%d of %d steps done", r.stepsDone, r.total)
}

// footerLines returns the fault tolerance and the running steps.
func (r *runState) footerLines(s Style, now time.Time) []string {
	var lines []string
	if r.health != nil {
		lines = append(lines, "")
		lines = append(lines, s.wrapAndTruncate("  "+r.describeFaultTolerance(s, now), 4, 3)...)
	}
	const limit = 3
	for i, step := range r.running {
		if i == limit {
			lines = append(lines, s.colourise(ansiFaint, fmt.Sprintf("  and %d more steps", len(r.running)-limit)))
			break
		}
		since := s.colourise(ansiFaint, "("+FormatDuration(now.Sub(step.since))+")")
		lines = append(lines, s.wrapAndTruncate(fmt.Sprintf("  %s %s %s", s.symbol("▸", ">"), step.summary, since), 4, 2)...)
		if step.waitingFor != "" {
			lines = append(lines, s.wrapAndTruncate("    "+s.colourise(ansiFaint, step.waitingFor), 4, 3)...)
		}
	}
	return lines
}

// describeFaultTolerance highlights a fault tolerance below the survival goal.
func (r *runState) describeFaultTolerance(s Style, now time.Time) string {
	e := r.health.FaultTolerance
	text := DescribeObservedTolerance(e, HasUnreachableReplicas(r.health))
	const label = "Now: "
	switch {
	case r.installing:
		return "Fault tolerance: " + notInitialisedText
	case r.health.IsUnknown && e.HasQuorum() && r.isRoutineCheckPending(now):
		return "If the health check passes: " + text
	case r.health.IsUnknown:
		return "Fault tolerance: " + DescribeUnknownTolerance(r.health)
	case !e.HasQuorum():
		return label + s.colourise(ansiRed, text)
	case r.survivalGoal != "" && r.survivalGoal != regions.FailureNone && !e.Survives[r.survivalGoal]:
		return label + s.colourise(ansiYellow, text)
	}
	return label + text
}

// FormatDuration formats a duration in whole seconds.
func FormatDuration(d time.Duration) string { return max(0, d).Round(time.Second).String() }

// replicaLines returns the replicas of each cluster. If they exceed the limit, healthy clusters are summarised.
func (r *runState) replicaLines(s Style, limit int) []string {
	if r.health == nil {
		return []string{"", "  Reading cluster state..."}
	}
	rows := groupReplicasByCluster(r.health)
	out := append([]string{""}, s.clusterLines(rows, r.isPending)...)
	if len(out) <= limit {
		return out
	}
	shown, summary := collapseHealthyClusters(rows)
	out = append([]string{""}, s.clusterLines(shown, r.isPending)...)
	if len(out) >= limit {
		out = append(out[:max(1, limit-2)], "  more clusters not shown; enlarge the terminal to see them")
	}
	return append(out, summary...)
}

// collapseHealthyClusters returns the clusters that need attention, and a summary of the others.
func collapseHealthyClusters(rows []clusterRow) (shown []clusterRow, summary []string) {
	healthy, replicas := 0, 0
	for _, row := range rows {
		if row.serving < len(row.replicas) {
			shown = append(shown, row)
			continue
		}
		healthy, replicas = healthy+1, replicas+len(row.replicas)
	}
	if healthy > 0 {
		summary = []string{fmt.Sprintf("  %s: all %d replicas ready", texts.CountAs(healthy, "more cluster", "more clusters"), replicas)}
	}
	return shown, summary
}

// clusterLines shows the clusters in columns. Replicas that do not fit continue on the next line.
func (s Style) clusterLines(rows []clusterRow, isPending func(regions.ReplicaID) bool) []string {
	names := lists.Map(rows, func(row clusterRow) []string { return []string{"  " + row.region, row.cluster, ""} })
	var out []string
	for i, name := range alignColumns(names) {
		hangingIndent := displayWidth(name)
		for j, part := range s.wrapCells(rows[i].formatReplicas(s, isPending), hangingIndent) {
			if j > 0 {
				name = strings.Repeat(" ", hangingIndent)
			}
			out = append(out, name+part)
		}
	}
	return out
}

// wrapCells joins parts into lines that fit beside the other columns.
func (s Style) wrapCells(parts []string, hangingIndent int) []string {
	lines := []string{""}
	for _, part := range parts {
		last := &lines[len(lines)-1]
		switch {
		case *last == "":
			*last = part
		case s.Width > 0 && hangingIndent+displayWidth(*last+columnGap+part) > s.Width:
			lines = append(lines, part)
		default:
			*last += columnGap + part
		}
	}
	return lines
}

type clusterRow struct {
	region, cluster string
	replicas        []rollout.ReplicaHealth
	serving         int
}

func groupReplicasByCluster(h *rollout.Health) []clusterRow {
	var rows []clusterRow
	for _, replica := range h.Replicas {
		if len(rows) == 0 || rows[len(rows)-1].cluster != replica.ID.Cluster {
			rows = append(rows, clusterRow{region: replica.Region, cluster: replica.ID.Cluster})
		}
		row := &rows[len(rows)-1]
		row.replicas = append(row.replicas, replica)
		if replica.State == rollout.ReplicaServing {
			row.serving++
		}
	}
	return rows
}

func (row clusterRow) formatReplicas(s Style, isPending func(regions.ReplicaID) bool) []string {
	return lists.Map(row.replicas, func(replica rollout.ReplicaHealth) string { return s.formatReplica(replica, isPending(replica.ID)) })
}

func (s Style) formatReplica(r rollout.ReplicaHealth, isPending bool) string {
	state := string(r.State)
	switch r.State {
	case rollout.ReplicaServing:
		if r.Updated {
			return s.colourise(ansiGreen, s.symbol("●", "+")) + " " + r.ID.Pod()
		}
		return s.symbol("○", "o") + " " + r.ID.Pod() + " " + s.colourise(ansiFaint, "outdated")
	case rollout.ReplicaStarting, rollout.ReplicaStopping, rollout.ReplicaLeaving:
		return s.colourise(ansiYellow, s.symbol("◌", "~")+" "+r.ID.Pod()+" "+state)
	case rollout.ReplicaAbsent:
		if isPending {
			return s.colourise(ansiFaint, s.symbol("·", ".")+" "+r.ID.Pod()+" pending")
		}
		state = "missing"
	case rollout.ReplicaUnreachable:
		state = "unreachable"
	case rollout.ReplicaFailing:
	}
	return s.colourise(ansiRed, s.symbol("✗", "x")+" "+r.ID.Pod()+" "+state)
}

func alignColumns(rows [][]string) []string {
	widths := columnWidths(rows)
	var out []string
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-displayWidth(cell)) + columnGap)
			}
		}
		out = append(out, line.String())
	}
	return out
}
