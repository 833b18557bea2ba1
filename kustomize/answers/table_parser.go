package answers

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

type parsedTable struct{ rows []tableRow }

// tableRow is a CSV record keyed by its header, or a JSON object. Numbers are json.Number.
type tableRow map[string]any

// parseTable parses output in the table's format.
func parseTable(t kustomize.HealthTable, text string) (*parsedTable, error) {
	if strings.TrimSpace(text) == "" {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but it returned no output. Check that the pod runs a "+
			"supported database version", t.Name)
	}
	if t.Format == kustomize.FormatJSON {
		rows, err := parseJSONRows(t.Rows, text)
		if err != nil {
			return nil, fmt.Errorf("quorate ran the %s query in the database, but its output %w. Check that the pod runs a supported "+
				"database version", t.Name, err)
		}
		return &parsedTable{rows}, nil
	}
	return parseCSVTable(t, text)
}

func parseCSVTable(t kustomize.HealthTable, text string) (*parsedTable, error) {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but its output is not valid CSV: %w. Check that the pod runs "+
			"a supported database version", t.Name, err)
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but it returned no output. Check that the pod runs a "+
			"supported database version", t.Name)
	}
	header := records[0]
	missing := lists.Filter(t.Columns(), func(column string) bool { return !slices.Contains(header, column) })
	if len(missing) > 0 {
		return nil, fmt.Errorf("quorate ran the %s query in the database, but its output has no column %s. Check that the pod runs a "+
			"supported database version", t.Name, strings.Join(missing, ", "))
	}
	out := &parsedTable{}
	for _, record := range records[1:] {
		r := tableRow{}
		for i, column := range slices.Backward(header) { // the first of duplicate columns wins
			r[column] = record[i]
		}
		out.rows = append(out.rows, r)
	}
	return out, nil
}

// parseJSONRows parses the list of objects at a path of a JSON document.
func parseJSONRows(path, text string) ([]tableRow, error) {
	dec := json.NewDecoder(bytes.NewReader([]byte(text)))
	dec.UseNumber() // float64 would round 64-bit IDs
	var document any
	if err := dec.Decode(&document); err != nil {
		return nil, fmt.Errorf("is not valid JSON: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("has trailing data after the JSON document")
	}
	list := document
	if path != "" {
		object, _ := document.(map[string]any)
		list = tableRow(object).columnValue(path)
	}
	items, ok := list.([]any)
	if !ok {
		return nil, fmt.Errorf("does not contain the expected JSON array%s", formatPathSuffix(path))
	}
	rows := make([]tableRow, len(items))
	for i, item := range items {
		object, ok := item.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("has a row that is not a JSON object%s", formatPathSuffix(path))
		}
		rows[i] = object
	}
	return rows, nil
}

func formatPathSuffix(path string) string {
	if path == "" {
		return ""
	}
	return " at " + path
}

// columnValue returns the value of a column or dotted path, or nil.
func (r tableRow) columnValue(column string) any {
	if v, ok := r[column]; ok {
		return v
	}
	first, rest, nested := strings.Cut(column, ".")
	if !nested {
		return nil
	}
	inner, _ := r[first].(map[string]any)
	return tableRow(inner).columnValue(rest)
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

// columnInt returns a non-negative integer, or false. A missing JSON field counts as zero.
func (r tableRow) columnInt(column string) (int, bool) {
	v := r.columnValue(column)
	if v == nil {
		return 0, true
	}
	if _, ok := v.(bool); ok {
		return 0, false
	}
	n, err := strconv.Atoi(r.columnText(column))
	return n, err == nil && n >= 0
}

func (r tableRow) memberKey(t kustomize.HealthTable) string {
	value := r.columnText(t.Key)
	if t.KeyAfter != "" {
		if _, after, found := strings.Cut(value, t.KeyAfter); found {
			return after
		}
	}
	return value
}

func (t parsedTable) rowIndexesByKey(by kustomize.HealthTable) map[string][]int {
	out := map[string][]int{}
	for i, r := range t.rows {
		value := r.memberKey(by)
		out[value] = append(out[value], i)
	}
	return out
}

// crossClusterColumns formats the Same columns of each row, by member key.
func (t parsedTable) crossClusterColumns(want kustomize.HealthTable) map[string]string {
	out := map[string]string{}
	for _, r := range t.rows {
		columns := lists.Map(want.Same, func(column string) string { return column + " " + truncateToOneLine(r.columnText(column)) })
		out[r.memberKey(want)] = strings.Join(columns, ", ")
	}
	return out
}

// truncateToOneLine makes external text safe to embed in a message.
func truncateToOneLine(s string) string { return regions.SafeLine(truncateText(s)) }

func truncateText(s string) string {
	const maxLength = 160
	if len(s) <= maxLength {
		return s
	}
	return strings.ToValidUTF8(s[:maxLength], "") + "…"
}
