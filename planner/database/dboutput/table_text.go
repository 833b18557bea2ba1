package dboutput

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
)

// The errors in this file complete the sentence "the output ...".

// parseCSVRows requires the given columns in the header.
func parseCSVRows(text string, columns []string) ([]tableRow, error) {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("is not valid CSV: %w", err)
	}
	if len(records) == 0 {
		return nil, errors.New("is empty")
	}
	header := records[0]
	if missing := lists.Difference(columns, header); len(missing) > 0 {
		return nil, fmt.Errorf("has no column %s", strings.Join(missing, ", "))
	}
	var rows []tableRow
	for _, record := range records[1:] {
		r := tableRow{}
		for i, column := range slices.Backward(header) { // the first of duplicate columns wins
			r[column] = record[i]
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// parseLineRows returns a row for each line. An unexpected line is an error, because skipping it could hide a member.
func parseLineRows(pattern, ignorePattern, text string) ([]tableRow, error) {
	re, err := regexp.Compile(pattern)
	ignore, ignoreErr := regexp.Compile(cmp.Or(ignorePattern, "^$"))
	if err := errors.Join(err, ignoreErr); err != nil {
		return nil, fmt.Errorf("cannot be matched: %w", err)
	}
	var rows []tableRow
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, " \t\r\n"); line == "" || ignore.MatchString(line) {
			continue
		}
		row := tableRow{}
		if !row.addNamedGroups(re, line) {
			return nil, fmt.Errorf("has a line that does not match the expected pattern: %q", truncateText(line))
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// defaultKeyValuePattern matches "key value", "key=value" and "key: value".
const defaultKeyValuePattern = `^\s*(?P<key>[^\s=:]+)(?:\s*[=:]\s*|\s+|$)(?P<value>.*)$`

// parseKeyValueRow returns a single row with a column for each line.
func parseKeyValueRow(shape profiles.OutputShape, text string) ([]tableRow, error) {
	lines, err := parseLineRows(cmp.Or(shape.Pattern, defaultKeyValuePattern), shape.IgnorePattern, text)
	row := tableRow{}
	for _, line := range slices.Backward(lines) { // the first of duplicate keys wins
		row[line.columnText("key")] = line.columnText("value")
	}
	return []tableRow{row}, err
}

// addNamedGroups adds a column for each named group that takes part in the match, and reports whether the text matches.
func (r tableRow) addNamedGroups(re *regexp.Regexp, text string) bool {
	match := re.FindStringSubmatchIndex(text)
	if match == nil {
		return false
	}
	for i, name := range re.SubexpNames() {
		if name != "" && match[2*i] >= 0 {
			r[name] = text[match[2*i]:match[2*i+1]]
		}
	}
	return true
}

// addExtractedColumns applies RowOptions.Extractions.
func addExtractedColumns(rows []tableRow, options profiles.RowOptions) error {
	for _, column := range slices.Sorted(maps.Keys(options.Extractions)) {
		re, err := regexp.Compile(options.Extractions[column])
		if err != nil {
			return fmt.Errorf("cannot be matched: %w", err)
		}
		for _, r := range rows {
			if (r.hasColumn(column) || options.IsColumnRequired(column)) && !r.addNamedGroups(re, r.columnText(column)) {
				return fmt.Errorf("has a row whose %s does not match the expected pattern: %s", column, r.describeColumn(column))
			}
		}
	}
	return nil
}

// storedColumns returns the columns that must be in the output itself: those that are neither optional nor extracted from another one.
func storedColumns(columns []string, options profiles.RowOptions) []string {
	derived := slices.Concat(options.OptionalColumns, []string{""})
	for _, pattern := range options.Extractions {
		if re, err := regexp.Compile(pattern); err == nil { // addExtractedColumns reports the error
			derived = append(derived, re.SubexpNames()...)
		}
	}
	return lists.Difference(columns, derived)
}
