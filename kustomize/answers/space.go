package answers

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"

	"quorate.dev/quorate/kustomize"
)

// Space is one member's data size and quota, in bytes.
type Space struct {
	Host        string // the replica's DNS name
	Size, InUse int64
	Quota       int64 // 0 if not reported
	Revision    int64
	// Alarm is true if the member reports the quota alarm, which another member may have raised.
	Alarm bool
}

// Alarmed returns m.Alarm.
func Alarmed(m Space) bool { return m.Alarm }

// ReadSpace parses the output of the data size query. Unreachable members are omitted.
func ReadSpace(how kustomize.Space, stdout string) ([]Space, error) {
	alarm, err := regexp.Compile(how.Alarm)
	if err != nil {
		return nil, fmt.Errorf("invalid alarm pattern in the profile: %w", err)
	}
	read, err := readTable(kustomize.Table{Name: "size", Format: kustomize.FormatJSON}, stdout)
	if err != nil {
		return nil, err
	}
	var out []Space
	for _, r := range read.rows {
		address, err := url.Parse(r.text(how.Address))
		if err != nil || address.Hostname() == "" || r.value(how.Size) == nil {
			return nil, fmt.Errorf("the database size query returned an incomplete row: expected a URL in column \"%s\" and a value in "+
				"column \"%s\"", how.Address, how.Size)
		}
		member := Space{Host: address.Hostname(), Alarm: alarm.MatchString(r.text(how.Errors))}
		for _, figure := range []struct {
			column string
			into   *int64
		}{{how.Size, &member.Size}, {how.InUse, &member.InUse}, {how.Quota, &member.Quota}, {how.Revision, &member.Revision}} {
			if r.value(figure.column) == nil {
				continue // zero values are omitted
			}
			if *figure.into, err = strconv.ParseInt(r.text(figure.column), 10, 64); err != nil || *figure.into < 0 {
				return nil, fmt.Errorf("the database size query returned a non-numeric %s: %s", figure.column, r.quoted(figure.column))
			}
		}
		out = append(out, member)
	}
	return out, nil
}
