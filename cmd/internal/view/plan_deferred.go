package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
)

func writeDeferredSteps(w io.Writer, s Style, p *planner.Plan) {
	if len(p.Held) == 0 {
		return
	}
	s.writeHeading(w, "Deferred until "+p.DeferredUntil())
	for _, group := range groupDeferredSteps(p.Held) {
		s.writeWrapped(w, "  "+strings.Join(s.foldOrdinals(group.summaries), "; "), 4)
		s.writeWrapped(w, "      "+s.colourise(ansiFaint, group.reason), 6)
	}
}

// writeRestoreHint suggests restoring evacuated regions, which helps immediately if other regions have failed since.
func (s Style) writeRestoreHint(w io.Writer, evacuated []string, hasQuorum bool) {
	if len(evacuated) == 0 {
		return
	}
	text := "Evacuated regions can be restored now with "
	if !hasQuorum {
		text = "The database has no quorum. Restore the evacuated replicas with "
	}
	fmt.Fprintln(w)
	s.writeWrapped(w, text+planner.RestoreRegionsHint(evacuated), 0)
}

type deferredStepGroup struct {
	reason    string
	summaries []string
}

func groupDeferredSteps(deferred []planner.DeferredStep) []deferredStepGroup {
	var out []deferredStepGroup
	index := map[string]int{}
	for _, h := range deferred {
		at, known := index[h.Reason]
		if !known {
			at = len(out)
			index[h.Reason] = at
			out = append(out, deferredStepGroup{reason: h.Reason})
		}
		out[at].summaries = append(out[at].summaries, h.Summary)
	}
	return out
}

func describeDeferredCount(p *planner.Plan) string {
	switch n := len(p.Held); n {
	case 0:
		return ""
	case 1:
		return " 1 step is deferred."
	default:
		return fmt.Sprintf(" %d steps are deferred.", n)
	}
}
