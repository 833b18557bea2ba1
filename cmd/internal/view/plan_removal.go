package view

import (
	"fmt"
	"io"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// writePlanRemoval prints what the plan removes permanently.
func writePlanRemoval(w io.Writer, s Style, removal *planner.Removal) {
	if removal == nil {
		return
	}
	s.writeHeading(w, "Removal")
	var rows [][]string
	for _, fact := range DescribeRemoval(removal) {
		rows = append(rows, []string{fact[0], s.colourise(ansiYellow, fact[1])})
	}
	s.writeIndentedTable(w, rows)
}

// DescribeRemoval describes a removal as pairs of a label and a value.
func DescribeRemoval(removal *planner.Removal) [][2]string {
	facts := [][2]string{
		{"Removes", texts.SafeLine(removal.String())},
		{"Fault tolerance before", formatFaultTolerance(removal.Before)},
		{"Fault tolerance after", formatFaultTolerance(removal.After)},
	}
	for _, added := range removal.AddedBy {
		facts = append(facts, [2]string{"Added by", fmt.Sprintf("run %s in %s (%s by %s, %s). If your topology file predates that run, "+
			"this removal may be unintended", texts.SafeValue(added.Run), texts.SafeValue(added.Cluster),
			texts.SafeValue(added.Command),
			texts.SafeValue(added.User), formatTableTime(added.Started)+" UTC")})
	}
	return facts
}

func formatFaultTolerance(e regions.FaultTolerance) string {
	switch {
	case !e.HasQuorum():
		return "no quorum"
	case e.LargestTolerated() == regions.FailureNone:
		return "tolerates no failure"
	}
	return fmt.Sprintf("tolerates the loss of one %s (quorum margin %d)%s", e.LargestTolerated(), e.QuorumMargin, e.Condition())
}
