package load

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestMaintenanceWindowTimeValidation(t *testing.T) {
	schema := mustCompileSchema(t)
	for _, test := range []struct{ times, invalid string }{
		{`from: "20:00", to: "24:00"`, ""},
		{`from: 00:00, to: 24:00`, ""},
		{`from: "20:00", to: "24:01"`, "to"},
		{`from: "20:00", to: "25:00"`, "to"},
		{`from: "24:00", to: "04:00"`, "from"},
	} {
		text := []byte(strings.Replace(minimalGenericTopology, "  regions:", "  rollout: {windows: [{"+test.times+"}]}\n  regions:", 1))
		_, problems := Parse(text, "")
		errs := problems.Errors()
		assert.Equal(t, schema.Validate(yamlToJSONValue(t, text)) == nil, test.invalid == "", test.times)
		if test.invalid == "" {
			assert.Equal(t, len(errs), 0, errs)
			continue
		}
		assert.Equal(t, len(errs), 1, test.times)
		assert.Equal(t, errs[0].Code, codeInvalidWindow)
		assert.Equal(t, errs[0].Path, "spec.rollout.windows[0]."+test.invalid)
	}
}

func TestMaintenanceWindowsEndingAtMidnight(t *testing.T) {
	window := func(zone, from string, days ...string) regions.Window {
		return regions.Window{Days: days, From: from, To: "24:00", TimeZone: zone}
	}
	// Santiago skips 00:00 to 01:00 on Sunday 2026-09-06, and repeats 23:00 to 24:00 on Saturday 2026-04-04.
	const berlin, santiago = "Europe/Berlin", "America/Santiago"
	for name, test := range map[string]struct {
		window             regions.Window
		now, opens, closes string // in UTC; opens is empty if the window is open
	}{
		"last minute":         {window("", "20:00", "sat"), "03-07 23:59", "", "03-08 00:00"},
		"closed at midnight":  {window("", "20:00", "sat"), "03-08 00:00", "03-14 20:00", ""},
		"not the day before":  {window("", "20:00", "sat"), "03-06 23:00", "03-07 20:00", ""},
		"whole day":           {window("", "00:00", "sat"), "03-07 00:00", "", "03-08 00:00"},
		"whole weekend":       {window("", "00:00", "sat", "sun"), "03-07 10:00", "", "03-09 00:00"},
		"always open":         {window("", "00:00"), "03-07 10:00", "", ""},
		"23-hour day":         {window(berlin, "00:00", "sun"), "03-28 23:00", "", "03-29 22:00"},
		"25-hour day":         {window(berlin, "00:00", "sun"), "10-24 22:00", "", "10-25 23:00"},
		"end is skipped":      {window(santiago, "20:00", "sat"), "09-06 03:30", "", "09-06 04:00"},
		"start is skipped":    {window(santiago, "00:00", "sun"), "09-06 03:30", "09-06 04:00", ""},
		"not the day after":   {window(santiago, "00:00", "sat"), "09-06 15:00", "09-12 03:00", ""},
		"last hour is twice":  {window(santiago, "20:00", "sat"), "04-05 03:30", "", "04-05 04:00"},
		"skipped a week away": {window(santiago, "01:00", "sun"), "09-01 04:30", "09-06 04:00", ""},
	} {
		t.Run(name, func(t *testing.T) {
			now, err := time.Parse("2006-01-02 15:04", "2026-"+test.now)
			assert.NilError(t, err)
			format := func(at time.Time) string {
				if at.IsZero() {
					return ""
				}
				return at.UTC().Format("01-02 15:04")
			}
			rollout := regions.Rollout{Windows: []regions.Window{test.window}}
			assert.Equal(t, format(rollout.NextWindowStart(now)), test.opens)
			if test.opens == "" {
				assert.Equal(t, format(rollout.CurrentWindowEnd(now)), test.closes)
			}
		})
	}
}
