package answers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
)

// HealthResponse is the result of running the health check commands in one cluster.
type HealthResponse struct {
	Cluster string
	// Problem is the reason why no replica could be queried. If it is empty, Outputs has one entry per table.
	Problem string
	Outputs []Output
}

// EvaluateHealth returns the problems that the health check commands of all clusters show. The check passes if there are none. hosts are
// the stable DNS names of the expected replicas, and port is the profile's SeedPort.
//
// Unparsable output fails the check, including a missing column or a NULL count. A failed command also fails it, but its output is still
// evaluated for details.
func EvaluateHealth(gate kustomize.Gate, port int, answers []HealthResponse, hosts []string) []string {
	return EvaluateHealthExcluding(gate, port, answers, hosts, nil)
}

// EvaluateHealthForScaleUp is EvaluateHealthExcluding before a replica is added. It ignores missing data copies, which the new replica
// may resolve.
func EvaluateHealthForScaleUp(gate kustomize.Gate, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	gate.Tables = slices.Clone(gate.Tables)
	for i, t := range gate.Tables {
		gate.Tables[i].Zero = slices.DeleteFunc(slices.Clone(t.Zero), func(column string) bool { return slices.Contains(t.Missed, column) })
	}
	return EvaluateHealthExcluding(gate, port, answers, hosts, unavailable)
}

// EvaluateHealthExcluding is EvaluateHealth while clusters are unavailable. It ignores problems of their replicas, and data copies that
// are missing because of them.
func EvaluateHealthExcluding(gate kustomize.Gate, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	clustersByProblem := map[string][]string{}
	views := make([][]clusterView, len(gate.Tables))
	evaluate := newCachingEvaluator(expectedHosts{port, hosts, unavailable})
	for _, a := range answers {
		if a.Problem != "" {
			clustersByProblem[a.Problem] = append(clustersByProblem[a.Problem], a.Cluster)
			continue
		}
		for i, t := range gate.Tables {
			v := evaluate(t, a.Outputs[i])
			for _, problem := range v.problems {
				if !slices.Contains(clustersByProblem[problem], a.Cluster) {
					clustersByProblem[problem] = append(clustersByProblem[problem], a.Cluster)
				}
			}
			if v.rows != nil {
				views[i] = append(views[i], clusterView{a.Cluster, v.rows})
			}
		}
	}
	var out []string
	for _, problem := range slices.Sorted(maps.Keys(clustersByProblem)) {
		out = append(out, fmt.Sprintf("database health check in %s: %s", strings.Join(clustersByProblem[problem], ", "), problem))
	}
	for i, t := range gate.Tables {
		out = append(out, describeClusterDisagreements(t, views[i])...)
	}
	return out
}

// tableResult is the evaluation of one command's output.
type tableResult struct {
	problems []string
	rows     map[string]string // as in clusterView; nil if the output is not a table
}

// newCachingEvaluator evaluates each distinct output of a table once, because most clusters print the same.
func newCachingEvaluator(c expectedHosts) func(kustomize.HealthTable, Output) tableResult {
	type cacheKey struct {
		table string
		Output
	}
	cache := map[cacheKey]tableResult{}
	return func(t kustomize.HealthTable, o Output) tableResult {
		v, found := cache[cacheKey{t.Name, o}]
		if !found {
			v = evaluateOutput(t, o, c)
			cache[cacheKey{t.Name, o}] = v
		}
		return v
	}
}

func evaluateOutput(t kustomize.HealthTable, o Output, c expectedHosts) tableResult {
	if o.Failure != "" {
		return tableResult{problems: []string{o.Failure}}
	}
	parsed, err := parseTable(t, o.Stdout)
	if err != nil {
		if o.ExitCode != 0 {
			return tableResult{problems: []string{describeCommandFailure(t, o)}}
		}
		return tableResult{problems: []string{err.Error()}}
	}
	degraded := parsed.showsUnavailableMember(t, c)
	problems := evaluateTableRules(t, *parsed, c, degraded)
	if o.ExitCode != 0 && !degraded && !parsed.isQuotaAlarmExitCode(t, o.ExitCode) { // clients fail if any member is unreachable
		problems = append(problems, describeCommandFailure(t, o))
	}
	return tableResult{problems, parsed.crossClusterColumns(t)}
}

// describeCommandFailure includes the first human-readable line of the output.
func describeCommandFailure(t kustomize.HealthTable, o Output) string {
	for line := range strings.SplitSeq(o.Stderr+"\n"+o.Stdout, "\n") {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '{' && line[0] != '[' { // skip structured logs and the table itself
			return fmt.Sprintf("the %s query failed with exit code %d: %s", t.Name, o.ExitCode, truncateToOneLine(line))
		}
	}
	return fmt.Sprintf("the %s query failed with exit code %d and no output", t.Name, o.ExitCode)
}

// evaluateTableRules applies a table's rules to one output. degraded means that unavailable members are unhealthy or missing in it.
func evaluateTableRules(t kustomize.HealthTable, parsed parsedTable, c expectedHosts, degraded bool) []string {
	members, problems := parsed.matchMembers(t, c)
	for _, m := range members {
		if m.host != "" {
			problems = append(problems, m.violatedRules(t)...)
		}
	}
	for _, column := range t.Zero {
		if degraded && slices.Contains(t.Missed, column) {
			continue
		}
		if problem := describeNonZeroColumn(column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	for _, column := range t.Agree {
		if problem := describeMemberDisagreement(t, column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems
}

// isLiveRow reports whether all True columns are true. Rows that are neither expected nor live are previous members: their counts are
// stale, and the live members' counts show any missing data.
func isLiveRow(t kustomize.HealthTable, r tableRow) bool {
	return !slices.ContainsFunc(t.True, func(column string) bool { return !r.isTrue(column) })
}

// violatedRules describes the per-row rules that the member violates.
func (m memberRow) violatedRules(t kustomize.HealthTable) []string {
	var out []string
	for _, column := range t.True {
		if !m.row.isTrue(column) && !m.row.isExemptByQuotaAlarm(t, column) {
			out = append(out, m.describeViolation(t, column))
		}
	}
	for _, column := range t.Empty {
		if !m.row.isEmpty(column) && !m.row.isExemptByQuotaAlarm(t, column) {
			out = append(out, m.describeViolation(t, column))
		}
	}
	return out
}

func (m memberRow) describeViolation(t kustomize.HealthTable, column string) string {
	text := fmt.Sprintf("%s: %s is %s", m.displayName(t), column, m.row.describeColumn(column))
	if words := t.Words[column]; words != "" {
		text = m.displayName(t) + " " + words
	}
	if reason := m.row.columnText(t.Because); t.Because != "" && reason != "" {
		text += " (" + truncateToOneLine(reason) + ")"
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
func describeMemberDisagreement(t kustomize.HealthTable, column string, members []memberRow) string {
	what := t.Words[column]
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
