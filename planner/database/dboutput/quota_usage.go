package dboutput

import (
	"fmt"
	"net/url"
	"strconv"

	"quorate.dev/quorate/internal/profiles"
)

// QuotaUsage is one member's data size and quota, in bytes.
type QuotaUsage struct {
	Host        string // the replica's DNS name
	Size, InUse int64
	Quota       int64 // 0 if not reported
	Revision    int64
	// Alarm is true if the member reports the quota alarm, which another member may have raised.
	Alarm bool
}

// HasQuotaAlarm returns m.Alarm.
func HasQuotaAlarm(m QuotaUsage) bool { return m.Alarm }

// ReadQuotaUsage parses the output of the data size query. Unreachable members are omitted.
func ReadQuotaUsage(query profiles.QuotaHooks, stdout string) ([]QuotaUsage, error) {
	alarm, err := profiles.Pattern(query.Alarm)
	if err != nil {
		return nil, fmt.Errorf("invalid alarm pattern in the profile: %w", err)
	}
	parsed, err := parseTable(profiles.HealthTable{Name: "size", Format: profiles.FormatJSON}, stdout)
	if err != nil {
		return nil, err
	}
	var out []QuotaUsage
	for _, r := range parsed.rows {
		address, err := url.Parse(r.columnText(query.Address))
		if err != nil || address.Hostname() == "" || r.columnValue(query.Size) == nil {
			return nil, fmt.Errorf("quorate queried the database's size, but got an incomplete row: expected a URL in column \"%s\" and "+
				"a value in column \"%s\". Check that the pod runs a supported database version", query.Address, query.Size)
		}
		member := QuotaUsage{Host: address.Hostname(), Alarm: alarm.MatchString(r.columnText(query.Errors))}
		for _, field := range []struct {
			column string
			into   *int64
		}{{query.Size, &member.Size}, {query.InUse, &member.InUse}, {query.Quota, &member.Quota}, {query.Revision, &member.Revision}} {
			if r.columnValue(field.column) == nil {
				continue // zero values are omitted
			}
			if *field.into, err = strconv.ParseInt(r.columnText(field.column), 10, 64); err != nil || *field.into < 0 {
				return nil, fmt.Errorf("quorate queried the database's size, but got a non-numeric %s: %s. Check that the pod runs a "+
					"supported database version", field.column, r.describeColumn(field.column))
			}
		}
		out = append(out, member)
	}
	return out, nil
}
