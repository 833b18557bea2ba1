package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
)

// StubDomainReport holds the current and desired stub domain entry of a deployment in each cluster's DNS configuration.
type StubDomainReport struct {
	FormatVersion string              `json:"format_version"`
	Deployment    string              `json:"deployment"`
	Zone          string              `json:"zone"`
	Clusters      []ClusterStubDomain `json:"clusters"`
}

// ClusterStubDomain is the entry of one cluster.
type ClusterStubDomain struct {
	Cluster string `json:"cluster"`
	Flavour string `json:"flavour,omitempty"`
	Object  string `json:"object,omitempty"`
	Key     string `json:"key,omitempty"`
	// State is present, absent, outdated, edited, foreign, unseen, unreadable or unreachable.
	State   string   `json:"state"`
	Why     string   `json:"why,omitempty"`
	Changes bool     `json:"changes"` // something would be written
	Notes   []string `json:"notes"`
	Before  string   `json:"before,omitempty"`
	After   string   `json:"after,omitempty"` // the full text; empty if it is unchanged or removed
	// ShowFullText prints the full text instead of a diff, for the user to copy elsewhere.
	ShowFullText bool `json:"-"`
}

// NewStubDomainReport returns an empty list for a deployment.
func NewStubDomainReport(deployment, zone string) StubDomainReport {
	return StubDomainReport{FormatVersion: planner.FormatVersion, Deployment: deployment, Zone: zone, Clusters: []ClusterStubDomain{}}
}

// WriteJSON prints one document.
func (s StubDomainReport) WriteJSON(w io.Writer) error {
	for i := range s.Clusters {
		if s.Clusters[i].Notes == nil {
			s.Clusters[i].Notes = []string{}
		}
	}
	return writeJSONDocument(w, s)
}

// WriteText prints one line per cluster, and below it the lines that would change.
func (s StubDomainReport) WriteText(w io.Writer, style Style) {
	for i, c := range s.Clusters {
		if i > 0 {
			fmt.Fprintln(w)
		}
		c.writeText(w, style)
	}
}

func (c ClusterStubDomain) writeText(w io.Writer, s Style) {
	colour := map[string]string{"present": ansiGreen, "absent": ansiYellow, "outdated": ansiYellow, "unseen": ansiYellow}
	code, benign := colour[c.State]
	if !benign {
		code = ansiRed
	}
	where := ""
	if c.Object != "" {
		where = fmt.Sprintf("  %s, %s", c.Object, c.Key)
	}
	label := strings.NewReplacer("unreadable", "unusable", "foreign", "conflict", "unseen", "not checked").Replace(c.State)
	fmt.Fprintf(w, "%s  %s%s\n", s.colourise(ansiBold, c.Cluster), s.colourise(code, label), where)
	for line := range strings.Lines(c.Why) {
		s.writeWrapped(w, "  "+strings.TrimRight(line, "\n"), 2)
	}
	for _, note := range c.Notes {
		s.writeWrapped(w, "  "+s.colourise(ansiFaint, "note: "+note), 8)
	}
	switch {
	case !c.Changes:
	case c.ShowFullText:
		fmt.Fprint(w, c.After)
	default:
		s.writeDiff(w, c.Before, c.After)
	}
}

const diffContextLines = 2

// writeDiff supports only texts that differ in one contiguous block.
func (s Style) writeDiff(w io.Writer, before, after string) {
	s, w = s.verbatim(w)
	old, edited := splitLines(before), splitLines(after)
	head := 0
	for head < min(len(old), len(edited)) && old[head] == edited[head] {
		head++
	}
	tail := 0
	for tail < min(len(old), len(edited))-head && old[len(old)-1-tail] == edited[len(edited)-1-tail] {
		tail++
	}
	show := func(number int, code, sign, line string) {
		fmt.Fprintf(w, "  %s %s\n", s.colourise(ansiFaint, fmt.Sprintf("%5d", number)), s.colourise(code,
			strings.TrimRight(sign+" "+line, " ")))
	}
	for i := max(0, head-diffContextLines); i < head; i++ {
		show(i+1, ansiFaint, " ", old[i])
	}
	for i := head; i < len(old)-tail; i++ {
		show(i+1, ansiRed, "-", old[i])
	}
	for i := head; i < len(edited)-tail; i++ {
		show(i+1, ansiGreen, "+", edited[i])
	}
	for i := len(edited) - tail; i < min(len(edited), len(edited)-tail+diffContextLines); i++ {
		show(i+1, ansiFaint, " ", edited[i])
	}
}

func splitLines(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n")
}
