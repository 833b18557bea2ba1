package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The output formats of a table.
const (
	FormatCSV      = "csv"      // RFC 4180: a header line and one row per member
	FormatJSON     = "json"     // one JSON document (RFC 8259)
	FormatLines    = "lines"    // one row per line, whose columns are the named groups of a regular expression
	FormatKeyValue = "keyValue" // a single row, with one column per line
)

// RowsDocument is the rows path of a JSON document that is itself the only row.
const RowsDocument = "."

// RowOptions are the optional fields that turn a command's output into rows.
type RowOptions struct {
	// Pattern is a regular expression for each line. In format lines, its named groups are the columns. In format keyValue it is optional,
	// and has the groups key and value.
	Pattern string `yaml:"pattern"`
	// IgnorePattern is a regular expression for lines to skip. Any other non-blank line must match Pattern.
	IgnorePattern string `yaml:"ignorePattern"`
	// Extractions maps a column to a regular expression that it must match. The named groups are additional columns.
	Extractions map[string]string `yaml:"extract"`
	// ExtraRow adds a row to a non-empty JSON list, such as a leader that lists only its followers. It maps each column to a path in the
	// document that starts with "$.", or to a literal value.
	ExtraRow map[string]string `yaml:"extraRow"`
	// Where selects the rows to use.
	Where RowCondition `yaml:"where"`
	// OptionalColumns are the columns that the database omits if they are zero, false or empty. Any other missing column is an error.
	OptionalColumns []string `yaml:"optionalColumns" json:"-"`
	// RequireColumns is set by Decode. Without it, a missing column counts as zero or empty.
	RequireColumns bool `yaml:"-" json:"-"`
}

// IsColumnRequired reports whether it is an error if a column is missing.
func (o RowOptions) IsColumnRequired(column string) bool {
	return o.RequireColumns && column != "" && !slices.Contains(o.OptionalColumns, column)
}

// OutputShape describes how to parse a command's output into rows.
type OutputShape struct {
	Format string
	// Rows is the path of the rows in a JSON document: empty if the document is a list, RowsDocument, or field names separated by dots.
	// name[] selects each element of a list, and * each value of an object.
	Rows string
	RowOptions
}

// RowCondition maps columns to regular expressions. A row matches if each expression matches the column's entire value. Placeholders refer
// to the replica that was queried.
type RowCondition map[string]string

// Columns returns the condition's columns, sorted.
func (c RowCondition) Columns() []string { return slices.Sorted(maps.Keys(c)) }

// Matches reports whether the value of a column meets the condition.
func (c RowCondition) Matches(column, value, host string, port int) bool {
	pairs := replicaPlaceholders(host, port)
	for i := 1; i < len(pairs); i += 2 {
		pairs[i] = regexp.QuoteMeta(pairs[i])
	}
	matches, err := regexp.MatchString(`(?s)^(?:`+ReplacePlaceholders(c[column], pairs...)+`)$`, value)
	return err == nil && matches
}

// String formats the condition for a message.
func (c RowCondition) String() string {
	var parts []string
	for _, column := range c.Columns() {
		parts = append(parts, column+"="+c[column])
	}
	return strings.Join(parts, ", ")
}

// validate rejects placeholders unless perReplica is set, because the result would depend on which replica is queried.
func (c RowCondition) validate(fieldPath string, port int, perReplica bool) []error {
	var errs []error
	for _, column := range c.Columns() {
		at := fieldPath + "." + column
		if _, err := regexp.Compile(c[column]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", at, err))
		}
		if !perReplica && ExpandPlaceholders(c[column], "", 0) != c[column] {
			errs = append(errs, errors.New(at+": placeholders are allowed only in a query that runs on every replica"))
		}
		errs = append(errs, validatePlaceholders(at, unicodeClassPattern.ReplaceAllString(c[column], ""), port)...)
	}
	return errs
}

var (
	unicodeClassPattern = regexp.MustCompile(`\\[pPx]\{\w+\}`)
	rowsPathPattern     = regexp.MustCompile(`^(\[\]|\*|[^.\[\]*]+(\[\])?)(\.(\[\]|\*|[^.\[\]*]+(\[\])?))*$`)
)

func (s OutputShape) validate(fieldPath string, port int, perReplica bool) []error {
	formats := []string{FormatJSON, FormatCSV, FormatLines, FormatKeyValue}
	if s.Format == "" {
		return []error{fmt.Errorf("%s.format: the field \"format\" is required to read columns from the output; set it to one of %s",
			fieldPath, strings.Join(formats, ", "))}
	}
	if !slices.Contains(formats, s.Format) {
		return []error{fmt.Errorf("%s.format: %q is not one of %s", fieldPath, s.Format, strings.Join(formats, ", "))}
	}
	errs := slices.Concat(s.validateJSONFields(fieldPath), s.validateTextFields(fieldPath),
		s.Where.validate(fieldPath+".where", port, perReplica))
	for _, column := range slices.Sorted(maps.Keys(s.Extractions)) {
		errs = append(errs, validateNamedGroups(fieldPath+".extract."+column, s.Extractions[column])...)
	}
	return errs
}

func (s OutputShape) validateJSONFields(fieldPath string) []error {
	switch {
	case s.Format != FormatJSON && s.Rows != "":
		return []error{fmt.Errorf("%s.rows is not allowed with format %q", fieldPath, s.Format)}
	case s.Format != FormatJSON && len(s.ExtraRow) > 0:
		return []error{fmt.Errorf("%s.extraRow is not allowed with format %q", fieldPath, s.Format)}
	case s.Rows != "" && s.Rows != RowsDocument && !rowsPathPattern.MatchString(s.Rows):
		return []error{fmt.Errorf(`%s.rows: %q is not a path such as ".", "members", "groups[].members[]" or "servers.*"`,
			fieldPath, s.Rows)}
	}
	return nil
}

func (s OutputShape) validateTextFields(fieldPath string) []error {
	var errs []error
	switch {
	case s.Format == FormatLines:
		errs = validateNamedGroups(fieldPath+".pattern", s.Pattern)
	case s.Format == FormatKeyValue && s.Pattern != "":
		errs = validateNamedGroups(fieldPath+".pattern", s.Pattern, "key", "value")
	case s.Format != FormatKeyValue && cmp.Or(s.Pattern, s.IgnorePattern) != "":
		return []error{fmt.Errorf(`%s.format: "pattern" and "ignorePattern" require format %s or %s`,
			fieldPath, FormatLines, FormatKeyValue)}
	}
	if s.IgnorePattern != "" {
		errs = append(errs, validateRegexp(fieldPath+".ignorePattern", s.IgnorePattern)...)
	}
	return errs
}

// validateNamedGroups requires a regular expression with at least one named group, and with all the given ones.
func validateNamedGroups(fieldPath, pattern string, required ...string) []error {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return []error{fmt.Errorf("%s: %w", fieldPath, err)}
	}
	for _, name := range required {
		if re.SubexpIndex(name) < 0 {
			return []error{fmt.Errorf("%s: the regular expression needs the group (?P<%s>...)", fieldPath, name)}
		}
	}
	if strings.Join(re.SubexpNames(), "") == "" {
		return []error{errors.New(fieldPath + ": the regular expression needs a named group, such as (?P<name>...)")}
	}
	return nil
}
