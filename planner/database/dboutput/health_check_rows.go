package dboutput

import (
	"fmt"
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/profiles"
)

// This file evaluates the tables that are not member lists: a replica's own status, or rows about something else, such as streams.

// maxProblemsPerTable keeps the report short if thousands of rows are unhealthy.
const maxProblemsPerTable = 10

// replicaOutput is the output of a table's command. host is empty unless the table runs on every replica.
type replicaOutput struct {
	host string
	Output
}

// evaluateCombinedRows applies a table's rules to the rows of all outputs together.
func evaluateCombinedRows(t profiles.HealthTable, outputs []replicaOutput, c expectedHosts) []string {
	var all []memberRow
	var problems []string
	mayBeEmpty := t.EmptyPattern != ""
	for _, o := range outputs {
		rows, problem := parseSuccessfulOutput(t, o, c.port)
		if problem != "" && !c.mayBeDown(o.host) {
			problems = append(problems, withHostPrefix(o.host, problem))
		}
		for _, r := range rows {
			all = append(all, memberRow{row: r, reportedBy: o.host})
		}
		if mayBeEmpty && !c.mayBeDown(o.host) {
			mayBeEmpty, _ = regexp.MatchString(t.EmptyPattern, o.Stdout) // false if the pattern is invalid
		}
	}
	switch {
	case len(problems) > 0 || t.Format == "":
		return problems // with outputs missing, the rules would only report consequences
	case len(all) == 0 && !mayBeEmpty:
		return []string{describeNoRows(t)}
	}
	checked := slices.DeleteFunc(slices.Clone(all), func(m memberRow) bool { return c.excusesRow(t, m) })
	for _, m := range checked {
		problems = append(problems, m.violatedRules(t, c)...)
	}
	return limitProblems(t, slices.Concat(problems, violatedColumnRules(t, checked, len(c.unavailable) > 0), violatedCountRules(t, all, c)))
}

// parseSuccessfulOutput returns a problem if the command failed or its output cannot be parsed.
func parseSuccessfulOutput(t profiles.HealthTable, o replicaOutput, port int) (rows []tableRow, problem string) {
	switch {
	case o.Failure != "":
		return nil, o.Failure
	case o.ExitCode != 0:
		return nil, describeCommandFailure(t, o.Output)
	case t.Format == "":
		return nil, ""
	}
	parsed, err := parseTableFrom(t, o.Stdout, querySource{o.host, port})
	if err != nil {
		return nil, err.Error()
	}
	return parsed.rows, ""
}

func describeNoRows(t profiles.HealthTable) string {
	if len(t.Where) > 0 {
		return fmt.Sprintf("the %s query returned no row with %s", t.Name, t.Where)
	}
	return fmt.Sprintf("the %s query returned no rows. If that is normal, set emptyPattern in the profile", t.Name)
}

// excusesRow reports whether a row describes a replica that may be down. A row that Where has selected, such as the leader's, describes
// the whole database.
func (c expectedHosts) excusesRow(t profiles.HealthTable, m memberRow) bool {
	if t.KeyValue == "" {
		return c.mayBeDown(m.reportedBy) && len(t.Where) == 0
	}
	key := m.row.memberKey(t)
	return slices.ContainsFunc(c.unavailable, func(host string) bool { return t.ExpectedKey(host, c.port) == key && c.mayBeDown(host) })
}

func limitProblems(t profiles.HealthTable, problems []string) []string {
	if more := len(problems) - maxProblemsPerTable; more > 1 {
		return append(problems[:maxProblemsPerTable], fmt.Sprintf("the %s query shows %d more problems", t.Name, more))
	}
	return problems
}

func withHostPrefix(host, problem string) string {
	if host == "" {
		return problem
	}
	return host + ": " + problem
}
