package regions

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestNextMaintenanceWindowStart(t *testing.T) {
	t.Parallel()
	nights := Window{Days: []string{"mon", "tue", "wed", "thu"}, From: "22:00", To: "04:00", TimeZone: "Europe/Berlin"}
	noon := Window{From: "12:00", To: "13:00"}
	sundays := Window{Days: []string{"sun"}, From: "0:00", To: "00:00"}
	for name, c := range map[string]struct {
		windows []Window
		now     string // 2026-03-02 is a Monday
		opens   string // empty if a window is open
	}{
		"none: at any time":            {now: "2026-03-02T10:00:00Z"},
		"before it":                    {[]Window{nights}, "2026-03-02T10:00:00Z", "2026-03-02T21:00:00Z"},
		"as it opens":                  {[]Window{nights}, "2026-03-02T21:00:00Z", ""},
		"after midnight":               {[]Window{nights}, "2026-03-03T02:59:59Z", ""},
		"as it closes":                 {[]Window{nights}, "2026-03-03T03:00:00Z", "2026-03-03T21:00:00Z"},
		"Friday morning is Thursday's": {[]Window{nights}, "2026-03-06T02:00:00Z", ""},
		"Friday night":                 {[]Window{nights}, "2026-03-06T22:00:00Z", "2026-03-09T21:00:00Z"},
		"summer time":                  {[]Window{nights}, "2026-03-30T12:00:00Z", "2026-03-30T20:00:00Z"},
		"the sooner of two":            {[]Window{nights, noon}, "2026-03-02T10:00:00Z", "2026-03-02T12:00:00Z"},
		"one of two is open":           {[]Window{nights, noon}, "2026-03-02T12:30:00Z", ""},
		"a whole day":                  {[]Window{sundays}, "2026-03-08T23:59:00Z", ""},
		"the day after":                {[]Window{sundays}, "2026-03-09T00:00:00Z", "2026-03-15T00:00:00Z"},
		"the hour skipped by DST": {
			[]Window{{From: "02:30", To: "03:30", TimeZone: "Europe/Berlin"}}, "2026-03-29T00:00:00Z", "2026-03-30T00:30:00Z",
		},
		"the same day of the next week": {
			[]Window{{Days: []string{"mon"}, From: "10:00", To: "10:01"}}, "2026-03-02T10:01:00Z", "2026-03-09T10:00:00Z",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			now, err := time.Parse(time.RFC3339, c.now)
			assert.NilError(t, err)
			got := Rollout{Windows: c.windows}.NextWindowStart(now)
			if c.opens == "" {
				assert.Assert(t, got.IsZero(), got)
				return
			}
			assert.Equal(t, got.UTC().Format(time.RFC3339), c.opens)
		})
	}
}

// Overlapping windows extend each other, and one that is always open never closes.
func TestCurrentMaintenanceWindowEnd(t *testing.T) {
	t.Parallel()
	nights := Window{Days: []string{"mon", "tue"}, From: "22:00", To: "04:00", TimeZone: "Europe/Berlin"}
	morning := Window{From: "03:00", To: "05:00"}
	always := Window{From: "00:00", To: "00:00"}
	for name, c := range map[string]struct {
		windows     []Window
		now, closes string
	}{
		"none":           {nil, "2026-03-02T22:00:00Z", ""},
		"one":            {[]Window{nights}, "2026-03-02T22:00:00Z", "2026-03-03T03:00:00Z"},
		"after midnight": {[]Window{nights}, "2026-03-03T01:00:00Z", "2026-03-03T03:00:00Z"},
		"another one":    {[]Window{nights, morning}, "2026-03-02T22:00:00Z", "2026-03-03T05:00:00Z"},
		"always open":    {[]Window{always}, "2026-03-02T22:00:00Z", ""},
	} {
		now, err := time.Parse(time.RFC3339, c.now)
		assert.NilError(t, err)
		got := ""
		if closes := (Rollout{Windows: c.windows}).CurrentWindowEnd(now); !closes.IsZero() {
			got = closes.UTC().Format(time.RFC3339)
		}
		assert.Equal(t, got, c.closes, name)
	}
}
