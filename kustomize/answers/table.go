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

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

type table struct{ rows []row }

// row is a CSV record keyed by its header, or a JSON object. Numbers are json.Number.
type row map[string]any

// readTable parses output in the table's format.
func readTable(t kustomize.Table, text string) (*table, error) {
	if strings.TrimSpace(text) == "" {
		return nil, fmt.Errorf("the %s query returned no output", t.Name)
	}
	if t.Format == kustomize.FormatJSON {
		rows, err := readRows(t.Rows, text)
		if err != nil {
			return nil, fmt.Errorf("the output of the %s query %w", t.Name, err)
		}
		return &table{rows}, nil
	}
	return readCSV(t, text)
}

func readCSV(t kustomize.Table, text string) (*table, error) {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("the output of the %s query is not valid CSV: %w", t.Name, err)
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("the %s query returned no output", t.Name)
	}
	header := records[0]
	var missing []string
	for _, column := range t.Columns() {
		if !slices.Contains(header, column) {
			missing = append(missing, column)
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("the output of the %s query has no column %s", t.Name, strings.Join(missing, ", "))
	}
	out := &table{}
	for _, record := range records[1:] {
		r := row{}
		for i, column := range slices.Backward(header) { // the first of duplicate columns wins
			r[column] = record[i]
		}
		out.rows = append(out.rows, r)
	}
	return out, nil
}

// readRows parses the list of objects at a path of a JSON document.
func readRows(path, text string) ([]row, error) {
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
		list = row(object).value(path)
	}
	items, ok := list.([]any)
	if !ok {
		return nil, fmt.Errorf("does not contain the expected JSON array%s", at(path))
	}
	rows := make([]row, len(items))
	for i, item := range items {
		object, ok := item.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("has a row that is not a JSON object%s", at(path))
		}
		rows[i] = object
	}
	return rows, nil
}

func at(path string) string {
	if path == "" {
		return ""
	}
	return " at " + path
}

// value returns the value of a column or dotted path, or nil.
func (r row) value(column string) any {
	if v, ok := r[column]; ok {
		return v
	}
	first, rest, nested := strings.Cut(column, ".")
	if !nested {
		return nil
	}
	inner, _ := r[first].(map[string]any)
	return row(inner).value(rest)
}

// text returns a column as a string, or "" if it is missing or null.
func (r row) text(column string) string {
	switch v := r.value(column).(type) {
	case nil:
		return ""
	case string:
		return v
	case json.Number:
		return v.String()
	default:
		return compact(v)
	}
}

func compact(v any) string {
	var out strings.Builder
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // decoded JSON always encodes
	return strings.TrimSuffix(out.String(), "\n")
}

// quoted formats a column's value for a message.
func (r row) quoted(column string) string {
	switch v := r.value(column).(type) {
	case nil:
		return "missing"
	case string:
		return strconv.Quote(beginning(v))
	default:
		return shorten(r.text(column))
	}
}

// isTrue accepts JSON true and the SQL client spellings "true" and "t".
func (r row) isTrue(column string) bool {
	v := r.value(column)
	return v == true || v == "true" || v == "t"
}

// isEmpty reports whether a column is missing, null, false or empty. JSON encoders often omit zero values (proto3, omitempty).
func (r row) isEmpty(column string) bool {
	switch v := r.value(column).(type) {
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

// figure returns a non-negative integer, or false. A missing JSON field counts as zero.
func (r row) figure(column string) (int, bool) {
	v := r.value(column)
	if v == nil {
		return 0, true
	}
	if _, ok := v.(bool); ok {
		return 0, false
	}
	n, err := strconv.Atoi(r.text(column))
	return n, err == nil && n >= 0
}

func (r row) key(t kustomize.Table) string {
	value := r.text(t.Key)
	if t.KeyAfter != "" {
		if _, after, found := strings.Cut(value, t.KeyAfter); found {
			return after
		}
	}
	return value
}

func (t table) index(by kustomize.Table) map[string][]int {
	out := map[string][]int{}
	for i, r := range t.rows {
		value := r.key(by)
		out[value] = append(out[value], i)
	}
	return out
}

// everywhere formats the Same columns of each row, by member key.
func (t table) everywhere(want kustomize.Table) map[string]string {
	out := map[string]string{}
	for _, r := range t.rows {
		var columns []string
		for _, column := range want.Same {
			columns = append(columns, column+" "+shorten(r.text(column)))
		}
		out[r.key(want)] = strings.Join(columns, ", ")
	}
	return out
}

// shorten makes external text safe to embed in a message.
func shorten(s string) string { return regions.OneLine(beginning(s)) }

func beginning(s string) string {
	const shown = 160
	if len(s) <= shown {
		return s
	}
	return strings.ToValidUTF8(s[:shown], "") + "…"
}
