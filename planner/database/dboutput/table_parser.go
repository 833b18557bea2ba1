package dboutput

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
)

type parsedTable struct{ rows []tableRow }

// tableRow is a CSV record keyed by its header, a JSON object, or the named groups of a line. Numbers are json.Number.
type tableRow map[string]any

// querySource has the values of the placeholders in a row condition. host is empty unless the query runs on every replica.
type querySource struct {
	host string
	port int
}

// parseTable parses output in the table's format.
func parseTable(t profiles.HealthTable, text string) (*parsedTable, error) {
	return parseTableFrom(t, text, querySource{})
}

func parseCSVTable(t profiles.HealthTable, text string) (*parsedTable, error) {
	t.Format = profiles.FormatCSV
	return parseTable(t, text)
}

func parseTableFrom(t profiles.HealthTable, text string, source querySource) (*parsedTable, error) {
	if strings.TrimSpace(text) == "" && (t.Format != profiles.FormatLines || t.EmptyPattern == "") {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but it returned no output. Check that the pod runs a "+
			"supported database version", t.Name)
	}
	rows, err := parseRows(t.Shape(), t.Columns(), text, source)
	if err != nil {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but its output %w. Check that the pod runs a supported "+
			"database version", t.Name, err)
	}
	return &parsedTable{rows}, nil
}

// parseRows parses output of any shape. A CSV header must have the given columns. Its errors complete the sentence "the output ...".
func parseRows(shape profiles.OutputShape, columns []string, text string, source querySource) (rows []tableRow, err error) {
	switch {
	case len(text) >= profiles.MaxOutputBytes: // the rest was dropped
		err = fmt.Errorf("exceeds the limit of %d MiB", profiles.MaxOutputBytes>>20)
	case shape.Format == profiles.FormatJSON:
		if rows, err = parseJSONRows(shape.Rows, text); err == nil {
			rows, err = withExtraRow(rows, shape.ExtraRow)
		}
	case shape.Format == profiles.FormatLines:
		rows, err = parseLineRows(shape.Pattern, shape.IgnorePattern, text)
	case shape.Format == profiles.FormatKeyValue:
		rows, err = parseKeyValueRow(shape, text)
	default:
		rows, err = parseCSVRows(text, storedColumns(columns, shape.RowOptions))
	}
	if err == nil {
		err = addExtractedColumns(rows, shape.RowOptions)
	}
	if err == nil {
		err = requireColumns(rows, shape.RowOptions, shape.Where.Columns()...)
	}
	if err != nil {
		return nil, err
	}
	return lists.Filter(rows, func(r tableRow) bool { return r.meets(shape.Where, source) }), nil
}

// singleRowShape adapts the shape of a query that prints one row: without a rows path, a JSON object is that row.
func singleRowShape(shape profiles.OutputShape, text string) profiles.OutputShape {
	if shape.Rows == "" && strings.HasPrefix(strings.TrimSpace(text), "{") {
		shape.Rows = profiles.RowsDocument
	}
	return shape
}

// requireColumns fails if a row lacks one of the columns that are not optional.
func requireColumns(rows []tableRow, options profiles.RowOptions, columns ...string) error {
	for _, column := range columns {
		if options.IsColumnRequired(column) && slices.ContainsFunc(rows, func(r tableRow) bool { return !r.hasColumn(column) }) {
			return fmt.Errorf("has no column %s, which the profile does not list in optionalColumns", column)
		}
	}
	return nil
}

// meets reports whether the row matches a condition. A missing column is empty.
func (r tableRow) meets(condition profiles.RowCondition, source querySource) bool {
	for column := range condition {
		if !r.isBooleanSpelledAs(column, condition[column]) && !condition.Matches(column, r.columnText(column), source.host, source.port) {
			return false
		}
	}
	return true
}

// isBooleanSpelledAs reports whether a column is a JSON Boolean that equals a YAML one, such as True.
func (r tableRow) isBooleanSpelledAs(column, text string) bool {
	value, isBoolean := r.columnValue(column).(bool)
	return isBoolean && strings.EqualFold(text, strconv.FormatBool(value))
}

// lookupColumn returns the value of a column or dotted path, and whether it exists. A JSON null exists.
func (r tableRow) lookupColumn(column string) (any, bool) {
	if v, ok := r[column]; ok {
		return v, true
	}
	first, rest, nested := strings.Cut(column, ".")
	if !nested {
		return nil, false
	}
	inner, _ := r[first].(map[string]any)
	return tableRow(inner).lookupColumn(rest)
}

func (r tableRow) hasColumn(column string) bool {
	_, found := r.lookupColumn(column)
	return found
}

// columnValue returns the value of a column or dotted path, or nil.
func (r tableRow) columnValue(column string) any {
	v, _ := r.lookupColumn(column)
	return v
}

// columnNumber returns a finite number, or false. An optional column that is missing counts as zero.
func (r tableRow) columnNumber(t profiles.HealthTable, column string) (float64, bool) {
	if !r.hasColumn(column) {
		return 0, slices.Contains(t.OptionalColumns, column)
	}
	n, err := strconv.ParseFloat(r.columnText(column), 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

// columnText returns a column as a string, or "" if it is missing or null.
func (r tableRow) columnText(column string) string {
	switch v := r.columnValue(column).(type) {
	case nil:
		return ""
	case string:
		return v
	case json.Number:
		return v.String()
	default:
		return compactJSON(v)
	}
}

func compactJSON(v any) string {
	var out strings.Builder
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // decoded JSON always encodes
	return strings.TrimSuffix(out.String(), "\n")
}

// describeColumn formats a column's value for a message.
func (r tableRow) describeColumn(column string) string {
	switch v := r.columnValue(column).(type) {
	case nil:
		return "missing"
	case string:
		return strconv.Quote(truncateText(v))
	default:
		return truncateToOneLine(r.columnText(column))
	}
}

// isTrue accepts JSON true and the SQL client spellings "true" and "t".
func (r tableRow) isTrue(column string) bool {
	v := r.columnValue(column)
	return v == true || v == "true" || v == "t"
}

// isEmpty reports whether a column is missing, null, false or empty. JSON encoders often omit zero values (proto3, omitempty).
func (r tableRow) isEmpty(column string) bool {
	switch v := r.columnValue(column).(type) {
	case nil:
		return true
	case bool:
		return !v
	case string:
		return v == ""
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	default:
		return false
	}
}

// columnInt returns a non-negative integer, or false. A missing JSON field counts as zero, but null does not.
func (r tableRow) columnInt(column string) (int, bool) {
	v := r.columnValue(column)
	if v == nil {
		return 0, !r.hasColumn(column)
	}
	if _, ok := v.(bool); ok {
		return 0, false
	}
	n, err := strconv.Atoi(r.columnText(column))
	return n, err == nil && n >= 0
}

func (r tableRow) memberKey(t profiles.HealthTable) string {
	value := r.columnText(t.Key)
	if t.KeyAfter != "" {
		if _, after, found := strings.Cut(value, t.KeyAfter); found {
			value = after
		}
	}
	if name, generation, _ := profiles.CutGeneration(t.KeyValue, value); generation != "" {
		return name + profiles.PlaceholderGeneration // as in ExpectedKey, so that every generation matches
	}
	return value
}

func (t parsedTable) rowIndexesByKey(by profiles.HealthTable) map[string][]int {
	out := map[string][]int{}
	for i, r := range t.rows {
		value := r.memberKey(by)
		out[value] = append(out[value], i)
	}
	return out
}

// crossClusterColumns formats the Same columns of each row, by member key.
func (t parsedTable) crossClusterColumns(want profiles.HealthTable) map[string]string {
	out := map[string]string{}
	for _, r := range t.rows {
		columns := lists.Map(want.SameEverywhere, func(column string) string {
			return column + " " + truncateToOneLine(r.columnText(column))
		})
		out[r.memberKey(want)] = strings.Join(columns, ", ")
	}
	return out
}

// truncateToOneLine makes external text safe to embed in a message.
func truncateToOneLine(s string) string { return texts.SafeLine(truncateText(s)) }

func truncateText(s string) string {
	const maxLength = 160
	if len(s) <= maxLength {
		return s
	}
	return strings.ToValidUTF8(s[:maxLength], "") + "…"
}
