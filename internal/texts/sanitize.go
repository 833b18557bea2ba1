package texts

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorate.dev/quorate/internal/redact"
)

// Much of quorate's output is untrusted text: images, names, and messages from pods, API servers, webhooks and users. It must not be able
// to forge output lines, control the terminal or flood the screen. Use SafeValue for a value in a sentence, SafeLine for a sentence that
// contains such values, and SafeText for multi-line text. The first two also mask the passwords of URLs.

// Display limits, in characters.
const (
	MaxValueLength    = 1000 // enough for a long message
	maxSentenceLength = 8000 // enough to list hundreds of replicas
)

// SafeValue formats an untrusted value for use within a line. It quotes a value that is empty or has non-printable characters, and
// truncates a long one.
func SafeValue(value string) string {
	value = Truncate(value, MaxValueLength)
	if value == "" || !utf8.ValidString(value) || strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(value)
	}
	return value
}

// SafeLine escapes line breaks and terminal control characters in a sentence that contains untrusted values, and truncates a long one.
func SafeLine(sentence string) string {
	return escapeRunes(Truncate(sentence, maxSentenceLength), isUnsafeInLine)
}

// SafeText escapes terminal control characters, except newlines and tabs; ESC becomes \u001b. These are JSON escapes, so a JSON document
// keeps its meaning.
func SafeText(text string) string { return escapeRunes(text, isTerminalControl) }

// isTerminalControl reports whether a terminal interprets r instead of showing it: C0 and C1 controls (ISO 6429) other than newline and
// tab, and bidirectional controls (Unicode Standard Annex 9).
func isTerminalControl(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
}

func isUnsafeInLine(r rune) bool {
	return unicode.IsControl(r) || isTerminalControl(r) || r == '\u2028' || r == '\u2029'
}

func escapeRunes(text string, unsafe func(rune) bool) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unsafe) {
		return text
	}
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\r' && !unsafe('\n') && strings.HasPrefix(text, "\r\n"): // a Windows line ending
		case r == utf8.RuneError && size == 1: // 8-bit terminals read some such bytes as control characters
			fmt.Fprintf(&out, `\x%02x`, text[0])
		case r == '\n' && unsafe(r):
			out.WriteString(`\n`)
		case r == '\t' && unsafe(r):
			out.WriteString(`\t`)
		case unsafe(r):
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String()
}

// Truncate truncates text to limit characters, and appends the number omitted.
func Truncate(text string, limit int) string {
	text = redact.URLPasswords(text) // a truncated URL could no longer be recognised
	if len(text) <= limit {
		return text
	}
	characters := utf8.RuneCountInString(text)
	if characters <= limit {
		return text
	}
	end := 0
	for range limit {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}
	return fmt.Sprintf("%s… (%d more characters)", text[:end], characters-limit)
}

// SafeValueDiff formats two untrusted values for comparison. For long values it shows only the part that differs, with a little context
// from the same lines.
func SafeValueDiff(before, after string) (string, string) {
	if len(before) <= MaxValueLength && len(after) <= MaxValueLength {
		return SafeValue(before), SafeValue(after)
	}
	before, after = redact.URLPasswords(before), redact.URLPasswords(after)
	start, end := commonAffixLengths(before, after)
	part := func(value string) string {
		shown := value[start : len(value)-end]
		if start > 0 {
			shown = "…" + shown
		}
		if end > 0 {
			shown += "…"
		}
		return SafeValue(shown)
	}
	return part(before), part(after)
}

// commonAffixLengths returns how many identical leading and trailing bytes can be omitted from both values.
func commonAffixLengths(before, after string) (start, end int) {
	const around = 40 // bytes of context
	shorter, prefix, suffix := min(len(before), len(after)), 0, 0
	for prefix < shorter && before[prefix] == after[prefix] {
		prefix++
	}
	for suffix < shorter-prefix && before[len(before)-1-suffix] == after[len(after)-1-suffix] {
		suffix++
	}
	start, end = max(0, prefix-around), max(0, suffix-around)
	if line := strings.LastIndexByte(before[start:max(start, prefix-1)], '\n'); line >= 0 {
		start += line + 1
	}
	for start < prefix && before[start] == ' ' {
		start++
	}
	if line := strings.IndexByte(before[len(before)-suffix:len(before)-end], '\n'); line >= 0 {
		end = suffix - line
	}
	for start > 0 && start < len(before) && !utf8.RuneStart(before[start]) {
		start--
	}
	for end > 0 && !utf8.RuneStart(before[len(before)-end]) {
		end--
	}
	return start, end
}
