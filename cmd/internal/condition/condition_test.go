package condition

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestStatesAreDocumentedInPriorityOrder(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/states.md")
	assert.NilError(t, err)
	_, table, _ := strings.Cut(string(page), "|---|")
	last := 0
	for i, code := range CodesByPriority() {
		at := strings.Index(table, "`"+string(code)+"`")
		assert.Assert(t, at >= 0, "the reference does not have %s", code)
		if !slices.Contains(CodesByPriority()[:i], code) {
			assert.Assert(t, at > last, "the rank of %s does not match its order in the reference", code)
			last = at
		}
	}
}

func TestStatusLabelsMatchReference(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/states.md")
	assert.NilError(t, err)
	for _, code := range CodesByPriority() {
		_, row, _ := strings.Cut(string(page), "\n| `"+string(code)+"` | ")
		listed, _, _ := strings.Cut(row, " |")
		for _, tone := range []Severity{SeverityOK, SeverityWarning, SeverityCritical} {
			word := StatusLabel(code, tone)
			assert.Check(t, len(strings.Fields(word)) == 1 && slices.Contains(strings.Split(listed, ", "), word), "%s: %q", code, word)
		}
	}
}

// There is an estimate only if the observed progress supports one.
func TestEstimateRemainingTime(t *testing.T) {
	t.Parallel()
	now := time.Unix(10_000, 0)
	ago := func(minutes ...int) (out []time.Time) {
		for _, m := range minutes {
			out = append(out, now.Add(-time.Duration(m)*time.Minute))
		}
		return out
	}
	for name, test := range map[string]struct {
		run  RunProgress
		want time.Duration
	}{
		"one is done":       {RunProgress{Done: 1, Total: 9, ReadyTimes: ago(1)}, 0},
		"three are done":    {RunProgress{Done: 3, Total: 9, ReadyTimes: ago(1, 5, 9)}, 23 * time.Minute},
		"next step is late": {RunProgress{Done: 3, Total: 9, ReadyTimes: ago(7, 11, 15)}, 20 * time.Minute},
		"next step hangs":   {RunProgress{Done: 3, Total: 9, ReadyTimes: ago(13, 17, 21)}, 0},
		"all are done":      {RunProgress{Done: 9, Total: 9, ReadyTimes: ago(1, 5, 9)}, 0},
		"clock skew":        {RunProgress{Done: 3, Total: 9, ReadyTimes: ago(-1, 5, 9)}, 0},
	} {
		got, known := test.run.estimateRemaining(now)
		assert.Assert(t, got == test.want && known == (test.want > 0), "%s: %s, %v", name, got, known)
	}
	assert.Equal(t, formatApproxDuration(20*time.Second), "less than a minute")
	assert.Equal(t, formatApproxDuration(200*time.Minute), "about 3 hours")
	assert.Equal(t, FormatTime(now.AddDate(0, 0, -1), now), "1969-12-31 02:46 UTC")
}
