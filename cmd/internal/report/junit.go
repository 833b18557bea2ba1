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
	"quorate.dev/quorate/planner/drill/restoredrill"
)

// writeJUnit writes a test case for each step that ran, and one for a drill's recovery time objective.
func writeJUnit(w io.Writer, r Report) error {
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	encoder := xml.NewEncoder(w)
	encoder.Indent("", "  ")
	if err := encoder.Encode(buildJUnitSuites(r)); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}

// junitTestSuites is the root element, in the format that Jenkins and GitLab expect.
type junitTestSuites struct {
	XMLName xml.Name         `xml:"testsuites"`
	Suites  []junitTestSuite `xml:"testsuite"`
}

type junitTestSuite struct {
	Name     string          `xml:"name,attr"`
	Tests    int             `xml:"tests,attr"`
	Failures int             `xml:"failures,attr"`
	Errors   int             `xml:"errors,attr"`
	Skipped  int             `xml:"skipped,attr"`
	Time     string          `xml:"time,attr"`
	At       string          `xml:"timestamp,attr"`
	Cases    []junitTestCase `xml:"testcase"`
}

type junitTestCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
	Skipped *junitProblem `xml:"skipped"`
}

// junitProblem holds its text twice, because some tools show the attribute and GitLab shows the content.
type junitProblem struct {
	Message string `xml:"message,attr"`
	Content string `xml:",chardata"`
}

func newJUnitProblem(message string) *junitProblem { return &junitProblem{message, message} }

func buildJUnitSuites(r Report) junitTestSuites {
	var out junitTestSuites
	for _, p := range r.Parts {
		if s := buildPlanSuite(*p); s.Tests > 0 {
			out.Suites = append(out.Suites, s)
		}
	}
	if r.Drill != nil {
		out.Suites = append(out.Suites, buildDrillSuite(*r.Drill))
	}
	if r.Restore != nil {
		out.Suites = append(out.Suites, buildRestoreSuite(*r.Restore))
	}
	s := junitTestSuite{Name: r.Command, At: formatJUnitTimestamp(r.Began), Time: formatJUnitSeconds(r.Ended.Sub(r.Began))}
	commandCase := junitTestCase{Class: "quorate", Name: r.Command, Time: s.Time}
	switch {
	case r.Ended.IsZero():
		commandCase.Time, commandCase.Error = "0", newJUnitProblem("the command is still running, or was killed")
	case r.Error != "" && r.Drill == nil && (r.Restore == nil || r.Restore.Verdict == drill.Passed):
		commandCase.Failure = newJUnitProblem(fmt.Sprintf("exit code %d: %s", r.Exit, r.Error))
	}
	s.addTestCase(commandCase)
	out.Suites = append(out.Suites, s)
	return out
}

// addTestCase adds and counts a test case. It numbers duplicate names, because some tools show only the first.
func (s *junitTestSuite) addTestCase(c junitTestCase) {
	name, same := c.Name, func(other junitTestCase) bool { return other.Class == c.Class && other.Name == c.Name }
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

func buildPlanSuite(p PlanRecord) junitTestSuite {
	s := junitTestSuite{Name: "plan for " + p.Plan.Deployment, Time: "0"}
	for _, refusal := range p.Plan.Refusals {
		s.addTestCase(junitTestCase{Class: "refused", Name: refusal.Code, Time: "0", Failure: newJUnitProblem(refusal.Message)})
	}
	if p.Run == nil {
		return s
	}
	s.At, s.Time = formatJUnitTimestamp(p.Run.Began), formatJUnitSeconds(p.Run.timeRange().to.Sub(p.Run.Began))
	summaries := map[string]planner.Step{}
	for _, step := range p.Plan.Steps {
		summaries[step.ID] = step
	}
	for _, step := range p.Run.Steps {
		c := junitTestCase{
			Class: "step", Name: step.ID + ": " + summaries[step.ID].Summary,
			Time: formatJUnitSeconds(step.Ended.Sub(step.Began)),
		}
		switch step.State {
		case StepFailed:
			c.Failure = newJUnitProblem(step.Message)
		case StepRunning:
			c.Time, c.Error = "0", newJUnitProblem("the step had not finished when this report was written")
		case StepDone, StepSkipped: // a step that was already done counts as passed
		}
		s.addTestCase(c)
	}
	return s
}

func buildDrillSuite(d DrillResult) junitTestSuite {
	s := junitTestSuite{
		Name: "drill: " + d.Lost, At: formatJUnitTimestamp(d.Times.Begun),
		Time: formatJUnitSeconds(d.Times.AllRecovered.Sub(d.Times.Begun)),
	}
	verdict := junitTestCase{
		Class: "drill", Name: fmt.Sprintf("recovers within %s of the loss of %s", d.RecoveryTimeObjective, d.Lost),
		Time: s.Time,
	}
	return s.withVerdict(verdict, d.Verdict, d.Reasons)
}

func buildRestoreSuite(r restoredrill.Result) junitTestSuite {
	s := junitTestSuite{Name: "restore: " + r.Deployment, At: formatJUnitTimestamp(r.Began()), Time: formatJUnitSeconds(r.RecoveryTime)}
	return s.withVerdict(junitTestCase{Class: "restore", Name: "restores within its objectives", Time: s.Time}, r.Verdict, r.Reasons())
}

func (s *junitTestSuite) withVerdict(verdict junitTestCase, v drill.Verdict, why []string) junitTestSuite {
	reasons := newJUnitProblem(strings.Join(why, "; "))
	switch v {
	case drill.Passed:
	case drill.Failed:
		verdict.Failure = reasons
	case drill.Aborted:
		verdict.Error = reasons
	case drill.Inconclusive:
		verdict.Skipped = reasons
	}
	s.addTestCase(verdict)
	return *s
}

func formatJUnitTimestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05") }

func formatJUnitSeconds(d time.Duration) string { return fmt.Sprintf("%.3f", max(0, d).Seconds()) }
