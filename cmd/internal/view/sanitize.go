package view

import (
	"io"
	"strings"

	tea "charm.land/bubbletea/v2"

	"quorate.dev/quorate/internal/texts"
)

// SanitizingWriter wraps all writes to standard output, standard error and logs, which include untrusted text from servers, pods and
// databases. It escapes terminal control and bidirectional characters, such as \u001b for ESC. These are JSON escapes, so a JSON document
// keeps its meaning.
type SanitizingWriter struct{ to io.Writer }

// NewSanitizingWriter wraps a terminal, file or pipe.
func NewSanitizingWriter(to io.Writer) SanitizingWriter { return SanitizingWriter{to} }

var _ io.Writer = SanitizingWriter{}

// Write writes text, which must not end in the middle of a character.
func (d SanitizingWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(d.to, sanitizeText(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// newSanitizedView sanitizes the text of a live display, whose output bypasses the SanitizingWriter.
func newSanitizedView(text string) tea.View {
	v := tea.NewView(sanitizeText(text))
	v.DisableBracketedPasteMode = true
	return v
}

// trustedColourPrefix distinguishes quorate's colour sequences from those in untrusted text. It selects the default font, so it has no
// visible effect (SGR 10, ECMA-48 section 8.3.117).
const trustedColourPrefix = "\x1b[10m"

func colourSequence(code string) string { return trustedColourPrefix + "\x1b[" + code + "m" }

// sanitizeText escapes all control sequences except quorate's colours.
func sanitizeText(text string) string { return sanitizeKeepingColours(text, texts.SafeText) }

// sanitizeLine is like sanitizeText, but also keeps untrusted text from starting a new line.
func sanitizeLine(line string) string { return sanitizeKeepingColours(line, texts.SafeLine) }

func sanitizeKeepingColours(text string, escape func(string) string) string {
	var out strings.Builder
	for {
		at := strings.Index(text, trustedColourPrefix)
		if at < 0 {
			return out.String() + escape(text)
		}
		sequence := leadingTrustedColour(text[at:])
		if sequence == "" {
			sequence = trustedColourPrefix
			out.WriteString(escape(text[:at+len(trustedColourPrefix)]))
		} else {
			out.WriteString(escape(text[:at]) + sequence)
		}
		text = text[at+len(sequence):]
	}
}

// leadingTrustedColour returns the quorate colour sequence that text starts with, or "".
func leadingTrustedColour(text string) string {
	if strings.HasPrefix(text, trustedColourPrefix) {
		for _, code := range []string{ansiReset, ansiFaint, ansiBold, ansiRed, ansiGreen, ansiYellow} {
			if sequence := colourSequence(code); strings.HasPrefix(text, sequence) {
				return sequence
			}
		}
	}
	return ""
}
