package stub

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// SyntaxError reports configuration that cannot be parsed or safely extended.
type SyntaxError struct {
	Line int // 1-based; 0 for the whole text
	Why  string
}

// Error returns the line and the reason.
func (e *SyntaxError) Error() string {
	if e.Line == 0 {
		return e.Why
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Why)
}

type corefileToken struct {
	text    string
	line    int // 1-based
	endLine int
	start   int // byte offset, including any opening quote
	end     int // exclusive
}

// lineComment is a comment on its own line.
type lineComment struct {
	text       string // without the line ending
	line       int
	start, end int // byte offsets of the whole line, including its ending
}

// corefileLexer tokenises like CoreDNS (coredns/caddy, caddyfile/lexer.go). White space separates words. A double-quoted string can span
// lines and contain \". Outside quotes, # starts a comment that runs to the end of the line or, within a word, to the next white space.
type corefileLexer struct {
	data      string
	pos, line int
	tokens    []corefileToken
	comments  []lineComment
}

const byteOrderMark = "\ufeff"

func lexCorefile(data string) (*corefileLexer, error) {
	l := &corefileLexer{data: data, line: 1}
	if strings.HasPrefix(data, byteOrderMark) {
		l.pos = len(byteOrderMark)
	}
	for l.pos < len(l.data) {
		r, size := utf8.DecodeRuneInString(l.data[l.pos:])
		switch {
		case unicode.IsSpace(r):
			if r == '\n' {
				l.line++
			}
			l.pos += size
		case r == '#':
			l.scanComment()
		case r == '"':
			if err := l.scanQuotedString(); err != nil {
				return nil, err
			}
		default:
			l.scanWord()
		}
	}
	return l, nil
}

// scanComment skips to the end of the line, and records the comment if it is alone on the line.
func (l *corefileLexer) scanComment() {
	start := strings.LastIndexByte(l.data[:l.pos], '\n') + 1
	alone := true
	for _, r := range l.data[start:l.pos] {
		alone = alone && (unicode.IsSpace(r) || start == 0 && string(r) == byteOrderMark)
	}
	end := len(l.data)
	if i := strings.IndexByte(l.data[l.pos:], '\n'); i >= 0 {
		end = l.pos + i
	}
	if alone {
		to := min(end+1, len(l.data))
		l.comments = append(l.comments, lineComment{text: strings.TrimSuffix(l.data[start:end], "\r"), line: l.line, start: start, end: to})
	}
	l.pos = end
}

func (l *corefileLexer) scanQuotedString() error {
	t := corefileToken{line: l.line, start: l.pos}
	var text []byte
	escaped := false
	for i := l.pos + 1; i < len(l.data); i++ {
		c := l.data[i]
		switch {
		case !escaped && c == '\\':
			escaped = true
			continue
		case !escaped && c == '"':
			t.text, t.endLine, t.end = string(text), l.line, i+1
			l.tokens = append(l.tokens, t)
			l.pos = i + 1
			return nil
		case c == '\n':
			l.line++
		}
		if escaped && c != '"' {
			text = append(text, '\\')
		}
		text = append(text, c)
		escaped = false
	}
	return &SyntaxError{Line: t.line, Why: "unterminated quoted string"}
}

// scanWord reads up to the next white space, dropping carriage returns.
func (l *corefileLexer) scanWord() {
	t := corefileToken{line: l.line, endLine: l.line, start: l.pos}
	var text []byte
	commented := false
	for l.pos < len(l.data) {
		r, size := utf8.DecodeRuneInString(l.data[l.pos:])
		if unicode.IsSpace(r) && r != '\r' {
			break
		}
		commented = commented || r == '#'
		if !commented && r != '\r' {
			text = append(text, l.data[l.pos:l.pos+size]...)
		}
		l.pos += size
	}
	t.text, t.end = string(text), l.pos
	l.tokens = append(l.tokens, t)
}
