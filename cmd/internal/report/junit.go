package report

import (
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
)

// junit writes a test case for each step that ran, and one for a drill's recovery time objective.
func junit(w io.Writer, r Report) error {
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	encoder := xml.NewEncoder(w)
	encoder.Indent("", "  ")
	if err := encoder.Encode(newSuites(r)); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}

// suites is the root element, in the format that Jenkins and GitLab expect.
type suites struct {
	XMLName xml.Name `xml:"testsuites"`
	Suites  []suite  `xml:"testsuite"`
}

type suite struct {
	Name     string     `xml:"name,attr"`
	Tests    int        `xml:"tests,attr"`
	Failures int        `xml:"failures,attr"`
	Errors   int        `xml:"errors,attr"`
	Skipped  int        `xml:"skipped,attr"`
	Time     string     `xml:"time,attr"`
	At       string     `xml:"timestamp,attr"`
	Cases    []testCase `xml:"testcase"`
}

type testCase struct {
	Class   string   `xml:"classname,attr"`
	Name    string   `xml:"name,attr"`
	Time    string   `xml:"time,attr"`
	Failure *problem `xml:"failure"`
	Error   *problem `xml:"error"`
	Skipped *problem `xml:"skipped"`
}

// problem holds its text twice, because some tools show the attribute and GitLab shows the content.
type problem struct {
	Message string `xml:"message,attr"`
	Content string `xml:",chardata"`
}

func because(message string) *problem { return &problem{message, message} }

func newSuites(r Report) suites {
	var out suites
	for _, p := range r.Parts {
		if s := planSuite(*p); s.Tests > 0 {
			out.Suites = append(out.Suites, s)
		}
	}
	if r.Drill != nil {
		out.Suites = append(out.Suites, drillSuite(*r.Drill))
	}
	s := suite{Name: r.Command, At: stamp(r.Began), Time: seconds(r.Ended.Sub(r.Began))}
	whole := testCase{Class: "quorate", Name: r.Command, Time: s.Time}
	switch {
	case r.Ended.IsZero():
		whole.Time, whole.Error = "0", because("the command is still running, or was killed")
	case r.Error != "" && r.Drill == nil:
		whole.Failure = because(fmt.Sprintf("exit code %d: %s", r.Exit, r.Error))
	}
	s.add(whole)
	out.Suites = append(out.Suites, s)
	return out
}

// add adds and counts a test case. It numbers duplicate names, because some tools show only the first.
func (s *suite) add(c testCase) {
	name, same := c.Name, func(other testCase) bool { return other.Class == c.Class && other.Name == c.Name }
	for n := 2; slices.ContainsFunc(s.Cases, same); n++ {
		c.Name = fmt.Sprintf("%s (%d)", name, n)
	}
	s.Cases = append(s.Cases, c)
	s.Tests++
	switch {
	case c.Failure != nil:
		s.Failures++
	case c.Error != nil:
		s.Errors++
	case c.Skipped != nil:
		s.Skipped++
	}
}

func planSuite(p Part) suite {
	s := suite{Name: "plan for " + p.Plan.Deployment, Time: "0"}
	for _, refusal := range p.Plan.Refusals {
		s.add(testCase{Class: "refused", Name: refusal.Code, Time: "0", Failure: because(refusal.Message)})
	}
	if p.Run == nil {
		return s
	}
	s.At, s.Time = stamp(p.Run.Began), seconds(p.Run.scale().to.Sub(p.Run.Began))
	summaries := map[string]planner.Step{}
	for _, step := range p.Plan.Steps {
		summaries[step.ID] = step
	}
	for _, step := range p.Run.Steps {
		c := testCase{Class: "step", Name: step.ID + ": " + summaries[step.ID].Summary, Time: seconds(step.Ended.Sub(step.Began))}
		switch step.State {
		case Failed:
			c.Failure = because(step.Said)
		case Running:
			c.Time, c.Error = "0", because("the step had not finished when this report was written")
		case Done, Skipped: // a step that was already done counts as passed
		}
		s.add(c)
	}
	return s
}

func drillSuite(d Drill) suite {
	s := suite{Name: "drill: " + d.Lost, At: stamp(d.Times.Begun), Time: seconds(d.Times.Whole.Sub(d.Times.Begun))}
	verdict := testCase{Class: "drill", Name: fmt.Sprintf("recovers within %s of the loss of %s", d.Aim, d.Lost), Time: s.Time}
	why := because(strings.Join(d.Reasons, "; "))
	switch d.Verdict {
	case drill.Passed:
	case drill.Failed:
		verdict.Failure = why
	case drill.Aborted:
		verdict.Error = why
	case drill.Inconclusive:
		verdict.Skipped = why
	}
	s.add(verdict)
	return s
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05") }

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", max(0, d).Seconds()) }
