package dboutput_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
)

func TestReadBackupTime(t *testing.T) {
	t.Parallel()
	hook := profiles.Hook{Argv: []string{"ask"}, Value: `(?m)^ended (\S+)$`}
	at := time.Date(2026, 3, 2, 4, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"ended 1772424000\n":                at,
		"ended 2026-03-02T05:00:00+01:00\n": at,
		"ended\n":                           {},
		"":                                  {},
	} {
		got, err := dboutput.ReadBackupTime(hook, text)
		assert.NilError(t, err)
		assert.Assert(t, got.Equal(want), "%q: %s", text, got)
	}
	_, err := dboutput.ReadBackupTime(hook, "ended yesterday\n")
	assert.ErrorContains(t, err, `"yesterday" is not a valid timestamp`)
}
