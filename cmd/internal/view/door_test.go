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

// hostile contains ESC, CSI with a colour, OSC, CR, BS, DEL, the C1 forms of CSI and OSC, a byte that 8-bit terminals read as CSI, and a
// bidirectional override.
const hostile = "a\x1b[2J\x1b[31mb\x1b]0;title\x07c\rd\be\x7ff\u009b2Jg\u009d0;h\x9b2Ji\u202ej"

// unsteered allows only quorate's own colours.
func unsteered(t *testing.T, text string) {
	t.Helper()
	for _, code := range []string{plain, faint, bold, red, green, yellow} {
		text = strings.ReplaceAll(text, colour(code), "")
	}
	for _, r := range text {
		if r == unicode.ReplacementChar || r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			t.Fatalf("%U is shown: %q", r, text)
		}
	}
}

func TestDoor(t *testing.T) {
	t.Parallel()
	own := Style{Colour: true}.paint(red, "✗ failed")
	for text, want := range map[string]string{
		"plain\ttext – Ünïcode ✓ שלום\n": "plain\ttext – Ünïcode ✓ שלום\n",
		own + "\n": own + "\n",
		own + hostile: own +
			`a\u001b[2J\u001b[31mb\u001b]0;title\u0007c\u000dd\u0008e\u007ff\u009b2Jg\u009d0;h\x9b2Ji\u202ej`,
		"\x1b[31mred\x1b[0m":              `\u001b[31mred\u001b[0m`,
		"a line of Windows\r\nthe next\r": "a line of Windows\nthe next" + `\u000d`,
	} {
		var out bytes.Buffer
		if n, err := NewDoor(&out).Write([]byte(text)); n != len(text) || err != nil {
			t.Errorf("%q: %d bytes written, %v", text, n, err)
		}
		if out.String() != want {
			t.Errorf("%q becomes\n%q, want\n%q", text, out.String(), want)
		}
		unsteered(t, out.String())
	}
}

func TestDoorLeavesJSONExact(t *testing.T) {
	t.Parallel()
	said := strings.ToValidUTF8(hostile, "") // JSON must be valid UTF-8 (RFC 8259, section 8.1)
	var out bytes.Buffer
	if err := json.NewEncoder(NewDoor(&out)).Encode(map[string]string{said: said}); err != nil {
		t.Fatal(err)
	}
	unsteered(t, out.String())
	var got map[string]string
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got[said] != said {
		t.Errorf("%q was decoded as %q, %v", said, got, err)
	}
}

func TestTextOfOthersInARun(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var out, narration bytes.Buffer
	p := NewProgress(Terms{Out: NewDoor(&out), Err: NewDoor(&narration), Style: Style{Colour: true}, Now: func() time.Time {
		return start
	}}, &planner.Plan{Deployment: "bank"})
	model := liveModel{style: Style{Colour: true, Width: 80}, state: &runState{deployment: "bank"}, now: func() time.Time {
		return start
	}, height: 40}
	for _, e := range []rollout.Event{
		{Type: rollout.EventRunStart, Total: 1},
		{Type: rollout.EventStepStart, Step: "a", Number: 1, Total: 1, Message: "initialise"},
		{Type: rollout.EventStepWait, Step: "a", Number: 1, Total: 1, Message: "the command in bank-0 said: " + hostile},
		{Type: rollout.EventNote, Message: hostile},
	} {
		e.Time = start
		p.Event(e)
		model.state.take(e)
	}
	shown := model.View().Content
	if !strings.Contains(ansi.Strip(shown), "bank-0 said") || !strings.Contains(narration.String(), "bank-0 said") {
		t.Errorf("the command's output is missing:\n%q\n%q", shown, narration.String())
	}
	unsteered(t, shown)
	p.End(errors.New("failed"))
	unsteered(t, narration.String()+out.String())
}

func TestTableOfTextOfOthers(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	Style{}.table(NewDoor(&out), [][]string{{"a\x1b[2Jb", "x"}, {"c", "x"}})
	lines := strings.Split(out.String(), "\n")
	if strings.Index(lines[0], "x") != strings.Index(lines[1], "x") {
		t.Errorf("the columns are not aligned:\n%s", out.String())
	}
	unsteered(t, out.String())
}
