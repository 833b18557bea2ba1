package dboutput

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
)

// HealthResponse is the result of running the health check commands in one cluster, or on one replica.
type HealthResponse struct {
	Cluster string
	// Host is empty in the response for the tables that run once per cluster. In a response for the tables that run on every replica or
	// on the leader, it is that replica's stable DNS name. The entries of Outputs for the other tables are ignored.
	Host string
	// IsLeader is true if the replica reported that it is the leader, and therefore ran the leader's tables.
	IsLeader bool
	// LeaderProblem is the reason why the replica's leader query failed.
	LeaderProblem string
	// Problem is the reason why no replica could be queried. If it is empty, Outputs has one entry per table.
	Problem string
	Outputs []Output
}

// EvaluateHealthForScaleUp is EvaluateHealthExcluding before a replica is added. It ignores missing data copies, which the new replica
// may resolve.
func EvaluateHealthForScaleUp(gate profiles.HealthCheck, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	gate.Tables = slices.Clone(gate.Tables)
	for i, t := range gate.Tables {
		gate.Tables[i].MustBeZero = slices.DeleteFunc(slices.Clone(t.MustBeZero), func(column string) bool {
			return slices.Contains(t.CountsMissing, column)
		})
	}
	return EvaluateHealthExcluding(gate, port, answers, hosts, unavailable)
}

// EvaluateHealthExcluding is EvaluateHealth while clusters are unavailable. It ignores problems of their replicas, and data copies that
// are missing because of them.
func EvaluateHealthExcluding(gate profiles.HealthCheck, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	report := healthReport{expected: expectedHosts{port, hosts, unavailable}, clustersByProblem: map[string][]string{}}
	for _, a := range answers {
		if a.Problem != "" && !report.expected.mayBeDown(a.Host) {
			report.add(a.Cluster, withHostPrefix(a.Host, a.Problem))
		}
		if a.LeaderProblem != "" && !report.expected.mayBeDown(a.Host) { // it may be a second leader
			report.add(a.Cluster, withHostPrefix(a.Host, "the leader query failed: "+a.LeaderProblem))
		}
	}
	if gate.QueriesLeader() && !slices.ContainsFunc(answers, func(a HealthResponse) bool { return a.IsLeader && a.Problem == "" }) {
		report.overall = append(report.overall, "database health check: no queried replica is the leader. An election may be in "+
			"progress, or the leader is not ready or unreachable")
	}
	for _, host := range hosts {
		if gate.QueriesEveryReplica() && !slices.ContainsFunc(answers, func(a HealthResponse) bool { return a.Host == host }) {
			report.overall = append(report.overall, "database health check: "+host+" is not ready, so it was not queried")
		}
	}
	for i, t := range gate.Tables {
		report.evaluateTable(t, i, responsesFor(t, answers))
	}
	var out []string
	for _, problem := range slices.Sorted(maps.Keys(report.clustersByProblem)) {
		out = append(out, fmt.Sprintf("database health check in %s: %s", strings.Join(report.clustersByProblem[problem], ", "), problem))
	}
	return append(out, report.overall...)
}

// responsesFor returns the responses that have the output of a table.
func responsesFor(t profiles.HealthTable, answers []HealthResponse) (out []HealthResponse) {
	for _, a := range answers {
		switch {
		case a.Problem != "":
		case t.RunsOnLeader() && a.IsLeader:
			a.Host = "" // the output describes the database, so it counts even if the leader itself may be down
			out = append(out, a)
		case !t.RunsOnLeader() && (a.Host != "") == t.RunsOnEveryReplica():
			out = append(out, a)
		}
	}
	return out
}

// healthReport collects the problems that a health check finds.
type healthReport struct {
	expected          expectedHosts
	clustersByProblem map[string][]string
	overall           []string // the problems that do not belong to one cluster
}

func (r *healthReport) add(cluster string, problems ...string) {
	for _, problem := range problems {
		if !slices.Contains(r.clustersByProblem[problem], cluster) {
			r.clustersByProblem[problem] = append(r.clustersByProblem[problem], cluster)
		}
	}
}

// evaluateTable evaluates the table at an index of the health check, in the responses that ran it.
func (r *healthReport) evaluateTable(t profiles.HealthTable, index int, answers []HealthResponse) {
	outputs := lists.Map(answers, func(a HealthResponse) replicaOutput { return replicaOutput{a.Host, a.Outputs[index]} })
	switch {
	case len(answers) == 0:
	case t.ListsEveryReplica():
		r.evaluateMemberLists(t, answers, outputs)
	case t.RunsOnEveryReplica():
		for _, problem := range evaluateCombinedRows(t, outputs, r.expected) {
			r.overall = append(r.overall, "database health check: "+problem)
		}
	default:
		for i, a := range answers {
			r.add(a.Cluster, evaluateCombinedRows(t, outputs[i:i+1], r.expected)...)
		}
	}
}

// evaluateMemberLists evaluates each output separately, and then compares them.
func (r *healthReport) evaluateMemberLists(t profiles.HealthTable, answers []HealthResponse, outputs []replicaOutput) {
	var views []clusterView
	cache := map[replicaOutput]tableResult{} // most clusters print the same
	for i, a := range answers {
		if r.expected.mayBeDown(a.Host) {
			continue
		}
		result, found := cache[outputs[i]]
		if !found {
			result = evaluateMemberList(t, outputs[i], r.expected)
			cache[outputs[i]] = result
		}
		if result.rows == nil {
			r.add(a.Cluster, withHostPrefix(a.Host, result.problems[0]))
			continue
		}
		r.add(a.Cluster, result.problems...)
		views = append(views, clusterView{cmp.Or(a.Host, "cluster "+a.Cluster), result.rows})
	}
	r.overall = append(r.overall, describeClusterDisagreements(t, views)...)
}

// tableResult is the evaluation of one member list.
type tableResult struct {
	problems []string
	rows     map[string]string // as in clusterView; nil, with one problem, if the output is not a table
}

func evaluateMemberList(t profiles.HealthTable, o replicaOutput, c expectedHosts) tableResult {
	if o.Failure != "" {
		return tableResult{problems: []string{o.Failure}}
	}
	parsed, err := parseTableFrom(t, o.Stdout, querySource{o.host, c.port})
	if err != nil {
		if o.ExitCode != 0 {
			return tableResult{problems: []string{describeCommandFailure(t, o.Output)}}
		}
		return tableResult{problems: []string{err.Error()}}
	}
	degraded := parsed.showsUnavailableMember(t, c)
	all := lists.Map(parsed.rows, func(r tableRow) memberRow { return memberRow{row: r, reportedBy: o.host} })
	problems := append(evaluateTableRules(t, *parsed, c, degraded), violatedCountRules(t, all, c)...)
	if o.ExitCode != 0 && !degraded && !parsed.isQuotaAlarmExitCode(t, o.ExitCode) { // clients fail if any member is unreachable
		problems = append(problems, describeCommandFailure(t, o.Output))
	}
	return tableResult{problems, parsed.crossClusterColumns(t)}
}

// maxDetailLength limits a reason or a line of an error, in characters. A reason may hold a repair command.
const maxDetailLength = 240

func truncateDetail(s string) string {
	if runes := []rune(s); len(runes) > maxDetailLength {
		s = string(runes[:maxDetailLength]) + "…"
	}
	return texts.SafeLine(s)
}

// describeCommandFailure includes the first two and the last two human-readable lines of the output. A client that tries several hosts
// reports each of them, and the first is often not the cause.
func describeCommandFailure(t profiles.HealthTable, o Output) string {
	lines := readableLines(o.Stderr)
	if len(lines) == 0 {
		lines = readableLines(o.Stdout)
	}
	if len(lines) == 0 {
		return fmt.Sprintf("the %s query failed with exit code %d and no output", t.Name, o.ExitCode)
	}
	const kept = 2
	if len(lines) > 2*kept+1 {
		lines = slices.Concat(lines[:kept], []string{"…"}, lines[len(lines)-kept:])
	}
	text := strings.Join(lists.Map(lines, truncateDetail), " | ")
	return fmt.Sprintf("the %s query failed with exit code %d: %s", t.Name, o.ExitCode, text)
}

// readableLines skips structured logs and JSON tables.
func readableLines(text string) (lines []string) {
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.TrimSpace(line); line != "" && line[0] != '{' && line[0] != '[' {
			lines = append(lines, line)
		}
	}
	return lines
}

// evaluateTableRules applies a table's rules to one output. degraded means that unavailable members are unhealthy or missing in it.
func evaluateTableRules(t profiles.HealthTable, parsed parsedTable, c expectedHosts, degraded bool) []string {
	members, problems := parsed.matchMembers(t, c)
	for _, m := range members {
		if m.host != "" {
			problems = append(problems, m.violatedRules(t, c)...)
		}
	}
	return append(problems, violatedColumnRules(t, members, degraded)...)
}

// violatedColumnRules describes the violated rules that span all rows.
func violatedColumnRules(t profiles.HealthTable, members []memberRow, degraded bool) []string {
	problems := describeMissingColumns(t, members)
	for _, column := range t.MustBeZero {
		if degraded && slices.Contains(t.CountsMissing, column) {
			continue
		}
		if problem := describeNonZeroColumn(column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	for _, column := range t.MustAgree {
		if problem := describeMemberDisagreement(t, column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems
}

// isLiveRow reports whether all True columns are true. Rows that are neither expected nor live are previous members: their counts are
// stale, and the live members' counts show any missing data.
func isLiveRow(t profiles.HealthTable, r tableRow) bool {
	return !slices.ContainsFunc(t.MustBeTrue, func(column string) bool { return !r.isTrue(column) })
}

// violatedRules describes the per-row rules that the member violates.
func (m memberRow) violatedRules(t profiles.HealthTable, c expectedHosts) []string {
	var out []string
	for _, column := range t.MustBeTrue {
		if !m.row.isTrue(column) && !m.row.isExemptByQuotaAlarm(t, column) {
			out = append(out, m.describeViolation(t, column, ""))
		}
	}
	for _, column := range t.MustBeEmpty {
		if !m.row.isEmpty(column) && !m.row.isExemptByQuotaAlarm(t, column) {
			out = append(out, m.describeViolation(t, column, ""))
		}
	}
	return append(out, m.violatedValueRules(t, c)...)
}

// describeViolation uses the profile's message for the column, if it has one. expected may be empty.
func (m memberRow) describeViolation(t profiles.HealthTable, column, expected string) string {
	text := fmt.Sprintf("%s: %s is %s", m.displayName(t), column, m.row.describeColumn(column))
	if slices.Contains(t.OptionalColumns, column) && m.row.columnValue(column) == nil { // the database omits false and empty values
		text, expected = fmt.Sprintf("%s: %s is not set", m.displayName(t), column), cmp.Or(expected, "true")
	}
	if expected != "" {
		text += ", expected " + expected
	}
	if words := t.Messages[column]; words != "" {
		text = m.displayName(t) + " " + words
	}
	if reason := m.row.columnText(t.ReasonColumn); t.ReasonColumn != "" && reason != "" {
		text += " (" + truncateDetail(reason) + ")"
	}
	return text
}

// describeNonZeroColumn returns "" if the column is zero for all members.
func describeNonZeroColumn(column string, members []memberRow) string {
	sum := 0
	for _, m := range members {
		n, ok := m.row.columnInt(column)
		if !ok {
			return fmt.Sprintf("the database reports that %s is %s, expected a number", column, m.row.describeColumn(column))
		}
		sum = max(sum, sum+n) // never wraps around to zero
	}
	if sum != 0 {
		return fmt.Sprintf("%s is %d, expected 0", column, sum)
	}
	return ""
}

// describeMemberDisagreement returns "" if all members report the same non-zero value in a column.
func describeMemberDisagreement(t profiles.HealthTable, column string, members []memberRow) string {
	what := t.Messages[column]
	what = cmp.Or(what, column)
	var reports []string
	values := map[string]bool{}
	for _, m := range members {
		value := m.row.columnText(column)
		if value == "" || value == "0" {
			return fmt.Sprintf("%s does not report %s", m.displayName(t), what)
		}
		values[value] = true
		reports = append(reports, m.displayName(t)+" reports "+truncateToOneLine(value))
	}
	if len(values) <= 1 {
		return ""
	}
	return fmt.Sprintf("the members disagree on %s: %s", what, strings.Join(reports, ", "))
}
