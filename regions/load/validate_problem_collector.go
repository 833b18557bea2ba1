package load

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"quorate.dev/quorate/regions"
)

// sourcePosition is the position of a value in the topology file.
type sourcePosition struct {
	line, column int
	hasValue     bool   // false for null
	placeholder  string // describes an unresolved placeholder or encrypted value
}

// problemCollector collects problems, and assigns each the line of its path.
type problemCollector struct {
	positions   map[string]sourcePosition // by path
	undecodable map[string]bool
	items       []positionedProblem
}

type positionedProblem struct {
	regions.Problem
	column int
}

func newProblemCollector() *problemCollector {
	return &problemCollector{positions: map[string]sourcePosition{}, undecodable: map[string]bool{}}
}

// isSet reports whether the file has a value at the path, decodable or not.
func (f *problemCollector) isSet(path string) bool { return f.positions[path].hasValue }

// positionOf returns the position of the path, or else of its closest ancestor.
func (f *problemCollector) positionOf(path string) sourcePosition {
	for path != "" {
		if p, ok := f.positions[path]; ok {
			return p
		}
		path = parentPath(path)
	}
	return sourcePosition{line: 1, column: 1}
}

// isUndecodable reports whether the path or an ancestor could not be decoded. Validating its zero value would mislead.
func (f *problemCollector) isUndecodable(path string) bool {
	for path != "" {
		if f.undecodable[path] {
			return true
		}
		path = parentPath(path)
	}
	return false
}

// errorAt reports an error at the given position, even if the path is undecodable.
func (f *problemCollector) errorAt(where sourcePosition, path, code, hint, format string, args ...any) {
	p := regions.Problem{Severity: regions.SeverityError, Code: code, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint}
	f.addAt(where, p)
}

func (f *problemCollector) addAt(where sourcePosition, p regions.Problem) {
	p.Line = where.line
	if unresolved := f.positions[p.Path].placeholder; unresolved != "" && p.Severity == regions.SeverityError {
		p.Hint = unresolved + preprocessHint
	}
	f.items = append(f.items, positionedProblem{p, where.column})
}

// errorf reports an error at the path, unless the path is undecodable.
func (f *problemCollector) errorf(path, code, hint, format string, args ...any) {
	f.report(regions.SeverityError, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *problemCollector) warnf(path, code, hint, format string, args ...any) {
	f.report(regions.SeverityWarning, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *problemCollector) notef(path, code, hint, format string, args ...any) {
	f.report(regions.SeverityNote, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *problemCollector) report(severity regions.Severity, path, code, hint, message string) {
	if f.isUndecodable(path) {
		return
	}
	f.addAt(f.positionOf(path), regions.Problem{Severity: severity, Code: code, Path: path, Message: message, Hint: hint})
}

// hasCode reports whether a problem with one of the codes was found.
func (f *problemCollector) hasCode(codes ...string) bool {
	return slices.ContainsFunc(f.items, func(i positionedProblem) bool { return slices.Contains(codes, i.Code) })
}

// sortedProblems returns the problems in file order.
func (f *problemCollector) sortedProblems() regions.Problems {
	items := slices.Clone(f.items)
	slices.SortStableFunc(items, func(a, b positionedProblem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.column, b.column))
	})
	out := make(regions.Problems, len(items))
	for i, item := range items {
		out[i] = item.Problem
	}
	return out
}

// fieldPath appends a field name to a path, quoting unusual names.
func fieldPath(path, name string) string {
	plain := func(r rune) bool { return r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !plain(r) }) {
		return path + "[" + strconv.Quote(name) + "]"
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

func indexPath(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

func parentPath(path string) string {
	if strings.HasSuffix(path, `"]`) {
		// A quoted key may contain any character; it begins at the last unescaped [".
		return path[:max(0, strings.LastIndex(path, `["`))]
	}
	return path[:max(0, strings.LastIndexAny(path, ".["))]
}

// hasUndecodableUnder reports whether the path, an ancestor or a descendant could not be decoded.
func (f *problemCollector) hasUndecodableUnder(path string) bool {
	for broken := range f.undecodable {
		for at := broken; at != ""; at = parentPath(at) {
			if at == path {
				return true
			}
		}
	}
	return f.isUndecodable(path)
}
