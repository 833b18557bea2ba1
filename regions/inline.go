package regions

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Much of quorate's output is untrusted text: images, names, and messages from pods, API servers, webhooks and users. It must not be able
// to forge output lines, control the terminal or flood the screen. Use SafeValue for a value in a sentence, SafeLine for a sentence that
// contains such values, and SafeText for multi-line text.

// Display limits, in characters.
const (
	mostValue    = 1000 // enough for a long message
	mostSentence = 8000 // enough to list hundreds of replicas
)

// InLine formats an untrusted value for use within a line. It quotes a value that is empty or has non-printable characters, and truncates
// a long one.
func InLine(value string) string {
	value = shortened(value, mostValue)
	if value == "" || !utf8.ValidString(value) || strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(value)
	}
	return value
}

// OneLine escapes line breaks and terminal control characters in a sentence that contains untrusted values, and truncates a long one.
func OneLine(sentence string) string { return writtenOut(shortened(sentence, mostSentence), endsLine) }

// Harmless escapes terminal control characters, except newlines and tabs; ESC becomes \u001b. These are JSON escapes, so a JSON document
// keeps its meaning.
func Harmless(text string) string { return writtenOut(text, steers) }

// steers reports whether a terminal interprets r instead of showing it: C0 and C1 controls (ISO 6429) other than newline and tab, and
// bidirectional controls (Unicode Standard Annex 9).
func steers(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
}

func endsLine(r rune) bool {
	return unicode.IsControl(r) || steers(r) || r == '\u2028' || r == '\u2029'
}

func writtenOut(text string, odd func(rune) bool) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, odd) {
		return text
	}
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\r' && !odd('\n') && strings.HasPrefix(text, "\r\n"): // a Windows line ending
		case r == utf8.RuneError && size == 1: // 8-bit terminals read some such bytes as control characters
			fmt.Fprintf(&out, `\x%02x`, text[0])
		case r == '\n' && odd(r):
			out.WriteString(`\n`)
		case r == '\t' && odd(r):
			out.WriteString(`\t`)
		case odd(r):
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String()
}

// shortened truncates text to limit characters, and appends the number omitted.
func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	characters := utf8.RuneCountInString(text)
	if characters <= most {
		return text
	}
	end := 0
	for range most {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}
	return fmt.Sprintf("%s… (%d more characters)", text[:end], characters-most)
}

// InLineBoth formats two untrusted values for comparison. For long values it shows only the part that differs, with a little context from
// the same lines.
func InLineBoth(before, after string) (string, string) {
	if len(before) <= mostValue && len(after) <= mostValue {
		return InLine(before), InLine(after)
	}
	start, end := differing(before, after)
	part := func(value string) string {
		shown := value[start : len(value)-end]
		if start > 0 {
			shown = "…" + shown
		}
		if end > 0 {
			shown += "…"
		}
		return InLine(shown)
	}
	return part(before), part(after)
}

// differing returns how many identical leading and trailing bytes can be omitted from both values.
func differing(before, after string) (start, end int) {
	const around = 40 // bytes of context
	shorter, same, alike := min(len(before), len(after)), 0, 0
	for same < shorter && before[same] == after[same] {
		same++
	}
	for alike < shorter-same && before[len(before)-1-alike] == after[len(after)-1-alike] {
		alike++
	}
	start, end = max(0, same-around), max(0, alike-around)
	if line := strings.LastIndexByte(before[start:max(start, same-1)], '\n'); line >= 0 {
		start += line + 1
	}
	for start < same && before[start] == ' ' {
		start++
	}
	if line := strings.IndexByte(before[len(before)-alike:len(before)-end], '\n'); line >= 0 {
		end = alike - line
	}
	for start > 0 && start < len(before) && !utf8.RuneStart(before[start]) {
		start--
	}
	for end > 0 && !utf8.RuneStart(before[len(before)-end]) {
		end--
	}
	return start, end
}
