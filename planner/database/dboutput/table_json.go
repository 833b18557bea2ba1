package dboutput

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// The columns that a JSON row has in addition to its own fields. Each enclosing list element is also a column, such as groups[].
const (
	columnDocument = "$"
	columnMapKey   = "$key"
	columnScalar   = "$value" // an element that is not an object
)

// parseJSONRows parses the rows at a path of a JSON document. Its errors complete the sentence "the output ...".
func parseJSONRows(path, text string) ([]tableRow, error) {
	dec := json.NewDecoder(strings.NewReader(text))
	dec.UseNumber() // float64 would round 64-bit IDs
	var document any
	if err := dec.Decode(&document); err != nil {
		return nil, fmt.Errorf("is not valid JSON: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("has trailing data after the JSON document")
	}
	root := jsonNode{value: document, scope: tableRow{columnDocument: document}}
	object, isObject := document.(map[string]any)
	switch {
	case path == profiles.RowsDocument && !isObject:
		return nil, errors.New("is not a JSON object")
	case path == profiles.RowsDocument:
		return []tableRow{root.row()}, nil
	case path == "" && isObject:
		return nil, errors.New(`does not contain the expected JSON array, but an object (to read it as one row, set rows: ".")`)
	case strings.ContainsAny(path, "[*"):
		return root.selectRows(strings.Split(path, "."), true)
	case path != "":
		root.value = tableRow(object).columnValue(path)
	}
	return root.objectsInList(path)
}

// jsonNode is a value in a JSON document, with the columns that it inherits from the values around it.
type jsonNode struct {
	value any
	scope tableRow
}

func (n jsonNode) row() tableRow {
	row := tableRow{}
	if object, isObject := n.value.(map[string]any); isObject {
		maps.Copy(row, object)
	} else {
		row[columnScalar] = n.value
	}
	maps.Copy(row, n.scope)
	return row
}

// child returns a value inside n, with one more inherited column.
func (n jsonNode) child(value any, column string, columnValue any) jsonNode {
	scope := maps.Clone(n.scope)
	scope[column] = columnValue
	return jsonNode{value, scope}
}

func (n jsonNode) objectsInList(path string) ([]tableRow, error) {
	items, ok := n.value.([]any)
	if !ok {
		return nil, fmt.Errorf("does not contain the expected JSON array%s", formatPathSuffix(path))
	}
	rows := make([]tableRow, len(items))
	for i, item := range items {
		if _, ok := item.(map[string]any); !ok {
			return nil, fmt.Errorf("has a row that is not a JSON object%s", formatPathSuffix(path))
		}
		rows[i] = jsonNode{item, n.scope}.row()
	}
	return rows, nil
}

// selectRows follows a path below n. Databases omit empty lists, so a missing value is an error only before the first list.
func (n jsonNode) selectRows(path []string, required bool) ([]tableRow, error) {
	if len(path) == 0 {
		return []tableRow{n.row()}, nil
	}
	children, err := n.children(path[0], required)
	if err != nil {
		return nil, err
	}
	var rows []tableRow
	for _, child := range children {
		below, err := child.selectRows(path[1:], required && !strings.HasSuffix(path[0], "[]"))
		if err != nil {
			return nil, err
		}
		rows = append(rows, below...)
	}
	return rows, nil
}

// children returns the values that one segment of a path selects.
func (n jsonNode) children(segment string, required bool) ([]jsonNode, error) {
	if segment == "[]" {
		return n.elements(segment)
	}
	name, isList := strings.CutSuffix(segment, "[]")
	object, isObject := n.value.(map[string]any)
	field := jsonNode{object[name], n.scope}
	switch {
	case !isObject:
		return nil, fmt.Errorf("has no JSON object that contains %s", segment)
	case segment == "*":
		var out []jsonNode
		for _, key := range slices.Sorted(maps.Keys(object)) {
			out = append(out, n.child(object[key], columnMapKey, key))
		}
		return out, nil
	case field.value == nil && required && !isList:
		return nil, fmt.Errorf("has no field %s", name)
	case field.value == nil:
		return nil, nil
	case isList:
		return field.elements(segment)
	}
	return []jsonNode{field}, nil
}

func (n jsonNode) elements(segment string) ([]jsonNode, error) {
	items, isList := n.value.([]any)
	if !isList {
		return nil, fmt.Errorf("does not contain the expected JSON array at %s", segment)
	}
	out := make([]jsonNode, len(items))
	for i, item := range items {
		out[i] = n.child(item, segment, item)
	}
	return out, nil
}

func formatPathSuffix(path string) string {
	if path == "" {
		return ""
	}
	return " at " + path
}

// withExtraRow appends the row that RowOptions.ExtraRow defines. It requires other rows: a follower names the leader but lists no
// members, and the leader alone must not be mistaken for the whole list.
func withExtraRow(rows []tableRow, columns map[string]string) ([]tableRow, error) {
	if len(columns) == 0 {
		return rows, nil
	}
	if len(rows) == 0 {
		return nil, errors.New("has an empty list")
	}
	extra := tableRow{columnDocument: rows[0][columnDocument]}
	for _, column := range slices.Sorted(maps.Keys(columns)) {
		_, isBoolean := rows[0].columnValue(column).(bool)
		switch source := columns[column]; {
		case isBoolean && (strings.EqualFold(source, "true") || strings.EqualFold(source, "false")):
			extra[column] = strings.EqualFold(source, "true")
		case !strings.HasPrefix(source, columnDocument+"."):
			extra[column] = source
		case extra.columnText(source) == "":
			return nil, fmt.Errorf("has no value at %s", source)
		default:
			extra[column] = extra.columnValue(source)
		}
	}
	return append(rows, extra), nil
}
