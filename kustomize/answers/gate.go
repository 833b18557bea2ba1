package answers

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
)

// Answer is the result of running the health check commands in one cluster.
type Answer struct {
	Cluster string
	// Problem is the reason why no replica could be queried. If it is empty, Outputs has one entry per table.
	Problem string
	Outputs []Output
}

// Judge returns the problems that the health check commands of all clusters show. The check passes if there are none. hosts are the
// stable DNS names of the expected replicas, and port is the profile's SeedPort.
//
// Unparsable output fails the check, including a missing column or a NULL count. A failed command also fails it, but its output is still
// evaluated for details.
func Judge(gate kustomize.Gate, port int, answers []Answer, hosts []string) []string {
	return JudgeWithout(gate, port, answers, hosts, nil)
}

// JudgeGrowing is EvaluateHealthExcluding before a replica is added. It ignores missing data copies, which the new replica may resolve.
func JudgeGrowing(gate kustomize.Gate, port int, answers []Answer, hosts, absent []string) []string {
	gate.Tables = slices.Clone(gate.Tables)
	for i, t := range gate.Tables {
		gate.Tables[i].Zero = slices.DeleteFunc(slices.Clone(t.Zero), func(column string) bool { return slices.Contains(t.Missed, column) })
	}
	return JudgeWithout(gate, port, answers, hosts, absent)
}

// JudgeWithout is EvaluateHealth while clusters are unavailable. It ignores problems of their replicas, and data copies that are missing
// because of them.
func JudgeWithout(gate kustomize.Gate, port int, answers []Answer, hosts, absent []string) []string {
	said := map[string][]string{}
	views := make([][]clusterView, len(gate.Tables))
	judge := judgeOnce(crew{port, hosts, absent})
	for _, a := range answers {
		if a.Problem != "" {
			said[a.Problem] = append(said[a.Problem], a.Cluster)
			continue
		}
		for i, t := range gate.Tables {
			v := judge(t, a.Outputs[i])
			for _, problem := range v.problems {
				if !slices.Contains(said[problem], a.Cluster) {
					said[problem] = append(said[problem], a.Cluster)
				}
			}
			if v.rows != nil {
				views[i] = append(views[i], clusterView{a.Cluster, v.rows})
			}
		}
	}
	var out []string
	for _, problem := range slices.Sorted(maps.Keys(said)) {
		out = append(out, fmt.Sprintf("database health check in %s: %s", strings.Join(said[problem], ", "), problem))
	}
	for i, t := range gate.Tables {
		out = append(out, disagreements(t, views[i])...)
	}
	return out
}

// verdict is the evaluation of one command's output.
type verdict struct {
	problems []string
	rows     map[string]string // as in clusterView; nil if the output is not a table
}

// judgeOnce evaluates each distinct output of a table once, because most clusters print the same.
func judgeOnce(c crew) func(kustomize.Table, Output) verdict {
	type question struct {
		table string
		Output
	}
	known := map[question]verdict{}
	return func(t kustomize.Table, o Output) verdict {
		v, found := known[question{t.Name, o}]
		if !found {
			v = judgeOutput(t, o, c)
			known[question{t.Name, o}] = v
		}
		return v
	}
}

func judgeOutput(t kustomize.Table, o Output, c crew) verdict {
	if o.Failure != "" {
		return verdict{problems: []string{o.Failure}}
	}
	read, err := readTable(t, o.Stdout)
	if err != nil {
		if o.ExitCode != 0 {
			return verdict{problems: []string{ended(t, o)}}
		}
		return verdict{problems: []string{err.Error()}}
	}
	lacks := read.lacks(t, c)
	problems := judgeTable(t, *read, c, lacks)
	if o.ExitCode != 0 && !lacks && !read.endsFull(t, o.ExitCode) { // clients fail if any member is unreachable
		problems = append(problems, ended(t, o))
	}
	return verdict{problems, read.everywhere(t)}
}

// ended includes the first human-readable line of the output.
func ended(t kustomize.Table, o Output) string {
	for line := range strings.SplitSeq(o.Stderr+"\n"+o.Stdout, "\n") {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '{' && line[0] != '[' { // skip structured logs and the table itself
			return fmt.Sprintf("the %s query failed with exit code %d: %s", t.Name, o.ExitCode, shorten(line))
		}
	}
	return fmt.Sprintf("the %s query failed with exit code %d and no output", t.Name, o.ExitCode)
}

// judgeTable applies a table's rules to one output. degraded means that unavailable members are unhealthy or missing in it.
func judgeTable(t kustomize.Table, read table, c crew, lacks bool) []string {
	members, problems := read.members(t, c)
	for _, m := range members {
		if m.host != "" {
			problems = append(problems, m.broken(t)...)
		}
	}
	for _, column := range t.Zero {
		if lacks && slices.Contains(t.Missed, column) {
			continue
		}
		if problem := nonZero(column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	for _, column := range t.Agree {
		if problem := disagree(t, column, members); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems
}

// alive reports whether all True columns are true. Rows that are neither expected nor live are previous members: their counts are stale,
// and the live members' counts show any missing data.
func alive(t kustomize.Table, r row) bool {
	return !slices.ContainsFunc(t.True, func(column string) bool { return !r.isTrue(column) })
}

// broken describes the per-row rules that the member violates.
func (m member) broken(t kustomize.Table) []string {
	var out []string
	for _, column := range t.True {
		if !m.row.isTrue(column) && !m.row.excused(t, column) {
			out = append(out, m.sentence(t, column))
		}
	}
	for _, column := range t.Empty {
		if !m.row.isEmpty(column) && !m.row.excused(t, column) {
			out = append(out, m.sentence(t, column))
		}
	}
	return out
}

func (m member) sentence(t kustomize.Table, column string) string {
	text := fmt.Sprintf("%s: %s is %s", m.name(t), column, m.row.quoted(column))
	if words := t.Words[column]; words != "" {
		text = m.name(t) + " " + words
	}
	if because := m.row.text(t.Because); t.Because != "" && because != "" {
		text += " (" + shorten(because) + ")"
	}
	return text
}

// nonZero returns "" if the column is zero for all members.
func nonZero(column string, members []member) string {
	sum := 0
	for _, m := range members {
		n, ok := m.row.figure(column)
		if !ok {
			return fmt.Sprintf("the database reports that %s is %s, expected a number", column, m.row.quoted(column))
		}
		sum = max(sum, sum+n) // never wraps around to zero
	}
	if sum != 0 {
		return fmt.Sprintf("%s is %d, expected 0", column, sum)
	}
	return ""
}

// disagree returns "" if all members report the same non-zero value in a column.
func disagree(t kustomize.Table, column string, members []member) string {
	what := t.Words[column]
	if what == "" {
		what = column
	}
	var said []string
	values := map[string]bool{}
	for _, m := range members {
		value := m.row.text(column)
		if value == "" || value == "0" {
			return fmt.Sprintf("%s does not report %s", m.name(t), what)
		}
		values[value] = true
		said = append(said, m.name(t)+" reports "+shorten(value))
	}
	if len(values) <= 1 {
		return ""
	}
	return fmt.Sprintf("the members disagree on %s: %s", what, strings.Join(said, ", "))
}
