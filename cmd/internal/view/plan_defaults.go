package view

import (
	"fmt"
	"io"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

func writePlanDefaults(w io.Writer, s Style, defaults []planner.ChangedDefault) {
	if len(defaults) == 0 {
		return
	}
	s.writeHeading(w, "Changed defaults")
	for _, d := range defaults {
		line := fmt.Sprintf("  %s: %s %s %s", d.Setting, d.Before, s.symbol("→", "->"), d.After)
		switch {
		case d.Deferred != "":
			line += " (needs a rolling restart, which is deferred)"
		case d.Restart:
			line += " (in the rolling restart)"
		}
		s.writeWrapped(w, texts.SafeLine(line), 4)
		s.writeWrapped(w, "      Why: "+texts.SafeLine(d.Why)+".", 6)
		if d.Keep != "" {
			s.writeWrapped(w, "      To keep the previous value, "+texts.SafeLine(d.Keep)+".", 6)
		} else {
			s.writeWrapped(w, "      The previous value cannot be kept.", 6)
		}
	}
}
