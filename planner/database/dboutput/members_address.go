package dboutput

import (
	"fmt"

	"quorate.dev/quorate/internal/profiles"
)

// CheckMemberAddress finds the replica host in the member list, and returns its member ID and whether its peer address is up to date. An
// outdated address that must not be changed yet is an error.
func CheckMemberAddress(query profiles.PeerAddressHooks, stdout, host string, port int) (member string, upToDate bool, err error) {
	rows, err := parseJSONRows(query.Rows, stdout)
	if err != nil {
		return "", false, fmt.Errorf("quorate listed the database's members, but the output %w. Check that the pod runs a supported "+
			"database version", err)
	}
	name := query.MemberName(host, port)
	for _, r := range rows {
		if r.columnText(query.Key) != name {
			continue
		}
		upToDate = r.columnText(query.Column) == query.DesiredAddress(host, port)
		if !upToDate && r.isTrue(query.Unless) {
			return "", false, fmt.Errorf("member %s is still a learner (a non-voting member); its address cannot change until it is "+
				"promoted", name)
		}
		return r.columnText(query.Member), upToDate, nil
	}
	return "", false, fmt.Errorf("%s is not in the member list", name)
}
