package answers

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"

	"quorate.dev/quorate/kustomize"
)

// Space is how large the data of one member is. Sizes are in bytes.
type Space struct {
	Host        string // the name of its replica
	Size, InUse int64
	Quota       int64 // 0: the member does not say
	Revision    int64
	// Alarm: the member knows that the database takes no writes for lack of space. It need not be the one that is full.
	Alarm bool
}

// Alarmed reports whether a member knows of the alarm.
func Alarmed(m Space) bool { return m.Alarm }

// ReadSpace reads what a database printed about the size of its members. Those that did not answer are missing.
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
				continue // zero is left out
			}
			if *figure.into, err = strconv.ParseInt(r.text(figure.column), 10, 64); err != nil || *figure.into < 0 {
				return nil, fmt.Errorf("the database size query returned a non-numeric %s: %s", figure.column, r.quoted(figure.column))
			}
		}
		out = append(out, member)
	}
	return out, nil
}
