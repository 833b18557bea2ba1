package profiles

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// columnFaults returns the columns of a query that its output cannot have.
func columnFaults(path string, pointer any) []Fault {
	shape, columns := columnsOf(pointer)
	if columns == nil {
		return nil
	}
	columns["where"], columns["extract"] = shape.Where.Columns(), slices.Sorted(maps.Keys(shape.Extractions))
	columns["extraRow"] = lists.Filter(slices.Sorted(maps.Values(shape.ExtraRow)),
		func(s string) bool { return strings.HasPrefix(s, "$.") })
	var out []Fault
	for _, key := range slices.Sorted(maps.Keys(columns)) {
		for _, column := range columns[key] {
			reason, hint := shape.explainMissingColumn(column)
			if key == "valueField" && strings.HasPrefix(column, "$.") {
				reason, hint = "valueField starts at the document", "remove the leading $."
			}
			if column == "" || reason == "" {
				continue
			}
			out = append(out, Fault{
				Code: CodeColumnFault, Path: path + "." + key, Hint: hint,
				Message: fmt.Sprintf("column %.80q cannot exist: %s", column, reason),
				Inputs:  lists.Map([]string{key, "format", "rows", "pattern", "extract"}, func(k string) string { return path + "." + k }),
				Certain: key != "reasonColumn" && (shape.Format == FormatJSON || shape.Format == FormatLines),
			})
		}
	}
	return out
}

// columnsOf returns the output of a query and the columns that it reads, by key. They are nil for any other part of a profile.
func columnsOf(pointer any) (OutputShape, map[string][]string) {
	type byKey = map[string][]string
	switch q := pointer.(type) {
	case *Hook:
		return OutputShape{Format: FormatJSON}, byKey{"valueField": {q.ValueField}}
	case *HealthTable:
		return q.Shape(), byKey{
			"key": {q.Key}, "mustBeTrue": q.MustBeTrue, "mustBeZero": q.MustBeZero, "mustBeEmpty": q.MustBeEmpty, "mustAgree": q.MustAgree,
			"sameEverywhere": q.SameEverywhere, "mustBeOneOf": slices.Sorted(maps.Keys(q.MustBeOneOf)),
			"mustBeAtMost": slices.Sorted(maps.Keys(q.MustBeAtMost)),
			"mustEqual":    slices.Sorted(maps.Keys(q.MustEqual)), "exactlyOne": q.ExactlyOne.Columns(), "reasonColumn": {q.ReasonColumn},
		}
	case *MemberTable:
		return q.Shape(), byKey{
			"member": {q.Member}, "address": {q.Address}, "started": {q.Started}, "live": {q.Live}, "learner": {q.Learner},
			"state": {q.State}, "dataCopies": {q.DataCopies},
		}
	case *LeaderQuery:
		return q.Shape(), byKey{
			"member": {q.Member}, "leader": {q.Leader}, "isLeader": q.IsLeader.Columns(), "learner": {q.Learner}, "position": {q.Position},
		}
	case *OwnStatusQuery:
		return q.Shape(), byKey{
			"databaseID": {q.DatabaseID}, "member": {q.Member}, "leader": {q.Leader}, "revision": {q.Revision}, "learner": {q.Learner},
		}
	case *VoterCountQuery:
		return q.Shape(), byKey{"unless": {q.Unless}}
	case *PeerAddressHooks:
		return OutputShape{Format: FormatJSON, Rows: q.Rows},
			byKey{"key": {q.Key}, "member": {q.Member}, "column": {q.Column}, "unless": {q.Unless}}
	case *QuotaHooks:
		return OutputShape{Format: FormatJSON}, byKey{
			"address": {q.Address}, "size": {q.Size}, "inUse": {q.InUse}, "quota": {q.Quota}, "errors": {q.Errors},
			"revision": {q.Revision},
		}
	}
	return OutputShape{}, nil
}

var (
	// queryLanguagePattern matches the syntax of jq and JSONPath, and subscriptPattern their list subscripts.
	queryLanguagePattern = regexp.MustCompile(`^\.|^\{+[.$]|\.$|\.\.| \| |\|(not|length)$|==`)
	subscriptPattern     = regexp.MustCompile(`\[(-?\d*|\*|\?.*|["'].*)\]|(^|\.)\*(\.|$)`)
)

// explainMissingColumn returns why no output of this shape has the column, or "".
func (s OutputShape) explainMissingColumn(column string) (reason, hint string) {
	groupsOf := func(pattern string) []string {
		re, err := regexp.Compile(pattern)
		if err != nil {
			return nil
		}
		return lists.Difference(re.SubexpNames(), []string{""})
	}
	first, rest, _ := strings.Cut(column, ".")
	segments := strings.Split(s.Rows, ".")
	if !slices.Contains(segments, first) || !strings.HasSuffix(first, "[]") { // otherwise it is an enclosing list element
		rest = column
	}
	switch {
	case slices.Contains(lists.FlatMap(slices.Collect(maps.Values(s.Extractions)), groupsOf), column):
	case s.Format == FormatLines && !slices.Contains(groupsOf(s.Pattern), column):
		return `"pattern" has no group with that name`, "add the group, or use one of: " + strings.Join(groupsOf(s.Pattern), ", ")
	case queryLanguagePattern.MatchString(column):
		return "a column is not a jq or JSONPath expression", "write only field names, separated by dots, such as status.health"
	case s.Format == FormatKeyValue && s.Pattern == "" && strings.ContainsAny(column, " =:"):
		return `a key ends at the first space, "=" or ":"`, `shorten the name, or set "pattern"`
	case s.Format != FormatJSON:
	case subscriptPattern.MatchString(rest):
		return "a column cannot select the elements of a list", `select the list with "rows", and name a field of its elements`
	case column == "$key" && !slices.Contains(segments, "*"):
		return `"rows" has no *`, "select the values of an object, as in `rows: servers.*`"
	}
	return "", ""
}
