package view

import (
	"io"
	"strings"

	tea "charm.land/bubbletea/v2"

	"quorate.dev/quorate/regions"
)

// Door wraps all writes to standard output, standard error and logs, which include untrusted text from servers, pods and databases. It
// escapes terminal control and bidirectional characters, such as \u001b for ESC. These are JSON escapes, so a JSON document keeps its
// meaning.
type Door struct{ to io.Writer }

// NewDoor wraps a terminal, file or pipe.
func NewDoor(to io.Writer) Door { return Door{to} }

var _ io.Writer = Door{}

// Write writes text, which must not end in the middle of a character.
func (d Door) Write(text []byte) (int, error) {
	if _, err := io.WriteString(d.to, harmless(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// drawn sanitizes the text of a live display, whose output bypasses the SanitizingWriter.
func drawn(text string) tea.View {
	v := tea.NewView(harmless(text))
	v.DisableBracketedPasteMode = true
	return v
}

// own distinguishes quorate's colour sequences from those in untrusted text. It selects the default font, so it has no visible effect
// (SGR 10, ECMA-48 section 8.3.117).
const own = "\x1b[10m"

func colour(code string) string { return own + "\x1b[" + code + "m" }

// harmless escapes all control sequences except quorate's colours.
func harmless(text string) string { return coloured(text, regions.Harmless) }

// unbroken is like sanitizeText, but also keeps untrusted text from starting a new line.
func unbroken(line string) string { return coloured(line, regions.OneLine) }

func coloured(text string, show func(string) string) string {
	var out strings.Builder
	for {
		at := strings.Index(text, own)
		if at < 0 {
			return out.String() + show(text)
		}
		painted := ownColour(text[at:])
		if painted == "" {
			painted = own
			out.WriteString(show(text[:at+len(own)]))
		} else {
			out.WriteString(show(text[:at]) + painted)
		}
		text = text[at+len(painted):]
	}
}

// ownColour returns the quorate colour sequence that text starts with, or "".
func ownColour(text string) string {
	if strings.HasPrefix(text, own) {
		for _, code := range []string{plain, faint, bold, red, green, yellow} {
			if sequence := colour(code); strings.HasPrefix(text, sequence) {
				return sequence
			}
		}
	}
	return ""
}
