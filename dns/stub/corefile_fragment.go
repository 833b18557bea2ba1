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
	beginMarker = "# quorate:begin"
	endMarker   = "# quorate:end"
)

// managedFragment is the part of a Corefile that quorate owns.
type managedFragment struct {
	start, end     int // byte offsets, including the last line ending
	line           int
	body           string // the lines between the markers, with line endings
	hash           string // from the begin marker
	editReason     string // empty unless modified outside quorate
	markersMissing bool
}

// bodyDigest ignores the difference between LF and CRLF.
func bodyDigest(body string) string {
	const digestBytes = 6
	sum := sha256.Sum256([]byte(strings.ReplaceAll(body, "\r\n", "\n")))
	return hex.EncodeToString(sum[:digestBytes])
}

// parseMarker returns a marker's kind and remaining words, or "" if the comment is not a marker of this deployment.
func parseMarker(c lineComment, deployment string) (kind string, rest []string) {
	words := strings.Fields(strings.TrimLeft(strings.TrimSpace(strings.TrimPrefix(c.text, byteOrderMark)), "# \t"))
	if len(words) < 2 || words[1] != deployment {
		return "", nil
	}
	if mark := "# " + words[0]; mark == beginMarker || mark == endMarker {
		return mark, words[2:]
	}
	return "", nil
}

// findMarkedFragment returns nil if there are no markers, and an error if they are unpaired or misplaced.
func (c *corefile) findMarkedFragment(deployment string) (*managedFragment, error) {
	var begin, end *lineComment
	var hash []string
	for i := range c.comments {
		kind, rest := parseMarker(c.comments[i], deployment)
		mark := &c.comments[i]
		switch {
		case kind == "":
			continue
		case kind == beginMarker && begin == nil && c.isTopLevelComment(mark):
			begin, hash = mark, rest
		case kind == endMarker && begin != nil && end == nil && c.isTopLevelComment(mark):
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
	f := &managedFragment{
		start: begin.start, end: end.end, line: begin.line, body: c.data[begin.end:end.start],
		hash: strings.Join(hash, " "),
	}
	f.editReason = f.describeExternalEdit(begin.text, end.text, deployment)
	return f, nil
}

// findFragment finds the deployment's fragment by its markers or else by its body. It returns nil if there is none.
func (c *corefile) findFragment(deployment, body string) (*managedFragment, error) {
	f, err := c.findMarkedFragment(deployment)
	if f == nil && err == nil {
		f = c.findUnmarkedFragment(body)
	}
	return f, err
}

// findUnmarkedFragment finds blocks with exactly the tokens of body. `kubeadm upgrade` drops all comments, including the markers, when it
// migrates a Corefile (coredns/corefile-migration).
func (c *corefile) findUnmarkedFragment(body string) *managedFragment {
	own, err := lexCorefile(body)
	if err != nil || len(own.tokens) == 0 {
		return nil
	}
	same := func(a, b corefileToken) bool { return a.text == b.text }
	for _, b := range c.blocks {
		i := slices.IndexFunc(c.tokens, func(t corefileToken) bool { return t.start == b.start })
		last := i + len(own.tokens) - 1
		if i < 0 || last >= len(c.tokens) || !slices.EqualFunc(c.tokens[i:last+1], own.tokens, same) {
			continue
		}
		f := &managedFragment{start: b.start, end: len(c.data), line: b.line, markersMissing: true}
		tokenEnd := c.tokens[last].end
		if end := strings.IndexByte(c.data[tokenEnd:], '\n'); end >= 0 {
			f.end = tokenEnd + end + 1
		}
		alone := (f.start == 0 || c.data[f.start-1] == '\n') && strings.TrimSpace(c.data[tokenEnd:f.end]) == ""
		if alone && !strings.Contains(c.data[f.start:f.end], "#") { // a comment there was added by a user
			return f
		}
	}
	return nil
}

// describeExternalEdit returns "" if the fragment is unmodified.
func (f *managedFragment) describeExternalEdit(begin, end, deployment string) string {
	switch {
	case begin != fmt.Sprintf("%s %s %s", beginMarker, deployment, f.hash), end != fmt.Sprintf("%s %s", endMarker, deployment):
		return "the comments that mark the start and end of quorate's stub entry were modified outside quorate"
	case bodyDigest(f.body) != f.hash:
		return "the stub entry was modified outside quorate"
	}
	return ""
}

func (c *corefile) isTopLevelComment(m *lineComment) bool {
	return !slices.ContainsFunc(c.blocks, func(b serverBlock) bool { return b.start < m.end && m.start < b.end })
}

// renderFragment wraps body in markers, using the given line ending and omitting the final one.
func renderFragment(deployment, body, newline string) string {
	text := fmt.Sprintf("%s %s %s\n%s%s %s", beginMarker, deployment, bodyDigest(body), body, endMarker, deployment)
	return strings.ReplaceAll(text, "\n", newline)
}

// lastLineEnding uses the last line ending so that consecutive fragments are consistent.
func lastLineEnding(data string) string {
	if i := strings.LastIndexByte(data, '\n'); i > 0 && data[i-1] == '\r' {
		return "\r\n"
	}
	return "\n"
}

// upsertFragment replaces the existing fragment or appends one. A missing final newline is preserved, so that removal restores the original
// bytes.
func (c *corefile) upsertFragment(deployment, body string, present *managedFragment) string {
	if present != nil {
		newline := lastLineEnding(c.data[present.start:present.end])
		text := renderFragment(deployment, body, newline)
		if strings.HasSuffix(c.data[present.start:present.end], "\n") {
			text += newline
		}
		return c.data[:present.start] + text + c.data[present.end:]
	}
	newline := lastLineEnding(c.data)
	text := renderFragment(deployment, body, newline)
	if c.data == "" || strings.HasSuffix(c.data, "\n") {
		return c.data + text + newline
	}
	return c.data + newline + text
}

func (c *corefile) removeFragment(f *managedFragment) string {
	before, after := c.data[:f.start], c.data[f.end:]
	if !strings.HasSuffix(c.data[f.start:f.end], "\n") { // the preceding line ending was added with the fragment
		before = strings.TrimSuffix(before, lastLineEnding(c.data[f.start:f.end]))
	}
	return before + after
}
