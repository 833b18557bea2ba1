package regions

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

const cronFieldsHint = "the fields are minute (0-59), hour (0-23), day (1-31), month (1-12) and weekday (0-6)"

// ValidateCronSchedule parses a CronJob schedule with the library that Kubernetes uses. @reboot is not supported, and Sunday is 0.
func ValidateCronSchedule(when string) error {
	fields := strings.Fields(when)
	switch {
	case len(fields) == 0:
		return errors.New("the cron schedule is missing: specify minute, hour, day, month and weekday, such as '0 9 * * 1'")
	case strings.Contains(when, "TZ"):
		return fmt.Errorf("cron schedule %q includes a time zone, which Kubernetes rejects. Remove it from the schedule, and set "+
			"spec.schedules.timeZone instead", when)
	case fields[0] == "@every":
		return fmt.Errorf("cron schedule %q would start at another time in each cluster: use five fields, such as '0 */6 * * *'", when)
	case len(fields) != 5 && !strings.HasPrefix(when, "@"):
		return fmt.Errorf("cron schedule %q has %d fields, but needs five: minute, hour, day, month and weekday", when, len(fields))
	}
	schedule, err := cron.ParseStandard(when)
	switch {
	case err != nil && len(fields) == 5 && strings.Contains(fields[4], "7"):
		return fmt.Errorf("%q is not a valid CronJob schedule: "+cronFieldsHint+"; use 0 for Sunday", when)
	case err != nil && strings.HasPrefix(when, "@"):
		return fmt.Errorf("%q is not a valid CronJob schedule: use @hourly, @daily, @weekly, @monthly, @yearly, or five fields such as "+
			"'0 9 * * 1'", when)
	case err != nil:
		return fmt.Errorf("%q is not a valid CronJob schedule: "+cronFieldsHint, when)
	case schedule.Next(time.Unix(0, 0).UTC()).IsZero():
		return fmt.Errorf("cron schedule %q never matches a date", when)
	}
	return nil
}

// NextCronTime returns the first scheduled time after a time, in UTC. It is zero if the schedule or the time zone is invalid.
func NextCronTime(when, timeZone string, after time.Time) time.Time {
	schedule, err := cron.ParseStandard("TZ=" + cmp.Or(timeZone, "UTC") + " " + when)
	if err != nil {
		return time.Time{}
	}
	return schedule.Next(after).UTC()
}

// CronIntervals returns the shortest and the longest time between two runs of a valid schedule, within a year or 2,000 runs.
func CronIntervals(when string) (shortest, longest time.Duration) {
	schedule, err := cron.ParseStandard(when)
	if err != nil {
		return 0, 0
	}
	shortest = math.MaxInt64
	for run, at := 0, schedule.Next(time.Unix(0, 0).UTC()); run == 0 || run < 2000 && at.Year() == 1970; run++ {
		next := schedule.Next(at)
		shortest, longest, at = min(shortest, next.Sub(at)), max(longest, next.Sub(at)), next
	}
	return shortest, longest
}

// IsLocalTimeZone reports whether a name refers to the machine's own time zone.
func IsLocalTimeZone(name string) bool {
	return strings.EqualFold(name, "Local") || name == "localtime"
}
