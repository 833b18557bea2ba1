package regions

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// place is the position of a value in the topology file.
type place struct {
	line, column int
	written      bool   // false for null
	unfilled     string // describes an unresolved placeholder or encrypted value
}

// findings collects problems, and assigns each the line of its path.
type findings struct {
	places map[string]place // by path
	broken map[string]bool
	items  []found
}

type found struct {
	Problem
	column int
}

func newFindings() *findings {
	return &findings{places: map[string]place{}, broken: map[string]bool{}}
}

// written reports whether the file has a value at the path, decodable or not.
func (f *findings) written(path string) bool { return f.places[path].written }

// placeOf returns the position of the path, or else of its closest ancestor.
func (f *findings) placeOf(path string) place {
	for path != "" {
		if p, ok := f.places[path]; ok {
			return p
		}
		path = parent(path)
	}
	return place{line: 1, column: 1}
}

// isBroken reports whether the path or an ancestor could not be decoded. Validating its zero value would mislead.
func (f *findings) isBroken(path string) bool {
	for path != "" {
		if f.broken[path] {
			return true
		}
		path = parent(path)
	}
	return false
}

// errorAt reports an error at the given position, even if the path is undecodable.
func (f *findings) errorAt(where place, path, code, hint, format string, args ...any) {
	p := Problem{Severity: SeverityError, Code: code, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint}
	f.add(where, p)
}

func (f *findings) add(where place, p Problem) {
	p.Line = where.line
	if left := f.places[p.Path].unfilled; left != "" && p.Severity == SeverityError {
		p.Hint = left + fillIn
	}
	f.items = append(f.items, found{p, where.column})
}

// errorf reports an error at the path, unless the path is undecodable.
func (f *findings) errorf(path, code, hint, format string, args ...any) {
	f.record(SeverityError, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *findings) warnf(path, code, hint, format string, args ...any) {
	f.record(SeverityWarning, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *findings) notef(path, code, hint, format string, args ...any) {
	f.record(SeverityNote, path, code, hint, fmt.Sprintf(format, args...))
}

func (f *findings) record(severity Severity, path, code, hint, message string) {
	if f.isBroken(path) {
		return
	}
	f.add(f.placeOf(path), Problem{Severity: severity, Code: code, Path: path, Message: message, Hint: hint})
}

// has reports whether a problem with one of the codes was found.
func (f *findings) has(codes ...string) bool {
	return slices.ContainsFunc(f.items, func(i found) bool { return slices.Contains(codes, i.Code) })
}

// sorted returns the problems in file order.
func (f *findings) sorted() Problems {
	items := slices.Clone(f.items)
	slices.SortStableFunc(items, func(a, b found) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.column, b.column))
	})
	out := make(Problems, len(items))
	for i, item := range items {
		out[i] = item.Problem
	}
	return out
}

// field appends a field name to a path, quoting unusual names.
func field(path, name string) string {
	plain := func(r rune) bool { return r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !plain(r) }) {
		return path + "[" + strconv.Quote(name) + "]"
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

func item(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

func parent(path string) string {
	if strings.HasSuffix(path, `"]`) {
		// A quoted key may contain any character; it begins at the last unescaped [".
		return path[:max(0, strings.LastIndex(path, `["`))]
	}
	return path[:max(0, strings.LastIndexAny(path, ".["))]
}

// brokenUnder reports whether the path, an ancestor or a descendant could not be decoded.
func (f *findings) brokenUnder(path string) bool {
	for broken := range f.broken {
		for at := broken; at != ""; at = parent(at) {
			if at == path {
				return true
			}
		}
	}
	return f.isBroken(path)
}
