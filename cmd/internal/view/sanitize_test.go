package view

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/charmbracelet/x/ansi"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// controlSequenceText contains ESC, CSI with a colour, OSC, CR, BS, DEL, the C1 forms of CSI and OSC, a byte that 8-bit terminals read as
// CSI, and a bidirectional override.
const controlSequenceText = "a\x1b[2J\x1b[31mb\x1b]0;title\x07c\rd\be\x7ff\u009b2Jg\u009d0;h\x9b2Ji\u202ej"

// assertNoControlSequences allows only quorate's own colours.
func assertNoControlSequences(t *testing.T, text string) {
	t.Helper()
	for _, code := range []string{ansiReset, ansiFaint, ansiBold, ansiRed, ansiGreen, ansiYellow} {
		text = strings.ReplaceAll(text, colourSequence(code), "")
	}
	for _, r := range text {
		if r == unicode.ReplacementChar || r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			t.Fatalf("%U is shown: %q", r, text)
		}
	}
}

func TestSanitizingWriterEscapesControlSequences(t *testing.T) {
	t.Parallel()
	trusted := Style{Colour: true}.colourise(ansiRed, "✗ failed")
	for text, want := range map[string]string{
		"plain\ttext – Ünïcode ✓ שלום\n": "plain\ttext – Ünïcode ✓ שלום\n",
		trusted + "\n": trusted + "\n",
		trusted + controlSequenceText: trusted +
			`a\u001b[2J\u001b[31mb\u001b]0;title\u0007c\u000dd\u0008e\u007ff\u009b2Jg\u009d0;h\x9b2Ji\u202ej`,
		"\x1b[31mred\x1b[0m":              `\u001b[31mred\u001b[0m`,
		"a line of Windows\r\nthe next\r": "a line of Windows\nthe next" + `\u000d`,
	} {
		var out bytes.Buffer
		if n, err := NewSanitizingWriter(&out).Write([]byte(text)); n != len(text) || err != nil {
			t.Errorf("%q: %d bytes written, %v", text, n, err)
		}
		if out.String() != want {
			t.Errorf("%q becomes\n%q, want\n%q", text, out.String(), want)
		}
		assertNoControlSequences(t, out.String())
	}
}

func TestSanitizingWriterPreservesJSON(t *testing.T) {
	t.Parallel()
	text := strings.ToValidUTF8(controlSequenceText, "") // JSON must be valid UTF-8 (RFC 8259, section 8.1)
	var out bytes.Buffer
	if err := json.NewEncoder(NewSanitizingWriter(&out)).Encode(map[string]string{text: text}); err != nil {
		t.Fatal(err)
	}
	assertNoControlSequences(t, out.String())
	var got map[string]string
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got[text] != text {
		t.Errorf("%q was decoded as %q, %v", text, got, err)
	}
}

func TestRunOutputSanitizesUntrustedText(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var out, narration bytes.Buffer
	p := NewProgressPrinter(OutputOptions{
		Out: NewSanitizingWriter(&out), Err: NewSanitizingWriter(&narration),
		Style: Style{Colour: true}, Now: func() time.Time {
			return start
		},
	}, &planner.Plan{Deployment: "bank"})
	model := liveDisplayModel{style: Style{Colour: true, Width: 80}, state: &runState{deployment: "bank"}, now: func() time.Time {
		return start
	}, height: 40}
	for _, e := range []rollout.Event{
		{Type: rollout.EventRunStart, Total: 1},
		{Type: rollout.EventStepStart, Step: "a", Number: 1, Total: 1, Message: "initialise"},
		{Type: rollout.EventStepWait, Step: "a", Number: 1, Total: 1, Message: "the command in bank-0 said: " + controlSequenceText},
		{Type: rollout.EventNote, Message: controlSequenceText},
	} {
		e.Time = start
		p.Event(e)
		model.state.applyEvent(e)
	}
	shown := model.View().Content
	if !strings.Contains(ansi.Strip(shown), "bank-0 said") || !strings.Contains(narration.String(), "bank-0 said") {
		t.Errorf("the command's output is missing:\n%q\n%q", shown, narration.String())
	}
	assertNoControlSequences(t, shown)
	p.Finish(errors.New("failed"))
	assertNoControlSequences(t, narration.String()+out.String())
}

func TestTableAlignsEscapedText(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	Style{}.writeIndentedTable(NewSanitizingWriter(&out), [][]string{{"a\x1b[2Jb", "x"}, {"c", "x"}})
	lines := strings.Split(out.String(), "\n")
	if strings.Index(lines[0], "x") != strings.Index(lines[1], "x") {
		t.Errorf("the columns are not aligned:\n%s", out.String())
	}
	assertNoControlSequences(t, out.String())
}
