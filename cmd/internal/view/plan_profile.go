package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// writePlanProfile lists the unapproved commands of a directory profile, and the capabilities that it lacks.
func writePlanProfile(w io.Writer, s Style, p *planner.ProfileView) {
	if p == nil || len(p.ApproveIn)+len(p.Missing) == 0 {
		return
	}
	s.writeHeading(w, "Profile "+texts.SafeValue(p.Path))
	if len(p.ApproveIn) > 0 {
		s.writeWrapped(w, "  "+s.colourise(ansiYellow, DescribeProfileApproval(p)), 2)
	}
	for _, c := range p.Changes {
		fmt.Fprintln(Verbatim(w), "    "+FormatProfileChange(c)) // not wrapped, because that would truncate it and alter its spaces
	}
	for _, c := range p.Missing {
		s.writeWrapped(w, "  "+s.colourise(ansiFaint, DescribeMissingCapability(c)), 4)
	}
}

// DescribeProfileApproval introduces the changes of a profile that some clusters have not approved.
func DescribeProfileApproval(p *planner.ProfileView) string {
	return fmt.Sprintf("Not yet approved in %s, so planning ran none of its commands there. Running this plan allows them to run in "+
		"the replicas:", texts.SafeLine(strings.Join(p.ApproveIn, ", ")))
}

// FormatProfileChange returns a change on one line, with its complete value.
func FormatProfileChange(c planner.ProfileChange) string {
	line := map[string]string{planner.ActionCreate: "+", planner.ActionUpdate: "~", planner.ActionDelete: "-"}[c.Action] + " " + c.Path
	if c.Action != planner.ActionDelete {
		line += ": " + c.Value
	}
	return texts.SafeText(strings.ReplaceAll(line, "\n", `\n`)) // a saved plan is untrusted
}

// DescribeMissingCapability says what quorate does without an optional key of a profile.
func DescribeMissingCapability(c planner.MissingCapability) string {
	return texts.SafeLine("Without " + c.Key + ", " + c.Effect + ".")
}
