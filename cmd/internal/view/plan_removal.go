package view

import (
	"fmt"
	"io"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// planRemoval prints what the plan removes permanently.
func planRemoval(w io.Writer, s Style, removal *planner.Removal) {
	if removal == nil {
		return
	}
	s.heading(w, "Removal")
	var rows [][]string
	for _, fact := range RemovalFacts(removal) {
		rows = append(rows, []string{fact[0], s.paint(yellow, fact[1])})
	}
	s.table(w, rows)
}

// RemovalFacts describes a removal as pairs of a label and a value.
func RemovalFacts(removal *planner.Removal) [][2]string {
	facts := [][2]string{
		{"Removes", regions.OneLine(removal.String())},
		{"Fault tolerance before", faultTolerance(removal.Before)},
		{"Fault tolerance after", faultTolerance(removal.After)},
	}
	for _, added := range removal.AddedBy {
		facts = append(facts, [2]string{"Added by", fmt.Sprintf("run %s in %s (%s by %s, %s). If your topology file predates that run, "+
			"this removal may be unintended", regions.InLine(added.Run), regions.InLine(added.Cluster), regions.InLine(added.Command),
			regions.InLine(added.Who), tableTime(added.Started)+" UTC")})
	}
	return facts
}

func faultTolerance(e regions.Exposure) string {
	switch {
	case !e.Available():
		return "no quorum"
	case e.Strongest() == regions.FailureNone:
		return "tolerates no failure"
	}
	return fmt.Sprintf("tolerates the loss of one %s (quorum margin %d)", e.Strongest(), e.Slack)
}
