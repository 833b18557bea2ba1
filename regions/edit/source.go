package edit

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// source maps the YAML parser's positions to byte offsets.
type source struct {
	data  []byte
	lines []int // byte offsets, after any byte order mark
}

// breaks follows YAML 1.1 §5.4, like the parser. CRLF is one break.
func breaks() []string { return []string{"\r\n", "\n", "\r", "\u0085", "\u2028", "\u2029"} }

func newSource(data []byte) source {
	s := source{data: data}
	at := len(data) - len(bytes.TrimPrefix(data, []byte("\ufeff")))
	s.lines = append(s.lines, at)
	for at < len(data) {
		if size := breakAt(data[at:]); size > 0 {
			at = len(data) - len(bytes.TrimPrefix(data[at+size:], []byte("\ufeff")))
			s.lines = append(s.lines, at)
			continue
		}
		_, size := utf8.DecodeRune(data[at:])
		at += size
	}
	return s
}

// breakAt returns 0 unless data starts with a line break.
func breakAt(data []byte) int {
	for _, b := range breaks() {
		if bytes.HasPrefix(data, []byte(b)) {
			return len(b)
		}
	}
	return 0
}

// offset returns a node's byte offset, or -1. Columns count characters from 1.
func (s source) offset(n *yaml.Node) int {
	if n.Line < 1 || n.Line > len(s.lines) {
		return -1
	}
	at := s.lines[n.Line-1]
	for range n.Column - 1 {
		if at >= len(s.data) {
			return -1
		}
		_, size := utf8.DecodeRune(s.data[at:])
		at += size
	}
	return at
}

// valueStart skips the node's anchor and tag.
func (s source) valueStart(n *yaml.Node) int {
	at := s.offset(n)
	for at >= 0 && at < len(s.data) && (s.data[at] == '&' || s.data[at] == '!') {
		for at < len(s.data) && !strings.ContainsRune(" \t\r\n", rune(s.data[at])) {
			at++
		}
		at = s.skipBlanks(at)
	}
	return at
}

// tokenEnd returns the offset after a single-line scalar, or false if it cannot be determined.
func (s source) tokenEnd(n *yaml.Node) (int, bool) {
	start := s.valueStart(n)
	if start < 0 || n.Kind != yaml.ScalarNode {
		return 0, false
	}
	text := n.Value
	switch n.Style &^ yaml.TaggedStyle {
	case 0:
	case yaml.SingleQuotedStyle:
		text = "'" + strings.ReplaceAll(n.Value, "'", "''") + "'"
	case yaml.DoubleQuotedStyle:
		text = `"` + n.Value + `"` // a string with escapes does not match and is refused
	default:
		return 0, false
	}
	return start + len(text), bytes.HasPrefix(s.data[start:], []byte(text))
}

func (s source) skipBlanks(at int) int {
	for at < len(s.data) && (s.data[at] == ' ' || s.data[at] == '\t') {
		at++
	}
	return at
}

// lineEnd returns the start of the next line and the line break to use. If the last line has no break, it returns the end of the data and
// false.
func (s source) lineEnd(at int) (end int, newline string, ended bool) {
	for ; at < len(s.data); at++ {
		if size := breakAt(s.data[at:]); size > 0 {
			return at + size, string(s.data[at : at+size]), true
		}
	}
	newline = "\n"
	if len(s.lines) > 1 {
		_, newline, _ = s.lineEnd(s.lines[0])
	}
	return at, newline, false
}
