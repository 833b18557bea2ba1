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

type token struct {
	text string
	line int // 1-based
	ends int
	at   int // byte offset, including any opening quote
	to   int // exclusive
}

// comment is a comment on its own line.
type comment struct {
	text   string // without the line ending
	line   int
	at, to int // byte offsets of the whole line, including its ending
}

// lexer tokenises like CoreDNS (coredns/caddy, caddyfile/lexer.go). White space separates words. A double-quoted string can span lines
// and contain \". Outside quotes, # starts a comment that runs to the end of the line or, within a word, to the next white space.
type lexer struct {
	data     string
	at, line int
	tokens   []token
	comments []comment
}

const byteOrderMark = "\ufeff"

func lex(data string) (*lexer, error) {
	l := &lexer{data: data, line: 1}
	if strings.HasPrefix(data, byteOrderMark) {
		l.at = len(byteOrderMark)
	}
	for l.at < len(l.data) {
		r, size := utf8.DecodeRuneInString(l.data[l.at:])
		switch {
		case unicode.IsSpace(r):
			if r == '\n' {
				l.line++
			}
			l.at += size
		case r == '#':
			l.comment()
		case r == '"':
			if err := l.quoted(); err != nil {
				return nil, err
			}
		default:
			l.word()
		}
	}
	return l, nil
}

// comment skips to the end of the line, and records the comment if it is alone on the line.
func (l *lexer) comment() {
	start := strings.LastIndexByte(l.data[:l.at], '\n') + 1
	alone := true
	for _, r := range l.data[start:l.at] {
		alone = alone && (unicode.IsSpace(r) || start == 0 && string(r) == byteOrderMark)
	}
	end := len(l.data)
	if i := strings.IndexByte(l.data[l.at:], '\n'); i >= 0 {
		end = l.at + i
	}
	if alone {
		to := min(end+1, len(l.data))
		l.comments = append(l.comments, comment{text: strings.TrimSuffix(l.data[start:end], "\r"), line: l.line, at: start, to: to})
	}
	l.at = end
}

func (l *lexer) quoted() error {
	t := token{line: l.line, at: l.at}
	var text []byte
	escaped := false
	for i := l.at + 1; i < len(l.data); i++ {
		c := l.data[i]
		switch {
		case !escaped && c == '\\':
			escaped = true
			continue
		case !escaped && c == '"':
			t.text, t.ends, t.to = string(text), l.line, i+1
			l.tokens = append(l.tokens, t)
			l.at = i + 1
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

// word reads up to the next white space, dropping carriage returns.
func (l *lexer) word() {
	t := token{line: l.line, ends: l.line, at: l.at}
	var text []byte
	commented := false
	for l.at < len(l.data) {
		r, size := utf8.DecodeRuneInString(l.data[l.at:])
		if unicode.IsSpace(r) && r != '\r' {
			break
		}
		commented = commented || r == '#'
		if !commented && r != '\r' {
			text = append(text, l.data[l.at:l.at+size]...)
		}
		l.at += size
	}
	t.text, t.to = string(text), l.at
	l.tokens = append(l.tokens, t)
}
