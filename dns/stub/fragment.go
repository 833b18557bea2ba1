package stub

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// The markers around a managed fragment. Each is a whole line outside any block.
const (
	beginMark = "# quorate:begin"
	endMark   = "# quorate:end"
)

// fragment is the part of a Corefile that quorate owns.
type fragment struct {
	at, to int // byte offsets, including the last line ending
	line   int
	body   string // the lines between the markers, with line endings
	hash   string // from the begin marker
	edited string // empty unless modified outside quorate
	bare   bool
}

// digest ignores the difference between LF and CRLF.
func digest(body string) string {
	const shown = 6
	sum := sha256.Sum256([]byte(strings.ReplaceAll(body, "\r\n", "\n")))
	return hex.EncodeToString(sum[:shown])
}

// markOf returns a marker's kind and remaining words, or "" if the comment is not a marker of this deployment.
func markOf(c comment, deployment string) (kind string, rest []string) {
	words := strings.Fields(strings.TrimLeft(strings.TrimSpace(strings.TrimPrefix(c.text, byteOrderMark)), "# \t"))
	if len(words) < 2 || words[1] != deployment {
		return "", nil
	}
	if mark := "# " + words[0]; mark == beginMark || mark == endMark {
		return mark, words[2:]
	}
	return "", nil
}

// find returns nil if there are no markers, and an error if they are unpaired or misplaced.
func (c *corefile) find(deployment string) (*fragment, error) {
	var begin, end *comment
	var hash []string
	for i := range c.comments {
		kind, rest := markOf(c.comments[i], deployment)
		mark := &c.comments[i]
		switch {
		case kind == "":
			continue
		case kind == beginMark && begin == nil && c.outside(mark):
			begin, hash = mark, rest
		case kind == endMark && begin != nil && end == nil && c.outside(mark):
			end = mark
		default:
			return nil, &SyntaxError{
				Line: mark.line, Why: fmt.Sprintf("misplaced quorate:begin or quorate:end marker for deployment %s. Manually remove the "+
					"stub entry and its marker comments", deployment),
			}
		}
	}
	switch {
	case begin == nil:
		return nil, nil
	case end == nil:
		return nil, &SyntaxError{
			Line: begin.line, Why: fmt.Sprintf("the quorate:end marker for deployment %s is missing. Manually remove the stub entry, "+
				"including this quorate:begin line", deployment),
		}
	}
	f := &fragment{at: begin.at, to: end.to, line: begin.line, body: c.data[begin.to:end.at], hash: strings.Join(hash, " ")}
	f.edited = f.changed(begin.text, end.text, deployment)
	return f, nil
}

// own finds the deployment's fragment by its markers or else by its body. It returns nil if there is none.
func (c *corefile) own(deployment, body string) (*fragment, error) {
	f, err := c.find(deployment)
	if f == nil && err == nil {
		f = c.unmarked(body)
	}
	return f, err
}

// unmarked finds blocks with exactly the tokens of body. `kubeadm upgrade` drops all comments, including the markers, when it migrates a
// Corefile (coredns/corefile-migration).
func (c *corefile) unmarked(body string) *fragment {
	own, err := lex(body)
	if err != nil || len(own.tokens) == 0 {
		return nil
	}
	same := func(a, b token) bool { return a.text == b.text }
	for _, b := range c.blocks {
		i := slices.IndexFunc(c.tokens, func(t token) bool { return t.at == b.at })
		last := i + len(own.tokens) - 1
		if i < 0 || last >= len(c.tokens) || !slices.EqualFunc(c.tokens[i:last+1], own.tokens, same) {
			continue
		}
		f := &fragment{at: b.at, to: len(c.data), line: b.line, bare: true}
		behind := c.tokens[last].to
		if end := strings.IndexByte(c.data[behind:], '\n'); end >= 0 {
			f.to = behind + end + 1
		}
		alone := (f.at == 0 || c.data[f.at-1] == '\n') && strings.TrimSpace(c.data[behind:f.to]) == ""
		if alone && !strings.Contains(c.data[f.at:f.to], "#") { // a comment there was added by a user
			return f
		}
	}
	return nil
}

// changed returns "" if the fragment is unmodified.
func (f *fragment) changed(begin, end, deployment string) string {
	switch {
	case begin != fmt.Sprintf("%s %s %s", beginMark, deployment, f.hash), end != fmt.Sprintf("%s %s", endMark, deployment):
		return "the comments that mark the start and end of quorate's stub entry were modified outside quorate"
	case digest(f.body) != f.hash:
		return "the stub entry was modified outside quorate"
	}
	return ""
}

func (c *corefile) outside(m *comment) bool {
	for _, b := range c.blocks {
		if b.at < m.to && m.at < b.to {
			return false
		}
	}
	return true
}

// written wraps body in markers, using the given line ending and omitting the final one.
func written(deployment, body, newline string) string {
	text := fmt.Sprintf("%s %s %s\n%s%s %s", beginMark, deployment, digest(body), body, endMark, deployment)
	return strings.ReplaceAll(text, "\n", newline)
}

// newlineOf uses the last line ending so that consecutive fragments are consistent.
func newlineOf(data string) string {
	if i := strings.LastIndexByte(data, '\n'); i > 0 && data[i-1] == '\r' {
		return "\r\n"
	}
	return "\n"
}

// insert replaces the existing fragment or appends one. A missing final newline is preserved, so that removal restores the original
// bytes.
func (c *corefile) insert(deployment, body string, present *fragment) string {
	if present != nil {
		newline := newlineOf(c.data[present.at:present.to])
		text := written(deployment, body, newline)
		if strings.HasSuffix(c.data[present.at:present.to], "\n") {
			text += newline
		}
		return c.data[:present.at] + text + c.data[present.to:]
	}
	newline := newlineOf(c.data)
	text := written(deployment, body, newline)
	if c.data == "" || strings.HasSuffix(c.data, "\n") {
		return c.data + text + newline
	}
	return c.data + newline + text
}

func (c *corefile) remove(f *fragment) string {
	before, after := c.data[:f.at], c.data[f.to:]
	if !strings.HasSuffix(c.data[f.at:f.to], "\n") { // the preceding line ending was added with the fragment
		before = strings.TrimSuffix(before, newlineOf(c.data[f.at:f.to]))
	}
	return before + after
}
