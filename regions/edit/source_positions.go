package edit

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// sourceText maps the YAML parser's positions to byte offsets.
type sourceText struct {
	data       []byte
	lineStarts []int // byte offsets, after any byte order mark
}

// yamlLineBreaks follows YAML 1.1 §5.4, like the parser. CRLF is one break.
func yamlLineBreaks() []string { return []string{"\r\n", "\n", "\r", "\u0085", "\u2028", "\u2029"} }

func newSourceText(data []byte) sourceText {
	s := sourceText{data: data}
	at := len(data) - len(bytes.TrimPrefix(data, []byte("\ufeff")))
	s.lineStarts = append(s.lineStarts, at)
	for at < len(data) {
		if size := lineBreakLength(data[at:]); size > 0 {
			at = len(data) - len(bytes.TrimPrefix(data[at+size:], []byte("\ufeff")))
			s.lineStarts = append(s.lineStarts, at)
			continue
		}
		_, size := utf8.DecodeRune(data[at:])
		at += size
	}
	return s
}

// lineBreakLength returns 0 unless data starts with a line break.
func lineBreakLength(data []byte) int {
	for _, b := range yamlLineBreaks() {
		if bytes.HasPrefix(data, []byte(b)) {
			return len(b)
		}
	}
	return 0
}

// nodeOffset returns a node's byte offset, or -1. Columns count characters from 1.
func (s sourceText) nodeOffset(n *yaml.Node) int {
	if n.Line < 1 || n.Line > len(s.lineStarts) {
		return -1
	}
	at := s.lineStarts[n.Line-1]
	for range n.Column - 1 {
		if at >= len(s.data) {
			return -1
		}
		_, size := utf8.DecodeRune(s.data[at:])
		at += size
	}
	return at
}

// scalarStart skips the node's anchor and tag.
func (s sourceText) scalarStart(n *yaml.Node) int {
	at := s.nodeOffset(n)
	for at >= 0 && at < len(s.data) && (s.data[at] == '&' || s.data[at] == '!') {
		for at < len(s.data) && !strings.ContainsRune(" \t\r\n", rune(s.data[at])) {
			at++
		}
		at = s.skipBlanks(at)
	}
	return at
}

// scalarEnd returns the offset after a single-line scalar, or false if it cannot be determined.
func (s sourceText) scalarEnd(n *yaml.Node) (int, bool) {
	start := s.scalarStart(n)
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

func (s sourceText) skipBlanks(at int) int {
	for at < len(s.data) && (s.data[at] == ' ' || s.data[at] == '\t') {
		at++
	}
	return at
}

// lineEnd returns the start of the next line and the line break to use. If the last line has no break, it returns the end of the data and
// false.
func (s sourceText) lineEnd(at int) (end int, newline string, hasBreak bool) {
	for ; at < len(s.data); at++ {
		if size := lineBreakLength(s.data[at:]); size > 0 {
			return at + size, string(s.data[at : at+size]), true
		}
	}
	newline = "\n"
	if len(s.lineStarts) > 1 {
		_, newline, _ = s.lineEnd(s.lineStarts[0])
	}
	return at, newline, false
}
