package dboutput

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
)

// violatedValueRules describes the mustBeOneOf, mustBeAtMost and mustEqual rules that a row violates.
func (m memberRow) violatedValueRules(t profiles.HealthTable, c expectedHosts) []string {
	var out []string
	for _, column := range slices.Sorted(maps.Keys(t.MustBeOneOf)) {
		matches := func(value string) bool {
			return value == m.row.columnText(column) || m.row.isBooleanSpelledAs(column, value)
		}
		if allowed := t.MustBeOneOf[column]; !slices.ContainsFunc(allowed, matches) {
			out = append(out, m.describeViolation(t, column, "one of "+strings.Join(allowed, ", ")))
		}
	}
	for _, column := range slices.Sorted(maps.Keys(t.MustBeAtMost)) {
		if n, ok := m.row.columnNumber(t, column); !ok || n > t.MustBeAtMost[column] {
			out = append(out, m.describeViolation(t, column, "at most "+strconv.FormatFloat(t.MustBeAtMost[column], 'f', -1, 64)))
		}
	}
	for _, column := range slices.Sorted(maps.Keys(t.MustEqual)) {
		want := c.allowedCounts(t.MustEqual[column])
		if n, ok := m.row.columnNumber(t, column); !ok || !want.contains(n) {
			out = append(out, m.describeViolation(t, column, want.String()))
		}
	}
	return out
}

// countRange is an inclusive range of counts.
type countRange struct{ low, high int }

// allowedCounts accepts a count with or without each replica that may be down.
func (c expectedHosts) allowedCounts(count profiles.ReplicaCount) countRange {
	return countRange{count.Of(len(c.hosts)), count.Of(len(lists.SortedUnique(slices.Concat(c.hosts, c.unavailable))))}
}

func (r countRange) contains(n float64) bool { return float64(r.low) <= n && n <= float64(r.high) }

func (r countRange) String() string {
	if r.low == r.high {
		return strconv.Itoa(r.low)
	}
	return fmt.Sprintf("%d to %d", r.low, r.high)
}

// violatedCountRules describes the exactlyOne and rowCount rules that a table violates. They also count the rows of replicas that may be
// down, since one of those can be the leader.
func violatedCountRules(t profiles.HealthTable, all []memberRow, c expectedHosts) []string {
	var out []string
	if want := c.allowedCounts(t.RowCount); t.RowCount != "" && !want.contains(float64(len(all))) {
		out = append(out, fmt.Sprintf("the %s query returned %d rows, expected %s", t.Name, len(all), want))
	}
	if len(t.ExactlyOne) == 0 {
		return out
	}
	matching := lists.Filter(all, func(m memberRow) bool { return m.row.meets(t.ExactlyOne, querySource{m.reportedBy, c.port}) })
	switch len(matching) {
	case 0:
		out = append(out, fmt.Sprintf("no row of %s has %s, expected exactly one", t.Name, t.ExactlyOne))
	case 1:
	default:
		names := lists.Map(matching, func(m memberRow) string { return m.displayName(t) })
		out = append(out, fmt.Sprintf("%d rows of %s have %s, expected exactly one: %s", len(matching), t.Name, t.ExactlyOne,
			truncateToOneLine(strings.Join(names, ", "))))
	}
	return out
}

// describeMissingColumns reports the required columns whose rules would otherwise pass on output that lacks them.
func describeMissingColumns(t profiles.HealthTable, members []memberRow) []string {
	var out []string
	for _, column := range slices.Concat(t.MustBeZero, t.MustBeEmpty, t.ExactlyOne.Columns(), slices.Sorted(maps.Keys(t.MustBeOneOf)),
		t.SameEverywhere) {
		missing := lists.Filter(members, func(m memberRow) bool { return !m.row.hasColumn(column) })
		if slices.Contains(t.SameEverywhere, column) && len(missing) < len(members) {
			continue // the comparison covers the other rows
		}
		if len(missing) > 0 && t.IsColumnRequired(column) {
			out = append(out, fmt.Sprintf("the %s query returned no column %s for %s. If the database omits empty values, add the column "+
				"to optionalColumns in the profile", t.Name, column, missing[0].displayName(t)))
		}
	}
	return out
}
