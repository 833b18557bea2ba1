package load

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// DiagnoseText explains why a file was rejected, if the cause is its encoding, a Markdown code fence or an invisible character. text is
// the result of texts.Decode, and line is where parsing failed (0 if unknown). The result never quotes the file, so it is safe for files
// with secrets. Invisible characters are legal in YAML values: a finding alone is no reason to reject a file.
func DiagnoseText(text []byte, line int) (SyntaxError, bool) {
	if e, found := findIllegalCharacter(text); found {
		return e, true
	}
	if e, found := findMarkdownFence(text, line); found {
		return e, true
	}
	return findInvisibleCharacters(text).explainFailure(line)
}

// Error returns the line, the message and the hint.
func (e SyntaxError) Error() string {
	return texts.SafeLine(fmt.Sprintf("line %d: %s (%s)", e.Line, e.Message, e.Hint))
}

// findIllegalCharacter finds the first byte that is not UTF-8, or the first control character. YAML allows neither, even in comments.
func findIllegalCharacter(text []byte) (SyntaxError, bool) {
	line, column := 1, 1
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			return SyntaxError{line, "invalid UTF-8", "the file is in another encoding, such as Latin-1: save it as UTF-8"}, true
		case r == 0:
			return SyntaxError{line, "a zero byte", "the file is binary, UTF-32, or UTF-16 without a byte order mark: save it as UTF-8"},
				true
		case r == '\n':
			line, column = line+1, 0
		case unicode.IsControl(r) && !strings.ContainsRune("\t\r\u0085", r):
			return invisibleCharacter{line: line, column: column, r: r}.toSyntaxError(), true
		}
		text, column = text[size:], column+1
	}
	return SyntaxError{}, false
}

var markdownFencePattern = regexp.MustCompile("^[ \t]*(```|~~~)")

// terraformHeredocPattern matches the start of a multi-line value in the output of `terraform output`.
var terraformHeredocPattern = regexp.MustCompile(`^([\w-]+ = )?<<-?EOT_*\s*$`)

// findMarkdownFence finds a Markdown code fence, or Terraform's equivalent. An indented fence may be part of a block scalar, so it only
// counts on the failing line.
func findMarkdownFence(text []byte, failing int) (SyntaxError, bool) {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if terraformHeredocPattern.Match(line) {
			return SyntaxError{number, "Terraform heredoc marker <<EOT", "save the file with `terraform output -raw NAME`"}, true
		}
		if m := markdownFencePattern.FindSubmatch(line); m != nil && (number == failing || len(m[0]) == len(m[1])) {
			return SyntaxError{number, "Markdown code fence", "remove the lines with " + string(m[1]) + " and any text outside them"}, true
		}
	}
	return SyntaxError{}, false
}

// invisibleCharacter is a character that looks like a space, or like nothing.
type invisibleCharacter struct {
	line, column int // 1-based; columns count characters
	r            rune
	inKey        bool // in the indentation, in a key or directly after its colon, where it changes the structure of the document
}

// invisibleCharacters holds the first invisible character of each line, in file order.
type invisibleCharacters []invisibleCharacter

func isInvisible(r rune) bool {
	return r > unicode.MaxASCII &&
		unicode.In(r, unicode.Z, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// findInvisibleCharacters finds invisible characters outside comments.
func findInvisibleCharacters(text []byte) invisibleCharacters {
	var out invisibleCharacters
	number := 0
	for line := range bytes.Lines(text) {
		number++
		previous, column := ' ', 0
		for i, r := range string(line) {
			column++
			if r == '#' && (previous == ' ' || previous == '\t') {
				break
			}
			// Joiners and variation selectors are part of emoji and of some scripts.
			if isInvisible(r) && (previous <= unicode.MaxASCII || unicode.Is(unicode.Z, r)) {
				inKey := !bytes.Contains(line[:i], []byte(": "))
				out = append(out, invisibleCharacter{line: number, column: column, r: r, inKey: inKey})
				break
			}
			previous = r
		}
	}
	return out
}

// onLine returns the invisible character of a line.
func (all invisibleCharacters) onLine(line int) (invisibleCharacter, bool) {
	i, found := slices.BinarySearchFunc(all, line, func(c invisibleCharacter, line int) int { return cmp.Compare(c.line, line) })
	if !found {
		return invisibleCharacter{}, false
	}
	return all[i], true
}

// explainFailure picks the likeliest cause: the character on the failing line, or else the first one in a key. If the line is unknown
// (0), any character qualifies.
func (all invisibleCharacters) explainFailure(failing int) (SyntaxError, bool) {
	c, found := all.onLine(failing)
	if i := slices.IndexFunc(all, func(c invisibleCharacter) bool { return c.inKey }); !found && i >= 0 {
		c, found = all[i], true
	}
	if !found && failing == 0 && len(all) > 0 {
		c, found = all[0], true
	}
	if !found {
		return SyntaxError{}, false
	}
	e := c.toSyntaxError()
	if len(all) > 1 {
		e.Hint += fmt.Sprintf("; %d lines contain invisible characters", len(all))
	}
	return e, true
}

func (c invisibleCharacter) toSyntaxError() SyntaxError {
	name, fix := "an invisible character", "remove it"
	if unicode.Is(unicode.Zs, c.r) {
		name, fix = "a non-ASCII space", "replace it with a regular space"
	}
	switch {
	case c.r == '\u00a0', c.r == '\u202f', c.r == '\u2007':
		name = "a no-break space"
	case c.r == '\u200b':
		name = "a zero-width space"
	case c.r == '\u00ad':
		name = "a soft hyphen"
	case c.r == '\ufeff':
		name = "a byte order mark"
	case c.r == '\x1b':
		name, fix = "a terminal escape sequence", "save the file again without colours"
	case unicode.IsControl(c.r):
		name = "a control character"
	}
	return SyntaxError{c.line, "invisible character", fmt.Sprintf("line %d has %s (%U) in column %d: %s", c.line, name, c.r, c.column, fix)}
}

// stripInvisible returns the text as it looks on a screen.
func stripInvisible(text []byte) []byte {
	return bytes.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Zs, r):
			return ' '
		case isInvisible(r):
			return -1
		}
		return r
	}, text)
}

// addInvisibleCharacterHints adds the invisible character on an error's line to its hint, since the field or value would look correct.
func addInvisibleCharacterHints(problems regions.Problems, data []byte) regions.Problems {
	if len(problems.Errors()) == 0 || len(data) > regions.MaxFileSize {
		return problems
	}
	all := findInvisibleCharacters(texts.Decode(data))
	for i, p := range problems {
		if c, found := all.onLine(p.Line); found && p.File == "" && p.Severity == regions.SeverityError && p.Code != codeNotYAML {
			problems[i].Hint = c.toSyntaxError().Hint
			if !c.inKey { // the error may be about another value on this line
				problems[i].Hint += "; " + p.Hint
			}
		}
	}
	return problems
}
