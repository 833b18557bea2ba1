package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
)

func planPutOff(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Held) == 0 {
		return
	}
	s.heading(w, "Deferred until "+p.Until())
	for _, group := range putOffGroups(p.Held) {
		s.text(w, "  "+strings.Join(group.summaries, "; "), 4)
		s.text(w, "      "+s.paint(faint, group.reason), 6)
	}
}

// bringBack suggests restoring evacuated regions, which helps immediately if other regions have failed since.
func (s Style) bringBack(w io.Writer, evacuated []string, quorum bool) {
	if len(evacuated) == 0 {
		return
	}
	text := "Evacuated regions can be restored now with "
	if !quorum {
		text = "The database has no quorum. Restore the evacuated replicas with "
	}
	fmt.Fprintln(w)
	s.text(w, text+planner.BringBack(evacuated), 0)
}

type putOffGroup struct {
	reason    string
	summaries []string
}

func putOffGroups(putOff []planner.Held) []putOffGroup {
	var out []putOffGroup
	index := map[string]int{}
	for _, h := range putOff {
		at, known := index[h.Reason]
		if !known {
			at = len(out)
			index[h.Reason] = at
			out = append(out, putOffGroup{reason: h.Reason})
		}
		out[at].summaries = append(out[at].summaries, h.Summary)
	}
	return out
}

func putOffSummary(p *planner.Plan) string {
	switch n := len(p.Held); n {
	case 0:
		return ""
	case 1:
		return " 1 step is deferred."
	default:
		return fmt.Sprintf(" %d steps are deferred.", n)
	}
}
