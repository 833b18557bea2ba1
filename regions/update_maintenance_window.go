package regions

import (
	"slices"
	"time"
	_ "time/tzdata" // for machines without a time zone database, such as a scratch container
)

// The values of spec.rollout.onFailure.
const (
	OnFailureStop     = "stop"
	OnFailureRollback = "rollback"
)

// WeekdayNames is indexed by time.Weekday.
func WeekdayNames() []string { return []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"} }

// MaxBackupAge returns the maximum age of the latest backup, or 0 if backups are not checked. Valid after Parse.
func (r Rollout) MaxBackupAge() time.Duration { return parseDurationOrZero(r.RequireBackup) }

// NextWindowStart returns when the next maintenance window opens, or the zero time if replicas may be taken down now. Valid after Parse.
func (r Rollout) NextWindowStart(now time.Time) time.Time {
	var next time.Time
	for _, w := range r.Windows {
		opens := w.nextStart(now)
		if opens.IsZero() {
			return opens
		}
		if next.IsZero() || opens.Before(next) {
			next = opens
		}
	}
	return next
}

// nextStart returns when the window next opens, or the zero time if it is open.
func (w Window) nextStart(now time.Time) time.Time {
	zone, err := time.LoadLocation(w.TimeZone)
	if err != nil {
		return time.Time{} // rejected by Parse
	}
	const week = 7
	local := noonOf(now.In(zone))
	for day := -1; day <= week; day++ {
		from, to := w.boundsOnDay(local.AddDate(0, 0, day))
		over := !now.Before(to) || !from.Before(to) // the window is in the hour that daylight saving time skips
		if over || !slices.Contains(w.effectiveDays(), WeekdayNames()[from.Weekday()]) {
			continue
		}
		if now.Before(from) {
			return from
		}
		return time.Time{}
	}
	return now.AddDate(0, 0, week) // unreachable: every weekday occurs within a week
}

// CurrentWindowEnd returns when the open maintenance windows close, or the zero time if they never do. Valid after Parse.
func (r Rollout) CurrentWindowEnd(now time.Time) time.Time {
	const week = 7 * 24 * time.Hour
	for end := now; len(r.Windows) > 0 && end.Sub(now) <= week; {
		later := end
		for _, w := range r.Windows {
			if closes := w.currentEnd(end); closes.After(later) {
				later = closes
			}
		}
		if !later.After(end) {
			return end
		}
		end = later // another window may be open then
	}
	return time.Time{}
}

// currentEnd returns when the window closes, or the zero time if it is not open.
func (w Window) currentEnd(now time.Time) time.Time {
	zone, err := time.LoadLocation(w.TimeZone)
	if err != nil {
		return time.Time{} // rejected by Parse
	}
	var last time.Time
	for day := -1; day <= 0; day++ {
		if from, to := w.boundsOnDay(noonOf(now.In(zone)).AddDate(0, 0, day)); !now.Before(from) && now.Before(to) &&
			slices.Contains(w.effectiveDays(), WeekdayNames()[from.Weekday()]) {
			last = to
		}
	}
	return last
}

// boundsOnDay returns the start and end of the window that opens on the given day.
func (w Window) boundsOnDay(day time.Time) (from, to time.Time) {
	opens, _ := time.Parse(TimeOfDayLayout, w.From) // validated by Parse
	closes, _ := ParseWindowEnd(w.To)
	if !closes.After(opens) {
		closes = closes.AddDate(0, 0, 1)
	}
	at := func(clock time.Time) time.Time {
		wall := time.Date(day.Year(), day.Month(), day.Day()+clock.YearDay()-1, clock.Hour(), clock.Minute(), 0, 0, time.UTC)
		return wallClockToInstant(wall, day.Location())
	}
	return at(opens), at(closes)
}

// wallClockToInstant returns the instant at which clocks in a location show wall, which is given in UTC. A time that daylight saving time
// skips moves forward. time.Date may move it backward instead, which turns midnight into the previous day.
func wallClockToInstant(wall time.Time, location *time.Location) time.Time {
	t := time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), 0, 0, location)
	_, offset := t.Zone()
	return t.Add(max(0, wall.Sub(t)-time.Duration(offset)*time.Second))
}

// noonOf returns noon of the same day, from which AddDate cannot land in a skipped hour.
func noonOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 12, 0, 0, 0, t.Location())
}

// ParseWindowEnd parses the end of a window. 24:00 is the same as 00:00: an end that is not after the start is on the next day.
func ParseWindowEnd(clock string) (time.Time, error) {
	if clock == MidnightWindowEnd {
		clock = "00:00"
	}
	return time.Parse(TimeOfDayLayout, clock)
}

// MidnightWindowEnd is the end of a window that lasts until midnight.
const MidnightWindowEnd = "24:00"

func (w Window) effectiveDays() []string {
	if len(w.Days) == 0 {
		return WeekdayNames()
	}
	return w.Days
}

// TimeOfDayLayout is the format of the times of a window.
const TimeOfDayLayout = "15:04"
