package view

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// picture renders the live display in at most height lines: progress, replicas, fault tolerance and running steps.
func (r *runState) picture(s Style, now time.Time, height int) string {
	top := []string{"", s.headline(r, now)}
	bottom := r.footing(s, now)
	lines := append(top, r.replicaLines(s, max(1, height-len(top)-len(bottom)))...)
	lines = append(lines, bottom...)
	return strings.Join(lines[:min(len(lines), max(height, 1))], "\n")
}

func (s Style) broken(line string, hang, most int) []string {
	var text strings.Builder
	s.text(&text, line, hang)
	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	if len(lines) > most {
		lines = append(lines[:most-1], lines[most-1]+s.sign("…", "..."))
	}
	return lines
}

func (s Style) headline(r *runState, now time.Time) string {
	return fmt.Sprintf("%s  %s  %s", s.paint(bold, r.deployment), steps(r), s.paint(faint, strings.TrimSpace(clock(r.elapsed(now)))))
}

func steps(r *runState) string { return fmt.Sprintf("%d of %d steps done", r.ended, r.total) }

// footing returns the fault tolerance and the running steps.
func (r *runState) footing(s Style, now time.Time) []string {
	var lines []string
	if r.health != nil {
		lines = append(lines, "")
		lines = append(lines, s.broken("  "+r.exposure(s), 4, 3)...)
	}
	const most = 3
	for i, step := range r.running {
		if i == most {
			lines = append(lines, s.paint(faint, fmt.Sprintf("  and %d more steps", len(r.running)-most)))
			break
		}
		since := s.paint(faint, "("+Briefly(now.Sub(step.since))+")")
		lines = append(lines, s.broken(fmt.Sprintf("  %s %s %s", s.sign("▸", ">"), step.summary, since), 4, 2)...)
		if step.waits != "" {
			lines = append(lines, s.broken("    "+s.paint(faint, step.waits), 4, 3)...)
		}
	}
	return lines
}

// exposure highlights a fault tolerance below the survival goal.
func (r *runState) exposure(s Style) string {
	e := r.health.Exposure
	text := e.String()
	const label = "Now: "
	switch {
	case r.installing:
		return "Fault tolerance: " + notInitialised
	case r.health.Unsure:
		return "Fault tolerance: unknown until the database reports that all data is fully replicated"
	case !e.Available():
		return label + s.paint(red, text)
	case r.promise != "" && r.promise != regions.FailureNone && !e.Survives[r.promise]:
		return label + s.paint(yellow, text)
	}
	return label + text
}

// Briefly formats a duration in whole seconds.
func Briefly(d time.Duration) string { return max(0, d).Round(time.Second).String() }

// replicaLines returns the replicas of each cluster. If they exceed the limit, healthy clusters are summarised.
func (r *runState) replicaLines(s Style, most int) []string {
	if r.health == nil {
		return []string{"", "  Reading cluster state..."}
	}
	rows := clusterRows(r.health)
	out := append([]string{""}, s.clusterLines(rows, r.pending)...)
	if len(out) <= most {
		return out
	}
	shown, told := apart(rows)
	out = append([]string{""}, s.clusterLines(shown, r.pending)...)
	if len(out) >= most {
		out = append(out[:max(1, most-2)], "  more clusters not shown; enlarge the terminal to see them")
	}
	return append(out, told...)
}

// apart returns the clusters that need attention, and a summary of the others.
func apart(rows []clusterRow) (shown []clusterRow, told []string) {
	whole, replicas := 0, 0
	for _, row := range rows {
		if row.serving < len(row.replicas) {
			shown = append(shown, row)
			continue
		}
		whole, replicas = whole+1, replicas+len(row.replicas)
	}
	if whole > 0 {
		told = []string{fmt.Sprintf("  %s: all %d replicas ready", count(whole, "more cluster", "more clusters"), replicas)}
	}
	return shown, told
}

// clusterLines shows the clusters in columns. Replicas that do not fit continue on the next line.
func (s Style) clusterLines(rows []clusterRow, pending func(regions.ReplicaID) bool) []string {
	var names [][]string
	for _, row := range rows {
		names = append(names, []string{"  " + row.region, row.cluster, ""})
	}
	var out []string
	for i, name := range aligned(names) {
		hang := width(name)
		for j, part := range s.folded(rows[i].signs(s, pending), hang) {
			if j > 0 {
				name = strings.Repeat(" ", hang)
			}
			out = append(out, name+part)
		}
	}
	return out
}

// folded joins parts into lines that fit beside the other columns.
func (s Style) folded(parts []string, hang int) []string {
	lines := []string{""}
	for _, part := range parts {
		last := &lines[len(lines)-1]
		switch {
		case *last == "":
			*last = part
		case s.Width > 0 && hang+width(*last+columnGap+part) > s.Width:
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

func clusterRows(h *rollout.Health) []clusterRow {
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

func (row clusterRow) signs(s Style, pending func(regions.ReplicaID) bool) []string {
	var parts []string
	for _, replica := range row.replicas {
		parts = append(parts, s.replica(replica, pending(replica.ID)))
	}
	return parts
}

func (s Style) replica(r rollout.ReplicaHealth, pending bool) string {
	state := string(r.State)
	switch r.State {
	case rollout.ReplicaServing:
		if r.Updated {
			return s.paint(green, s.sign("●", "+")) + " " + r.ID.Pod()
		}
		return s.sign("○", "o") + " " + r.ID.Pod() + " " + s.paint(faint, "outdated")
	case rollout.ReplicaStarting, rollout.ReplicaStopping, rollout.ReplicaLeaving:
		return s.paint(yellow, s.sign("◌", "~")+" "+r.ID.Pod()+" "+state)
	case rollout.ReplicaAbsent:
		if pending {
			return s.paint(faint, s.sign("·", ".")+" "+r.ID.Pod()+" pending")
		}
		state = "missing"
	case rollout.ReplicaUnseen:
		state = "unreachable"
	case rollout.ReplicaFailing:
	}
	return s.paint(red, s.sign("✗", "x")+" "+r.ID.Pod()+" "+state)
}

func aligned(rows [][]string) []string {
	widths := columnWidths(rows)
	var out []string
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-width(cell)) + columnGap)
			}
		}
		out = append(out, line.String())
	}
	return out
}
