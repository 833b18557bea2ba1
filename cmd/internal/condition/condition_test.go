package condition

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestStatesAreInTheReference(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/states.md")
	assert.NilError(t, err)
	_, table, _ := strings.Cut(string(page), "|---|")
	last := 0
	for i, code := range Codes() {
		at := strings.Index(table, "`"+string(code)+"`")
		assert.Assert(t, at >= 0, "the reference does not have %s", code)
		if !slices.Contains(Codes()[:i], code) {
			assert.Assert(t, at > last, "the rank of %s does not match its order in the reference", code)
			last = at
		}
	}
}

func TestStateWords(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/states.md")
	assert.NilError(t, err)
	for _, code := range Codes() {
		_, row, _ := strings.Cut(string(page), "\n| `"+string(code)+"` | ")
		listed, _, _ := strings.Cut(row, " |")
		for _, tone := range []Tone{Good, Fair, Bad} {
			word := Word(code, tone)
			assert.Check(t, len(strings.Fields(word)) == 1 && slices.Contains(strings.Split(listed, ", "), word), "%s: %q", code, word)
		}
	}
}

// There is an estimate only if the observed progress supports one.
func TestTimeLeft(t *testing.T) {
	t.Parallel()
	now := time.Unix(10_000, 0)
	ago := func(minutes ...int) (out []time.Time) {
		for _, m := range minutes {
			out = append(out, now.Add(-time.Duration(m)*time.Minute))
		}
		return out
	}
	for name, test := range map[string]struct {
		run  Run
		want time.Duration
	}{
		"one is done":       {Run{Done: 1, Total: 9, Ready: ago(1)}, 0},
		"three are done":    {Run{Done: 3, Total: 9, Ready: ago(1, 5, 9)}, 23 * time.Minute},
		"next step is late": {Run{Done: 3, Total: 9, Ready: ago(7, 11, 15)}, 20 * time.Minute},
		"next step hangs":   {Run{Done: 3, Total: 9, Ready: ago(13, 17, 21)}, 0},
		"all are done":      {Run{Done: 9, Total: 9, Ready: ago(1, 5, 9)}, 0},
		"clock skew":        {Run{Done: 3, Total: 9, Ready: ago(-1, 5, 9)}, 0},
	} {
		got, known := test.run.left(now)
		assert.Assert(t, got == test.want && known == (test.want > 0), "%s: %s, %v", name, got, known)
	}
	assert.Equal(t, roughly(20*time.Second), "less than a minute")
	assert.Equal(t, roughly(200*time.Minute), "about 3 hours")
	assert.Equal(t, When(now.AddDate(0, 0, -1), now), "1969-12-31 02:46 UTC")
}
