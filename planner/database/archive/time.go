package archive

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	// zonePattern matches a zone that means the same everywhere: UTC or a numeric offset. An offset such as UTC+2 is not one, because
	// PostgreSQL reads it as west of Greenwich. A year may follow, as in the output of date.
	zonePattern = regexp.MustCompile(`^(.*(?::|T\d{4})\d\d(?:[.,]\d+)?(?: [AP]M)?(?: \d{4})?) ?` +
		`(?:Z|(?:ETC/)?(?:UTC|GMT)(?:[+-]00?(?::?00)?)?|([+-])(0?\d|1[0-4])(?::?([0-5]\d))?(?: [A-Z]{3,5})?)( \d{4})?$`)
	// abbreviationPattern matches a name such as CST or IST, which several zones have.
	abbreviationPattern = regexp.MustCompile(`\d(?: [AP]M)? ([A-Z]{3,5}|[A-Z]+/[A-Z_]+)( \d{4})?$`)
)

// timeLayouts are those of RFC 3339, of PostgreSQL's log and date styles, of pgBackRest and of date, without the zone. A numeric date
// that does not start with the year is ambiguous.
func timeLayouts() []string {
	return []string{
		"2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04", "Mon Jan 2 15:04:05 2006",
		"Mon 2 Jan 15:04:05 2006", "Mon Jan 2 3:04:05 PM 2006", "Mon 2 Jan 2006 3:04:05 PM", "Mon 2 Jan 2006 15:04:05",
		"Mon, 2 Jan 2006 15:04:05", "Mon 2006-01-02 15:04:05", "2006-01-02 3:04:05 PM", "20060102T150405",
	}
}

// ParseTime parses the target of a restore. A time without an unambiguous zone is an error, because the user's machine and the database may
// disagree about it.
func ParseTime(text string, now time.Time) (time.Time, error) {
	normal := strings.ToUpper(strings.Join(strings.Fields(text), " "))
	at, isValid := parseWithZone(normal)
	switch name := abbreviationPattern.FindStringSubmatch(normal); {
	case !isValid && name != nil && name[1] != "UTC" && name[1] != "GMT":
		return at, fmt.Errorf("%q names its zone, which can be ambiguous. Replace the name with its offset, such as +01:00", text)
	case !isValid:
		return at, fmt.Errorf("%q is not a time with a zone, such as '2026-03-02 04:00:00 UTC' or 2026-03-02T05:00:00+01:00", text)
	case at.After(now):
		return at, fmt.Errorf("%s is in the future", at.Format(time.RFC3339))
	case at.Unix() <= 0:
		return at, fmt.Errorf("%s is before any backup", at.Format(time.RFC3339))
	}
	return at.UTC().Truncate(time.Microsecond), nil
}

func parseWithZone(text string) (time.Time, bool) {
	m := zonePattern.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, false
	}
	offset := "Z"
	if m[2] != "" {
		offset = fmt.Sprintf("%s%02s%02s", m[2], m[3], m[4])
	}
	for _, layout := range timeLayouts() {
		if at, err := time.Parse(layout+" Z0700", m[1]+m[5]+" "+offset); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}
